---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: policies.assent.dev
spec:
  group: assent.dev
  names:
    categories:
    - assent
    kind: Policy
    listKind: PolicyList
    plural: policies
    shortNames:
    - apol
    singular: policy
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.mode
      name: Mode
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.revision
      name: Revision
      type: string
    - jsonPath: .status.conditions[?(@.type=="MembersVisible")].reason
      name: Members
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          Policy is a team's own rules, thresholds and credentials. The label assent.dev/policy and a LiStatefulSet's spec.policy name a
          Policy of their namespace first, then a bundle of the cluster.

          Written by: the team. The ACM reads the spec, and the policy controller writes the status.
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
            description: PolicySpec has the team's rules, targets and credentials.
            properties:
              acm:
                description: ACM names the ACM that checks this Policy, from the operator's
                  --acm flags.
                maxLength: 63
                type: string
              actions:
                description: Actions are the calls that Assent makes when a rule names
                  their need. Mode Observe makes none.
                items:
                  description: Action meets one need of a Policy's rules.
                  properties:
                    call:
                      description: |-
                        Call is an HTTP request that is repeated while a waiting step has the need, so it must be idempotent. Its url, path, header values
                        and body may use {subject}, {application}, {namespace} and {parameters.NAME}.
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
                    need:
                      description: Need is the name of the action as a rule's need
                        gives it, such as leader.transfer.
                      maxLength: 63
                      pattern: ^[a-z][a-z0-9_.-]*$
                      type: string
                    parameters:
                      additionalProperties:
                        type: string
                      description: |-
                        Parameters add facts to the need's parameters. Each value is a path below data.facts.raw, such as http.{pod}.node_id.
                        {pod} is the step's pod, and {subject} the need's. While one is missing, the step waits and no call is made.
                      maxProperties: 8
                      type: object
                    repeatSeconds:
                      description: RepeatSeconds is the pause between two calls, and
                        between two tries of the undo. Default 10.
                      format: int32
                      maximum: 86400
                      minimum: 1
                      type: integer
                    undo:
                      description: |-
                        Undo is an HTTP request that is sent after the step, or when the step is called off, and is repeated until it succeeds. It is sent
                        even if the call never arrived.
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
                      description: |-
                        UndoWhen is Always by default. With CalledOff, a step that has succeeded keeps what the call did, as a decommission should.
                        PodRunning is like Always, but the undo begins once the new pod runs, and does not wait until it is Ready.
                      enum:
                      - Always
                      - CalledOff
                      - PodRunning
                      type: string
                  required:
                  - call
                  - need
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - need
                x-kubernetes-list-type: map
              application:
                description: |-
                  Application groups the targets into one application of this name. Without it, each StatefulSet is its own application, and
                  selected pods form one with the Policy's name.
                maxLength: 63
                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                type: string
              applicationLabel:
                description: ApplicationLabel groups the targets into one application
                  for each value of this label, such as cnpg.io/cluster.
                maxLength: 317
                pattern: ^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                type: string
              applicationMaxUnavailable:
                description: 'ApplicationMaxUnavailable is the hard cap over all guarded
                  sets of an application. Default: the largest maxUnavailable of its
                  sets.'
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
              bundle:
                description: Bundle is a whole bundle of the team's own, in place
                  of extends.
                properties:
                  configMapRef:
                    description: ConfigMapRef names a ConfigMap with a key for each
                      file, or with one key that ends in .tar.gz.
                    properties:
                      name:
                        description: Name of the object.
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                    required:
                    - name
                    type: object
                  digest:
                    description: Digest pins the content of the file at url.
                    pattern: ^sha256:[0-9a-f]{64}$
                    type: string
                  files:
                    additionalProperties:
                      type: string
                    description: Files are the texts of a bundle's folder by path,
                      as `acm policy` writes them.
                    maxProperties: 256
                    type: object
                  intervalSeconds:
                    description: IntervalSeconds is the time between two downloads.
                      Default 60.
                    format: int32
                    maximum: 86400
                    minimum: 2
                    type: integer
                  oci:
                    description: OCI is HOST/NAME:TAG or HOST/NAME@sha256:DIGEST.
                      Put http:// before a registry without TLS.
                    maxLength: 1024
                    minLength: 1
                    type: string
                  secretRef:
                    description: SecretRef names a Secret for the registry or the
                      server, with username and password, a token or .dockerconfigjson,
                      and perhaps ca.crt.
                    properties:
                      name:
                        description: Name of the object.
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                    required:
                    - name
                    type: object
                  url:
                    description: URL of a .tar.gz on a bundle server.
                    maxLength: 1024
                    pattern: ^https?://
                    type: string
                  verify:
                    description: Verify refuses a bundle without this signature.
                    properties:
                      algorithm:
                        description: Algorithm of the signature. Default RS256.
                        enum:
                        - RS256
                        - RS384
                        - RS512
                        - PS256
                        - PS384
                        - PS512
                        - ES256
                        - ES384
                        - ES512
                        type: string
                      publicKey:
                        description: PublicKey is PEM. Any of several keys is accepted,
                          so keys can be rotated.
                        maxLength: 16384
                        minLength: 1
                        type: string
                      scope:
                        description: Scope must equal the signature's claim of that
                          name.
                        maxLength: 253
                        type: string
                    required:
                    - publicKey
                    type: object
                type: object
                x-kubernetes-validations:
                - message: 'write one of files, configMapRef, oci and url; ship the
                    policy.yaml of a folder with: acm policy FOLDER | kubectl apply
                    -f -'
                  rule: '[has(self.files), has(self.configMapRef), has(self.oci),
                    has(self.url)].exists_one(given, given)'
                - message: secretRef, digest and intervalSeconds are for oci and url;
                    remove them
                  rule: has(self.oci) || has(self.url) || !has(self.secretRef) &&
                    !has(self.digest) && !has(self.intervalSeconds)
                - message: 'digest is for url; write the digest of an image as oci:
                    HOST/NAME@sha256:...'
                  rule: '!has(self.oci) || !has(self.digest)'
              busyWhen:
                description: |-
                  BusyWhen lists the status values of a target's owner during which its drains wait. Default: the switchovers, upgrades and backups
                  of the common operators. With an empty list, drains never wait for an owner's status.
                items:
                  description: OwnerStatus is a field of an owner's status, and the
                    values that count.
                  properties:
                    path:
                      description: Path is a JSONPath without braces, such as .status.phase.
                      maxLength: 256
                      pattern: ^\.status\.
                      type: string
                    values:
                      description: Values are compared as text.
                      items:
                        maxLength: 128
                        minLength: 1
                        type: string
                      maxItems: 16
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                  - path
                  - values
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-type: atomic
              checks:
                description: Checks are merged over the bundle's thresholds. False
                  turns a check off.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              collectors:
                description: Collectors are merged over metadata.assent.collectors
                  of the bundle's manifest.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              connection:
                description: Connection is how the ACM reaches the members.
                properties:
                  ports:
                    additionalProperties:
                      anyOf:
                      - type: integer
                      - type: string
                      maximum: 2147483647
                      minimum: -2147483648
                      x-kubernetes-int-or-string: true
                    description: Ports are numbers or names of container ports. The
                      key etcd stands for the pod annotation assent.dev/etcd-port,
                      and so on.
                    maxProperties: 16
                    type: object
                  secretRef:
                    description: SecretRef names the Secret with the password or token.
                    properties:
                      keys:
                        additionalProperties:
                          type: string
                        description: 'Keys maps an item to its key in the Secret,
                          where the two differ: {password: root-password}.'
                        maxProperties: 16
                        type: object
                      name:
                        description: Name of the object.
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                    required:
                    - name
                    type: object
                  servers:
                    description: Servers are other servers that collectors or actions
                      call. They have their own credentials, and never get those of
                      the members.
                    items:
                      description: PolicyServer is a server that collectors or actions
                        call, such as a Prometheus.
                      properties:
                        address:
                          description: 'Address is HOST:PORT as in the URL: a Service
                            of the namespace, or what the platform team lists in the
                            ACM''s --reach.'
                          maxLength: 260
                          pattern: ^[^/@ ]+:[0-9]{1,5}$
                          type: string
                        secretRef:
                          description: SecretRef names a Secret with any of token,
                            username, password, ca.crt, tls.crt and tls.key.
                          properties:
                            keys:
                              additionalProperties:
                                type: string
                              description: 'Keys maps an item to its key in the Secret,
                                where the two differ: {password: root-password}.'
                              maxProperties: 16
                              type: object
                            name:
                              description: Name of the object.
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                              type: string
                          required:
                          - name
                          type: object
                      required:
                      - address
                      - secretRef
                      type: object
                    maxItems: 4
                    type: array
                    x-kubernetes-list-map-keys:
                    - address
                    x-kubernetes-list-type: map
                  tls:
                    description: TLS turns on TLS to the members. Without a CA here
                      or in secretRef, the public CAs are trusted.
                    properties:
                      caSecretRef:
                        description: CASecretRef names the Secret with ca.crt.
                        properties:
                          keys:
                            additionalProperties:
                              type: string
                            description: 'Keys maps an item to its key in the Secret,
                              where the two differ: {password: root-password}.'
                            maxProperties: 16
                            type: object
                          name:
                            description: Name of the object.
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - name
                        type: object
                      clientSecretRef:
                        description: 'ClientSecretRef names the Secret with the client
                          certificate: tls.crt and tls.key.'
                        properties:
                          keys:
                            additionalProperties:
                              type: string
                            description: 'Keys maps an item to its key in the Secret,
                              where the two differ: {password: root-password}.'
                            maxProperties: 16
                            type: object
                          name:
                            description: Name of the object.
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                        required:
                        - name
                        type: object
                      serverName:
                        description: 'ServerName is the name in the members'' certificates.
                          Default: the pod''s IP address, or any Service of the namespace.'
                        maxLength: 253
                        type: string
                    type: object
                  username:
                    description: Username takes precedence over the username in the
                      Secret.
                    maxLength: 253
                    type: string
                type: object
              disruption:
                description: Disruption says how temporary node maintenance is handled
                  for guarded sets.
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
                x-kubernetes-validations:
                - message: 'nodeGroup: a guarded pod cannot be swapped; write Strict
                    or Together'
                  rule: '!has(self.nodeGroup) || self.nodeGroup != ''Swap'''
                - message: 'return: Assent does not place a guarded pod; write Auto
                    or SameNode'
                  rule: '!has(self.__return__) || self.__return__ != ''AnyNode'''
              eviction:
                description: Eviction says how the Eviction API is answered for guarded
                  sets.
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
              extends:
                description: Extends names a bundle of the cluster, such as etcd or
                  redis_cluster.
                maxLength: 63
                minLength: 1
                type: string
              groups:
                description: |-
                  Groups are merged over metadata.assent.groups of the bundle's manifest. Each groups pods by their labels, such as
                  {partition: {labels: [example.com/shard]}}, and the check budget can limit it.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              holds:
                description: 'Holds are the steps of the targets that wait for the
                  policy. All others pass, also while Assent is down. Default: all.'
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
              maxUnavailable:
                anyOf:
                - type: integer
                - type: string
                description: 'MaxUnavailable is the hard cap of each guarded set,
                  whatever the rules say: a number, or a percentage of its pods. Default
                  1.'
                maximum: 2147483647
                minimum: -2147483648
                x-kubernetes-int-or-string: true
                x-kubernetes-validations:
                - message: 'maxUnavailable: want a number of at least 1, or 1% to
                    100%'
                  rule: 'type(self) == int ? self >= 1 : self.matches(''^([1-9][0-9]?|100)%$'')'
              mode:
                default: Enforce
                description: Mode is Enforce or Observe. Observe holds no step, and
                  records which it would have held. The platform's floor applies in
                  both modes.
                enum:
                - Enforce
                - Observe
                type: string
              overrides:
                description: |-
                  Overrides is a list that changes checks for some steps, such as [{match: {type: disruption}, checks: {pace: false}}]. They apply
                  after the bundle's own.
                x-kubernetes-preserve-unknown-fields: true
              paused:
                description: Paused stops new steps of the guarded sets. Rollout stops
                  updates and restarts, and All stops every step.
                enum:
                - Rollout
                - All
                type: string
              progressDeadlineSeconds:
                description: ProgressDeadlineSeconds is how long a guarded pod may
                  take to become available before the condition Stalled reports it.
                  Default 600.
                format: int32
                maximum: 2147483647
                minimum: 1
                type: integer
              recordings:
                description: |-
                  Recordings are HTTP answers by name, as kubectl assent record prints them. Tests read what the collectors make of each as
                  collected.NAME.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              rego:
                description: Rego has further rules for the bundle's package. It needs
                  no package line.
                maxLength: 65536
                type: string
              size:
                description: 'Size is how many pods each application of selected pods
                  has. Default: the size that their owners report.'
                format: int32
                maximum: 1000
                minimum: 1
                type: integer
              targets:
                description: |-
                  Targets selects StatefulSets of the namespace by their labels. They are guarded without the label assent.dev/policy.
                  Where it matches no StatefulSet, it selects pods of any owner but a Job or a DaemonSet, and holds their drains.
                properties:
                  matchExpressions:
                    description: matchExpressions is a list of label selector requirements.
                      The requirements are ANDed.
                    items:
                      description: |-
                        A label selector requirement is a selector that contains values, a key, and an operator that
                        relates the key and values.
                      properties:
                        key:
                          description: key is the label key that the selector applies
                            to.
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
              tests:
                description: Tests are Rego tests that the rules must pass. They can
                  refer to the package as policy, and to the library's helpers as
                  testing.
                maxLength: 65536
                type: string
            type: object
            x-kubernetes-validations:
            - message: write either extends, which names a bundle of the cluster such
                as default, or bundle
              rule: has(self.extends) != has(self.bundle)
            - message: holds, applicationLabel, size and busyWhen apply only together
                with targets; write targets, or remove them
              rule: has(self.targets) || !has(self.holds) && !has(self.applicationLabel)
                && !has(self.size) && !has(self.busyWhen)
            - message: write either application, for a single application, or applicationLabel,
                for one application per label value
              rule: '!has(self.application) || !has(self.applicationLabel)'
            - message: 'this is the policy.yaml of a folder, and lacks the folder''s
                rules; ship it with: acm policy FOLDER | kubectl apply -f -'
              rule: '!has(self.rego) || self.rego != ''in the files of this folder'''
          status:
            description: PolicyStatus is the state of a Policy, as the ACM reports
              it.
            properties:
              actions:
                description: Actions are the calls for steps that have not ended,
                  and those that are not undone yet. The action controller writes
                  them.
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
              conditions:
                description: Conditions are Ready and MembersVisible.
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
              floor:
                description: Floor names the platform's bundle whose denials and deferrals
                  apply too.
                type: string
              lastGood:
                description: |-
                  LastGood names the ControllerRevision with the rules that decide. An ACM that starts falls back to it, if the newest rules cannot
                  be loaded.
                type: string
              observedGeneration:
                description: ObservedGeneration is the generation that the status
                  is about.
                format: int64
                type: integer
              revision:
                description: Revision is the revision that decides now. It is the
                  last good one while Ready is false.
                type: string
              sets:
                description: 'Sets are those that the Policy decides for: the first
                  32 by name.'
                items:
                  description: PolicySet is one set that a Policy decides for.
                  properties:
                    members:
                      description: Members lists at most 16 of the set's pods. Those
                        that the ACM cannot see come first.
                      items:
                        description: PolicyMember reports whether the ACM can see
                          one member.
                        properties:
                          message:
                            description: Message says why the member is not visible.
                            type: string
                          pod:
                            description: Pod is the member's pod.
                            type: string
                          timedOut:
                            description: TimedOut says that no answer came in time,
                              and nothing else is known.
                            type: boolean
                          visible:
                            description: Visible says that the collectors got its
                              answer.
                            type: boolean
                        required:
                        - pod
                        - visible
                        type: object
                      type: array
                      x-kubernetes-list-type: atomic
                    name:
                      description: Name of the StatefulSet or LiStatefulSet.
                      type: string
                  required:
                  - name
                  type: object
                type: array
                x-kubernetes-list-type: atomic
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: 'metadata.name: must be usable as the value of the label assent.dev/policy;
            write at most 63 lower-case letters, digits and ''-'', a letter first'
          rule: self.metadata.name.matches('^[a-z][a-z0-9-]{0,62}$')
    served: true
    storage: true
    subresources:
      status: {}
