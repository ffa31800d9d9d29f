# A labeled StatefulSet with whenScaled: Delete loses all its data at 0 replicas. That takes the same confirmation as for a
# LiStatefulSet: see scale_in.yaml.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Refuses an unconfirmed scale of a labeled StatefulSet to 0 that would delete its PVCs.
  name: assent-guarded-scale-to-zero
spec:
  # StatefulSets are everybody's: see pods.yaml.
  failurePolicy: Ignore
  paramKind:
    apiVersion: apps/v1
    kind: StatefulSet
  matchConstraints:
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets, statefulsets/scale]
  matchConditions:
    - name: to-zero
      expression: "object.?spec.?replicas.orValue(0) == 0 && oldObject.?spec.?replicas.orValue(0) > 0"
    - name: this-set
      expression: "params == null ? request.kind.kind == 'StatefulSet' : params.metadata.name == request.name"
  variables:
    # A Scale has neither retention nor annotations.
    - name: set
      expression: "params == null ? object : dyn(params)"
    - name: confirmation
      expression: "'0@' + string((params == null ? oldObject : dyn(params)).metadata.generation)"
  validations:
    - expression: >-
        !('assent.dev/policy' in variables.set.metadata.?labels.orValue({})) || size(variables.set.spec.?volumeClaimTemplates.orValue([])) == 0 ||
        variables.set.spec.?persistentVolumeClaimRetentionPolicy.?whenScaled.orValue('Retain') != 'Delete' ||
        variables.set.metadata.?annotations[?'assent.dev/observed'] == variables.set.metadata.?labels[?'assent.dev/policy'] ||
        variables.set.metadata.?annotations[?'assent.dev/confirm-replicas'].orValue('') == variables.confirmation
      messageExpression: >-
        'spec.replicas: scaling to 0 would lose the data of all pods; set spec.persistentVolumeClaimRetentionPolicy.whenScaled: Retain, or confirm it first: kubectl annotate --overwrite statefulset ' + request.name + ' -n ' + request.namespace + ' assent.dev/confirm-replicas=' + variables.confirmation
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-guarded-scale-to-zero
spec:
  policyName: assent-guarded-scale-to-zero
  matchResources:
    objectSelector:
      matchExpressions:
        - {key: assent.dev/policy, operator: Exists}
  validationActions: [Deny]
---
# For kubectl scale and autoscalers, the labeled StatefulSet of that name is the parameter.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-guarded-scale-to-zero-by-scale
spec:
  policyName: assent-guarded-scale-to-zero
  matchResources:
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets/scale]
  paramRef:
    selector:
      matchExpressions:
        - {key: assent.dev/policy, operator: Exists}
    parameterNotFoundAction: Allow
  validationActions: [Deny]
