---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: revisions.assent.dev
spec:
  group: assent.dev
  names:
    categories:
    - assent
    kind: Revision
    listKind: RevisionList
    plural: revisions
    shortNames:
    - rev
    singular: revision
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.set
      name: Set
      type: string
    - jsonPath: .status.pods
      name: In use
      type: integer
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          Revision is one immutable pod template, named <set>-<content hash>. An equal template is the same Revision.

          Written by: the listatefulset controller.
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
            description: RevisionSpec is the template.
            properties:
              set:
                description: Set that the template belongs to.
                type: string
              template:
                description: Template exactly as the user's, in canonical JSON (keys
                  sorted, nulls dropped).
                type: object
                x-kubernetes-preserve-unknown-fields: true
            required:
            - set
            - template
            type: object
          status:
            description: RevisionStatus counts the users of a Revision.
            properties:
              lastUsed:
                description: |-
                  LastUsed is when this stopped being the revision of the set or of a canary. It is absent while it still is. The history limit
                  removes the oldest unused Revision first.
                format: date-time
                pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                type: string
              pods:
                description: Pods counts the pods whose desired or approved revision
                  this is.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: 'spec: a Revision never changes; edit the LiStatefulSet''s spec.template,
            which creates another Revision'
          rule: self.spec == oldSelf.spec
    served: true
    storage: true
    subresources:
      status: {}
