# Three MySQL servers in a replication group: kubectl apply -f config/samples/labeled/mysql.yaml
# Only the label assent.dev/policy knows of Assent. Change the passwords in the Secret first.
# The Job forms the group, and a server that restarts joins it again. After a full outage somebody has to begin the group
# on the most advanced server. The agent of ../mysql.yaml does that.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: mysql
  namespace: default
  labels:
    assent.dev/policy: mysql
spec:
  replicas: 3
  serviceName: mysql
  podManagementPolicy: Parallel
  updateStrategy:
    rollingUpdate: {partition: 0}
  selector:
    matchLabels: {app: mysql}
  template:
    metadata:
      labels: {app: mysql}
    spec:
      terminationGracePeriodSeconds: 120
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: mysql}
      containers:
        - name: mysql
          image: docker.io/library/mysql:9.6
          command: [bash, -ec]
          args:
            - |
              index=${HOSTNAME##*-}
              exec docker-entrypoint.sh mysqld --datadir=/var/lib/mysql/data --bind-address=0.0.0.0 --mysqlx=OFF \
                --server-id=$((index + 1)) --report-host=$HOSTNAME.mysql.default.svc \
                --gtid-mode=ON --enforce-gtid-consistency=ON --plugin-load-add=group_replication.so \
                --loose-group-replication-group-name=5d0f3c52-6f0e-4b57-9a51-0c1b7e2d4a90 \
                --loose-group-replication-local-address=$HOSTNAME.mysql.default.svc:33061 \
                --loose-group-replication-group-seeds=mysql-0.mysql.default.svc:33061,mysql-1.mysql.default.svc:33061,mysql-2.mysql.default.svc:33061 \
                --loose-group-replication-ip-allowlist=10.0.0.0/8,100.64.0.0/10,172.16.0.0/12,192.168.0.0/16 \
                --loose-group-replication-recovery-use-ssl=ON --loose-group-replication-start-on-boot=OFF
          env:
            - {name: MYSQL_ROOT_PASSWORD_FILE, value: /etc/secret/mysql-root-password}
            # Loading time zones would give each server transactions that the others lack.
            - {name: MYSQL_INITDB_SKIP_TZINFO, value: "yes"}
          ports:
            - {name: mysql, containerPort: 3306}
            - {name: group, containerPort: 33061}
          readinessProbe:
            tcpSocket: {port: mysql}
          volumeMounts:
            - {name: data, mountPath: /var/lib/mysql}
            - {name: secret, mountPath: /etc/secret}
      volumes:
        - {name: secret, secret: {secretName: mysql}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
---
apiVersion: v1
kind: Secret
metadata: {name: mysql, namespace: default}
stringData:
  mysql-root-password: change-me
---
apiVersion: v1
kind: Service
metadata: {name: mysql, namespace: default}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: mysql}
  ports:
    - {name: mysql, port: 3306}
---
apiVersion: batch/v1
kind: Job
metadata: {name: mysql-setup, namespace: default}
spec:
  template:
    spec:
      restartPolicy: OnFailure
      containers:
        - name: form
          image: docker.io/library/mysql:9.6
          command: [bash, -ec]
          args:
            # A server that starts on boot has been in the group, so a second run begins no second group.
            - |
              first=ON
              for host in mysql-0.mysql.default.svc mysql-1.mysql.default.svc mysql-2.mysql.default.svc; do
                until joined=$(mysql -h $host -u root -Ne 'SELECT @@group_replication_start_on_boot'); do sleep 2; done
                [ $joined = 1 ] || mysql -h $host -u root -e "
                  CHANGE REPLICATION SOURCE TO SOURCE_USER = 'root', SOURCE_PASSWORD = '$MYSQL_PWD' FOR CHANNEL 'group_replication_recovery';
                  SET GLOBAL group_replication_bootstrap_group = $first;
                  START GROUP_REPLICATION;
                  SET GLOBAL group_replication_bootstrap_group = OFF;
                  SET PERSIST group_replication_start_on_boot = ON"
                first=OFF
              done
          env:
            - {name: MYSQL_PWD, valueFrom: {secretKeyRef: {name: mysql, key: mysql-root-password}}}
