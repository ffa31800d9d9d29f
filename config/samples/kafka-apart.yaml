# Three Kafka controllers and three brokers, as two sets of one application: kubectl apply -f config/samples/kafka-apart.yaml
# One policy decides about both, so a controller and a broker are never away together. See bundles/kafka/README.md.
apiVersion: assent.dev/v1alpha1
kind: LiStatefulSet
metadata:
  name: events-controller
  namespace: default
spec:
  application: events
  policy: kafka
  replicas: 3
  maxUnavailable: 1
  # A pod that moves to another node keeps its hostname and its number: the others send it the metadata log.
  identity: Index
  template:
    metadata:
      annotations:
        # The number of the pod with index 0, so that the policy knows which controller is down.
        assent.dev/kafka-first-id: "100"
        assent.dev/kafka-port: "9093"
      labels:
        app: events-controller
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
              app: events-controller
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              app: events-controller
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
              export KAFKA_PROCESS_ROLES=controller KAFKA_LISTENERS=CONTROLLER://:9093 KAFKA_NODE_ID=$((ASSENT_INDEX + 100))
              exec /etc/kafka/docker/run
          env:
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: CLUSTER_ID
              value: bXktc2FtcGxlLWNsdXN0ZQ
            - name: KAFKA_LISTENER_SECURITY_PROTOCOL_MAP
              value: PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
            - name: KAFKA_CONTROLLER_LISTENER_NAMES
              value: CONTROLLER
            - name: KAFKA_CONTROLLER_QUORUM_VOTERS
              value: 100@events-controller-0.events-controller.$(POD_NAMESPACE).svc:9093,101@events-controller-1.events-controller.$(POD_NAMESPACE).svc:9093,102@events-controller-2.events-controller.$(POD_NAMESPACE).svc:9093
            - name: KAFKA_LOG_DIRS
              value: /srv/kafka/data
            - name: KAFKA_DEFAULT_REPLICATION_FACTOR
              value: "3"
            - name: KAFKA_MIN_INSYNC_REPLICAS
              value: "2"
          ports:
            - name: controller
              containerPort: 9093
          readinessProbe:
            tcpSocket:
              port: controller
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
---
apiVersion: assent.dev/v1alpha1
kind: LiStatefulSet
metadata:
  name: events
  namespace: default
spec:
  application: events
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
        app: events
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
              app: events
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              app: events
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
              export KAFKA_PROCESS_ROLES=broker KAFKA_LISTENERS=PLAINTEXT://:9092 KAFKA_NODE_ID=$((ASSENT_INDEX))
              exec /etc/kafka/docker/run
          env:
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: CLUSTER_ID
              value: bXktc2FtcGxlLWNsdXN0ZQ
            - name: KAFKA_ADVERTISED_LISTENERS
              value: PLAINTEXT://events-$(ASSENT_INDEX).events.$(POD_NAMESPACE).svc:9092
            - name: KAFKA_LISTENER_SECURITY_PROTOCOL_MAP
              value: PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
            - name: KAFKA_INTER_BROKER_LISTENER_NAME
              value: PLAINTEXT
            - name: KAFKA_CONTROLLER_LISTENER_NAMES
              value: CONTROLLER
            - name: KAFKA_CONTROLLER_QUORUM_VOTERS
              value: 100@events-controller-0.events-controller.$(POD_NAMESPACE).svc:9093,101@events-controller-1.events-controller.$(POD_NAMESPACE).svc:9093,102@events-controller-2.events-controller.$(POD_NAMESPACE).svc:9093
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
