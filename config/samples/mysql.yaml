# Three MySQL servers in a replication group with one primary: kubectl apply -f config/samples/mysql.yaml
# Change the passwords in the Secret first. Clients need the primary: let MySQL Router, or a driver that takes several hosts, find it.
# Beside each server runs its agent (`acm agent mysql`). It keeps the server in the group, moves the primary before that is
# stopped, and begins the group again after a full outage: bundles/mysql/README.md.
apiVersion: assent.dev/v1alpha1
kind: LiStatefulSet
metadata:
  name: mysql
  namespace: default
spec:
  policy: mysql
  replicas: 3
  # The policy lets one go at a time. The operator's own limit is wider, so that a group that fails in the middle of an update can
  # begin again beside the pod that is being updated.
  maxUnavailable: 2
  # A pod that moves leaves before its replacement comes, so that no two servers have one server_id.
  identity: Index
  template:
    metadata:
      labels:
        app: mysql
        # The policy asks only pods with this label for what an agent does.
        agent.assent.dev/for: mysql
    spec:
      # The agent asks to begin the group by evicting its own pod.
      serviceAccountName: mysql
      terminationGracePeriodSeconds: 120
      enableServiceLinks: false
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: mysql
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              app: mysql
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: mysql
          image: docker.io/library/mysql:9.6
          command: [/bin/bash, -ec]
          args:
            # The first start makes the data beside their place, so that a start that is cut off leaves nothing half made.
            - |
              if [ ! -d /var/lib/mysql/data ]; then
                rm -rf /var/lib/mysql/new
                mysqld --no-defaults --initialize-insecure --skip-log-bin --datadir=/var/lib/mysql/new --init-file=/etc/mysql-secret/first.sql
                mv /var/lib/mysql/new /var/lib/mysql/data
              fi
              exec mysqld --defaults-file=/etc/mysql-config/my.cnf --datadir=/var/lib/mysql/data --server-id=$((ASSENT_INDEX + 1)) \
                --bind-address=$POD_IP --report-host=$POD_IP --group-replication-local-address=$POD_IP:33061
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
          ports:
            - name: mysql
              containerPort: 3306
            - name: group
              containerPort: 33061
          resources:
            requests:
              cpu: 200m
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/mysql
            - name: config
              mountPath: /etc/mysql-config
            - name: secret
              mountPath: /etc/mysql-secret
        - name: agent
          image: assent/acm:dev
          imagePullPolicy: Never # remove this once the image names your own registry
          command: [/acm]
          args:
            - agent
            - mysql
            - --pod=$(POD_NAME)
            - --server=$(POD_IP):3306
            - --peers=mysql.$(POD_NAMESPACE).svc:3306
            - --secrets=/etc/mysql-secret
            - --readiness=$(POD_IP):8086
            - --pod-annotations=/etc/podinfo/annotations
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
          # Ready is a server that is ONLINE in a group with a majority.
          readinessProbe:
            httpGet:
              port: 8086
            periodSeconds: 2
            timeoutSeconds: 5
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
            - name: podinfo
              mountPath: /etc/podinfo
            - name: secret
              mountPath: /etc/mysql-secret
      volumes:
        - name: podinfo
          downwardAPI:
            items:
              - path: annotations
                fieldRef:
                  fieldPath: metadata.annotations
        - name: config
          configMap:
            name: mysql
        - name: secret
          secret:
            secretName: mysql
  volumeClaimTemplates:
    - name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: mysql
  namespace: default
data:
  my.cnf: |
    [mysqld]
    socket=mysql.sock
    pid-file=mysql.pid
    mysqlx=OFF
    skip-name-resolve
    # The files are named after the host otherwise.
    relay-log=relay
    gtid_mode=ON
    enforce_gtid_consistency=ON
    # A server outside the group takes no writes. It could never join again with them.
    super_read_only=ON
    plugin_load_add=group_replication.so;mysql_clone.so
    group_replication_group_name=5d0f3c52-6f0e-4b57-9a51-0c1b7e2d4a90
    # The default allows only the pod's own subnet.
    group_replication_ip_allowlist=10.0.0.0/8,100.64.0.0/10,172.16.0.0/12,192.168.0.0/16
    group_replication_recovery_use_ssl=ON
    group_replication_recovery_reconnect_interval=5
    # The agent joins, and joins again.
    group_replication_start_on_boot=OFF
    group_replication_autorejoin_tries=0
    # A member without a majority leaves the group, and then still tells the ACM how far its data is.
    group_replication_unreachable_majority_timeout=20
    group_replication_exit_state_action=READ_ONLY
---
apiVersion: v1
kind: Secret
metadata:
  name: mysql
  namespace: default
stringData:
  # The agent's login.
  username: agent
  password: change-me
  # Each server runs this once, without a log. The user assent may only ask how the group is.
  first.sql: |
    CREATE USER agent IDENTIFIED BY 'change-me';
    GRANT GROUP_REPLICATION_ADMIN, SYSTEM_VARIABLES_ADMIN, CONNECTION_ADMIN, FLUSH_OPTIMIZER_COSTS, REPLICATION SLAVE, BACKUP_ADMIN ON *.* TO agent;
    CREATE USER assent;
    GRANT SELECT ON performance_schema.replication_group_members TO agent, assent;
    GRANT SELECT ON performance_schema.replication_group_member_stats TO agent, assent;
    GRANT SELECT ON performance_schema.replication_connection_status TO agent, assent;
    CREATE USER app IDENTIFIED BY 'change-me-too';
    GRANT ALL ON app.* TO app;
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: mysql
  namespace: default
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: mysql
  namespace: default
rules:
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: mysql
  namespace: default
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: mysql
subjects:
  - kind: ServiceAccount
    name: mysql
    namespace: default
