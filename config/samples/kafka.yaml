# Three Kafka nodes, each broker and controller, on a cluster with a pod network and DNS: kubectl apply -f config/samples/kafka.yaml
# Nodes from the fourth on are brokers only. Before `replicas` is lowered, the partitions of the pods that go have to be moved:
# see bundles/kafka/README.md.
apiVersion: assent.dev/v1alpha1
kind: LiStatefulSet
metadata:
  name: kafka
  namespace: default
spec:
  policy: kafka
  replicas: 3
  maxUnavailable: 1
  # A pod that moves to another node keeps its hostname and its number: the others send it the copies that it should have.
  identity: Index
  template:
    metadata:
      annotations:
        # The number of the pod with index 0, so that the policy knows what a broker holds that is down.
        assent.dev/kafka-first-id: "0"
      labels:
        app: kafka
    spec:
      terminationGracePeriodSeconds: 120
      automountServiceAccountToken: false
      enableServiceLinks: false
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: kafka
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              app: kafka
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: kafka
          image: apache/kafka:4.3.1
          command: [/bin/bash, -c]
          args:
            - |
              export KAFKA_PROCESS_ROLES=broker KAFKA_LISTENERS=PLAINTEXT://:9092
              if [ "$ASSENT_INDEX" -lt 3 ]; then
                export KAFKA_PROCESS_ROLES=broker,controller KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093
              fi
              exec /etc/kafka/docker/run
          env:
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: CLUSTER_ID
              value: bXktc2FtcGxlLWNsdXN0ZQ
            - name: KAFKA_NODE_ID
              value: $(ASSENT_INDEX)
            - name: KAFKA_ADVERTISED_LISTENERS
              value: PLAINTEXT://kafka-$(ASSENT_INDEX).kafka.$(POD_NAMESPACE).svc:9092
            - name: KAFKA_LISTENER_SECURITY_PROTOCOL_MAP
              value: PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
            - name: KAFKA_INTER_BROKER_LISTENER_NAME
              value: PLAINTEXT
            - name: KAFKA_CONTROLLER_LISTENER_NAMES
              value: CONTROLLER
            - name: KAFKA_CONTROLLER_QUORUM_VOTERS
              value: 0@kafka-0.kafka.$(POD_NAMESPACE).svc:9093,1@kafka-1.kafka.$(POD_NAMESPACE).svc:9093,2@kafka-2.kafka.$(POD_NAMESPACE).svc:9093
            - name: KAFKA_LOG_DIRS
              value: /srv/kafka/data
            - name: KAFKA_DEFAULT_REPLICATION_FACTOR
              value: "3"
            - name: KAFKA_MIN_INSYNC_REPLICAS
              value: "2"
            - name: KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR
              value: "3"
            - name: KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR
              value: "3"
            - name: KAFKA_TRANSACTION_STATE_LOG_MIN_ISR
              value: "2"
          ports:
            - name: client
              containerPort: 9092
            - name: controller
              containerPort: 9093
          # A broker listens for clients once it has recovered and the controllers know it.
          readinessProbe:
            tcpSocket:
              port: client
            periodSeconds: 5
          resources:
            requests:
              cpu: 250m
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              # Not /var/lib/kafka: the image declares its folder data a VOLUME, which would hide that of the PVC.
              mountPath: /srv/kafka
  volumeClaimTemplates:
    - name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
