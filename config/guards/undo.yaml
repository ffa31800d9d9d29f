# An undo needs the Policy's credentials and the guard's labels on the pods. Whoever takes those away is told what is still owed,
# also while the operator is down. A refusal would keep a namespace from being deleted, and a team from ending its guard.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Warns of the undos that go with a deleted Policy or set, or with other targets.
  name: assent-owed-undo
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - apiGroups: [assent.dev]
        apiVersions: ["*"]
        operations: [DELETE]
        resources: [policies, listatefulsets]
      - apiGroups: [assent.dev]
        apiVersions: ["*"]
        operations: [UPDATE]
        resources: [policies]
  matchConditions:
    - name: ends-a-guard
      expression: "object == null || (has(oldObject.spec.targets) && object.spec.?targets != oldObject.spec.?targets)"
  variables:
    - name: owed
      expression: "oldObject.?status.?actions.orValue([]).filter(r, has(r.undo) || r.need.?undo.orValue(false))"
  validations:
    - expression: size(variables.owed) == 0
      messageExpression: >-
        (object == null ? 'Assent can no longer undo ' : 'if the StatefulSet is no longer a target, Assent cannot undo ') +
        variables.owed.map(r, r.need.action + ' for ' + r.pod).join(', ') + '; undo that by hand'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-owed-undo
spec:
  policyName: assent-owed-undo
  validationActions: [Warn]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Warns of a Policy's undos that are owed when a StatefulSet leaves that Policy.
  name: assent-owed-undo-of-policy
spec:
  failurePolicy: Ignore
  paramKind:
    apiVersion: assent.dev/v1alpha1
    kind: Policy
  matchConstraints:
    objectSelector:
      matchExpressions:
        - {key: assent.dev/policy, operator: Exists}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets]
  matchConditions:
    - name: leaves-its-policy
      expression: "object.metadata.?labels[?'assent.dev/policy'] != oldObject.metadata.?labels[?'assent.dev/policy']"
  variables:
    - name: owed
      expression: "params.?status.?actions.orValue([]).filter(r, r.set == request.name && has(r.undo))"
  validations:
    - expression: size(variables.owed) == 0
      messageExpression: >-
        'Assent may no longer be able to undo ' + variables.owed.map(r, r.need.action + ' for ' + r.pod).join(', ') + '; undo that by hand, if it stays in status.actions of the Policy'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-owed-undo-of-policy
spec:
  policyName: assent-owed-undo-of-policy
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
  validationActions: [Warn]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Warns of the undos of built-in actions that are owed when a StatefulSet leaves its policy.
  name: assent-owed-undo-of-set
spec:
  failurePolicy: Ignore
  paramKind:
    apiVersion: assent.dev/v1alpha1
    kind: LiStatefulSet
  matchConstraints:
    objectSelector:
      matchExpressions:
        - {key: assent.dev/policy, operator: Exists}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets]
  matchConditions:
    - name: leaves-its-policy
      expression: "object.metadata.?labels[?'assent.dev/policy'] != oldObject.metadata.?labels[?'assent.dev/policy']"
  variables:
    - name: owed
      expression: "params.?status.?actions.orValue([]).filter(r, r.set == request.name && r.need.?undo.orValue(false))"
  validations:
    - expression: size(variables.owed) == 0
      messageExpression: >-
        'Assent may no longer be able to undo ' + variables.owed.map(r, r.need.action + ' for ' + r.pod).join(', ') + '; undo that by hand'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-owed-undo-of-set
spec:
  policyName: assent-owed-undo-of-set
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
  validationActions: [Warn]
