# The operator fills these and renews what is in them. Applying them again leaves the content alone.
# The ACM's certificate. The Secret has the name of the Service.
apiVersion: v1
kind: Secret
metadata:
  name: assent-acm
  namespace: assent-system
  labels:
    app.kubernetes.io/name: assent-acm
    app.kubernetes.io/part-of: assent
type: Opaque
---
# The certificate with which kubectl assent reads from the ACM.
apiVersion: v1
kind: Secret
metadata:
  name: assent-ask
  namespace: assent-system
  labels:
    app.kubernetes.io/name: assent-acm
    app.kubernetes.io/part-of: assent
type: Opaque
