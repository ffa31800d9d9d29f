# Three Kafka nodes, each broker and controller: kubectl apply -f config/samples/labeled/kafka.yaml
# Only the label assent.dev/policy knows of Assent. Change the passwords in the Secret first.
# Clients connect to kafka:9092, and log in as user1 by SCRAM-SHA-512.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kafka
  namespace: default
  labels:
    assent.dev/policy: kafka
spec:
  replicas: 3
  serviceName: kafka
  podManagementPolicy: Parallel
  updateStrategy:
    rollingUpdate: {partition: 0}
  selector:
    matchLabels: {app: kafka}
  template:
    metadata:
      labels: {app: kafka}
    spec:
      terminationGracePeriodSeconds: 120
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: kafka}
      # The image's user needs to write to the PVC.
      securityContext: {fsGroup: 1000}
      containers:
        - name: kafka
          image: docker.io/apache/kafka:4.3.1
          command: [bash, -ec]
          args:
            # The image's own entry point cannot make a first user.
            - |
              self=$HOSTNAME.kafka.default.svc password=$(<$KAFKA_INTER_BROKER_PASSWORD_FILE)
              node="org.apache.kafka.common.security.plain.PlainLoginModule required username=node password=\"$password\" user_node=\"$password\";"
              cat >/srv/kafka/server.properties <<END
              node.id=${HOSTNAME##*-}
              process.roles=broker,controller
              log.dirs=/srv/kafka/data
              controller.quorum.voters=0@kafka-0.kafka.default.svc:9093,1@kafka-1.kafka.default.svc:9093,2@kafka-2.kafka.default.svc:9093
              listeners=CLIENT://:9092,CONTROLLER://:9093,INTERNAL://:9094
              advertised.listeners=CLIENT://$self:9092,CONTROLLER://$self:9093,INTERNAL://$self:9094
              listener.security.protocol.map=CLIENT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT,INTERNAL:SASL_PLAINTEXT
              controller.listener.names=CONTROLLER
              inter.broker.listener.name=INTERNAL
              sasl.enabled.mechanisms=PLAIN
              sasl.mechanism.controller.protocol=PLAIN
              sasl.mechanism.inter.broker.protocol=PLAIN
              listener.name.controller.plain.sasl.jaas.config=$node
              listener.name.internal.plain.sasl.jaas.config=$node
              listener.name.client.sasl.enabled.mechanisms=SCRAM-SHA-512
              listener.name.client.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
              default.replication.factor=3
              min.insync.replicas=2
              END
              [ -e /srv/kafka/data/meta.properties ] || /opt/kafka/bin/kafka-storage.sh format -t $CLUSTER_ID -c /srv/kafka/server.properties \
                --add-scram "SCRAM-SHA-512=[name=$KAFKA_CLIENT_USERS,password=$(<$KAFKA_CLIENT_PASSWORDS_FILE)]"
              exec /opt/kafka/bin/kafka-server-start.sh /srv/kafka/server.properties
          env:
            - {name: CLUSTER_ID, value: bXktc2FtcGxlLWNsdXN0ZQ}
            - {name: KAFKA_CLIENT_USERS, value: user1}
            - {name: KAFKA_CLIENT_PASSWORDS_FILE, value: /etc/secret/client-passwords}
            - {name: KAFKA_INTER_BROKER_PASSWORD_FILE, value: /etc/secret/inter-broker-password}
          ports:
            - {name: client, containerPort: 9092}
            - {name: controller, containerPort: 9093}
            - {name: interbroker, containerPort: 9094}
          readinessProbe:
            tcpSocket: {port: client}
          volumeMounts:
            # Not /var/lib/kafka: the image's VOLUME would hide the folder data of the PVC.
            - {name: data, mountPath: /srv/kafka}
            - {name: secret, mountPath: /etc/secret}
      volumes:
        - {name: secret, secret: {secretName: kafka}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
---
apiVersion: v1
kind: Secret
metadata: {name: kafka, namespace: default}
stringData:
  client-passwords: change-me
  inter-broker-password: change-me-too
---
apiVersion: v1
kind: Service
metadata: {name: kafka, namespace: default}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: kafka}
  ports:
    - {name: client, port: 9092}
