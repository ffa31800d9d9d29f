---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: statefulpods.assent.dev
spec:
  group: assent.dev
  names:
    categories:
    - assent
    kind: StatefulPod
    listKind: StatefulPodList
    plural: statefulpods
    shortNames:
    - spod
    singular: statefulpod
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.state
      name: Approved
      type: string
    - jsonPath: .spec.revision
      name: Revision
      type: string
    - jsonPath: .status.available
      name: Available
      type: boolean
    - jsonPath: .spec.grant.operation
      name: Operation
      type: string
    - jsonPath: .status.message
      name: Message
      type: string
    - jsonPath: .status.node
      name: Node
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          StatefulPod is the approved state of one pod, named by index and replacement number. The Pod and its PVCs change only
          as this object says. Its grant records an approval before it is acted on, locks the pod, and instructs the controller.

          Written by: the operation controller (spec), the statefulpod controller (status).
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
            description: StatefulPodSpec is what is approved.
            properties:
              application:
                description: Application of the set.
                type: string
              askedToLeave:
                description: |-
                  AskedToLeave names the last Operation that asked the application to deregister this pod. That may not be undone
                  when the Operation is called off. If the pod then crashes, its Pod is replaced under a new approval, and rejoins.
                  The next approved start clears this field.
                type: string
              avoidNodes:
                description: AvoidNodes that the Pod must not be put on, because they
                  are under maintenance.
                items:
                  type: string
                maxItems: 16
                type: array
                x-kubernetes-list-type: set
              claims:
                description: Claims are the pod's PVCs, fixed at its creation from
                  the set's volumeClaimTemplates.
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
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              claimsFrom:
                description: 'ClaimsFrom is the pod name in the names of the PVCs,
                  if they come from an earlier StatefulPod. Default: this StatefulPod''s
                  name.'
                type: string
              gated:
                description: 'Gated: the Pod is created with the readiness gate assent.dev/in-service.'
                type: boolean
              grant:
                description: Grant is the last approval. It holds the pod's lock until
                  status.finished names its decision.
                properties:
                  decision:
                    description: Decision id of the approval.
                    type: string
                  empty:
                    description: Empty is true if the pod had none of the application's
                      data before this update. No zone follows such a pod.
                    type: boolean
                  evicts:
                    description: Evicts is true if the Pod leaves its node, and is
                      therefore removed through the Eviction API.
                    type: boolean
                  losesDisksOn:
                    description: LosesDisksOn names the node that goes for good, if
                      the approval also covers the loss of the guarded pod's local
                      disks there.
                    type: string
                  nearDeadline:
                    description: NearDeadline is true if the Pod's node is about to
                      be removed anyway. A running backup of the Pod's owner then
                      does not block the eviction.
                    type: boolean
                  operation:
                    description: Operation that it is for.
                    type: string
                  podUID:
                    description: PodUID of the pod to be removed or updated; empty
                      when there was none, or when it already had the update.
                    type: string
                  previous:
                    description: Previous is what was approved before. It is restored
                      if the grant is never acted on.
                    properties:
                      askedToLeave:
                        description: AskedToLeave before the grant.
                        type: string
                      avoidNodes:
                        description: AvoidNodes before the grant.
                        items:
                          type: string
                        maxItems: 16
                        type: array
                        x-kubernetes-list-type: set
                      node:
                        description: Node before the grant.
                        type: string
                      outOfService:
                        description: OutOfService before the grant.
                        type: boolean
                      parameters:
                        additionalProperties:
                          type: string
                        description: Parameters of the approval before.
                        type: object
                      restart:
                        description: Restart id before the grant.
                        type: string
                      revision:
                        description: Revision before the grant.
                        type: string
                      state:
                        description: State before the grant.
                        enum:
                        - Running
                        - Stopped
                        type: string
                    required:
                    - revision
                    - state
                    type: object
                  rebuild:
                    description: Rebuild is the id of the rebuild whose PVCs are deleted
                      with the Pod.
                    type: string
                  repair:
                    description: 'Repair: the pod was not available when the grant
                      was made, so that the step costs no availability.'
                    type: boolean
                  replacement:
                    description: |-
                      Replacement names the StatefulPod that a swap's add stage creates. This grant then only locks the index, and the
                      replacement has a grant with the same decision.
                    type: string
                  session:
                    description: Session is the operator's leadership term that received
                      the approval. No other term may act on it.
                    type: string
                  soakSeconds:
                    description: 'SoakSeconds is how long the pod must be healthy
                      after this update before a zone follows, under the set''s atOnce.
                      Default: 60.'
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  stage:
                    description: Stage that is approved.
                    enum:
                    - add
                    - drain
                    - update
                    - remove
                    - release
                    type: string
                  type:
                    description: Type of the Operation.
                    enum:
                    - scale-out
                    - scale-in
                    - deployment
                    - disruption
                    - swap
                    type: string
                  zone:
                    description: Zone is the one with whose other pods this pod may
                      be down, under the set's atOnce. It is empty for a pod that
                      goes alone.
                    type: string
                required:
                - decision
                - operation
                - session
                - stage
                - type
                type: object
              guarded:
                description: Guarded is true if another controller owns and creates
                  the Pod and its PVCs. The operator then only deletes the Pod, as
                  approved.
                type: boolean
              hostname:
                description: 'Hostname of the Pod, fixed at the StatefulPod''s creation.
                  Default: the Pod''s name.'
                type: string
              incarnation:
                description: Incarnation is the pod's replacement number.
                format: int32
                maximum: 2147483647
                minimum: 0
                type: integer
              index:
                description: Index of the pod.
                format: int32
                maximum: 2147483647
                minimum: 0
                type: integer
              minReadySeconds:
                description: MinReadySeconds as in the set when the grant was made.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              node:
                description: Node that the Pod has to be on; empty for any.
                type: string
              outOfService:
                description: OutOfService is true if the readiness gate of a gated
                  Pod is to be false.
                type: boolean
              parameters:
                additionalProperties:
                  type: string
                description: |-
                  Parameters of the approval under which the pod starts. The Pod gets them as annotations, with the prefix assent.dev/. They
                  are removed once the Pod has been Ready, and a Pod that replaces it without an approval gets none.
                type: object
              rebuild:
                description: Rebuild is the last rebuild of a guarded pod.
                properties:
                  acceptDataLoss:
                    description: AcceptDataLoss is true if a user has accepted the
                      loss of whatever the member alone may hold.
                    type: boolean
                  canceled:
                    description: Canceled is true if the pod is to get its old volumes
                      back.
                    type: boolean
                  caughtUp:
                    description: CaughtUp is the id of the decision that has released
                      the old volumes. It is never set together with canceled.
                    type: string
                  claimUIDs:
                    description: ClaimUIDs are the UIDs of the PVCs that a user has
                      asked to delete. They are absent if a node caused the rebuild.
                    items:
                      type: string
                    type: array
                    x-kubernetes-list-type: atomic
                  id:
                    description: ID names this rebuild, also on the PVs that it keeps.
                    type: string
                  node:
                    description: Node is the node that is removed for good with the
                      old volumes.
                    type: string
                  refusal:
                    description: Refusal is the reason for which the operator has
                      canceled a user's request.
                    type: string
                  request:
                    description: Request is the id of the last request that was read
                      from the set. A later rebuild that a node causes does not clear
                      it.
                    type: string
                  restore:
                    description: Restore names the kept PVs that the pod gets instead
                      of empty ones. Only their PVCs are deleted.
                    items:
                      type: string
                    type: array
                    x-kubernetes-list-type: atomic
                  retainUntil:
                    description: RetainUntil is when the old PVs get their reclaim
                      policy back. It is set together with caughtUp.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  sickMembers:
                    description: SickMembers are the other members that were sick
                      when the ACM approved the deletion. The rebuild does not wait
                      for them.
                    items:
                      type: string
                    type: array
                    x-kubernetes-list-type: atomic
                  started:
                    description: Started is set with the first grant, and is never
                      cleared. From then on no other member is stopped.
                    type: boolean
                required:
                - id
                type: object
              replicas:
                default: 0
                description: |-
                  Replicas is how many pods a PodDisruptionBudget expects for this StatefulPod: the set's replicas for the first one, and 0 for
                  the others. The listatefulset controller writes it while a PodDisruptionBudget needs it. It scales nothing.
                format: int32
                maximum: 2147483647
                minimum: 0
                type: integer
              restart:
                description: Restart is the approved restart id.
                type: string
              restoreNeedsApproval:
                description: RestoreNeedsApproval is true if a lost Pod is recreated
                  only under a grant.
                type: boolean
              revision:
                description: Revision is the approved revision.
                type: string
              set:
                description: Set that the pod belongs to.
                type: string
              state:
                description: State is the approved state.
                enum:
                - Running
                - Stopped
                type: string
              subdomain:
                description: |-
                  Subdomain of the Pod, fixed at the StatefulPod's creation. A hostname or subdomain in the template takes precedence.
                  If this field is empty, the subdomain is the set's name, and the template's hostname and subdomain are ignored.
                type: string
              takenDownAt:
                description: TakenDownAt is when the pod was allowed to go down, oldest
                  first. Policies that limit the pace read the last 24 hours.
                items:
                  format: date-time
                  pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}\.[0-9]{6}(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                  type: string
                type: array
                x-kubernetes-list-type: atomic
            required:
            - application
            - incarnation
            - index
            - revision
            - set
            - state
            type: object
            x-kubernetes-validations:
            - message: 'spec.set, spec.application, spec.index and spec.incarnation:
                cannot be changed'
              rule: self.set == oldSelf.set && self.application == oldSelf.application
                && self.index == oldSelf.index && self.incarnation == oldSelf.incarnation
          status:
            description: StatefulPodStatus is the observed state of the Pod and the
              PVCs.
            properties:
              acted:
                description: Acted names the last decision whose write the API server
                  accepted.
                type: string
              available:
                description: |-
                  Available is true if the Pod with the recorded UID is not terminating, has the approved revision, and has been Ready for
                  minReadySeconds. While a grant is open (status.finished does not name it yet), this and the other fields about the Pod may be
                  some seconds old, to save status writes. The Pod and the Operation are more current.
                type: boolean
              baseline:
                description: Baseline is how the Pod differed from its Revision when
                  the operator first saw it. Only later changes are drift.
                properties:
                  decision:
                    description: Decision id of the Pod's last change in place; empty
                      if it had none.
                    type: string
                  ignoredAnnotations:
                    description: IgnoredAnnotations are the keys of the Revision's
                      annotations that were missing.
                    items:
                      type: string
                    type: array
                    x-kubernetes-list-type: atomic
                  ignoredLabels:
                    description: IgnoredLabels are the keys of the Revision's labels
                      that were missing or had another value.
                    items:
                      type: string
                    type: array
                    x-kubernetes-list-type: atomic
                  images:
                    additionalProperties:
                      type: string
                    description: Images are those that differed from the Revision's,
                      by container.
                    type: object
                  podUID:
                    description: PodUID of the Pod.
                    type: string
                  revision:
                    description: Revision that the Pod ran.
                    type: string
                required:
                - podUID
                - revision
                type: object
              conditions:
                description: 'Conditions: Available, PodLost, PodAccepted, ClaimsReady,
                  Terminating, Drifted.'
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
              deletedClaims:
                description: DeletedClaims are the pod's PVCs that are being deleted.
                items:
                  type: string
                type: array
                x-kubernetes-list-type: atomic
              ended:
                description: |-
                  Ended counts the Pods in a row that failed or completed within minutes of their creation. The next Pod is created after a
                  pause that doubles each time. It is absent once a Pod has lasted, and after an approved start.
                properties:
                  lastUID:
                    description: LastUID is the UID of the last one.
                    type: string
                  reason:
                    description: Reason why the last one ended, in the words of its
                      node.
                    type: string
                  times:
                    description: Times is the number of such Pods.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                required:
                - lastUID
                - times
                type: object
              everAvailable:
                description: 'EverAvailable: it was available at least once.'
                type: boolean
              evictionRefused:
                description: EvictionRefused is Kubernetes' last refusal to evict
                  this Pod after an approval.
                properties:
                  decision:
                    description: Decision id of the approval.
                    type: string
                  reason:
                    description: Reason says which PDB or rule refused.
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
                  refusedAt:
                    description: At is the time of the refusal.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}\.[0-9]{6}(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  tries:
                    description: Tries counts the refusals in a row.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                required:
                - decision
                - reason
                - refusedAt
                - tries
                type: object
              finished:
                description: 'Finished names the last decision that is done: the pod
                  has reached the granted state.'
                type: string
              impossible:
                description: |-
                  Impossible names the last decision that could not be carried out. Either the API server or the node refused an
                  update in place; the pod is then replaced, under a new approval. Or an approval to delete PVCs can no longer be
                  used.
                type: string
              localClaims:
                description: LocalClaims are the pod's PVCs whose data is kept on
                  the node itself, also those that come from no template.
                items:
                  type: string
                type: array
                x-kubernetes-list-type: atomic
              message:
                description: Message says what the pod waits for, or why it is not
                  available.
                type: string
              movableClaims:
                description: MovableClaims are the pod's PVCs that are known to outlive
                  the node.
                items:
                  type: string
                type: array
                x-kubernetes-list-type: atomic
              node:
                description: Node that the pod is on, or was on last.
                type: string
              nodeBound:
                description: |-
                  NodeBound: no other existing Node can use all the pod's volumes, so the pod waits for its node. An unreadable
                  volume counts as bound. For a pod that never had a node: no allowed Node can use the volumes.
                type: boolean
              nodeLocal:
                description: |-
                  NodeLocal: the data of all its PVCs is kept on the node itself and is lost with it. Only then does a pod whose node is proven
                  to be gone start again with empty volumes.
                type: boolean
              observedGeneration:
                description: ObservedGeneration is the generation that the status
                  is about.
                format: int64
                type: integer
              podRevision:
                description: PodRevision that the pod was created from.
                type: string
              podUID:
                description: PodUID of the pod that this status is about.
                type: string
              rebuild:
                description: Rebuild says how far spec.rebuild has come.
                properties:
                  id:
                    description: ID of the rebuild that this is about.
                    type: string
                  keptVolumes:
                    description: KeptVolumes are the PVs that the rebuild leaves behind
                      with the reclaim policy Retain and no time, such as the new
                      ones of a canceled rebuild.
                    items:
                      type: string
                    type: array
                    x-kubernetes-list-type: atomic
                  oldVolumes:
                    description: OldVolumes are stored before any of them is changed.
                    items:
                      description: OldVolume is a PVC that a rebuild deletes, with
                        its PV.
                      properties:
                        capacity:
                          anyOf:
                          - type: integer
                          - type: string
                          description: Capacity is the size of the PV.
                          pattern: ^(\+|-)?([0-9]{1,32}(\.[0-9]{0,32})?|\.[0-9]{1,32})([KMGTPE]i|[numkMGTPE]|[eE](\+|-)?[0-9]{1,2})?$
                          x-kubernetes-int-or-string: true
                        claim:
                          description: Claim is the PVC's name.
                          type: string
                        claimUID:
                          description: ClaimUID is the PVC's UID. The rebuild deletes
                            no other PVC of that name.
                          type: string
                        request:
                          anyOf:
                          - type: integer
                          - type: string
                          description: Request is the size that the PVC asked for.
                          pattern: ^(\+|-)?([0-9]{1,32}(\.[0-9]{0,32})?|\.[0-9]{1,32})([KMGTPE]i|[numkMGTPE]|[eE](\+|-)?[0-9]{1,2})?$
                          x-kubernetes-int-or-string: true
                        storageClass:
                          description: StorageClass of the PVC.
                          type: string
                        volume:
                          description: Volume is the PV's name. It is absent if the
                            PVC had none, or had lost it.
                          type: string
                      required:
                      - claim
                      - claimUID
                      type: object
                    type: array
                    x-kubernetes-list-type: atomic
                  phase:
                    description: Phase is Preparing, Prepared, Interrupted, Replacing,
                      CatchingUp, Restoring, Completed or Canceled.
                    type: string
                  podUID:
                    description: PodUID is that of the Pod on the new volumes.
                    type: string
                  problem:
                    description: Problem describes a problem that only a person can
                      correct.
                    type: string
                  restoredVolumes:
                    description: RestoredVolumes are the PVs of spec.rebuild.restore,
                      with their former PVCs. They are stored together with oldVolumes.
                    items:
                      description: OldVolume is a PVC that a rebuild deletes, with
                        its PV.
                      properties:
                        capacity:
                          anyOf:
                          - type: integer
                          - type: string
                          description: Capacity is the size of the PV.
                          pattern: ^(\+|-)?([0-9]{1,32}(\.[0-9]{0,32})?|\.[0-9]{1,32})([KMGTPE]i|[numkMGTPE]|[eE](\+|-)?[0-9]{1,2})?$
                          x-kubernetes-int-or-string: true
                        claim:
                          description: Claim is the PVC's name.
                          type: string
                        claimUID:
                          description: ClaimUID is the PVC's UID. The rebuild deletes
                            no other PVC of that name.
                          type: string
                        request:
                          anyOf:
                          - type: integer
                          - type: string
                          description: Request is the size that the PVC asked for.
                          pattern: ^(\+|-)?([0-9]{1,32}(\.[0-9]{0,32})?|\.[0-9]{1,32})([KMGTPE]i|[numkMGTPE]|[eE](\+|-)?[0-9]{1,2})?$
                          x-kubernetes-int-or-string: true
                        storageClass:
                          description: StorageClass of the PVC.
                          type: string
                        volume:
                          description: Volume is the PV's name. It is absent if the
                            PVC had none, or had lost it.
                          type: string
                      required:
                      - claim
                      - claimUID
                      type: object
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - id
                - phase
                type: object
              since:
                description: Since is when available last changed.
                format: date-time
                pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                type: string
              started:
                description: Started names the last decision whose parameters a Pod
                  has started with. No other Pod gets them.
                type: string
              unprovenVolumes:
                description: |-
                  UnprovenVolumes are the pod's other PVCs, and the paths of its hostPath volumes that may hold data. They hold a retired node like a
                  local disk, and Assent does not delete them for that node.
                items:
                  type: string
                type: array
                x-kubernetes-list-type: atomic
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      scale:
        specReplicasPath: .spec.replicas
        statusReplicasPath: .status.replicas
      status: {}
