# A labeled StatefulSet with whenScaled: Delete loses all its data at 0 replicas. That takes the same confirmation as for a
# LiStatefulSet: see scale_in.yaml.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Refuses an unconfirmed scale of a labeled StatefulSet to 0 that would delete its PVCs.
  name: assent-guarded-scale-to-zero
  labels: {assent.dev/stays: "true"}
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
    - name: before
      expression: oldObject.?spec.?replicas.orValue(0)
    - name: after
      expression: object.?spec.?replicas.orValue(0)
    - name: generation
      expression: "(params == null ? oldObject : dyn(params)).metadata.generation"
    - name: given
      expression: "variables.set.metadata.?annotations[?'assent.dev/confirm-replicas'].orValue('')"
    - name: hasClaims
      expression: size(variables.set.spec.?volumeClaimTemplates.orValue([])) > 0
    - name: dropsClaims
      expression: variables.set.spec.?persistentVolumeClaimRetentionPolicy.?whenScaled.orValue('Retain') == 'Delete'
    - name: confirmation
      expression: "string(variables.after) + '@' + string(variables.generation)"
    - name: confirmed
      expression: variables.given == variables.confirmation
    - name: losesData
      expression: variables.before > 0 && variables.after == 0 && variables.hasClaims && variables.dropsClaims
    - name: labeled
      expression: "'assent.dev/policy' in variables.set.metadata.?labels.orValue({})"
    - name: setIsObserved
      expression: "variables.set.metadata.?annotations[?'assent.dev/observed'] == variables.set.metadata.?labels[?'assent.dev/policy']"
  validations:
    - expression: "!variables.labeled || variables.setIsObserved || variables.confirmed || !variables.losesData"
      messageExpression: >-
        'spec.replicas: scaling to 0 would lose the data of all pods; set spec.persistentVolumeClaimRetentionPolicy.whenScaled: Retain, or confirm it first: kubectl annotate --overwrite statefulset ' + request.name + ' -n ' + request.namespace + ' assent.dev/confirm-replicas=' + variables.confirmation
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-guarded-scale-to-zero
  labels: {assent.dev/stays: "true"}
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
  labels: {assent.dev/stays: "true"}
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
