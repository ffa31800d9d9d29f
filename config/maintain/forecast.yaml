# What kubectl assent maintain --dry-run reads beyond the ClusterRole view. It works without Assent. Nobody has these roles until you bind them.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: assent-forecast
rules:
  - apiGroups: [""]
    resources: [nodes, persistentvolumes]
    verbs: [list]
  - apiGroups: [storage.k8s.io]
    resources: [csinodes, storageclasses]
    verbs: [list]
  - apiGroups: [node.k8s.io]
    resources: [runtimeclasses]
    verbs: [list]
  - apiGroups: [scheduling.k8s.io]
    resources: [priorityclasses]
    verbs: [list]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingadmissionpolicies, mutatingwebhookconfigurations, validatingwebhookconfigurations, validatingadmissionpolicies, validatingadmissionpolicybindings]
    verbs: [list]
  # Whether CloudNativePG reconciles a Cluster.
  - apiGroups: [postgresql.cnpg.io]
    resources: [clusters]
    verbs: [list]
  # Whether Rook will replace its PDB during a drain.
  - apiGroups: [ceph.rook.io]
    resources: [cephclusters, cephblockpools, cephfilesystems, cephobjectstores]
    verbs: [list]
---
# A pod whose Secret was deleted does not start again. The dry run asks only for metadata, but RBAC has no such right:
# whoever has this role can read the data of each Secret. A RoleBinding limits that to one namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: assent-forecast-secrets
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [list]
