# Argo CD and Flux know nothing of the label assent.dev/stays. These annotations keep them from deleting what has it: see "Sync Options"
# in Argo CD's documents, and "Prune" in those of Flux's Kustomization. config/crd has the same two.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {labelSelector: assent.dev/stays}
    patch: |
      apiVersion: v1
      kind: Any
      metadata:
        name: any
        annotations:
          argocd.argoproj.io/sync-options: Prune=false,Delete=false
          kustomize.toolkit.fluxcd.io/prune: disabled
