# What may not happen by accident, held by the API server itself: it needs neither the operator nor its webhooks, and a
# layer of its own so that the rules for data outlast the operator.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
labels:
  - pairs: {app.kubernetes.io/version: dev}
patches:
  # The uninstall command spares this label. The bindings that wait for the operator go with it: see suspension.yaml.
  - target: {labelSelector: "!assent.dev/suspendable"}
    patch: |
      apiVersion: admissionregistration.k8s.io/v1
      kind: Any
      metadata:
        name: any
        labels: {assent.dev/stays: "true"}
resources:
  - kinds.yaml
  - made_by_the_operator.yaml
  - inspections.yaml
  - approvals.yaml
  - deletion.yaml
  - scale_in.yaml
  - pods.yaml
  - claims.yaml
  - evictions.yaml
  - targets.yaml
  - observe.yaml
  - scale_to_zero.yaml
  - stand_ins.yaml
  - unlabel.yaml
  - switches.yaml
  - unasked.yaml
  - undo.yaml
  - new_targets.yaml
  - suspension.yaml
