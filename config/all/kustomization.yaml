# Everything, with one command: kubectl apply --server-side -k config/all
# To remove the operator, delete config/default. The guards refuse to delete the kinds, since every set would go with them.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../crd
  - ../guards
  - ../default
