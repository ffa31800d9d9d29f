# Three Redis servers, each with a Sentinel: kubectl apply -f config/samples/labeled/redis.yaml
# Only the label assent.dev/policy knows of Assent. Change the passwords in the Secret first.
# Clients ask the Sentinels at redis:26379 for the master called "redis". No hook moves the master: the ACM does.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redis
  namespace: default
  labels:
    assent.dev/policy: redis
spec:
  replicas: 3
  serviceName: redis
  updateStrategy:
    rollingUpdate: {partition: 0}
  selector:
    matchLabels: {app: redis}
  template:
    metadata:
      labels: {app: redis}
    spec:
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: redis}
      initContainers:
        # The master is whom a running Sentinel names, else whom this pod's Sentinel knew last.
        - name: configure
          image: docker.io/library/redis:7.0.15
          command: [bash, -ec]
          args:
            - |
              export REDISCLI_AUTH=$(<$REDIS_PASSWORD_FILE)
              self=$HOSTNAME.redis.default.svc master=redis-0.redis.default.svc
              [ -e /data/sentinel.conf ] && read -r _ _ _ master _ < <(grep '^sentinel monitor' /data/sentinel.conf)
              for peer in redis-0.redis.default.svc redis-1.redis.default.svc redis-2.redis.default.svc; do
                named=$(timeout 5 redis-cli -e -h $peer -p 26379 sentinel get-master-addr-by-name redis) && master=${named%%$'\n'*}
              done
              printf '%s\n' "bind 0.0.0.0" "dir /data" "appendonly yes" "min-replicas-to-write 1" "replica-announce-ip $self" \
                "requirepass $REDISCLI_AUTH" "masterauth $REDISCLI_AUTH" >/data/redis.conf
              [ $master = $self ] || echo "replicaof $master 6379" >>/data/redis.conf
              [ -e /data/sentinel.conf ] || printf '%s\n' "bind 0.0.0.0" "dir /data" "requirepass $REDISCLI_AUTH" "sentinel resolve-hostnames yes" \
                "sentinel announce-hostnames yes" "sentinel announce-ip $self" "sentinel monitor redis $master 6379 2" \
                "sentinel auth-pass redis $REDISCLI_AUTH" "sentinel down-after-milliseconds redis 5000" \
                "sentinel failover-timeout redis 30000" >/data/sentinel.conf
          env:
            - {name: REDIS_PASSWORD_FILE, value: /etc/secret/redis-password}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secret, mountPath: /etc/secret}
      containers:
        - name: redis
          image: docker.io/library/redis:7.0.15
          command: [docker-entrypoint.sh, redis-server, /data/redis.conf]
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
        - name: sentinel
          image: docker.io/library/redis:7.0.15
          command: [docker-entrypoint.sh, redis-server, /data/sentinel.conf, --sentinel]
          ports:
            - {name: redis-sentinel, containerPort: 26379}
          readinessProbe:
            tcpSocket: {port: redis-sentinel}
          volumeMounts:
            - {name: data, mountPath: /data}
      volumes:
        - {name: secret, secret: {secretName: redis}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 8Gi}
---
apiVersion: v1
kind: Secret
metadata: {name: redis, namespace: default}
stringData:
  redis-password: change-me
---
apiVersion: v1
kind: Service
metadata: {name: redis, namespace: default}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: redis}
  ports:
    - {name: tcp-redis, port: 6379}
    - {name: tcp-sentinel, port: 26379}
