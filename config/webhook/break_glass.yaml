# A break-glass override gets past a policy. Its author needs the verb override, which only the role assent-override grants.
# The operator's webhook adds the author's name. Without the webhook, authors write their own name.
# Everybody who may edit the set may remove an override.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Refuses an override from a user without the verb override, or in another user's name.
  name: assent-break-glass
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [assent.dev]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: [listatefulsets]
  variables:
    - name: now
      expression: "has(object.metadata.annotations) ? object.metadata.annotations : {}"
    - name: was
      expression: "oldObject != null && has(oldObject.metadata.annotations) ? oldObject.metadata.annotations : {}"
    - name: written
      expression: >-
        'assent.dev/break-glass' in variables.now &&
        ['assent.dev/break-glass', 'assent.dev/break-glass-by'].exists(k, variables.now[?k] != variables.was[?k])
  validations:
    - expression: >-
        !variables.written || authorizer.group('assent.dev').resource('listatefulsets').namespace(request.namespace)
        .name(object.metadata.?name.orValue('')).check('override').allowed()
      reason: Forbidden
      messageExpression: >-
        'metadata.annotations[assent.dev/break-glass]: user "' + request.userInfo.username + '" has no verb override on listatefulsets.assent.dev in namespace ' + request.namespace + '; ask somebody who has it, or for the ClusterRole assent-override'
    - expression: >-
        !variables.written || variables.now[?'assent.dev/break-glass-by'] == optional.of(request.userInfo.username)
      messageExpression: >-
        'metadata.annotations[assent.dev/break-glass-by]: names who answers for the order; write your own user name, "' + request.userInfo.username + '"'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-break-glass
spec:
  policyName: assent-break-glass
  validationActions: [Deny]
