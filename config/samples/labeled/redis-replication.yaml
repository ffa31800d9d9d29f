# A Redis master with two replicas, and no Sentinels: kubectl apply -f config/samples/labeled/redis-replication.yaml
# Only the label assent.dev/policy knows of Assent. Change the passwords in the Secret first.
# Clients write to redis-replication-0.redis-replication. Nothing fails over: writes pause while that pod restarts.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redis-replication
  namespace: default
  labels:
    assent.dev/policy: redis_replication
spec:
  replicas: 3
  serviceName: redis-replication
  podManagementPolicy: Parallel
  updateStrategy:
    rollingUpdate: {partition: 0}
  selector:
    matchLabels: {app: redis-replication}
  template:
    metadata:
      labels: {app: redis-replication}
    spec:
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: redis-replication}
      containers:
        - name: redis
          image: docker.io/library/redis:7.0.15
          command: [bash, -ec]
          args:
            - |
              password=$(<$REDIS_PASSWORD_FILE)
              [ ${HOSTNAME##*-} = 0 ] || role="--replicaof redis-replication-0.redis-replication.default.svc 6379"
              exec docker-entrypoint.sh redis-server --bind 0.0.0.0 --dir /data --appendonly yes \
                --requirepass "$password" --masterauth "$password" $role
          env:
            - {name: REDIS_PASSWORD_FILE, value: /etc/secret/redis-password}
          ports:
            - {name: redis, containerPort: 6379}
          readinessProbe:
            exec:
              command: [bash, -c, 'REDISCLI_AUTH=$(<$REDIS_PASSWORD_FILE) redis-cli -h localhost ping | grep PONG']
            timeoutSeconds: 5
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secret, mountPath: /etc/secret}
      volumes:
        - {name: secret, secret: {secretName: redis-replication}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 8Gi}
---
apiVersion: v1
kind: Secret
metadata: {name: redis-replication, namespace: default}
stringData:
  redis-password: change-me
---
apiVersion: v1
kind: Service
metadata: {name: redis-replication, namespace: default}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: redis-replication}
  ports:
    - {name: tcp-redis, port: 6379}
