apiVersion: v1
kind: ServiceAccount
metadata:
  name: assent-maintain
  namespace: assent-system
---
# What maintain, its dry run and its kubectl drain need. Your own command may need more.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: assent-maintain
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, patch]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list]
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [list]
  # With --replaces, the dry run searches for free PVs where a class has no provisioner. CSINodes have the limits of attached volumes.
  - apiGroups: [storage.k8s.io]
    resources: [csinodes, storageclasses]
    verbs: [list]
  # With cluster-autoscaler, a lack of room does not block a node.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [cluster-autoscaler-status]
    verbs: [get]
  - apiGroups: [apps]
    resources: [daemonsets]
    verbs: [get, list]
  # If a moved workload lacks a pod, maintain reads how many its owner wants, and why it could not create one.
  - apiGroups: [apps]
    resources: [deployments, replicasets, statefulsets]
    verbs: [get, list]
  - apiGroups: [""]
    resources: [replicationcontrollers]
    verbs: [get, list]
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get, list]
  - apiGroups: [assent.dev]
    resources: [listatefulsets]
    verbs: [get]
  - apiGroups: [""]
    resources: [events]
    verbs: [list]
  # Whether an evicted pod can come back. The role may neither create pods nor list Secrets, so its forecast is unknown where that matters.
  - apiGroups: [""]
    resources: [configmaps, limitranges, namespaces, persistentvolumeclaims, resourcequotas, serviceaccounts, services]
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
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list]
  - apiGroups: [assent.dev]
    resources: [listatefulsets, operations, podindices, policies, revisions, statefulpods]
    verbs: [list]
  # The dry run asks the policies through the operator. An Inspection is never stored.
  - apiGroups: [assent.dev]
    resources: [inspections]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: assent-maintain
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: assent-maintain}
subjects:
  - {kind: ServiceAccount, name: assent-maintain, namespace: assent-system}
---
# The Lease holds an upgrade's progress, and refuses a second run. Its name depends on the selector, so no rule can name it.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: assent-maintain
  namespace: assent-system
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, list, create, update, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: assent-maintain
  namespace: assent-system
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: assent-maintain}
subjects:
  - {kind: ServiceAccount, name: assent-maintain, namespace: assent-system}
