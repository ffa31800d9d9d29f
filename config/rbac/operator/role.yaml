---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: assent-operator
rules:
- apiGroups:
  - ""
  resources:
  - nodes
  verbs:
  - get
  - list
  - patch
  - watch
- apiGroups:
  - ""
  resources:
  - persistentvolumeclaims
  - pods
  - services
  verbs:
  - create
  - delete
  - get
  - list
  - patch
  - watch
- apiGroups:
  - ""
  resources:
  - persistentvolumes
  verbs:
  - get
- apiGroups:
  - ""
  resources:
  - pods/eviction
  verbs:
  - create
- apiGroups:
  - ""
  resources:
  - pods/resize
  - pods/status
  verbs:
  - patch
- apiGroups:
  - ""
  resourceNames:
  - statefulset-controller
  resources:
  - serviceaccounts
  verbs:
  - get
- apiGroups:
  - acid.zalan.do
  resources:
  - postgresqls
  verbs:
  - get
- apiGroups:
  - admissionregistration.k8s.io
  resourceNames:
  - assent-operator-webhook
  resources:
  - mutatingwebhookconfigurations
  - validatingwebhookconfigurations
  verbs:
  - get
  - update
- apiGroups:
  - admissionregistration.k8s.io
  resources:
  - validatingadmissionpolicybindings
  verbs:
  - list
- apiGroups:
  - apps
  resources:
  - controllerrevisions
  verbs:
  - create
  - delete
  - get
- apiGroups:
  - apps
  resources:
  - deployments
  - replicasets
  verbs:
  - get
- apiGroups:
  - apps
  resources:
  - statefulsets
  verbs:
  - get
  - list
  - patch
  - watch
- apiGroups:
  - apps.kruise.io
  resources:
  - clonesets
  - statefulsets
  verbs:
  - get
- apiGroups:
  - assent.dev
  resources:
  - inspections
  verbs:
  - create
- apiGroups:
  - assent.dev
  resources:
  - listatefulsets
  - revisions
  verbs:
  - create
  - delete
  - get
  - list
  - update
  - watch
- apiGroups:
  - assent.dev
  resources:
  - listatefulsets/finalizers
  - listatefulsets/status
  - operations/status
  - podindices/finalizers
  - podindices/status
  - policies/status
  - revisions/status
  - statefulpods/finalizers
  - statefulpods/status
  verbs:
  - update
- apiGroups:
  - assent.dev
  resources:
  - operations
  verbs:
  - create
  - delete
  - get
  - list
  - watch
- apiGroups:
  - assent.dev
  resources:
  - podindices
  - statefulpods
  verbs:
  - create
  - delete
  - get
  - list
  - patch
  - update
  - watch
- apiGroups:
  - assent.dev
  resources:
  - policies
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - cassandra.datastax.com
  resources:
  - cassandradatacenters
  verbs:
  - get
- apiGroups:
  - clickhouse.altinity.com
  resources:
  - clickhouseinstallations
  verbs:
  - get
- apiGroups:
  - core.strimzi.io
  resources:
  - strimzipodsets
  verbs:
  - get
- apiGroups:
  - elasticsearch.k8s.elastic.co
  resources:
  - elasticsearches
  verbs:
  - get
- apiGroups:
  - events.k8s.io
  resources:
  - events
  verbs:
  - create
  - patch
- apiGroups:
  - k8s.mariadb.com
  resources:
  - mariadbs
  verbs:
  - get
- apiGroups:
  - kafka.strimzi.io
  resources:
  - kafkanodepools
  verbs:
  - get
- apiGroups:
  - mongodbcommunity.mongodb.com
  resources:
  - mongodbcommunity
  verbs:
  - get
- apiGroups:
  - opensearch.opster.io
  - opensearch.org
  resources:
  - opensearchclusters
  verbs:
  - get
- apiGroups:
  - policy
  resources:
  - poddisruptionbudgets
  verbs:
  - create
  - delete
  - get
  - list
  - patch
  - watch
- apiGroups:
  - postgres-operator.crunchydata.com
  resources:
  - postgresclusters
  verbs:
  - get
- apiGroups:
  - postgresql.cnpg.io
  resources:
  - clusters
  verbs:
  - get
- apiGroups:
  - psmdb.percona.com
  resources:
  - perconaservermongodbs
  verbs:
  - get
- apiGroups:
  - pxc.percona.com
  resources:
  - perconaxtradbclusters
  verbs:
  - get
- apiGroups:
  - rabbitmq.com
  resources:
  - rabbitmqclusters
  verbs:
  - get
- apiGroups:
  - rbac.authorization.k8s.io
  resourceNames:
  - view
  resources:
  - clusterroles
  verbs:
  - bind
- apiGroups:
  - rbac.authorization.k8s.io
  resourceNames:
  - assent-policy-secrets
  - assent-policy-view
  resources:
  - rolebindings
  verbs:
  - create
  - delete
  - get
  - list
  - patch
- apiGroups:
  - rbac.authorization.k8s.io
  resourceNames:
  - assent-policy-secrets
  resources:
  - roles
  verbs:
  - bind
  - create
  - delete
  - escalate
  - get
  - patch
- apiGroups:
  - scylla.scylladb.com
  resources:
  - scyllaclusters
  - scylladbdatacenters
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: assent-operator
  namespace: assent-system
rules:
- apiGroups:
  - ""
  resourceNames:
  - assent-acm
  - assent-ask
  resources:
  - secrets
  verbs:
  - get
  - update
- apiGroups:
  - ""
  resourceNames:
  - assent-operator-webhook
  resources:
  - secrets
  verbs:
  - get
  - update
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  verbs:
  - create
  - get
  - update
