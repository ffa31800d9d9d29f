# The other rules let a pod go if it has the label assent.dev/unguarded, or its StatefulSet the annotation assent.dev/observed.
# Whoever set one of these would end a guard without an event. Anybody may remove them, and a restore may bring them back.
# pods.yaml explains failurePolicy and namespaceSelector, and made_by_the_operator.yaml how the operator is told from others.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Lets only the operator set the label assent.dev/unguarded on a Pod or PVC.
  name: assent-unguarded-label
  labels: {assent.dev/stays: "true"}
spec:
  failurePolicy: Ignore
  matchConstraints:
    namespaceSelector:
      matchExpressions:
        - {key: kubernetes.io/metadata.name, operator: Exists}
    objectSelector:
      matchExpressions:
        - {key: assent.dev/unguarded, operator: Exists}
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [pods, persistentvolumeclaims]
  variables:
    - name: operator
      expression: >-
        request.userInfo.username.matches('^system:serviceaccount:[^:]+:[^:]*assent-operator[^:]*$') &&
        authorizer.group('assent.dev').resource('statefulpods').subresource('status').namespace(request.namespace).check('update').allowed()
    - name: label
      expression: "object.metadata.?labels[?'assent.dev/unguarded']"
    - name: setsLabel
      expression: "variables.label.hasValue() && variables.label != oldObject.metadata.?labels[?'assent.dev/unguarded']"
  validations:
    - expression: "!variables.setsLabel || variables.operator"
      reason: Forbidden
      message: "label assent.dev/unguarded: only the operator sets it; to end a guard, remove the label assent.dev/policy from the StatefulSet"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-unguarded-label
  labels: {assent.dev/stays: "true"}
spec:
  policyName: assent-unguarded-label
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Lets only the operator set the annotation assent.dev/observed. Refuses the label assent.dev/unguarded in templates.
  name: assent-statefulset-switches
  labels: {assent.dev/stays: "true"}
spec:
  failurePolicy: Ignore
  matchConstraints:
    namespaceSelector:
      matchExpressions:
        - {key: kubernetes.io/metadata.name, operator: Exists}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [statefulsets]
  variables:
    - name: operator
      expression: >-
        request.userInfo.username.matches('^system:serviceaccount:[^:]+:[^:]*assent-operator[^:]*$') &&
        authorizer.group('assent.dev').resource('statefulpods').subresource('status').namespace(request.namespace).check('update').allowed()
    - name: annotation
      expression: "object.metadata.?annotations[?'assent.dev/observed']"
    - name: setsAnnotation
      expression: "oldObject != null && variables.annotation.hasValue() && variables.annotation != oldObject.metadata.?annotations[?'assent.dev/observed']"
    - name: freesPods
      expression: "object.spec.template.?metadata.?labels[?'assent.dev/unguarded'].hasValue()"
    # The claim templates cannot change later.
    - name: freesClaims
      expression: "oldObject == null && object.spec.?volumeClaimTemplates.orValue([]).exists(t, t.?metadata.?labels[?'assent.dev/unguarded'].hasValue())"
  validations:
    - expression: "!variables.setsAnnotation || variables.operator"
      reason: Forbidden
      message: "annotation assent.dev/observed: only the operator sets it; write mode: Observe into the Policy"
    - expression: "!variables.freesPods && !variables.freesClaims"
      reason: Forbidden
      message: "label assent.dev/unguarded: only the operator sets it; take it out of the template"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-statefulset-switches
  labels: {assent.dev/stays: "true"}
spec:
  policyName: assent-statefulset-switches
  validationActions: [Deny]
