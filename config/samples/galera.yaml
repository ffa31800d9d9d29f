# Three MariaDB servers that replicate with Galera, on a cluster with a pod network and DNS: kubectl apply -f config/samples/galera.yaml
# The operator makes the headless Service `galera`, through which members find each other; clients use `galera-client`.
# Each server is started by its agent (`acm agent galera`). After a full outage the agents tell how far each member's data is, and
# the policy lets the most advanced one begin the cluster: bundles/galera/README.md.
apiVersion: assent.dev/v1alpha1
kind: LiStatefulSet
metadata:
  name: galera
  namespace: default
spec:
  policy: galera
  replicas: 3
  # The policy lets one go at a time. The operator's own limit is wider, so that a cluster that fails in the middle of an update can
  # begin again beside the pod that is being updated.
  maxUnavailable: 2
  clientService:
    name: galera-client
    ports:
      - name: mysql
        port: 3306
  template:
    metadata:
      labels:
        app: galera
    spec:
      # The agent asks for its own pod to be recreated, by an eviction.
      serviceAccountName: galera
      terminationGracePeriodSeconds: 60
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: galera
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              app: galera
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        seccompProfile:
          type: RuntimeDefault
      initContainers:
        # Brings the agent into the server's container.
        - name: agent
          image: assent/acm:dev
          imagePullPolicy: Never # remove this once the image names your own registry
          command: [/acm]
          args:
            - agent
            - install
            - /agent/acm
          resources:
            requests:
              cpu: 10m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: agent
              mountPath: /agent
      containers:
        - name: mariadb
          image: docker.io/library/mariadb:10.11
          command: [/agent/acm]
          args:
            - agent
            - galera
            - --pod=$(POD_NAME)
            - --data-dir=/var/lib/mysql/data
            - --address=$(POD_IP)
            - --peers=galera.$(POD_NAMESPACE).svc
            - --first-sql=/etc/galera/first.sql
            - --
            - mariadbd
            - --defaults-file=/etc/galera/my.cnf
            - --datadir=/var/lib/mysql/data
            - --bind-address=$(POD_IP)
            - --wsrep-node-name=$(POD_NAME)
            - --wsrep-node-address=$(POD_IP)
            # Members never form a cluster by themselves from what they remember: they might have forgotten rows.
            - --wsrep-provider-options=pc.recovery=FALSE;gmcast.listen_addr=tcp://$(POD_IP):4567;ist.recv_addr=$(POD_IP):4568
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
          ports:
            - name: mysql
              containerPort: 3306
            - name: agent
              containerPort: 4565
            - name: group
              containerPort: 4567
            - name: ist
              containerPort: 4568
            - name: sst
              containerPort: 4444
          # A member that is cut off from the majority, or has failed to join, would wait for ever. It is started again
          # when it has stood still for two minutes. One that catches up says non-Primary too, but its number grows.
          # One that does not answer is alive: its agent waits, or it takes a full copy.
          livenessProbe:
            exec:
              command:
                - sh
                - -c
                - |
                  now=`mariadb --connect-timeout=5 -h $POD_IP -u assent -N \
                    -e "SHOW STATUS WHERE Variable_name IN ('wsrep_cluster_status', 'wsrep_last_committed')"`
                  echo "$now" | grep -i -e non-primary -e disconnected || exit 0
                  [ "$now" != "`cat /agent/status`" ] && echo "$now" > /agent/status
            periodSeconds: 20
            timeoutSeconds: 10
            failureThreshold: 5
            # A server that has failed to join does not end on SIGTERM.
            terminationGracePeriodSeconds: 5
          # Ready is a member that takes writes.
          readinessProbe:
            exec:
              command:
                - sh
                - -c
                - mariadb --connect-timeout=2 -h $POD_IP -u assent -N -e "SHOW STATUS LIKE 'wsrep_ready'" | grep -q ON
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 200m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/mysql
            - name: config
              mountPath: /etc/galera
            - name: agent
              mountPath: /agent
            - name: podinfo
              mountPath: /etc/podinfo
      volumes:
        - name: agent
          emptyDir: {}
        - name: config
          configMap:
            name: galera
        - name: podinfo
          downwardAPI:
            items:
              - path: annotations
                fieldRef:
                  fieldPath: metadata.annotations
  volumeClaimTemplates:
    - name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 8Gi
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: galera
  namespace: default
data:
  my.cnf: |
    [mysqld]
    socket=mariadb.sock
    pid-file=mariadb.pid
    skip-name-resolve
    binlog_format=ROW
    default_storage_engine=InnoDB
    innodb_autoinc_lock_mode=2
    wsrep_on=ON
    wsrep_provider=/usr/lib/galera/libgalera_smm.so
    wsrep_cluster_name=galera
    wsrep_sst_method=rsync
  # Run once, when the cluster begins without data. The user assent has no rights: it may ask how the server is.
  first.sql: |
    CREATE USER IF NOT EXISTS assent@'%';
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: galera
  namespace: default
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: galera
  namespace: default
rules:
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: galera
  namespace: default
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: galera
subjects:
  - kind: ServiceAccount
    name: galera
    namespace: default
