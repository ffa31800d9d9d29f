apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - deployment.yaml
  - network_policy.yaml
  - pod_disruption_budget.yaml
# We do not own this name on Docker Hub. No image has this digest, so no stranger's is pulled. An overlay's newTag or digest replaces it.
images:
  - name: assent/operator
    newTag: dev
    digest: sha256:0000000000000000000000000000000000000000000000000000000000000000
