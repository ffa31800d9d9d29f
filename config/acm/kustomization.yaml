apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - deployment.yaml
  - service.yaml
  - pod_disruption_budget.yaml
  - secrets.yaml
  - network_policy.yaml
configMapGenerator:
  # Without a hash in its name an edit reaches the running ACM.
  - name: assent-acm-clients
    namespace: assent-system
    files: [clients.yaml]
    options:
      disableNameSuffixHash: true
images:
  - name: assent/acm
    newTag: dev
