# Everything, with one command: kubectl apply --server-side -k config/all
# To uninstall: kubectl delete -k config/all -l '!assent.dev/stays'. See docs/switch-off.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../crd
  - ../guards
  - ../default
