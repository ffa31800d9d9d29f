# spec.deletionProtection holds for the set and for the namespace it is in. A namespace that is being deleted all the same,
# because the second policy could not be asked, must not hang: there the first one gives way.
# It does not hold for a stand-in, whose spec nobody could edit to take the protection away.
#
# A set is not deleted without its pods (kubectl delete --cascade=orphan): nobody would look after them.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Refuses deleting a set that has spec.deletionProtection, and deleting a set with --cascade=orphan.
  name: assent-deletion-protection
  labels: {assent.dev/stays: "true"}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [assent.dev]
        apiVersions: ["*"]
        operations: [DELETE]
        resources: [listatefulsets]
  matchConditions:
    - name: its-namespace-stays
      expression: >-
        !(request.userInfo.username in ['system:serviceaccount:kube-system:namespace-controller', 'system:kube-controller-manager'])
  variables:
    - name: protected
      expression: "!has(oldObject.spec.guards) && oldObject.spec.?deletionProtection.orValue(false)"
    - name: orphansByPolicy
      expression: has(request.options) && has(request.options.propagationPolicy) && request.options.propagationPolicy == 'Orphan'
    - name: orphansByFlag
      expression: has(request.options) && has(request.options.orphanDependents) && request.options.orphanDependents
  validations:
    - expression: "!variables.protected"
      reason: Forbidden
      message: "spec.deletionProtection: is true, so this set is not deleted; set it to false first"
    - expression: "!variables.orphansByPolicy && !variables.orphansByFlag"
      reason: Forbidden
      message: "propagationPolicy: Orphan would leave pods that no controller manages; delete the set without --cascade=orphan. Its PVCs stay unless spec.retention.whenDeleted is Delete"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-deletion-protection
  labels: {assent.dev/stays: "true"}
spec:
  policyName: assent-deletion-protection
  validationActions: [Deny]
---
# Each LiStatefulSet of the namespace is a parameter.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Refuses deleting the namespace of a set that has spec.deletionProtection.
  name: assent-namespace-deletion-protection
  labels: {assent.dev/stays: "true"}
spec:
  # Namespaces are everybody's: without our kinds, or when they cannot be read, they are deleted as ever.
  failurePolicy: Ignore
  paramKind:
    apiVersion: assent.dev/v1alpha1
    kind: LiStatefulSet
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: ["*"]
        operations: [DELETE]
        resources: [namespaces]
  validations:
    - expression: "has(params.spec.guards) || !has(params.spec.deletionProtection) || !params.spec.deletionProtection"
      reason: Forbidden
      messageExpression: >-
        'LiStatefulSet ' + params.metadata.name + ' in this namespace has spec.deletionProtection; set it to false first, or keep the namespace and delete its other objects one by one'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-namespace-deletion-protection
  labels: {assent.dev/stays: "true"}
spec:
  policyName: assent-namespace-deletion-protection
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
  validationActions: [Deny]
