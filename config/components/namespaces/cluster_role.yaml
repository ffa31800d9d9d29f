# Generated from config/rbac/rights.yaml by make generate-api. Do not edit.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: assent-operator-cluster}
rules:
  # Find workloads; Node maintenance
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, watch, patch]
  # Find workloads
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get, list]
  - apiGroups: [storage.k8s.io]
    resources: [storageclasses]
    verbs: [list]
  - apiGroups: [scheduling.k8s.io]
    resources: [priorityclasses]
    verbs: [list]
  # Probes
  - apiGroups: [assent.dev]
    resources: [inspections]
    verbs: [create]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingadmissionpolicybindings]
    verbs: [list]
  - apiGroups: [""]
    resources: [serviceaccounts]
    resourceNames: [statefulset-controller]
    verbs: [get]
  # Certificates
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations]
    resourceNames: [assent-operator-webhook]
    verbs: [get, update]
