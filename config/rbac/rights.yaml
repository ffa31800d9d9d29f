# Every right of the operator and the ACM, by feature. make generate-api writes the roles and docs/reference/rights.md from this file.
#
# size   the smallest size that has the feature: trial, guard or full.
# where  is empty for the namespaces that Assent serves, cluster for a right that a list of namespaces does not limit,
#        and own for Assent's own namespace.
operator:
  - feature: Find workloads
    size: trial
    purpose: Read the workloads, their pods, and what the pods depend on.
    rules:
      - {apiGroups: [""], resources: [pods, persistentvolumeclaims, services], verbs: [get, list, watch]}
      - {apiGroups: [apps], resources: [statefulsets], verbs: [get, list, watch]}
      - {apiGroups: [apps], resources: [controllerrevisions], verbs: [get]}
      - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [get, list, watch]}
      - {apiGroups: [""], resources: [nodes], verbs: [get, list, watch], where: cluster}
      - {apiGroups: [""], resources: [persistentvolumes], verbs: [get, list], where: cluster}
      - {apiGroups: [storage.k8s.io], resources: [storageclasses], verbs: [list], where: cluster}
      - {apiGroups: [scheduling.k8s.io], resources: [priorityclasses], verbs: [list], where: cluster}

  # A team then needs nobody's help for a common database. A rule for a kind that a cluster lacks does nothing.
  - feature: Find owners
    size: trial
    purpose: Follow a pod's owner references to the resource of a database's operator.
    rules:
      - {apiGroups: [apps], resources: [deployments, replicasets], verbs: [get]}
      - {apiGroups: [apps.kruise.io], resources: [clonesets, statefulsets], verbs: [get]}
      - {apiGroups: [postgresql.cnpg.io], resources: [clusters], verbs: [get]}
      - {apiGroups: [core.strimzi.io], resources: [strimzipodsets], verbs: [get]}
      - {apiGroups: [kafka.strimzi.io], resources: [kafkanodepools], verbs: [get]}
      - {apiGroups: [elasticsearch.k8s.elastic.co], resources: [elasticsearches], verbs: [get]}
      - {apiGroups: [postgres-operator.crunchydata.com], resources: [postgresclusters], verbs: [get]}
      - {apiGroups: [acid.zalan.do], resources: [postgresqls], verbs: [get]}
      - {apiGroups: [rabbitmq.com], resources: [rabbitmqclusters], verbs: [get]}
      - {apiGroups: [mongodbcommunity.mongodb.com], resources: [mongodbcommunity], verbs: [get]}
      - {apiGroups: [pxc.percona.com], resources: [perconaxtradbclusters], verbs: [get]}
      - {apiGroups: [psmdb.percona.com], resources: [perconaservermongodbs], verbs: [get]}
      - {apiGroups: [k8s.mariadb.com], resources: [mariadbs], verbs: [get]}
      - {apiGroups: [opensearch.org, opensearch.opster.io], resources: [opensearchclusters], verbs: [get]}
      - {apiGroups: [clickhouse.altinity.com], resources: [clickhouseinstallations], verbs: [get]}
      - {apiGroups: [cassandra.datastax.com], resources: [cassandradatacenters], verbs: [get]}
      - {apiGroups: [scylla.scylladb.com], resources: [scyllaclusters, scylladbdatacenters], verbs: [get]}

  # The admission policies recognize the operator by its right to update statefulpods/status.
  # Adopting an object without an owner needs the right to delete it, where the API server has the admission plugin
  # OwnerReferencesPermissionEnforcement. The operator deletes no PodIndex.
  - feature: Assent's own objects
    size: trial
    purpose: Keep the state of each set, and write events. Of LiStatefulSets, the operator may write only stand-ins.
    rules:
      - {apiGroups: [assent.dev], resources: [policies], verbs: [get, list, watch]}
      - {apiGroups: [assent.dev], resources: [listatefulsets, revisions], verbs: [get, list, watch, create, update, delete]}
      - {apiGroups: [assent.dev], resources: [podindices, statefulpods], verbs: [get, list, watch, create, update, patch, delete]}
      - {apiGroups: [assent.dev], resources: [operations], verbs: [get, list, watch, create, delete]}
      - apiGroups: [assent.dev]
        resources: [listatefulsets/status, operations/status, podindices/status, policies/status, revisions/status, statefulpods/status]
        verbs: [update]
      - {apiGroups: [assent.dev], resources: [listatefulsets/finalizers, podindices/finalizers, statefulpods/finalizers], verbs: [update]}
      - {apiGroups: [events.k8s.io], resources: [events], verbs: [create, patch]}

  - feature: Last good rules
    size: trial
    purpose: Store the last rules of a Policy that compiled, in a ControllerRevision.
    rules:
      - {apiGroups: [apps], resources: [controllerrevisions], verbs: [create, delete]}

  - feature: Labels
    size: trial
    purpose: Put Assent's labels and annotations on a workload, its pods and its PVCs. Admission policies limit these patches.
    rules:
      - {apiGroups: [""], resources: [pods, persistentvolumeclaims], verbs: [patch]}
      - {apiGroups: [apps], resources: [statefulsets], verbs: [patch]}

  - feature: Probes
    size: trial
    purpose: Learn what the admission policies hold, and whether Assent is suspended. An Inspection is only ever a dry run.
    rules:
      - {apiGroups: [assent.dev], resources: [inspections], verbs: [create], where: cluster}
      - {apiGroups: [admissionregistration.k8s.io], resources: [validatingadmissionpolicybindings], verbs: [list], where: cluster}
      - {apiGroups: [""], resources: [serviceaccounts], resourceNames: [statefulset-controller], verbs: [get], where: cluster}

  - feature: Certificates
    size: trial
    purpose: Issue Assent's certificates, and write the CA and the token into its webhooks.
    rules:
      - apiGroups: [admissionregistration.k8s.io]
        resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations]
        resourceNames: [assent-operator-webhook]
        verbs: [get, update]
        where: cluster
      - {apiGroups: [""], resources: [secrets], resourceNames: [assent-acm, assent-ask, assent-operator-webhook], verbs: [get, update], where: own}

  - feature: Leader election
    size: trial
    purpose: Let one replica work at a time.
    rules:
      - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update], where: own}

  - feature: Approved steps
    size: guard
    purpose: Evict or delete a pod once its policy approves.
    rules:
      - {apiGroups: [""], resources: [pods], verbs: [delete]}
      - {apiGroups: [""], resources: [pods/eviction], verbs: [create]}

  - feature: PDBs
    size: guard
    purpose: Give each guarded set a PodDisruptionBudget.
    rules:
      - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [create, patch, delete]}

  - feature: Node maintenance
    size: guard
    purpose: Annotate a Node with its turn, and with what it waits for.
    rules:
      - {apiGroups: [""], resources: [nodes], verbs: [patch], where: cluster}

  - feature: Pods and PVCs
    size: full
    purpose: >-
      Run a LiStatefulSet. For a guarded StatefulSet, try a new pod in a dry run, bring a surplus pod back while its scale-in is held,
      and carry out `whenScaled: Delete`.
    rules:
      - {apiGroups: [""], resources: [pods], verbs: [create]}
      - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [create, delete]}

  - feature: Updates in place
    size: full
    purpose: Resize a pod of a LiStatefulSet, and set its readiness gate.
    rules:
      - {apiGroups: [""], resources: [pods/resize, pods/status], verbs: [patch]}

  - feature: Services
    size: full
    purpose: Write the Services of a LiStatefulSet.
    rules:
      - {apiGroups: [""], resources: [services], verbs: [create, patch, delete]}

  # The operator reads no Secret of a team, so it needs escalate and bind (Kubernetes, "Privilege escalation prevention and bootstrapping").
  # They hold for these names only, which works because a server-side apply has the name in its URL.
  - feature: Grants
    size: full
    purpose: >-
      Let the ACM read a database's login, and give it `view` in a namespace with a Policy. The admission policy `assent-grants` allows no other grant.
    rules:
      - apiGroups: [rbac.authorization.k8s.io]
        resources: [roles]
        resourceNames: [assent-policy-secrets]
        verbs: [get, create, patch, delete, escalate, bind]
      - apiGroups: [rbac.authorization.k8s.io]
        resources: [rolebindings]
        resourceNames: [assent-policy-secrets, assent-policy-view]
        verbs: [get, list, create, patch, delete]
      - {apiGroups: [rbac.authorization.k8s.io], resources: [clusterroles], resourceNames: [view], verbs: [bind]}

# The ACM has one role, so each of its features has the size trial, and each rule is for the cluster.
acm:
  - feature: Facts
    size: trial
    purpose: Find the members of each application, and their nodes.
    rules:
      - {apiGroups: [""], resources: [nodes, pods], verbs: [get, list, watch], where: cluster}

  - feature: Logins
    size: trial
    purpose: Check that a Service selects only members, before it gets their login.
    rules:
      - {apiGroups: [""], resources: [services], verbs: [get], where: cluster}

  - feature: Policies
    size: trial
    purpose: Load the teams' Policies.
    rules:
      - {apiGroups: [assent.dev], resources: [policies], verbs: [list, watch], where: cluster}

  - feature: Console
    size: trial
    purpose: List the sets.
    rules:
      - {apiGroups: [assent.dev], resources: [listatefulsets], verbs: [list, watch], where: cluster}

  - feature: Probes
    size: trial
    purpose: Learn whether an eviction needs the operator, while the operator is down. An Inspection is only ever a dry run.
    rules:
      - {apiGroups: [assent.dev], resources: [inspections], verbs: [create], where: cluster}
