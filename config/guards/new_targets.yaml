# The operator begins the guard of a Policy's targets, and ends mode Observe. Its webhook renews the annotation assent.dev/answered
# at such an edit, so an unchanged annotation shows that nobody has heard of it. A refusal would break a restore, and GitOps.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Warns of new targets or holds, and of a switch to mode Enforce, while the operator is down.
  name: assent-new-targets
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - apiGroups: [assent.dev]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: [policies]
  matchConditions:
    - name: enforces
      expression: object.spec.?mode.orValue('') != 'Observe'
  variables:
    - name: wasObserving
      expression: oldObject != null && oldObject.spec.?mode.orValue('') == 'Observe'
    - name: changesTargets
      expression: oldObject == null || object.spec.?targets != oldObject.spec.?targets || object.spec.?holds != oldObject.spec.?holds
    - name: guardsMore
      expression: variables.wasObserving || (has(object.spec.targets) && variables.changesTargets)
    - name: mark
      expression: "object.metadata.?annotations[?'assent.dev/answered'].orValue('')"
    - name: formerMark
      expression: "oldObject == null ? '' : oldObject.metadata.?annotations[?'assent.dev/answered'].orValue('')"
    - name: answered
      expression: variables.mark != '' && variables.mark != variables.formerMark
  validations:
    - expression: "!variables.guardsMore || variables.answered"
      messageExpression: >-
        'the Assent operator did not answer, so this Policy guards nothing new until the operator is back; see: kubectl assent scan -n ' + request.namespace
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-new-targets
spec:
  policyName: assent-new-targets
  validationActions: [Warn]
