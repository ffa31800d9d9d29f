apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: assent-surge
rules:
  - apiGroups: [postgresql.cnpg.io]
    resources: [clusters/scale]
    verbs: [patch]
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [list, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: assent-surge
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: assent-surge
subjects:
  - kind: ServiceAccount
    name: assent-operator
    namespace: assent-system
