---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: assent-acm
rules:
- apiGroups:
  - ""
  resources:
  - nodes
  - pods
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - assent.dev
  resources:
  - inspections
  verbs:
  - create
- apiGroups:
  - assent.dev
  resources:
  - listatefulsets
  - policies
  verbs:
  - list
  - watch
