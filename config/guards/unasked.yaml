# These ways to restart a pod ask no policy. People need them in an emergency, so they are not refused, but kubectl warns.
# pods.yaml explains failurePolicy and namespaceSelector.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Warns of a delete, a new image or a resize that restarts one of Assent's pods without an approval.
  name: assent-unasked-restarts
spec:
  failurePolicy: Ignore
  matchConstraints:
    namespaceSelector:
      matchExpressions:
        - {key: kubernetes.io/metadata.name, operator: Exists}
    objectSelector:
      matchExpressions:
        - {key: assent.dev/set, operator: Exists}
        - {key: assent.dev/guard, operator: NotIn, values: [none]}
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [DELETE, UPDATE]
        resources: [pods, pods/resize]
  matchConditions:
    - name: by-another
      expression: "!request.userInfo.username.matches('^system:(node:|kube-controller-manager$|kube-scheduler$)')"
    - name: not-by-the-operator
      expression: "!request.userInfo.username.matches('^system:serviceaccount:[^:]+:[^:]*assent-operator[^:]*$')"
    - name: runs
      expression: "!has(oldObject.metadata.deletionTimestamp) && oldObject.?status.?phase.orValue('') == 'Running'"
  variables:
    # targets.yaml refuses the delete of a targeted pod, and pods.yaml that of Kubernetes' controller.
    - name: deleteIsHeld
      expression: >-
        oldObject.metadata.labels[?'assent.dev/guard'] == optional.of('by-target') ||
        request.userInfo.username.startsWith('system:serviceaccount:kube-system:')
    # The kubelet restarts a container whose image has changed, and one whose resizePolicy says so for a resource that has changed.
    - name: changesImage
      expression: object.spec.containers.exists(c, oldObject.spec.containers.exists(was, was.name == c.name && was.image != c.image))
    - name: resizeRestarts
      expression: >-
        object.spec.containers.exists(c, oldObject.spec.containers.exists(was, was.name == c.name &&
        c.?resizePolicy.orValue([]).exists(p, p.restartPolicy == 'RestartContainer' &&
        (dyn(c).?resources.?requests[?p.resourceName] != dyn(was).?resources.?requests[?p.resourceName] ||
        dyn(c).?resources.?limits[?p.resourceName] != dyn(was).?resources.?limits[?p.resourceName]))))
  validations:
    - expression: request.operation != 'DELETE' || variables.deleteIsHeld
      messageExpression: >-
        'deleting ' + oldObject.metadata.name + ' skips policy approval, even if other members are down; to wait for approval, evict the pod, as kubectl drain does without --disable-eviction'
    - expression: "request.operation != 'UPDATE' || !(variables.changesImage || variables.resizeRestarts)"
      messageExpression: >-
        'this restarts a container of ' + oldObject.metadata.name + ' without policy approval, even if other members are down; to wait for approval, change the pod template of its set instead'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-unasked-restarts
spec:
  policyName: assent-unasked-restarts
  validationActions: [Warn]
