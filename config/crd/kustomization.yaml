# The CRDs, in a layer of their own: deleting config/default leaves them, and with them every
# LiStatefulSet, pod and volume, where they are.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
labels:
  - pairs: {app.kubernetes.io/version: dev, assent.dev/stays: "true"}
# As in config/stays.
commonAnnotations:
  argocd.argoproj.io/sync-options: Prune=false,Delete=false
  kustomize.toolkit.fluxcd.io/prune: disabled
resources:
  - bases/assent.dev_inspections.yaml
  - bases/assent.dev_listatefulsets.yaml
  - bases/assent.dev_operations.yaml
  - bases/assent.dev_podindices.yaml
  - bases/assent.dev_policies.yaml
  - bases/assent.dev_revisions.yaml
  - bases/assent.dev_statefulpods.yaml
