# Headless, so that the operator and the replicas themselves know every replica.
apiVersion: v1
kind: Service
metadata:
  name: assent-acm
  namespace: assent-system
  labels:
    app.kubernetes.io/name: assent-acm
    app.kubernetes.io/part-of: assent
spec:
  clusterIP: None
  selector:
    app.kubernetes.io/name: assent-acm
  ports:
    - name: grpc
      port: 50051
      targetPort: grpc
---
# The API server calls no headless Service.
apiVersion: v1
kind: Service
metadata:
  name: assent-acm-webhook
  namespace: assent-system
  labels:
    app.kubernetes.io/name: assent-acm
    app.kubernetes.io/part-of: assent
spec:
  selector:
    app.kubernetes.io/name: assent-acm
  ports:
    - name: webhook
      port: 443
      targetPort: webhook
