---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: operations.assent.dev
spec:
  group: assent.dev
  names:
    categories:
    - assent
    kind: Operation
    listKind: OperationList
    plural: operations
    shortNames:
    - op
    singular: operation
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.type
      name: Type
      type: string
    - jsonPath: .spec.set
      name: Set
      priority: 1
      type: string
    - jsonPath: .status.progress
      name: Done
      type: string
    - jsonPath: .status.state
      name: State
      type: string
    - jsonPath: .status.reason
      name: Reason
      type: string
    - jsonPath: .status.message
      name: Waiting for
      type: string
    - jsonPath: .status.since
      name: Since
      type: date
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          Operation is one type of change and the pods it concerns. Its spec is immutable; approval is per pod. Its status is a
          summary of the StatefulPods' grants.

          Written by: the podindex controller (spec), the operation controller (status).
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: OperationSpec is the change to make. It is immutable.
            properties:
              application:
                description: Application of the set.
                type: string
              cause:
                description: 'Cause: rollout, canary, restart, drift, edit, maintenance,
                  eviction, node-lost, restore, rebuild.'
                type: string
              deadline:
                description: Deadline by which maintenance happens anyway.
                format: date-time
                pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                type: string
              generation:
                description: Generation of the PodIndex from which the Operation was
                  created.
                format: int64
                type: integer
              instances:
                description: Instances has one entry for each pod.
                items:
                  description: OperationInstance names one pod of the Operation.
                  properties:
                    canary:
                      description: Canary that the index belongs to.
                      type: string
                    incarnation:
                      description: Incarnation is the pod's replacement number.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    index:
                      description: Index of the pod.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    pod:
                      description: Pod is the StatefulPod's and the Pod's name.
                      type: string
                    replacement:
                      description: Replacement is the new pod's replacement number
                        (swap only). Pod names the old pod.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    revisionFrom:
                      description: RevisionFrom is the pod's revision before the change.
                      type: string
                  required:
                  - incarnation
                  - index
                  - pod
                  type: object
                maxItems: 256
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
              podIndex:
                description: PodIndex that has the reservation for this Operation.
                type: string
              set:
                description: Set that the pods belong to.
                type: string
              target:
                description: Target is what the pods should become.
                properties:
                  node:
                    description: Node under maintenance (disruption, swap).
                    type: string
                  restart:
                    description: Restart id wanted (scale-out, deployment).
                    type: string
                  revision:
                    description: Revision wanted (scale-out, deployment).
                    type: string
                type: object
              type:
                description: Type of the change.
                enum:
                - scale-out
                - scale-in
                - deployment
                - disruption
                - swap
                type: string
            required:
            - application
            - cause
            - generation
            - instances
            - podIndex
            - set
            - type
            type: object
          status:
            description: OperationStatus is where each pod stands.
            properties:
              completedAt:
                description: CompletedAt is when the last instance ended.
                format: date-time
                pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                type: string
              conditions:
                description: 'Conditions: Complete.'
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              instances:
                description: Instances has one entry for each pod, in the order of
                  the spec.
                items:
                  description: InstanceStatus is the state of one pod in the Operation,
                    and the last decision about it.
                  properties:
                    decisionID:
                      description: DecisionID of the last answer that was acted on,
                        or of the denial.
                      type: string
                    denialToken:
                      description: DenialToken came with a denial. The operator sends
                        it back, so that the ACM can check whether the denial still
                        stands.
                      type: string
                    index:
                      description: Index of the pod.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    key:
                      description: Key identifies the desired state that a denial
                        applies to.
                      type: string
                    maxPreparing:
                      description: MaxPreparing is how many pods the policy lets prepare
                        at once. The operator opens that many scale-ins of the set.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    needs:
                      description: Needs say what would make the step safe.
                      items:
                        description: Need names an action that would make a deferred
                          step safe.
                        properties:
                          action:
                            description: Action that is needed, such as leader.transfer.
                            type: string
                          byACM:
                            description: ByACM is true if the ACM has a built-in action
                              for this need. An action of the Policy takes precedence.
                            type: boolean
                          parameters:
                            description: Parameters of the action, as the rule gave
                              them.
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          subject:
                            description: Subject is what the action is about, usually
                              a pod.
                            type: string
                          undo:
                            description: Undo is true if the built-in action is undone
                              after the step.
                            type: boolean
                        required:
                        - action
                        type: object
                      maxItems: 8
                      type: array
                      x-kubernetes-list-type: atomic
                    needsSince:
                      additionalProperties:
                        format: date-time
                        pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                        type: string
                      description: NeedsSince says when each action was first asked
                        for. A need that is met stays here until the step ends or
                        stops preparing.
                      type: object
                    pastPreparation:
                      description: PastPreparation says when the step had needs that
                        it has given up. If the pod went down in that time, rules
                        still hold it.
                      properties:
                        since:
                          description: Since is when the period began.
                          format: date-time
                          pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                          type: string
                        until:
                          description: Until is when the period ended.
                          format: date-time
                          pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                          type: string
                      required:
                      - since
                      - until
                      type: object
                    pod:
                      description: Pod is the pod's name.
                      type: string
                    reasons:
                      description: Reasons of the last answer; at most 8.
                      items:
                        description: Reason explains a decision. It comes from a policy,
                          from the ACM or from the operator.
                        properties:
                          author:
                            description: Author is Operator, ACM or Policy. A policy
                              may give any code, also one of the system's. Earlier
                              releases name no author.
                            type: string
                          code:
                            description: Code is the reason code, such as quorum.majority.
                            type: string
                          cost:
                            description: Cost is nothing, pause, outage or data, if
                              the rule declares what ignoring the reason costs.
                            type: string
                          ends:
                            description: Ends is itself, planned, repair or decision,
                              if the reason's rule declares how it ends.
                            type: string
                          kind:
                            description: Kind is UnknownFact, Final, Floor, AwaitsAction,
                              AwaitsRemoval, PDB or SecondPDB, if one of them applies.
                            type: string
                          members:
                            description: Members names the members that a reason without
                              a subject is about, as in db-1,db-2.
                            type: string
                          message:
                            description: Message explains the reason to people.
                            type: string
                          setting:
                            description: Setting is the JSON that accepts just this
                              reason when it is merged into a Policy's spec.checks,
                              or into the spec of the PDB.
                            type: string
                          subject:
                            description: Subject names the one pod or PDB that the
                              reason is about.
                            type: string
                        required:
                        - code
                        type: object
                      maxItems: 8
                      type: array
                      x-kubernetes-list-type: atomic
                    retryAt:
                      description: RetryAt is when a denied step is evaluated again.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                      type: string
                    since:
                      description: Since is when the state last changed.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                      type: string
                    stage:
                      description: Stage that the pod is in, or waits for.
                      enum:
                      - add
                      - drain
                      - update
                      - remove
                      - release
                      type: string
                    state:
                      description: State of that stage.
                      enum:
                      - Waiting
                      - Denied
                      - Granted
                      - Acting
                      - Holding
                      - Verifying
                      - Succeeded
                      - Withdrawn
                      - Superseded
                      type: string
                    supersededBy:
                      description: SupersededBy names the Operation that took over.
                      type: string
                    verdict:
                      description: 'Verdict of the last answer: approve, defer, deny.'
                      type: string
                    waitingSince:
                      description: WaitingSince is when the ACM was first asked about
                        this instance.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                      type: string
                  required:
                  - index
                  - pod
                  - state
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              message:
                description: 'Message says which pod waits for what, such as "etcd-1:
                  1 of 3 voters would be up, 2 needed".'
                type: string
              observedGeneration:
                description: ObservedGeneration is the generation that the status
                  is about.
                format: int64
                type: integer
              progress:
                description: 'Progress for people: "1/3" when one step of three has
                  succeeded.'
                type: string
              reason:
                description: Reason is the reason code of the instance that state
                  describes.
                type: string
              since:
                description: Since is when state or reason last changed.
                format: date-time
                pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                type: string
              state:
                description: State is the state of the most advanced instance. At
                  the end it is Complete, or Withdrawn or Superseded if no step has
                  succeeded.
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: 'spec: an Operation is immutable; edit the LiStatefulSet, which
            withdraws it and creates another'
          rule: has(self.status) && has(self.status.progress) && (!has(oldSelf.status)
            || !has(oldSelf.status.progress) || self.status.progress != oldSelf.status.progress)
            || self.spec == oldSelf.spec
    served: true
    storage: true
    subresources:
      status: {}
