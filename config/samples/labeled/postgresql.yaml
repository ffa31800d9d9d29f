# A PostgreSQL primary with two replicas, without Patroni: kubectl apply -f config/samples/labeled/postgresql.yaml
# Only the label assent.dev/policy knows of Assent. Change the passwords in the Secret first.
# Clients write to postgresql-0.postgresql. Nothing fails over: writes pause while that pod restarts.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: postgresql
  namespace: default
  labels:
    assent.dev/policy: postgresql
spec:
  replicas: 3
  serviceName: postgresql
  podManagementPolicy: Parallel
  updateStrategy:
    rollingUpdate: {partition: 0}
  selector:
    matchLabels: {app: postgresql}
  template:
    metadata:
      labels: {app: postgresql}
    spec:
      terminationGracePeriodSeconds: 120
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: postgresql}
      containers:
        - name: postgresql
          image: docker.io/library/postgres:17
          command: [bash, -ec]
          args:
            # A replica copies beside its place, so that a start that is cut off leaves nothing half made.
            - |
              until [ ${HOSTNAME##*-} = 0 ] || [ -d $PGDATA ]; do
                rm -rf $PGDATA.new
                PGPASSWORD=$(<$POSTGRES_PASSWORD_FILE) pg_basebackup -h postgresql-0.postgresql.default.svc -U postgres \
                  -D $PGDATA.new --write-recovery-conf --checkpoint=fast && mv $PGDATA.new $PGDATA || sleep 1
              done
              exec docker-entrypoint.sh postgres -c listen_addresses=0.0.0.0 -c hba_file=/etc/secret/pg_hba.conf \
                -c cluster_name=$HOSTNAME -c wal_keep_size=1GB
          env:
            - {name: PGDATA, value: /var/lib/postgresql/data/pgdata}
            - {name: POSTGRES_USER, value: postgres}
            - {name: POSTGRES_PASSWORD_FILE, value: /etc/secret/postgres-password}
          ports:
            - {name: tcp-postgresql, containerPort: 5432}
          readinessProbe:
            exec:
              command: [bash, -c, pg_isready -h localhost -U postgres]
            timeoutSeconds: 5
          volumeMounts:
            # Not /var/lib/postgresql: the image's VOLUME would hide the folder data of the PVC.
            - {name: data, mountPath: /var/lib/postgresql/data}
            - {name: secret, mountPath: /etc/secret}
      volumes:
        - {name: secret, secret: {secretName: postgresql}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
---
apiVersion: v1
kind: Secret
metadata: {name: postgresql, namespace: default}
stringData:
  postgres-password: change-me
  pg_hba.conf: |
    local all all trust
    host all all all scram-sha-256
    host replication all all scram-sha-256
---
apiVersion: v1
kind: Service
metadata: {name: postgresql, namespace: default}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: postgresql}
  ports:
    - {name: tcp-postgresql, port: 5432}
