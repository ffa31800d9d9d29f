# What the operator is asked before the API server stores a LiStatefulSet or evicts a pod, and who may override a policy.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - configurations.yaml
  - break_glass.yaml
  - policies.yaml
  - service.yaml
  - secret.yaml
