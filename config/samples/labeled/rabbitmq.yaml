# Three RabbitMQ nodes: kubectl apply -f config/samples/labeled/rabbitmq.yaml
# Only the label assent.dev/policy knows of Assent. Change the passwords in the Secret first.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rabbitmq
  namespace: default
  labels:
    assent.dev/policy: rabbitmq
spec:
  replicas: 3
  serviceName: rabbitmq
  podManagementPolicy: Parallel
  updateStrategy:
    rollingUpdate: {partition: 0}
  selector:
    matchLabels: {app: rabbitmq}
  template:
    metadata:
      labels: {app: rabbitmq}
    spec:
      terminationGracePeriodSeconds: 120
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: rabbitmq}
      containers:
        - name: rabbitmq
          image: docker.io/library/rabbitmq:3.13-management
          command: [bash, -ec]
          args:
            # The cookie must be a file that only the server can read.
            - |
              install -m 400 $RABBITMQ_ERL_COOKIE_FILE /var/lib/rabbitmq/.erlang.cookie
              export RABBITMQ_DEFAULT_USER=$RABBITMQ_USERNAME RABBITMQ_DEFAULT_PASS=$(<$RABBITMQ_PASSWORD_FILE)
              RABBITMQ_NODENAME=rabbit@$HOSTNAME.rabbitmq.default.svc exec docker-entrypoint.sh rabbitmq-server
          env:
            - {name: RABBITMQ_USERNAME, value: user}
            - {name: RABBITMQ_PASSWORD_FILE, value: /etc/secret/rabbitmq-password}
            - {name: RABBITMQ_ERL_COOKIE_FILE, value: /etc/secret/rabbitmq-erlang-cookie}
            - {name: RABBITMQ_USE_LONGNAME, value: "true"}
            - {name: RABBITMQ_CONFIG_FILE, value: /etc/rabbitmq-config/rabbitmq.conf}
            - {name: RABBITMQ_ENABLED_PLUGINS_FILE, value: /etc/rabbitmq-config/enabled_plugins}
          ports:
            - {name: amqp, containerPort: 5672}
            - {name: dist, containerPort: 25672}
            - {name: stats, containerPort: 15672}
            - {name: epmd, containerPort: 4369}
            - {name: metrics, containerPort: 9419}
          readinessProbe:
            tcpSocket: {port: amqp}
          volumeMounts:
            - {name: data, mountPath: /var/lib/rabbitmq}
            - {name: config, mountPath: /etc/rabbitmq-config}
            - {name: secret, mountPath: /etc/secret}
      volumes:
        - {name: config, configMap: {name: rabbitmq}}
        - {name: secret, secret: {secretName: rabbitmq}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 8Gi}
---
apiVersion: v1
kind: Secret
metadata: {name: rabbitmq, namespace: default}
stringData:
  rabbitmq-password: change-me
  rabbitmq-erlang-cookie: change-me-too
---
apiVersion: v1
kind: Service
metadata: {name: rabbitmq, namespace: default}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: rabbitmq}
  ports:
    - {name: amqp, port: 5672}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: rabbitmq, namespace: default}
data:
  enabled_plugins: |
    [rabbitmq_management,rabbitmq_prometheus].
  rabbitmq.conf: |
    cluster_formation.peer_discovery_backend = classic_config
    cluster_formation.classic_config.nodes.1 = rabbit@rabbitmq-0.rabbitmq.default.svc
    cluster_formation.classic_config.nodes.2 = rabbit@rabbitmq-1.rabbitmq.default.svc
    cluster_formation.classic_config.nodes.3 = rabbit@rabbitmq-2.rabbitmq.default.svc
    cluster_partition_handling = pause_minority
    default_queue_type = quorum
    prometheus.tcp.port = 9419
