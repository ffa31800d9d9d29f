# Evictions of the sets' pods need the operator's answer, so a drain takes one replica at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: assent-operator
  namespace: assent-system
  labels:
    app.kubernetes.io/name: assent-operator
    app.kubernetes.io/part-of: assent
spec:
  maxUnavailable: 1
  # By default Kubernetes evicts no replica while none is ready: a broken operator would hold its nodes for ever.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: assent-operator
