apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - deployment.yaml
  - network_policy.yaml
  - pod_disruption_budget.yaml
images:
  - name: assent/operator
    newTag: dev
