apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Only with OLM. Lets only the operator write Operations, PodIndexes, Revisions and StatefulPods.
  name: assent-olm-internal-kinds
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [assent.dev]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE, DELETE]
        resources: [operations, podindices, revisions, statefulpods]
  validations:
    # The operator and the garbage collector may update a status. The namespace controller may only delete.
    - expression: >-
        ['update', 'delete'].exists(verb, authorizer.group('assent.dev').resource(request.resource.resource).subresource('status')
        .namespace(request.namespace).check(verb).allowed())
      reason: Forbidden
      messageExpression: "'only the operator writes ' + request.resource.resource + '; edit the LiStatefulSet instead'"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-olm-internal-kinds
spec:
  policyName: assent-olm-internal-kinds
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Only with OLM. Refuses an override from a user who has the role admin, but not assent-override.
  name: assent-olm-override
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [assent.dev]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: [listatefulsets]
  # The same writes as in config/webhook/break_glass.yaml.
  matchConditions:
    - name: writes-an-override
      expression: >-
        object.metadata.?annotations[?'assent.dev/break-glass'].hasValue() && (oldObject == null ||
        ['assent.dev/break-glass', 'assent.dev/break-glass-by'].exists(k, object.metadata.?annotations[?k] != oldObject.metadata.?annotations[?k]))
  validations:
    - expression: >-
        authorizer.group('assent.dev').resource('listatefulsets').subresource('override').namespace(request.namespace)
        .name(object.metadata.?name.orValue('')).check('override').allowed()
      reason: Forbidden
      message: "metadata.annotations[assent.dev/break-glass]: needs the ClusterRole assent-override; the role admin is not enough"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-olm-override
spec:
  policyName: assent-olm-override
  validationActions: [Deny]
