# Three MariaDB servers that replicate with Galera: kubectl apply -f config/samples/labeled/galera.yaml
# Only the label assent.dev/policy knows of Assent. Change the passwords in the Secret first.
# After a crash of all members somebody has to begin the cluster on the most advanced one. The agent of ../galera.yaml does that.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: galera
  namespace: default
  labels:
    assent.dev/policy: galera
spec:
  replicas: 3
  serviceName: galera
  updateStrategy:
    rollingUpdate: {partition: 0}
  selector:
    matchLabels: {app: galera}
  template:
    metadata:
      labels: {app: galera}
    spec:
      terminationGracePeriodSeconds: 120
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: galera}
      containers:
        - name: mariadb
          image: docker.io/library/mariadb:10.11
          command: [bash, -ec]
          args:
            # The first pod begins the cluster if nobody runs, and it has no data or was the last to stop.
            - |
              peers=galera-0.galera.default.svc,galera-1.galera.default.svc,galera-2.galera.default.svc
              if [ $HOSTNAME = galera-0 ] && ! grep -qs 'safe_to_bootstrap: 0' /var/lib/mysql/data/grastate.dat; then
                begin=--wsrep-new-cluster
                for peer in ${peers//,/ }; do timeout 5 bash -c "</dev/tcp/$peer/4567" && begin=; done
              fi
              exec docker-entrypoint.sh mariadbd --datadir=/var/lib/mysql/data --bind-address=0.0.0.0 \
                --binlog-format=ROW --innodb-autoinc-lock-mode=2 --wsrep-on=ON --wsrep-provider=/usr/lib/galera/libgalera_smm.so \
                --wsrep-cluster-address=gcomm://$peers --wsrep-node-name=$HOSTNAME --wsrep-node-address=$POD_IP \
                --wsrep-provider-options="pc.recovery=FALSE;gmcast.listen_addr=tcp://$POD_IP:4567" \
                --wsrep-sst-method=mariabackup --wsrep-sst-auth="root:$(<$MARIADB_ROOT_PASSWORD_FILE)" $begin
          env:
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: MARIADB_ROOT_PASSWORD_FILE, value: /etc/secret/mariadb-root-password}
          ports:
            - {name: mysql, containerPort: 3306}
            - {name: galera, containerPort: 4567}
            - {name: ist, containerPort: 4568}
            - {name: sst, containerPort: 4444}
          readinessProbe:
            exec:
              command:
                - bash
                - -c
                - MYSQL_PWD=$(<$MARIADB_ROOT_PASSWORD_FILE) mariadb -h $POD_IP -u root -Ne "SHOW STATUS LIKE 'wsrep_ready'" | grep ON
            timeoutSeconds: 5
          volumeMounts:
            - {name: data, mountPath: /var/lib/mysql}
            - {name: secret, mountPath: /etc/secret}
      volumes:
        - {name: secret, secret: {secretName: galera}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 8Gi}
---
apiVersion: v1
kind: Secret
metadata: {name: galera, namespace: default}
stringData:
  mariadb-root-password: change-me
---
apiVersion: v1
kind: Service
metadata: {name: galera, namespace: default}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: galera}
  ports:
    - {name: mysql, port: 3306}
