apiVersion: v1
kind: Namespace
metadata:
  name: assent-system
  labels:
    app.kubernetes.io/part-of: assent
    # The uninstall command spares this label. Others may have workloads and PVCs in the namespace.
    assent.dev/stays: "true"
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/enforce-version: latest
