# Under mode Observe a scale-in that waits would finish at once, and with whenScaled: Delete its data would go.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Refuses a switch to mode Observe that would let a held scale-in delete PVCs.
  name: assent-observe-keeps-data
spec:
  # With Fail, no Policy could be written until the API server has listed the LiStatefulSets.
  failurePolicy: Ignore
  paramKind:
    apiVersion: assent.dev/v1alpha1
    kind: LiStatefulSet
  matchConstraints:
    resourceRules:
      - apiGroups: [assent.dev]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: [policies]
  matchConditions:
    - name: begins-to-observe-this-set
      expression: >-
        params.spec.policy == object.metadata.name && object.spec.mode == 'Observe' && (oldObject == null || oldObject.spec.mode != 'Observe')
  validations:
    - expression: >-
        params.?status.?replicas.orValue(0) <= params.spec.?replicas.orValue(1) || size(params.spec.?volumeClaimTemplates.orValue([])) == 0 ||
        params.spec.?retention.?whenScaled.orValue('') != 'Delete'
      messageExpression: >-
        'spec.mode: under Observe, the scale-in of ' + params.metadata.name + ' would delete the PVCs of its surplus pods at once; first raise its replicas to ' + string(params.status.replicas) + ', or set its whenScaled: Retain'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-observe-keeps-data
spec:
  policyName: assent-observe-keeps-data
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
  validationActions: [Deny]
---
# The rules for a labeled StatefulSet see only that object. So the operator tells them of mode Observe by an annotation on it.
# RBAC cannot limit a patch to one annotation; this rule does. made_by_the_operator.yaml says how the operator is told from others.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Lets the operator change only the annotation assent.dev/observed of a StatefulSet.
  name: assent-observe-annotation
spec:
  # StatefulSets are everybody's: see pods.yaml.
  failurePolicy: Ignore
  matchConstraints:
    namespaceSelector:
      matchExpressions:
        - {key: kubernetes.io/metadata.name, operator: Exists}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets]
  matchConditions:
    - name: by-the-operator
      expression: >-
        request.userInfo.username.matches('^system:serviceaccount:[^:]+:[^:]*assent-operator[^:]*$') &&
        authorizer.group('assent.dev').resource('statefulpods').subresource('status').namespace(request.namespace).check('update').allowed()
  variables:
    - name: now
      expression: object.metadata.?annotations.orValue({})
    - name: was
      expression: oldObject.metadata.?annotations.orValue({})
  validations:
    # Each change of the spec raises the generation (PrepareForUpdate in Kubernetes).
    - expression: >-
        object.metadata.generation == oldObject.metadata.generation && object.metadata.?labels == oldObject.metadata.?labels &&
        object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences && object.metadata.?finalizers == oldObject.metadata.?finalizers &&
        [variables.now, variables.was].all(each, each.all(k, k == 'assent.dev/observed' || variables.now[?k] == variables.was[?k]))
      reason: Forbidden
      message: "the operator changes only the annotation assent.dev/observed of a StatefulSet"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-observe-annotation
spec:
  policyName: assent-observe-annotation
  validationActions: [Deny]
