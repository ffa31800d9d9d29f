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
# We do not own this name on Docker Hub. No image has this digest, so no stranger's is pulled. An overlay's newTag or digest replaces it.
images:
  - name: assent/acm
    newTag: dev
    digest: sha256:0000000000000000000000000000000000000000000000000000000000000000
