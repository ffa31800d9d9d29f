# Lets kubectl assent open a port-forward to the ACM, for roles, rules, facts and previews. Nobody has it until you bind it.
# It reaches every port of every pod in this namespace. The ACM then answers about all namespaces, and approves nothing.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: assent-ask
  namespace: assent-system
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  # A WebSocket begins with GET, and SPDY with POST.
  - apiGroups: [""]
    resources: [pods/portforward]
    verbs: [get, create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [assent-ask]
    verbs: [get]
