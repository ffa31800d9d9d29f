# A LiStatefulSet with spec.guards stands in for a guarded StatefulSet. Only the operator writes its spec, and the operator writes
# no other LiStatefulSet. made_by_the_operator.yaml says how the operator is told from others.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Lets only the operator edit the spec of a stand-in, and its label assent.dev/guard. Refuses a stand-in with spec.deletionProtection.
  name: assent-stand-ins
  labels: {assent.dev/stays: "true"}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [assent.dev]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE, DELETE]
        resources: [listatefulsets]
  variables:
    - name: operator
      expression: >-
        request.userInfo.username.matches('^system:serviceaccount:[^:]+:[^:]*assent-operator[^:]*$') &&
        authorizer.group('assent.dev').resource('statefulpods').subresource('status').namespace(request.namespace).check('update').allowed()
    - name: standIn
      expression: "request.operation == 'CREATE' ? has(object.spec.guards) : has(oldObject.spec.guards)"
  validations:
    # Anybody may create a stand-in, since a restore from a backup does.
    - expression: "request.operation != 'CREATE' || !variables.standIn || !object.spec.?deletionProtection.orValue(false)"
      reason: Forbidden
      message: "spec.deletionProtection: is not allowed on a set with spec.guards; remove spec.guards, which only the operator writes"
    - expression: "!variables.operator || variables.standIn"
      reason: Forbidden
      message: "the operator writes only LiStatefulSets with spec.guards"
    # targets.yaml and evictions.yaml find stand-ins by this label.
    - expression: >-
        !variables.standIn || request.operation != 'UPDATE' || variables.operator ||
        object.metadata.?labels[?'assent.dev/guard'] == oldObject.metadata.?labels[?'assent.dev/guard']
      reason: Forbidden
      message: "label assent.dev/guard: only the operator writes it; to end the guard, take the StatefulSet out of the Policy's spec.targets"
    - expression: "variables.operator || !variables.standIn || request.operation != 'UPDATE' || object.spec == oldObject.spec"
      reason: Forbidden
      messageExpression: >-
        'spec: this set only stands in for ' + oldObject.spec.guards.kind + ' ' + (oldObject.spec.guards.kind == 'Policy' ? oldObject.spec.guards.targetedBy : request.name) + '; edit that object instead, and write options as its annotations, such as assent.dev/paused. Canaries, swaps, removing any index and updates in place need: kubectl assent take-over ' + request.name
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-stand-ins
  labels: {assent.dev/stays: "true"}
spec:
  policyName: assent-stand-ins
  validationActions: [Deny]
