apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - deployment.yaml
  - network_policy.yaml
images:
  - name: assent/operator
    newTag: dev
