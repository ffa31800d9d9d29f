# The webhooks are open to all, since no selector can name the API server. They know it by a token.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: assent-operator
  namespace: assent-system
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: assent-operator
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: webhook}, {port: metrics}]
