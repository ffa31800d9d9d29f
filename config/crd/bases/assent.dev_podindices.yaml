---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: podindices.assent.dev
spec:
  group: assent.dev
  names:
    categories:
    - assent
    kind: PodIndex
    listKind: PodIndexList
    plural: podindices
    shortNames:
    - pidx
    singular: podindex
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.set
      name: Set
      type: string
    - jsonPath: .spec.block
      name: Block
      type: integer
    - jsonPath: .status.wanted
      name: Wanted
      type: integer
    - jsonPath: .status.settled
      name: Settled
      type: integer
    - jsonPath: .status.open
      name: Open
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          PodIndex holds the desired state of each index in a block. It is named <set>-<block>. It lives as long as its set, so
          that sequence numbers and replacement numbers never repeat.

          Written by: the listatefulset controller (spec; spec.maintenance by the maintenance controller), the
          podindex controller (status).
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
            description: PodIndexSpec is the desired state of the block's indices.
            properties:
              application:
                description: Application of the set.
                type: string
              block:
                description: 'Block number: this object covers the indices 256*block
                  to 256*block+255.'
                format: int32
                maximum: 2147483647
                minimum: 0
                type: integer
              indices:
                description: Indices has one entry for each index that is desired,
                  or once was.
                items:
                  description: StagedIndex is the desired state of one index.
                  properties:
                    canary:
                      description: Canary names the canary that this index belongs
                        to.
                      type: string
                    index:
                      description: Index of the pod.
                      format: int32
                      maximum: 2147483647
                      minimum: 0
                      type: integer
                    presence:
                      description: Presence reports whether the pod should exist.
                      enum:
                      - Present
                      - Absent
                      type: string
                    restart:
                      description: Restart id wanted.
                      type: string
                    revision:
                      description: Revision wanted; empty when absent, and for a guarded
                        pod that may stay as it is.
                      type: string
                  required:
                  - index
                  - presence
                  type: object
                maxItems: 256
                type: array
                x-kubernetes-list-type: atomic
              maintenance:
                description: Maintenance lists the pods that are to leave their nodes.
                  Only the maintenance controller writes it.
                items:
                  description: MaintenanceWish is a request to take a pod off its
                    node.
                  properties:
                    cause:
                      description: 'Cause: maintenance (a mark on the Node), eviction,
                        node-lost (proof that the node is gone).'
                      enum:
                      - maintenance
                      - eviction
                      - node-lost
                      type: string
                    deadline:
                      description: Deadline is when the maintenance happens anyway,
                        from the Node's annotation.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                      type: string
                    emptied:
                      description: |-
                        Emptied is true if all pods have to leave the node. The Node is marked for maintenance, or is cordoned or tainted, as
                        kubectl drain and autoscalers do before they evict its pods.
                      type: boolean
                    index:
                      description: Index of the pod.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    mode:
                      description: Mode reports whether the pod leaves the node for
                        a while or for good.
                      enum:
                      - temporary
                      - permanent
                      type: string
                    node:
                      description: Node that the pod is to leave.
                      type: string
                    nodeGone:
                      description: 'NodeGone is true if the node is proven to run
                        nothing anymore: the Node is deleted, or is tainted out-of-service.'
                      type: boolean
                    podUID:
                      description: PodUID is the UID of the Pod that the request is
                        about.
                      type: string
                    requestID:
                      description: RequestID identifies the request.
                      type: string
                  required:
                  - cause
                  - index
                  - mode
                  type: object
                maxItems: 256
                type: array
                x-kubernetes-list-type: atomic
              set:
                description: Set that the block belongs to.
                type: string
              setGeneration:
                description: SetGeneration is the generation of the LiStatefulSet
                  that this spec reflects. It never decreases.
                format: int64
                minimum: 0
                type: integer
            required:
            - application
            - block
            - set
            - setGeneration
            type: object
          status:
            description: PodIndexStatus records the podindex controller's reservations.
            properties:
              claims:
                description: Claims are the reservations of live Operations. An index
                  has at most one reservation of each type.
                items:
                  description: |-
                    Claim reserves indices for one Operation. It is written before the Operation is created, so that a crash in between
                    is repaired by creating the Operation exactly as reserved.
                  properties:
                    cause:
                      description: Cause of the Operation.
                      type: string
                    deadline:
                      description: Deadline by which maintenance happens anyway.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                      type: string
                    generation:
                      description: Generation of the PodIndex that the reservation
                        was made from.
                      format: int64
                      type: integer
                    instances:
                      description: Instances reserved.
                      items:
                        description: ClaimedInstance is one index of a reservation.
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
                            description: Pod is the name of a guarded pod, which need
                              not follow from its index.
                            type: string
                          released:
                            description: Released is true once the instance has ended
                              and no longer reserves its index. The entry is removed
                              with the reservation.
                            type: boolean
                          replacement:
                            description: Replacement is the new pod's replacement
                              number (swap only).
                            format: int32
                            maximum: 2147483647
                            minimum: -2147483648
                            type: integer
                          revisionFrom:
                            description: RevisionFrom is the pod's Revision at the
                              time of the reservation.
                            type: string
                        required:
                        - incarnation
                        - index
                        type: object
                      maxItems: 256
                      type: array
                      x-kubernetes-list-type: atomic
                    name:
                      description: Name of the Operation.
                      type: string
                    target:
                      description: Target of the Operation.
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
                      description: Type of the Operation.
                      enum:
                      - scale-out
                      - scale-in
                      - deployment
                      - disruption
                      - swap
                      type: string
                  required:
                  - cause
                  - generation
                  - instances
                  - name
                  - type
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              incarnations:
                description: Incarnations holds the highest replacement number that
                  each index ever had.
                items:
                  description: IndexIncarnation is the highest replacement number
                    of an index.
                  properties:
                    incarnation:
                      description: Incarnation is the highest replacement number so
                        far.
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
                  required:
                  - incarnation
                  - index
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              observedGeneration:
                description: ObservedGeneration is the generation that the status
                  is about.
                format: int64
                type: integer
              open:
                description: Open counts the open Operations.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              sequence:
                description: Sequence is the number of the last reserved Operation.
                  It never decreases.
                format: int64
                type: integer
              settled:
                description: Settled counts the indices that are as desired.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              wanted:
                description: Wanted indices in this block.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: 'spec.set, spec.application and spec.block: cannot be changed'
          rule: self.spec.set == oldSelf.spec.set && self.spec.block == oldSelf.spec.block
            && self.spec.application == oldSelf.spec.application
    served: true
    storage: true
    subresources:
      status: {}
