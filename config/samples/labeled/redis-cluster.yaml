# A Redis Cluster of three masters with a replica each: kubectl apply -f config/samples/labeled/redis-cluster.yaml
# Only the label assent.dev/policy knows of Assent. Change the passwords in the Secret first.
# The Job forms the cluster.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redis-cluster
  namespace: default
  labels:
    assent.dev/policy: redis_cluster
spec:
  replicas: 6
  serviceName: redis-cluster
  podManagementPolicy: Parallel
  updateStrategy:
    rollingUpdate: {partition: 0}
  selector:
    matchLabels: {app: redis-cluster}
  template:
    metadata:
      labels: {app: redis-cluster}
    spec:
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: redis-cluster}
      containers:
        - name: redis-cluster
          image: docker.io/library/redis:7.0.15
          command: [bash, -ec]
          args:
            - |
              password=$(<$REDIS_PASSWORD_FILE)
              exec docker-entrypoint.sh redis-server --bind 0.0.0.0 --dir /data --appendonly yes \
                --requirepass "$password" --masterauth "$password" \
                --cluster-enabled yes --cluster-announce-ip $POD_IP --cluster-allow-replica-migration no
          env:
            - {name: REDIS_PASSWORD_FILE, value: /etc/secret/redis-password}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
          ports:
            - {name: tcp-redis, containerPort: 6379}
            - {name: tcp-redis-bus, containerPort: 16379}
          readinessProbe:
            exec:
              command: [bash, -c, 'REDISCLI_AUTH=$(<$REDIS_PASSWORD_FILE) redis-cli -h localhost ping | grep PONG']
            timeoutSeconds: 5
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secret, mountPath: /etc/secret}
      volumes:
        - {name: secret, secret: {secretName: redis-cluster}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 8Gi}
---
apiVersion: v1
kind: Secret
metadata: {name: redis-cluster, namespace: default}
stringData:
  redis-password: change-me
---
apiVersion: v1
kind: Service
metadata: {name: redis-cluster, namespace: default}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: redis-cluster}
  ports:
    - {name: tcp-redis, port: 6379}
---
apiVersion: batch/v1
kind: Job
metadata: {name: redis-cluster-setup, namespace: default}
spec:
  template:
    spec:
      restartPolicy: OnFailure
      containers:
        - name: create
          image: docker.io/library/redis:7.0.15
          command: [bash, -ec]
          args:
            - |
              hosts=(redis-cluster-0.redis-cluster.default.svc redis-cluster-1.redis-cluster.default.svc
                redis-cluster-2.redis-cluster.default.svc redis-cluster-3.redis-cluster.default.svc
                redis-cluster-4.redis-cluster.default.svc redis-cluster-5.redis-cluster.default.svc)
              for host in "${hosts[@]}"; do until redis-cli -e -h $host ping; do sleep 1; done; done
              redis-cli --cluster create "${hosts[@]/%/:6379}" --cluster-replicas 1 --cluster-yes
          env:
            - {name: REDISCLI_AUTH, valueFrom: {secretKeyRef: {name: redis-cluster, key: redis-password}}}
