# Without its label, Kubernetes finishes a scale-in that waits, and with whenScaled: Delete the data goes at once. A tool that drops
# the label, such as kubectl replace, must not do that. A warning would come too late, and only while the operator runs.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Refuses removing the label from a StatefulSet whose held scale-in would then delete PVCs.
  name: assent-guarded-unlabel
  labels: {assent.dev/stays: "true"}
spec:
  # StatefulSets are everybody's: see pods.yaml.
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets]
    # It matches if the old or the new object does.
    objectSelector:
      matchExpressions:
        - {key: assent.dev/policy, operator: Exists}
  matchConditions:
    - name: the-label-goes
      expression: "!('assent.dev/policy' in object.metadata.?labels.orValue({}))"
  variables:
    - name: scalesIn
      expression: oldObject.?status.?replicas.orValue(0) > object.spec.replicas
    - name: hasClaims
      expression: size(object.spec.?volumeClaimTemplates.orValue([])) > 0
    - name: dropsClaims
      expression: object.spec.?persistentVolumeClaimRetentionPolicy.?whenScaled.orValue('Retain') == 'Delete'
    - name: wasObserved
      expression: "oldObject.metadata.?annotations[?'assent.dev/observed'] == oldObject.metadata.?labels[?'assent.dev/policy']"
  validations:
    - expression: "variables.wasObserved || !(variables.scalesIn && variables.hasClaims && variables.dropsClaims)"
      messageExpression: >-
        'label assent.dev/policy: without it, Kubernetes would delete the PVCs of the surplus pods at once; keep the label, raise spec.replicas to ' + string(oldObject.status.replicas) + ', or first set spec.persistentVolumeClaimRetentionPolicy.whenScaled: Retain'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-guarded-unlabel
  labels: {assent.dev/stays: "true"}
spec:
  policyName: assent-guarded-unlabel
  validationActions: [Deny]
