# A node drain takes one replica at a time. While none runs nothing is disrupted; pods still come back.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: assent-acm
  namespace: assent-system
spec:
  maxUnavailable: 1
  # By default Kubernetes evicts no replica while none is ready: a broken ACM would hold its nodes for ever.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: assent-acm
