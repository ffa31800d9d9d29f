---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: listatefulsets.assent.dev
spec:
  group: assent.dev
  names:
    categories:
    - assent
    kind: LiStatefulSet
    listKind: LiStatefulSetList
    plural: listatefulsets
    shortNames:
    - lss
    singular: listatefulset
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.replicas
      name: Wanted
      type: integer
    - jsonPath: .status.availableReplicas
      name: Available
      type: integer
    - jsonPath: .status.updatedReplicas
      name: Updated
      type: integer
    - jsonPath: .status.updateRevision
      name: Revision
      type: string
    - jsonPath: .status.summary.state
      name: State
      type: string
    - jsonPath: .status.summary.waitingFor
      name: Waiting for
      type: string
    - jsonPath: .status.summary.since
      name: Since
      type: date
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .spec.guards.kind
      name: Guards
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          LiStatefulSet runs the pods of a stateful application, like a StatefulSet. A policy decides when each pod may be added, updated,
          moved or removed. The operator also creates one as the stand-in of each guarded workload.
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
            description: Spec is the desired state.
            properties:
              acm:
                description: 'ACM is a name from the operator''s --acm flags. Default:
                  "default".'
                maxLength: 63
                type: string
              application:
                description: |-
                  Application that this set belongs to. The sets of one application are decided together, and share one cap. Default: the set's
                  name.
                maxLength: 63
                minLength: 1
                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                type: string
              applicationMaxUnavailable:
                description: 'ApplicationMaxUnavailable is the hard cap over all sets
                  of the application. Default: the largest maxUnavailable of its sets.'
                format: int32
                maximum: 2147483647
                minimum: 1
                type: integer
              atOnce:
                description: |-
                  AtOnce lets the pods of one zone be updated or drained together, as far as the policy approves each. Pods of two zones are then
                  never taken down at once, and the first pod of a new revision goes alone. Write Zone for the nodes' zone, the key of another
                  node label, or Set if each set is a zone. It changes the defaults of both caps to half of the pods. Default Pod.
                pattern: ^([a-z0-9][-a-z0-9.]{0,252}/)?[A-Za-z0-9][-A-Za-z0-9_.]{0,62}$
                type: string
              canaries:
                description: |-
                  Canaries run other templates on some indices. A canary with an invalid template leaves its pods as they are, and the condition
                  TemplateValid names the field.
                items:
                  description: |-
                    Canary runs another Revision on some indices. Exactly one of indices, count and percent says on how many. A canary by
                    count or percent keeps its pods while the set grows and shrinks: it adds the highest free index and drops its own highest.
                    Such canaries always leave one pod to the baseline.
                  properties:
                    count:
                      description: Count is the number of canary pods. At least one
                        pod stays on the set's own template.
                      format: int32
                      maximum: 2147483647
                      minimum: 1
                      type: integer
                    indices:
                      description: Indices of the canary's pods. Set exactly one of
                        indices, count and percent. An index that the set does not
                        use is ignored.
                      items:
                        format: int32
                        maximum: 2147483647
                        minimum: 0
                        type: integer
                      maxItems: 256
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                    name:
                      description: Name of the canary.
                      maxLength: 63
                      minLength: 1
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    patch:
                      description: |-
                        Patch is a strategic merge patch of spec.template, in YAML or JSON. The canary follows later edits of that template.
                        It is text, so that kustomize's images does not give the canary the main tag.
                      maxLength: 65536
                      minLength: 1
                      type: string
                    percent:
                      description: Percent of replicas, rounded up.
                      format: int32
                      maximum: 100
                      minimum: 1
                      type: integer
                    template:
                      description: Template is a whole template for the canary's pods,
                        in place of a patch.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                  required:
                  - name
                  type: object
                  x-kubernetes-validations:
                  - message: write exactly one of indices, count and percent
                    rule: '[has(self.indices), has(self.count), has(self.percent)].exists_one(given,
                      given)'
                  - message: write exactly one of patch and template
                    rule: has(self.patch) != has(self.template)
                maxItems: 8
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              clientService:
                description: |-
                  ClientService is a Service for clients, of pods that are Ready only. The governing Service (see serviceName)
                  also publishes pods that are not. Default: none.
                properties:
                  name:
                    description: 'Name of the Service. Default: <set>-client.'
                    maxLength: 63
                    pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                    type: string
                  ports:
                    description: 'Ports, over TCP. Default: all container ports of
                      the template.'
                    items:
                      description: ClientPort is one port of the client Service.
                      properties:
                        name:
                          description: Name of the port.
                          maxLength: 63
                          type: string
                        port:
                          description: Port that the Service exposes.
                          format: int32
                          maximum: 65535
                          minimum: 1
                          type: integer
                        targetPort:
                          anyOf:
                          - type: integer
                          - type: string
                          description: 'TargetPort of the pods, number or name. Default:
                            port.'
                          maximum: 2147483647
                          minimum: -2147483648
                          x-kubernetes-int-or-string: true
                      required:
                      - port
                      type: object
                    maxItems: 32
                    type: array
                    x-kubernetes-list-map-keys:
                    - port
                    x-kubernetes-list-type: map
                type: object
              deletionProtection:
                description: DeletionProtection refuses the deletion of the set and
                  of its namespace.
                type: boolean
              disruption:
                description: Disruption says how temporary node maintenance is handled.
                properties:
                  keepTemplates:
                    description: KeepTemplates names the volumeClaimTemplates whose
                      PVCs no rebuild deletes, with commas between them.
                    type: string
                  lostDisk:
                    description: |-
                      LostDisk applies to a guarded pod whose local disk goes for good with its node. Wait (default) leaves the pod Pending. Rebuild lets
                      the operator delete its local PVCs, so that it starts on another node with empty volumes.
                    enum:
                    - Wait
                    - Rebuild
                    type: string
                  nodeGroup:
                    description: |-
                      NodeGroup applies when more pods would wait for one node than may be down. Strict (default) lets none of them go. Together counts
                      them as one. Swap first moves the surplus to other nodes for good.
                    enum:
                    - Strict
                    - Together
                    - Swap
                    type: string
                  onlyPod:
                    description: |-
                      OnlyPod says how a set of one pod leaves a node that is drained or marked. Stop (default) is an outage. Surge first starts a second
                      pod with new volumes on another node, which takes over. It is for a LiStatefulSet, and for a Cluster of CloudNativePG.
                    enum:
                    - Stop
                    - Surge
                    type: string
                  retainSeconds:
                    description: |-
                      RetainSeconds is how long a guarded pod's old PVs keep the reclaim policy Retain after a rebuild has released them. The default is
                      86400, which is 24 hours.
                    format: int32
                    maximum: 2147483647
                    minimum: 1
                    type: integer
                  return:
                    description: |-
                      Return says where a pod comes back. SameNode waits for its node, and AnyNode does not. Auto (default) waits only if the pod's
                      volumes are bound to the node.
                    enum:
                    - Auto
                    - SameNode
                    - AnyNode
                    type: string
                type: object
              eviction:
                description: Eviction says how the Eviction API is answered.
                properties:
                  pdb:
                    description: |-
                      PDB says which PodDisruptionBudget the pods get. Managed (default) allows one eviction when all pods are ready.
                      DenyAll allows none, so node autoscalers request no eviction. None creates no PDB.
                    enum:
                    - Managed
                    - DenyAll
                    - None
                    type: string
                  unanswered:
                    description: |-
                      Unanswered says what happens to an eviction while the operator does not answer. Refuse needs config/guards, and is the
                      default unless the installation sets another.
                      PDB leaves it to the PodDisruptionBudget, which knows neither the policy nor that a node has just died.
                    enum:
                    - Refuse
                    - PDB
                    type: string
                type: object
              guards:
                description: |-
                  Guards marks this set as the stand-in of a labeled or targeted workload, whose own controller creates the pods. Only the operator
                  writes a stand-in.
                properties:
                  busySince:
                    description: BusySince is when an owner was first seen busy. Its
                      veto ends an hour later.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  confirmReplicas:
                    description: ConfirmReplicas is a copy of the workload's annotation
                      assent.dev/confirm-replicas, for the admission policy.
                    type: string
                  currentRevision:
                    description: CurrentRevision is the one at which a deleted pod
                      below the partition comes back.
                    type: string
                  generation:
                    description: Generation of the workload that the stand-in reflects.
                    format: int64
                    type: integer
                  hold:
                    description: Hold says how the admission policies recognize the
                      guarded pods.
                    enum:
                    - by-owner
                    - by-pod
                    - by-target
                    - partial
                    - none
                    type: string
                  holds:
                    description: 'Holds are the steps that wait for the policy. Default:
                      all.'
                    items:
                      description: Held is a kind of step that can wait for a policy.
                      enum:
                      - Drains
                      - Rollouts
                      - ScaleIns
                      - Deletes
                      type: string
                    maxItems: 4
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: set
                  indices:
                    description: Indices are the workload's desired indices, as ranges
                      such as "0-2".
                    type: string
                  kind:
                    description: Kind of the workload. Policy stands for pods that
                      a Policy selects.
                    type: string
                  onDelete:
                    description: OnDelete is true if a pod is updated only when its
                      deletion or eviction is requested.
                    type: boolean
                  owners:
                    description: Owners are those of the workload, or of the selected
                      pods.
                    items:
                      description: |-
                        OwnerReference contains enough information to let you identify an owning
                        object. An owning object must be in the same namespace as the dependent, or
                        be cluster-scoped, so there is no namespace field.
                      properties:
                        apiVersion:
                          description: API version of the referent.
                          type: string
                        blockOwnerDeletion:
                          description: |-
                            If true, AND if the owner has the "foregroundDeletion" finalizer, then
                            the owner cannot be deleted from the key-value store until this
                            reference is removed.
                            See https://kubernetes.io/docs/concepts/architecture/garbage-collection/#foreground-deletion
                            for how the garbage collector interacts with this field and enforces the foreground deletion.
                            Defaults to false.
                            To set this field, a user needs "delete" permission of the owner,
                            otherwise 422 (Unprocessable Entity) will be returned.
                          type: boolean
                        controller:
                          description: If true, this reference points to the managing
                            controller.
                          type: boolean
                        kind:
                          description: |-
                            Kind of the referent.
                            More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
                          type: string
                        name:
                          description: |-
                            Name of the referent.
                            More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names#names
                          type: string
                        uid:
                          description: |-
                            UID of the referent.
                            More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names#uids
                          type: string
                      required:
                      - apiVersion
                      - kind
                      - name
                      - uid
                      type: object
                      x-kubernetes-map-type: atomic
                    type: array
                    x-kubernetes-list-type: atomic
                  partition:
                    description: Partition is the lowest index to which revision applies.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  pods:
                    description: Pods are the names of the pods that a Policy selects.
                    items:
                      type: string
                    type: array
                    x-kubernetes-list-type: atomic
                  policyFound:
                    description: PolicyFound is true once an ACM has found spec.policy.
                      From then on that policy goes on deciding if the label names
                      a missing one.
                    type: boolean
                  problem:
                    description: Problem describes a setting of the workload that
                      the guard cannot apply.
                    type: string
                  refused:
                    description: Refused is the API server's answer while it refuses
                      to label or create a pod.
                    type: string
                  revision:
                    description: Revision at which a deleted pod comes back.
                    minLength: 1
                    type: string
                  selector:
                    description: Selector matches the pods from their creation on,
                      before they have Assent's labels.
                    properties:
                      matchExpressions:
                        description: matchExpressions is a list of label selector
                          requirements. The requirements are ANDed.
                        items:
                          description: |-
                            A label selector requirement is a selector that contains values, a key, and an operator that
                            relates the key and values.
                          properties:
                            key:
                              description: key is the label key that the selector
                                applies to.
                              type: string
                            operator:
                              description: |-
                                operator represents a key's relationship to a set of values.
                                Valid operators are In, NotIn, Exists and DoesNotExist.
                              type: string
                            values:
                              description: |-
                                values is an array of string values. If the operator is In or NotIn,
                                the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                the values array must be empty. This array is replaced during a strategic
                                merge patch.
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                          required:
                          - key
                          - operator
                          type: object
                        type: array
                        x-kubernetes-list-type: atomic
                      matchLabels:
                        additionalProperties:
                          type: string
                        description: |-
                          matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                          map is equivalent to an element of matchExpressions, whose key field is "key", the
                          operator is "In", and the values array contains only "value". The requirements are ANDed.
                        type: object
                    type: object
                    x-kubernetes-map-type: atomic
                  suspendedSince:
                    description: SuspendedSince is when the operator saw that Assent
                      is suspended. Kubernetes alone handles the pods meanwhile.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  targetedBy:
                    description: TargetedBy is the Policy whose spec.targets selects
                      the workload.
                    type: string
                  topDown:
                    description: TopDown is true if the partition follows the rollout,
                      because the workload's controller can update only its highest
                      old pod.
                    type: boolean
                  veto:
                    description: 'Veto is why drains wait before the policy is evaluated:
                      an owner is busy, or does not report its size.'
                    properties:
                      author:
                        description: Author is Operator, ACM or Policy. A policy may
                          give any code, also one of the system's. Earlier releases
                          name no author.
                        type: string
                      code:
                        description: Code is the reason code, such as quorum.majority.
                        type: string
                      cost:
                        description: Cost is nothing, pause, outage or data, if the
                          rule declares what ignoring the reason costs.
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
                        description: Setting is the JSON that accepts just this reason
                          when it is merged into a Policy's spec.checks, or into the
                          spec of the PDB.
                        type: string
                      subject:
                        description: Subject names the one pod or PDB that the reason
                          is about.
                        type: string
                    required:
                    - code
                    type: object
                required:
                - generation
                - hold
                - kind
                - revision
                type: object
              identity:
                description: 'Identity: Incarnation gives a pod that moves to another
                  node a new name, Index keeps the hostname. Default Incarnation.'
                enum:
                - Index
                - Incarnation
                type: string
              maxUnavailable:
                anyOf:
                - type: integer
                - type: string
                description: |-
                  MaxUnavailable is the operator's own hard cap for this set, whatever the policy says. It is a number, or a
                  percentage of the wanted pods that have been available once, rounded up. Default 1.
                maximum: 2147483647
                minimum: -2147483648
                x-kubernetes-int-or-string: true
                x-kubernetes-validations:
                - message: 'maxUnavailable: want a number of at least 1, or 1% to
                    100%'
                  rule: 'type(self) == int ? self >= 1 : self.matches(''^([1-9][0-9]?|100)%$'')'
              minReadySeconds:
                description: MinReadySeconds is how long a pod must be Ready before
                  it counts as available.
                format: int32
                maximum: 2147483647
                minimum: 0
                type: integer
              ordinals:
                description: Ordinals says where the indices begin.
                properties:
                  start:
                    description: 'Start is the lowest index. Default 0. The indices
                      below it count as reserved: see reservedIndices.'
                    format: int32
                    maximum: 100000
                    minimum: 0
                    type: integer
                type: object
              paused:
                description: |-
                  Paused stops new steps. Rollout stops updates and restarts, and All stops every step. Running steps finish, and missing pods are
                  still recreated.
                enum:
                - Rollout
                - All
                type: string
              persistentVolumeClaimRetentionPolicy:
                description: 'PersistentVolumeClaimRetentionPolicy is refused: see
                  retention.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: write spec.retention instead, with the same whenDeleted
                    and whenScaled
                  rule: "false"
              podManagementPolicy:
                description: |-
                  PodManagementPolicy: Parallel (default) adds pods as the policy allows. OrderedReady also waits: a pod is
                  added once all lower indices are available.
                enum:
                - OrderedReady
                - Parallel
                type: string
              policy:
                description: Policy names a Policy of the namespace, or else a bundle
                  of the cluster. The bundle "default" reads only pods. Required.
                maxLength: 63
                minLength: 1
                pattern: ^[a-z]([a-z0-9_]*|[a-z0-9-]*[a-z0-9])$
                type: string
              progressDeadlineSeconds:
                description: ProgressDeadlineSeconds is how long a pod may take to
                  become available before the condition Stalled reports it. Default
                  600.
                format: int32
                maximum: 2147483647
                minimum: 1
                type: integer
              replicas:
                default: 1
                description: Replicas is the desired number of pods.
                format: int32
                maximum: 100000
                minimum: 0
                type: integer
              reservedIndices:
                description: |-
                  ReservedIndices are skipped: the pods get the lowest indices that are not reserved. If you reserve an index that is in use, its
                  pod is removed once the pod at the new index has been available.
                items:
                  format: int32
                  maximum: 2147483647
                  minimum: 0
                  type: integer
                maxItems: 256
                type: array
                x-kubernetes-list-type: set
              restart:
                description: Restart restarts pods once for every new id, as the policy
                  allows.
                properties:
                  id:
                    description: ID of this restart, such as a date. A new id restarts
                      the pods again. It becomes a label of the pods.
                    maxLength: 63
                    minLength: 1
                    pattern: ^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                    type: string
                  indices:
                    description: Indices to restart; all when empty. The others keep
                      the id that they had last.
                    items:
                      format: int32
                      maximum: 2147483647
                      minimum: 0
                      type: integer
                    maxItems: 256
                    type: array
                    x-kubernetes-list-type: set
                required:
                - id
                type: object
              restore:
                description: Restore says how a lost pod comes back. Auto (default)
                  recreates it at once. RequireApproval waits for the policy's approval.
                enum:
                - Auto
                - RequireApproval
                type: string
              retention:
                description: Retention says when PVCs are deleted. By default they
                  are retained.
                properties:
                  reuse:
                    description: Reuse an index's old PVCs when it comes back. Default
                      true.
                    type: boolean
                  whenDeleted:
                    description: |-
                      WhenDeleted says what happens to the PVCs when the set is deleted. Default Retain. With Delete the set owns them, so Kubernetes
                      garbage-collects them. After changing back to Retain, check that the PVCs have no owner before you delete the set.
                    enum:
                    - Retain
                    - Delete
                    type: string
                  whenScaled:
                    description: WhenScaled says what happens to a pod's PVCs after
                      a scale-in. Default Retain.
                    enum:
                    - Retain
                    - Delete
                    type: string
                type: object
              revision:
                description: |-
                  Revision rolls back: it names a Revision of this set to run instead of spec.template. Canaries keep their own templates. An
                  unknown name changes nothing, and the condition TemplateValid lists the known ones.
                maxLength: 63
                type: string
              revisionHistoryLimit:
                description: RevisionHistoryLimit is how many unused Revisions are
                  kept. Default 10.
                format: int32
                maximum: 2147483647
                minimum: 0
                type: integer
              scaleIn:
                description: ScaleIn limits and confirms removals.
                properties:
                  indices:
                    description: |-
                      Indices are removed first when replicas is lowered. They also come back first, unless they are in reservedIndices. Keep them
                      listed while they are gone, or the set brings them back in place of its highest indices.
                    items:
                      format: int32
                      maximum: 2147483647
                      minimum: 0
                      type: integer
                    maxItems: 256
                    type: array
                    x-kubernetes-list-type: set
                  maxPercent:
                    description: |-
                      MaxPercent of the pods that one edit may remove without the annotation assent.dev/confirm-replicas. Default 50. It does not
                      limit a HorizontalPodAutoscaler.
                    format: int32
                    maximum: 100
                    minimum: 1
                    type: integer
                type: object
              selector:
                description: 'Selector is refused: a set finds its pods by the label
                  assent.dev/set.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'remove the field: a set finds its pods by the label assent.dev/set'
                  rule: "false"
              serviceName:
                description: |-
                  ServiceName names a headless Service of your own, which gives the pods their DNS names. Several sets may share it. It is
                  immutable. Default: a Service with the set's name, which the operator creates unless it exists.
                maxLength: 63
                pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$
                type: string
              swap:
                description: Swap says how a pod moves to another node for good.
                properties:
                  maxOpen:
                    description: |-
                      MaxOpen is how many swaps of this set may run at once, from their first approval to their end. Default 1.
                      The swap of a lost node counts only others of lost nodes.
                    format: int32
                    maximum: 2147483647
                    minimum: 1
                    type: integer
                  order:
                    description: |-
                      Order reports whether the replacement starts before the old pod leaves. It follows from spec.identity: AddFirst for Incarnation,
                      RemoveFirst for Index.
                    enum:
                    - AddFirst
                    - RemoveFirst
                    type: string
                  volumes:
                    description: |-
                      Volumes says which PVCs the replacement gets. Recreate creates new ones, even for a pod whose volumes could move. Reattach reuses the old
                      ones unless one is local, and needs identity Index. By default, a pod that has PVCs, none of them local, keeps them and is not swapped, and any
                      other replacement gets new ones.
                    enum:
                    - Recreate
                    - Reattach
                    type: string
                type: object
              template:
                description: |-
                  Template is the PodTemplateSpec of the pods. It is stored without defaults, so an upgrade never changes its hash. Its name,
                  namespace and owners are ignored. A field under spec that the operator does not know is passed on to the API server.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              trafficDrain:
                description: |-
                  TrafficDrain takes a pod out of service before it is stopped, in a stage with an approval of its own. It uses a readiness gate, so
                  it works with your own Services too.
                properties:
                  timeoutSeconds:
                    description: |-
                      TimeoutSeconds is how long a pod may be out of service and wait for the approval to stop it; then it goes back into
                      service and waits again. Default 300.
                    format: int32
                    maximum: 2147483647
                    minimum: 1
                    type: integer
                type: object
              update:
                description: |-
                  Update says how a pod gets a new revision. Replace (default) recreates the Pod. InPlaceIfPossible patches the Pod if only images
                  and resources differ.
                enum:
                - Replace
                - InPlaceIfPossible
                type: string
              updateStrategy:
                description: 'UpdateStrategy is refused: see maxUnavailable, canaries
                  and paused.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - message: 'remove the field: updates roll as the policy allows; for
                    rollingUpdate.maxUnavailable write spec.maxUnavailable, for rollingUpdate.partition
                    spec.canaries, for OnDelete spec.paused: Rollout'
                  rule: "false"
              volumeClaimTemplates:
                description: |-
                  VolumeClaimTemplates each give every pod a PVC named <template>-<pod>. You may raise the storage request, and change labels and
                  annotations. Existing PVCs follow (condition ClaimsAsWanted). A smaller request needs smaller: true. The rest is immutable.
                items:
                  description: VolumeClaimTemplate is the template of one PVC for
                    each pod.
                  properties:
                    annotations:
                      additionalProperties:
                        type: string
                      description: Annotations of the PVC.
                      type: object
                    apiVersion:
                      description: APIVersion is refused.
                      type: string
                    kind:
                      description: Kind is refused.
                      type: string
                    labels:
                      additionalProperties:
                        type: string
                      description: Labels of the PVC.
                      type: object
                    metadata:
                      description: 'Metadata is refused: see name, labels and annotations.'
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    name:
                      default: ""
                      description: Name of the template; the volume's name in the
                        pod template. Required.
                      maxLength: 63
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$
                      type: string
                    smaller:
                      description: Smaller allows lowering the storage request. PVCs
                        that are larger keep their size, and a pending expansion is
                        no longer required.
                      type: boolean
                    spec:
                      description: Spec of the PVC. A field directly under spec that
                        the operator does not know is passed on to the API server.
                      properties:
                        accessModes:
                          description: |-
                            accessModes contains the desired access modes the volume should have.
                            More info: https://kubernetes.io/docs/concepts/storage/persistent-volumes#access-modes-1
                          items:
                            type: string
                          type: array
                          x-kubernetes-list-type: atomic
                        dataSource:
                          description: |-
                            dataSource field can be used to specify either:
                            * An existing VolumeSnapshot object (snapshot.storage.k8s.io/VolumeSnapshot)
                            * An existing PVC (PersistentVolumeClaim)
                            If the provisioner or an external controller can support the specified data source,
                            it will create a new volume based on the contents of the specified data source.
                            dataSource contents will be copied to dataSourceRef, and dataSourceRef contents will be
                            copied to dataSource when dataSourceRef.namespace is not specified.
                            If the namespace is specified, then dataSourceRef will not be copied to dataSource.
                          properties:
                            apiGroup:
                              description: |-
                                APIGroup is the group for the resource being referenced.
                                If APIGroup is not specified, the specified Kind must be in the core API group.
                                For any other third-party types, APIGroup is required.
                              type: string
                            kind:
                              description: Kind is the type of resource being referenced
                              type: string
                            name:
                              description: Name is the name of resource being referenced
                              type: string
                          required:
                          - kind
                          - name
                          type: object
                          x-kubernetes-map-type: atomic
                        dataSourceRef:
                          description: |-
                            dataSourceRef specifies the object from which to populate the volume with data, if a non-empty
                            volume is desired. This may be any object from a non-empty API group (non
                            core object) or a PersistentVolumeClaim object.
                            When this field is specified, volume binding will only succeed if the type of
                            the specified object matches some installed volume populator or dynamic
                            provisioner.
                            This field will replace the functionality of the dataSource field and as such
                            if both fields are non-empty, they must have the same value. For backwards
                            compatibility, when namespace isn't specified in dataSourceRef,
                            both fields (dataSource and dataSourceRef) will be set to the same
                            value automatically if one of them is empty and the other is non-empty.
                            When namespace is specified in dataSourceRef,
                            dataSource isn't set to the same value and must be empty.
                            There are three important differences between dataSource and dataSourceRef:
                            * While dataSource only allows two specific types of objects, dataSourceRef
                              allows any non-core object, as well as PersistentVolumeClaim objects.
                            * While dataSource ignores disallowed values (dropping them), dataSourceRef
                              preserves all values, and generates an error if a disallowed value is
                              specified.
                            * While dataSource only allows local objects, dataSourceRef allows objects
                              in any namespaces.
                            (Alpha) Using the namespace field of dataSourceRef requires the CrossNamespaceVolumeDataSource feature gate to be enabled.
                          properties:
                            apiGroup:
                              description: |-
                                APIGroup is the group for the resource being referenced.
                                If APIGroup is not specified, the specified Kind must be in the core API group.
                                For any other third-party types, APIGroup is required.
                              type: string
                            kind:
                              description: Kind is the type of resource being referenced
                              type: string
                            name:
                              description: Name is the name of resource being referenced
                              type: string
                            namespace:
                              description: |-
                                Namespace is the namespace of resource being referenced
                                Note that when a namespace is specified, a gateway.networking.k8s.io/ReferenceGrant object is required in the referent namespace to allow that namespace's owner to accept the reference. See the ReferenceGrant documentation for details.
                                (Alpha) This field requires the CrossNamespaceVolumeDataSource feature gate to be enabled.
                              type: string
                          required:
                          - kind
                          - name
                          type: object
                        resources:
                          description: |-
                            resources represents the minimum resources the volume should have.
                            Users are allowed to specify resource requirements
                            that are lower than previous value but must still be higher than capacity recorded in the
                            status field of the claim.
                            More info: https://kubernetes.io/docs/concepts/storage/persistent-volumes#resources
                          properties:
                            limits:
                              additionalProperties:
                                anyOf:
                                - type: integer
                                - type: string
                                pattern: ^(\+|-)?([0-9]{1,32}(\.[0-9]{0,32})?|\.[0-9]{1,32})([KMGTPE]i|[numkMGTPE]|[eE](\+|-)?[0-9]{1,2})?$
                                x-kubernetes-int-or-string: true
                              description: |-
                                Limits describes the maximum amount of compute resources allowed.
                                More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                              type: object
                            requests:
                              additionalProperties:
                                anyOf:
                                - type: integer
                                - type: string
                                pattern: ^(\+|-)?([0-9]{1,32}(\.[0-9]{0,32})?|\.[0-9]{1,32})([KMGTPE]i|[numkMGTPE]|[eE](\+|-)?[0-9]{1,2})?$
                                x-kubernetes-int-or-string: true
                              description: |-
                                Requests describes the minimum amount of compute resources required.
                                If Requests is omitted for a container, it defaults to Limits if that is explicitly specified,
                                otherwise to an implementation-defined value. Requests cannot exceed Limits.
                                More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                              type: object
                          type: object
                        selector:
                          description: selector is a label query over volumes to consider
                            for binding.
                          properties:
                            matchExpressions:
                              description: matchExpressions is a list of label selector
                                requirements. The requirements are ANDed.
                              items:
                                description: |-
                                  A label selector requirement is a selector that contains values, a key, and an operator that
                                  relates the key and values.
                                properties:
                                  key:
                                    description: key is the label key that the selector
                                      applies to.
                                    type: string
                                  operator:
                                    description: |-
                                      operator represents a key's relationship to a set of values.
                                      Valid operators are In, NotIn, Exists and DoesNotExist.
                                    type: string
                                  values:
                                    description: |-
                                      values is an array of string values. If the operator is In or NotIn,
                                      the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                      the values array must be empty. This array is replaced during a strategic
                                      merge patch.
                                    items:
                                      type: string
                                    type: array
                                    x-kubernetes-list-type: atomic
                                required:
                                - key
                                - operator
                                type: object
                              type: array
                              x-kubernetes-list-type: atomic
                            matchLabels:
                              additionalProperties:
                                type: string
                              description: |-
                                matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                map is equivalent to an element of matchExpressions, whose key field is "key", the
                                operator is "In", and the values array contains only "value". The requirements are ANDed.
                              type: object
                          type: object
                          x-kubernetes-map-type: atomic
                        storageClassName:
                          description: |-
                            storageClassName is the name of the StorageClass required by the claim.
                            More info: https://kubernetes.io/docs/concepts/storage/persistent-volumes#class-1
                          type: string
                        volumeAttributesClassName:
                          description: |-
                            volumeAttributesClassName may be used to set the VolumeAttributesClass used by this claim.
                            If specified, the CSI driver will create or update the volume with the attributes defined
                            in the corresponding VolumeAttributesClass. This has a different purpose than storageClassName,
                            it can be changed after the claim is created. An empty string or nil value indicates that no
                            VolumeAttributesClass will be applied to the claim. If the claim enters an Infeasible error state,
                            this field can be reset to its previous value (including nil) to cancel the modification.
                            If the resource referred to by volumeAttributesClass does not exist, this PersistentVolumeClaim will be
                            set to a Pending state, as reflected by the modifyVolumeStatus field, until such as a resource
                            exists.
                            More info: https://kubernetes.io/docs/concepts/storage/volume-attributes-classes/
                          type: string
                        volumeMode:
                          description: |-
                            volumeMode defines what type of volume is required by the claim.
                            Value of Filesystem is implied when not included in claim spec.
                          type: string
                        volumeName:
                          description: volumeName is the binding reference to the
                            PersistentVolume backing this claim.
                          type: string
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    status:
                      description: Status is refused.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                  required:
                  - spec
                  type: object
                  x-kubernetes-validations:
                  - message: 'spec.resources.requests.storage: a volume never shrinks;
                      write its old size or a larger one, or also smaller: true if
                      it is meant for new PVCs only, or for PVCs that did not grow'
                    rule: 'has(self.smaller) && self.smaller || !(has(oldSelf.spec.resources)
                      && has(oldSelf.spec.resources.requests) && ''storage'' in oldSelf.spec.resources.requests)
                      || has(self.spec.resources) && has(self.spec.resources.requests)
                      && ''storage'' in self.spec.resources.requests && (type(self.spec.resources.requests[''storage''])
                      == string && type(oldSelf.spec.resources.requests[''storage''])
                      == string ? quantity(self.spec.resources.requests[''storage'']).compareTo(quantity(oldSelf.spec.resources.requests[''storage'']))
                      >= 0 : type(self.spec.resources.requests[''storage'']) != int
                      || type(oldSelf.spec.resources.requests[''storage'']) != int
                      || int(self.spec.resources.requests[''storage'']) >= int(oldSelf.spec.resources.requests[''storage'']))'
                  - message: 'spec.accessModes: cannot be changed; change only spec.resources.requests.storage
                      and write the other fields as they were, or create a new LiStatefulSet
                      for other volumes'
                    rule: '[dyn(self.spec.?accessModes.orValue([]))] == [dyn(oldSelf.spec.?accessModes.orValue([]))]'
                  - message: 'spec.volumeMode: cannot be changed; change only spec.resources.requests.storage
                      and write the other fields as they were, or create a new LiStatefulSet
                      for other volumes'
                    rule: '[dyn(self.spec.?volumeMode.orValue(''Filesystem''))] ==
                      [dyn(oldSelf.spec.?volumeMode.orValue(''Filesystem''))]'
                  - message: 'spec.volumeName: cannot be changed; change only spec.resources.requests.storage
                      and write the other fields as they were, or create a new LiStatefulSet
                      for other volumes'
                    rule: '[dyn(self.spec.?volumeName.orValue(''''))] == [dyn(oldSelf.spec.?volumeName.orValue(''''))]'
                  - message: 'spec.volumeAttributesClassName: cannot be changed; change
                      only spec.resources.requests.storage and write the other fields
                      as they were, or create a new LiStatefulSet for other volumes'
                    rule: '[dyn(self.spec.?volumeAttributesClassName.orValue(''''))]
                      == [dyn(oldSelf.spec.?volumeAttributesClassName.orValue(''''))]'
                  - message: 'spec.selector: cannot be changed; change only spec.resources.requests.storage
                      and write the other fields as they were, or create a new LiStatefulSet
                      for other volumes'
                    rule: '[dyn(self.spec.?selector)] == [dyn(oldSelf.spec.?selector)]'
                  - message: 'spec.storageClassName: cannot be changed; change only
                      spec.resources.requests.storage and write the other fields as
                      they were, or create a new LiStatefulSet for other volumes'
                    rule: '[dyn(self.spec.?storageClassName)] == [dyn(oldSelf.spec.?storageClassName)]'
                  - message: 'spec.dataSource: cannot be changed; change only spec.resources.requests.storage
                      and write the other fields as they were, or create a new LiStatefulSet
                      for other volumes'
                    rule: '[dyn(self.spec.?dataSource)] == [dyn(oldSelf.spec.?dataSource)]'
                  - message: 'spec.dataSourceRef: cannot be changed; change only spec.resources.requests.storage
                      and write the other fields as they were, or create a new LiStatefulSet
                      for other volumes'
                    rule: '[dyn(self.spec.?dataSourceRef)] == [dyn(oldSelf.spec.?dataSourceRef)]'
                  - message: 'spec.resources.limits: cannot be changed; change only
                      spec.resources.requests.storage and write the other fields as
                      they were, or create a new LiStatefulSet for other volumes'
                    rule: '[dyn(self.spec.?resources.?limits.orValue({}))] == [dyn(oldSelf.spec.?resources.?limits.orValue({}))]'
                  - message: write name, and any labels and annotations, beside spec
                      and not under metadata
                    rule: self.name != '' && !has(self.metadata)
                  - message: 'remove apiVersion, kind and status: a PVC template has
                      none'
                    rule: '!has(self.apiVersion) && !has(self.kind) && !has(self.status)'
                maxItems: 15
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
            required:
            - template
            type: object
            x-kubernetes-validations:
            - message: 'spec.identity: cannot be changed, since it decides pod names;
                create a new LiStatefulSet instead'
              rule: '(has(self.identity) ? self.identity : ''Incarnation'') == (has(oldSelf.identity)
                ? oldSelf.identity : ''Incarnation'')'
            - message: 'spec.volumeClaimTemplates: templates cannot be added or removed,
                since running pods cannot change their volumes; keep the old templates,
                and create a new LiStatefulSet for other volumes'
              rule: '(has(self.volumeClaimTemplates) ? self.volumeClaimTemplates.size()
                : 0) == (has(oldSelf.volumeClaimTemplates) ? oldSelf.volumeClaimTemplates.size()
                : 0) && (!has(self.volumeClaimTemplates) || self.volumeClaimTemplates.all(n,
                oldSelf.volumeClaimTemplates.exists(o, o.name == n.name)))'
            - message: 'spec.swap.order: AddFirst would run two processes under one
                hostname, since spec.identity is Index; write RemoveFirst or remove
                the field'
              rule: '!has(self.swap) || !has(self.swap.order) || self.swap.order !=
                ''AddFirst'' || !has(self.identity) || self.identity != ''Index'''
            - message: 'spec.swap.order: RemoveFirst is for pods that keep their hostname;
                write AddFirst or remove the field, or create the set with spec.identity
                Index'
              rule: '!has(self.swap) || !has(self.swap.order) || self.swap.order !=
                ''RemoveFirst'' || has(self.identity) && self.identity == ''Index'''
            - message: 'spec.swap.volumes: Reattach is for pods that keep their hostname;
                write Recreate or remove the field, or create the set with spec.identity
                Index'
              rule: '!has(self.swap) || !has(self.swap.volumes) || self.swap.volumes
                != ''Reattach'' || has(self.identity) && self.identity == ''Index'''
            - message: 'spec.disruption.onlyPod: Surge would run two processes under
                one hostname, since spec.identity is Index; write Stop or remove the
                field'
              rule: '!has(self.disruption) || !has(self.disruption.onlyPod) || self.disruption.onlyPod
                != ''Surge'' || !has(self.identity) || self.identity != ''Index'''
            - message: 'spec.policy: is required; write the name of the policy that
                decides, or default, which looks at pods only'
              rule: has(self.policy)
            - message: 'spec.guards: cannot be added or removed; run kubectl assent
                take-over, or kubectl assent give-back'
              rule: has(self.guards) == has(oldSelf.guards)
          status:
            default:
              observedGeneration: 0
            description: Status is the observed state. Its default tells tools that
              use kstatus, such as Flux, that a new set is not ready yet.
            properties:
              actions:
                description: Actions records the ACM's built-in actions, until their
                  step has ended and they are undone.
                items:
                  description: ActionRecord is stored before the first call for a
                    need, and is removed once the undo has succeeded.
                  properties:
                    acm:
                      description: ACM names the ACM that makes the calls.
                      type: string
                    answer:
                      description: Answer is the request and the beginning of its
                        answer, if the last try succeeded.
                      type: string
                    application:
                      description: Application of the step.
                      type: string
                    calledAt:
                      description: CalledAt is the time since which the call has succeeded.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                      type: string
                    digest:
                      description: Digest is a hash of the action's call and undo.
                        The ACM makes no call if the action has changed since. It
                        is empty for the ACM's built-in actions.
                      type: string
                    failure:
                      description: Failure is why the last try failed.
                      type: string
                    index:
                      description: Index of that pod.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    need:
                      description: Need is the need as the rule returned it.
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
                    operation:
                      description: Operation of the step.
                      type: string
                    pod:
                      description: Pod of the step.
                      type: string
                    set:
                      description: Set of the step.
                      type: string
                    since:
                      description: Since is when the rule first returned the need.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                      type: string
                    undo:
                      description: Undo is a copy of the action's undo. A later edit
                        of the Policy does not change it.
                      properties:
                        accept:
                          description: Accept lists the HTTP statuses that count as
                            success beside 2xx.
                          items:
                            format: int32
                            maximum: 599
                            minimum: 200
                            type: integer
                          maxItems: 16
                          type: array
                          x-kubernetes-list-type: atomic
                        body:
                          description: Body is sent as JSON. A text that is only a
                            placeholder keeps the parameter's type.
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        headers:
                          additionalProperties:
                            type: string
                          description: Headers are sent too. Credentials come from
                            spec.connection.
                          maxProperties: 16
                          type: object
                        method:
                          description: Method is POST by default.
                          enum:
                          - GET
                          - POST
                          - PUT
                          - PATCH
                          - DELETE
                          type: string
                        path:
                          description: Path on that port, perhaps with a query.
                          maxLength: 1024
                          type: string
                        port:
                          anyOf:
                          - type: integer
                          - type: string
                          description: Port is a number or the name of a container
                            port, of the pod that is the need's subject.
                          maximum: 2147483647
                          minimum: -2147483648
                          x-kubernetes-int-or-string: true
                        successWhen:
                          description: SuccessWhen is a jq program that must give
                            true for the answer's body, such as `.status == 200`.
                            A body that is no JSON is a text.
                          maxLength: 1024
                          type: string
                        timeoutSeconds:
                          description: TimeoutSeconds is 10 by default.
                          format: int32
                          maximum: 30
                          minimum: 1
                          type: integer
                        url:
                          description: URL of a Service in the namespace, in place
                            of port and path.
                          maxLength: 1024
                          type: string
                      type: object
                    undoWhen:
                      description: UndoWhen is a copy of the action's undoWhen.
                      type: string
                    undoingSince:
                      description: UndoingSince is when the undo became due.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                      type: string
                  required:
                  - acm
                  - application
                  - digest
                  - index
                  - need
                  - operation
                  - pod
                  - set
                  - since
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              availableReplicas:
                description: AvailableReplicas have been Ready for minReadySeconds
                  on their approved revision.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              canaries:
                description: Canaries has the progress of each canary in the spec.
                items:
                  description: CanaryStatus is how far one canary is.
                  properties:
                    available:
                      description: Available counts the pods that are available at
                        the canary's revision.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    indices:
                      description: Indices that belong to it, as ranges such as "3,7-9".
                      type: string
                    name:
                      description: Name of the canary.
                      type: string
                    revision:
                      description: Revision of its template; empty while the template
                        cannot be used.
                      type: string
                    wanted:
                      description: Wanted is the canary's desired number of pods.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                  required:
                  - available
                  - name
                  - wanted
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              canariesDoneAt:
                description: CanariesDoneAt is when the last canary became available;
                  absent while there is none or not all are.
                format: date-time
                pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                type: string
              cause:
                description: Cause is what blocks the set, with commands that resolve
                  it. It is absent while the set is idle, or its steps progress normally.
                properties:
                  byPolicy:
                    description: ByPolicy is true when a rule gave the code.
                    type: boolean
                  code:
                    description: Code is a reason code such as node.unreachable, or
                      the reason of one of the set's conditions.
                    type: string
                  endsWhen:
                    description: EndsWhen completes the sentence "The wait ends when".
                    type: string
                  message:
                    description: Message says what is wrong.
                    type: string
                  rebuildsRefused:
                    description: RebuildsRefused is true if the installation lacks
                      the component rebuild, so that no way out offers one.
                    type: boolean
                  set:
                    description: Set is the set that the cause affects first. It may
                      be another set of the application.
                    type: string
                  since:
                    description: Since is when the cause was first seen.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  stuck:
                    description: Stuck is true when the wait is not expected to end
                      by itself.
                    type: boolean
                  subject:
                    description: 'Subject is the object that has the problem: pod/db-1,
                      node/n1 or set/db.'
                    type: string
                  waiting:
                    description: 'Waiting says whether waiting helps: Helps, MayHelp,
                      SeldomHelps or DoesNotHelp.'
                    type: string
                  waysOut:
                    description: |-
                      WaysOut are commands that end the wait. The first one is safe: a repair, a narrow setting, going back, or a command that only reads.
                      Those with a risk come last.
                    items:
                      description: WayOut is a command that ends a wait.
                      properties:
                        command:
                          description: Command is one line for a POSIX shell.
                          type: string
                        does:
                          description: Does says what the command does.
                          type: string
                        risk:
                          description: Risk says what the command may cost. It is
                            absent when the command is safe.
                          type: string
                      required:
                      - command
                      - does
                      type: object
                    maxItems: 8
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - code
                - set
                - subject
                type: object
              conditions:
                description: |-
                  Conditions: Ready, Reconciling, TemplateValid, Stalled, ApplicationAgreed, ClaimsAsWanted, EvictionGuarded,
                  ServiceFits, OverrideActive, PolicyAccepted, MembersVisible, Drainable.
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
              currentRevision:
                description: CurrentRevision is the last revision that all pods had
                  in common.
                type: string
              dataAtRisk:
                description: |-
                  DataAtRisk are the application's pods whose members last reported a failing disk, or no persistence. The ACM's
                  --drain-unseen-after does not apply to them. The field is set only with that flag.
                items:
                  type: string
                maxItems: 256
                type: array
                x-kubernetes-list-type: atomic
              decidedBy:
                description: DecidedBy is the policy and the ACM that were last asked
                  about the pods. A change emits the event GuardEnded.
                properties:
                  acm:
                    description: ACM is a name from the operator's --acm flags.
                    type: string
                  policy:
                    description: Policy is the name of the Policy or bundle.
                    type: string
                required:
                - acm
                - policy
                type: object
              drainsWaitFor:
                description: DrainsWaitFor is the reason code of a planned hold or
                  a needed decision that keeps the set's PDB closed, for autoscalers
                  to see.
                type: string
              everAvailable:
                description: EverAvailable are the ranges of indices that have been
                  available at least once, such as "0-2,5".
                type: string
              memberConditions:
                description: MemberConditions say what is wrong with members, such
                  as that one is sealed.
                items:
                  description: MemberCondition is what is wrong with a member, as
                    its collector or its policy's mapping names it.
                  properties:
                    command:
                      description: Command has the arguments of the command that ends
                        the condition, to run in the member's pod.
                      items:
                        type: string
                      type: array
                      x-kubernetes-list-type: atomic
                    detail:
                      description: Detail is what the server itself says about it.
                      type: string
                    ends:
                      description: Ends is itself, restart, configuration or command.
                      type: string
                    message:
                      description: Message follows the pod's name in a sentence, as
                        in "is sealed".
                      type: string
                    name:
                      description: Name is the condition's name, such as sealed.
                      type: string
                    pod:
                      description: Pod is the member's pod.
                      type: string
                    repair:
                      description: Repair is what a person does to end the condition.
                      type: string
                    since:
                      description: Since is when the member was first seen with this
                        condition.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                      type: string
                  required:
                  - message
                  - name
                  - pod
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              observedGeneration:
                description: ObservedGeneration of the spec that this status is about.
                format: int64
                type: integer
              observedSpec:
                description: ObservedSpec is the last spec that the operator has acted
                  on.
                properties:
                  canaries:
                    description: Canaries are spec.canaries.
                    items:
                      description: |-
                        Canary runs another Revision on some indices. Exactly one of indices, count and percent says on how many. A canary by
                        count or percent keeps its pods while the set grows and shrinks: it adds the highest free index and drops its own highest.
                        Such canaries always leave one pod to the baseline.
                      properties:
                        count:
                          description: Count is the number of canary pods. At least
                            one pod stays on the set's own template.
                          format: int32
                          maximum: 2147483647
                          minimum: 1
                          type: integer
                        indices:
                          description: Indices of the canary's pods. Set exactly one
                            of indices, count and percent. An index that the set does
                            not use is ignored.
                          items:
                            format: int32
                            maximum: 2147483647
                            minimum: 0
                            type: integer
                          maxItems: 256
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: set
                        name:
                          description: Name of the canary.
                          maxLength: 63
                          minLength: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        patch:
                          description: |-
                            Patch is a strategic merge patch of spec.template, in YAML or JSON. The canary follows later edits of that template.
                            It is text, so that kustomize's images does not give the canary the main tag.
                          maxLength: 65536
                          minLength: 1
                          type: string
                        percent:
                          description: Percent of replicas, rounded up.
                          format: int32
                          maximum: 100
                          minimum: 1
                          type: integer
                        template:
                          description: Template is a whole template for the canary's
                            pods, in place of a patch.
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: write exactly one of indices, count and percent
                        rule: '[has(self.indices), has(self.count), has(self.percent)].exists_one(given,
                          given)'
                      - message: write exactly one of patch and template
                        rule: has(self.patch) != has(self.template)
                    maxItems: 8
                    type: array
                    x-kubernetes-list-type: atomic
                  firstIndex:
                    description: FirstIndex is spec.ordinals.start.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  replicas:
                    description: Replicas is spec.replicas.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  reservedIndices:
                    description: ReservedIndices are spec.reservedIndices.
                    items:
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    type: array
                    x-kubernetes-list-type: atomic
                  revision:
                    description: Revision of the pods that belong to no canary.
                    type: string
                type: object
              override:
                description: Override in force, read from the annotation assent.dev/break-glass.
                properties:
                  by:
                    description: By is the user who wrote the override. Admission
                      fills it in.
                    type: string
                  checks:
                    description: Checks or reason codes to skip, such as "quorum"
                      or "leader.last".
                    items:
                      type: string
                    type: array
                    x-kubernetes-list-type: atomic
                  force:
                    description: Force names the one Operation whose waiting steps
                      are granted without the policy's approval.
                    type: string
                  indices:
                    description: Indices that it is limited to; all when empty.
                    items:
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    type: array
                    x-kubernetes-list-type: atomic
                  reason:
                    description: Reason given by the person.
                    type: string
                  until:
                    description: Until is when the override expires.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                required:
                - by
                - reason
                - until
                type: object
              policyObject:
                description: PolicyObject is true once a Policy of that name has decided.
                  If it is deleted, steps wait, and no bundle takes over.
                type: boolean
              previousSpec:
                description: PreviousSpec is the spec from before the change that
                  is under way. An undo goes back to it.
                properties:
                  canaries:
                    description: Canaries are spec.canaries.
                    items:
                      description: |-
                        Canary runs another Revision on some indices. Exactly one of indices, count and percent says on how many. A canary by
                        count or percent keeps its pods while the set grows and shrinks: it adds the highest free index and drops its own highest.
                        Such canaries always leave one pod to the baseline.
                      properties:
                        count:
                          description: Count is the number of canary pods. At least
                            one pod stays on the set's own template.
                          format: int32
                          maximum: 2147483647
                          minimum: 1
                          type: integer
                        indices:
                          description: Indices of the canary's pods. Set exactly one
                            of indices, count and percent. An index that the set does
                            not use is ignored.
                          items:
                            format: int32
                            maximum: 2147483647
                            minimum: 0
                            type: integer
                          maxItems: 256
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: set
                        name:
                          description: Name of the canary.
                          maxLength: 63
                          minLength: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        patch:
                          description: |-
                            Patch is a strategic merge patch of spec.template, in YAML or JSON. The canary follows later edits of that template.
                            It is text, so that kustomize's images does not give the canary the main tag.
                          maxLength: 65536
                          minLength: 1
                          type: string
                        percent:
                          description: Percent of replicas, rounded up.
                          format: int32
                          maximum: 100
                          minimum: 1
                          type: integer
                        template:
                          description: Template is a whole template for the canary's
                            pods, in place of a patch.
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: write exactly one of indices, count and percent
                        rule: '[has(self.indices), has(self.count), has(self.percent)].exists_one(given,
                          given)'
                      - message: write exactly one of patch and template
                        rule: has(self.patch) != has(self.template)
                    maxItems: 8
                    type: array
                    x-kubernetes-list-type: atomic
                  firstIndex:
                    description: FirstIndex is spec.ordinals.start.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  replicas:
                    description: Replicas is spec.replicas.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  reservedIndices:
                    description: ReservedIndices are spec.reservedIndices.
                    items:
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    type: array
                    x-kubernetes-list-type: atomic
                  revision:
                    description: Revision of the pods that belong to no canary.
                    type: string
                type: object
              readyReplicas:
                description: ReadyReplicas have a Ready pod.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              removedMembers:
                description: RemovedMembers are the last members that the ACM took
                  out of their cluster. An entry stays until its pod has come back.
                items:
                  description: RemovedMember is stored before the ACM removes a member
                    from its cluster, which nothing undoes.
                  properties:
                    pod:
                      description: Pod of the member.
                      type: string
                    since:
                      description: Since is when the policy asked for the removal.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                      type: string
                  required:
                  - pod
                  - since
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              removedPods:
                description: RemovedPods keeps spec.takenDownAt of recently deleted
                  StatefulPods, for policies that limit the pace.
                items:
                  description: RemovedPod is what a set remembers of a StatefulPod
                    that was deleted.
                  properties:
                    takenDownAt:
                      description: TakenDownAt is as in the StatefulPod's spec.
                      items:
                        format: date-time
                        pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}\.[0-9]{6}(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                        type: string
                      type: array
                      x-kubernetes-list-type: atomic
                    uid:
                      description: UID of the StatefulPod.
                      type: string
                  required:
                  - takenDownAt
                  - uid
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              replicas:
                description: Replicas that exist (have a StatefulPod).
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              secrets:
                description: Secrets of the pods that the ACM may read, for the login
                  and the CA of the members.
                items:
                  type: string
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              selector:
                description: Selector of the set's pods, as text.
                type: string
              sickMembers:
                description: SickMembers are the members that were unhealthy or silent
                  in two checks in a row, and have not been healthy since.
                items:
                  description: SickMember is a member that says that it is not healthy,
                    or does not answer, while others are healthy.
                  properties:
                    fact:
                      description: Fact is the member's fact that Problem is from,
                        if that is needs_rebuild, disk_error or error.
                      type: string
                    pod:
                      description: Pod is the member's pod.
                      type: string
                    problem:
                      description: Problem is what is wrong, in the words of the database
                        or its collector.
                      type: string
                    since:
                      description: Since is when the member was first seen sick. A
                        restart of the pod that does not cure it keeps this time.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                      type: string
                    unhealthy:
                      description: Unhealthy is true if the member has answered. Otherwise
                        it is or was in silentMembers.
                      type: boolean
                  required:
                  - pod
                  - since
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-type: atomic
              silentMembers:
                description: SilentMembers are Ready pods that do not answer the ACM,
                  while other pods of the set do.
                items:
                  description: PolicyMember reports whether the ACM can see one member.
                  properties:
                    message:
                      description: Message says why the member is not visible.
                      type: string
                    pod:
                      description: Pod is the member's pod.
                      type: string
                    timedOut:
                      description: TimedOut says that no answer came in time, and
                        nothing else is known.
                      type: boolean
                    visible:
                      description: Visible says that the collectors got its answer.
                      type: boolean
                  required:
                  - pod
                  - visible
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-type: atomic
              summary:
                description: Summary says what the set is doing, and what it waits
                  for.
                properties:
                  since:
                    description: Since is when the state began.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  state:
                    description: 'State in one word: Stable, ScalingOut, ScalingIn,
                      Updating, Disrupted, Swapping, Restoring, Waiting, Denied, Paused,
                      Invalid, Observing, Suspended.'
                    type: string
                  waitingFor:
                    description: 'WaitingFor says who waits for what: "etcd-1: quorum.majority:
                      1 of 3 voters would be up, 2 needed".'
                    type: string
                type: object
              unseen:
                description: Unseen says what would help while the condition MembersVisible
                  is False.
                properties:
                  connectionHelps:
                    description: ConnectionHelps is true if a port, a login or a CA
                      in a Policy's spec.connection may fix the problem.
                    type: boolean
                  refusedKey:
                    description: RefusedKey is the key in that Secret.
                    type: string
                  refusedSecret:
                    description: RefusedSecret names the Secret with the password
                      that a member refuses.
                    type: string
                type: object
              unseenSince:
                description: UnseenSince is the time since which the ACM has seen
                  no member of the application. It is set only with the ACM's --drain-unseen-after.
                format: date-time
                pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                type: string
              updateRevision:
                description: UpdateRevision is the revision that the spec asks for.
                type: string
              updatedReplicas:
                description: 'UpdatedReplicas are available at their desired revision:
                  updateRevision, or their canary''s.'
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              wouldHold:
                description: WouldHold counts the steps that the set's Policy would
                  have held, while it has mode Observe.
                properties:
                  counted:
                    description: Counted has the last step of at most 128 pods, so
                      that a repeated try is not counted again.
                    items:
                      description: CountedStep is the last step of a pod.
                      properties:
                        id:
                          description: ID is the same for all tries and stages of
                            the step.
                          type: string
                        outcome:
                          description: 'Outcome under which the step is counted: Approved,
                            Held, NoFacts, HeldByPDB or NotJudged.'
                          type: string
                        pod:
                          description: Pod of the step.
                          type: string
                      required:
                      - id
                      - outcome
                      - pod
                      type: object
                    type: array
                    x-kubernetes-list-type: atomic
                  deferred:
                    description: Deferred counts the steps that would have waited.
                    format: int64
                    type: integer
                  denied:
                    description: Denied counts the steps that would have been denied.
                    format: int64
                    type: integer
                  example:
                    description: Example is the newest step with the outcome Held.
                    properties:
                      pod:
                        description: Pod of the step.
                        type: string
                      podUID:
                        description: PodUID distinguishes a repeated try from a new
                          step.
                        type: string
                      reason:
                        description: Reason is the first reason of the verdict.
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
                      time:
                        description: Time of the step.
                        format: date-time
                        pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                        type: string
                      type:
                        description: Type of the step.
                        enum:
                        - scale-out
                        - scale-in
                        - deployment
                        - disruption
                        - swap
                        type: string
                      verdict:
                        description: Verdict is defer or deny.
                        type: string
                    required:
                    - pod
                    - reason
                    - time
                    - type
                    - verdict
                    type: object
                  last:
                    description: Last are the ten newest of those steps, newest first.
                    items:
                      description: ObservedStep is one step that mode Enforce would
                        have held.
                      properties:
                        pod:
                          description: Pod of the step.
                          type: string
                        podUID:
                          description: PodUID distinguishes a repeated try from a
                            new step.
                          type: string
                        reason:
                          description: Reason is the first reason of the verdict.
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
                              description: Cost is nothing, pause, outage or data,
                                if the rule declares what ignoring the reason costs.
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
                              description: Members names the members that a reason
                                without a subject is about, as in db-1,db-2.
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
                        time:
                          description: Time of the step.
                          format: date-time
                          pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                          type: string
                        type:
                          description: Type of the step.
                          enum:
                          - scale-out
                          - scale-in
                          - deployment
                          - disruption
                          - swap
                          type: string
                        verdict:
                          description: Verdict is defer or deny.
                          type: string
                      required:
                      - pod
                      - reason
                      - time
                      - type
                      - verdict
                      type: object
                    type: array
                    x-kubernetes-list-type: atomic
                  steps:
                    description: Steps counts each step once, by its outcome. It includes
                      those that the policy would have approved.
                    properties:
                      approved:
                        description: Approved steps would have gone on.
                        format: int64
                        type: integer
                      held:
                        description: Held steps would have been held, on facts that
                          the ACM had.
                        format: int64
                        type: integer
                      heldByPDB:
                        description: HeldByPDB steps would have been held, but a PDB
                          refused the eviction too.
                        format: int64
                        type: integer
                      noFacts:
                        description: NoFacts steps would have been held while a fact
                          was missing.
                        format: int64
                        type: integer
                      notJudged:
                        description: NotJudged steps got no verdict, because the ACM
                          was down or late, or the rules failed.
                        format: int64
                        type: integer
                    type: object
                required:
                - deferred
                - denied
                type: object
            type: object
            x-kubernetes-preserve-unknown-fields: true
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: 'metadata.name: at most 52 characters, as for a StatefulSet, so
            that the name of a Revision fits into a label; choose a shorter name'
          rule: self.metadata.name.size() <= 52
        - message: 'metadata.name: must be a DNS label (lower case letters, digits
            and ''-''), because pods and Services are named after it'
          rule: self.metadata.name.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
        - message: 'spec.clientService.name: is the name of the governing Service,
            which gives the pods their DNS names; write another name or remove the
            field'
          rule: '!has(self.spec.clientService) || !has(self.spec.clientService.name)
            || self.spec.clientService.name != (has(self.spec.serviceName) && self.spec.serviceName.size()
            > 0 ? self.spec.serviceName : self.metadata.name)'
        - message: 'spec.application: cannot be changed, since approvals and caps
            are tracked by application; create a new LiStatefulSet instead'
          rule: '(has(self.spec.application) ? self.spec.application : self.metadata.name)
            == (has(oldSelf.spec.application) ? oldSelf.spec.application : self.metadata.name)'
        - message: 'spec.serviceName: cannot be changed, since the pods know each
            other by names under it; create a new LiStatefulSet instead'
          rule: '(has(self.spec.serviceName) && self.spec.serviceName.size() > 0 ?
            self.spec.serviceName : self.metadata.name) == (has(oldSelf.spec.serviceName)
            && oldSelf.spec.serviceName.size() > 0 ? oldSelf.spec.serviceName : self.metadata.name)'
    served: true
    storage: true
    subresources:
      scale:
        labelSelectorPath: .status.selector
        specReplicasPath: .spec.replicas
        statusReplicasPath: .status.replicas
      status: {}
