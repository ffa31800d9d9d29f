# A MariaDB primary with two replicas: kubectl apply -f config/samples/labeled/mysql-replication.yaml
# Only the label assent.dev/policy knows of Assent. Change the passwords in the Secret first.
# Clients write to mysql-replication-0.mysql-replication. Nothing fails over: writes pause while that pod restarts.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: mysql-replication
  namespace: default
  labels:
    assent.dev/policy: mysql_replication
spec:
  replicas: 3
  serviceName: mysql-replication
  podManagementPolicy: Parallel
  updateStrategy:
    rollingUpdate: {partition: 0}
  selector:
    matchLabels: {app: mysql-replication}
  template:
    metadata:
      labels: {app: mysql-replication}
    spec:
      terminationGracePeriodSeconds: 120
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: mysql-replication}
      containers:
        - name: mariadb
          image: docker.io/library/mariadb:10.11
          command: [bash, -ec]
          args:
            - |
              index=${HOSTNAME##*-}
              [ $index = 0 ] || export MARIADB_MASTER_HOST=mysql-replication-0.mysql-replication.default.svc
              exec docker-entrypoint.sh mariadbd --datadir=/var/lib/mysql/data --bind-address=0.0.0.0 \
                --server-id=$((index + 1)) --log-bin --log-basename=mariadb --sync-binlog=1 --read-only=$((index > 0))
          env:
            - {name: MARIADB_ROOT_PASSWORD_FILE, value: /etc/secret/mariadb-root-password}
            - {name: MARIADB_REPLICATION_USER, value: replicator}
            - {name: MARIADB_REPLICATION_PASSWORD_FILE, value: /etc/secret/mariadb-replication-password}
          ports:
            - {name: mysql, containerPort: 3306}
          readinessProbe:
            tcpSocket: {port: mysql}
          volumeMounts:
            - {name: data, mountPath: /var/lib/mysql}
            - {name: secret, mountPath: /etc/secret}
      volumes:
        - {name: secret, secret: {secretName: mysql-replication}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
---
apiVersion: v1
kind: Secret
metadata: {name: mysql-replication, namespace: default}
stringData:
  mariadb-root-password: change-me
  mariadb-replication-password: change-me-too
---
apiVersion: v1
kind: Service
metadata: {name: mysql-replication, namespace: default}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: mysql-replication}
  ports:
    - {name: mysql, port: 3306}
