# Lets the operator give a single instance of CloudNativePG a second one for a drain: docs/nodes/single-instances.md.
# It scales the Cluster, and deletes the Job of a second instance that never starts. It needs the size full, which may delete that instance's PVCs.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - rbac.yaml
