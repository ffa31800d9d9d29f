# Three ZooKeeper members: kubectl apply -f config/samples/labeled/zookeeper.yaml
# Only the label assent.dev/policy knows of Assent. Change the passwords in the Secret first.
# Members and clients log in by SASL. The ACM needs no login for srvr, mntr and conf.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: zookeeper
  namespace: default
  labels:
    assent.dev/policy: zookeeper
spec:
  replicas: 3
  serviceName: zookeeper
  podManagementPolicy: Parallel
  updateStrategy:
    rollingUpdate: {partition: 0}
  selector:
    matchLabels: {app: zookeeper}
  template:
    metadata:
      labels: {app: zookeeper}
    spec:
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: zookeeper}
      containers:
        - name: zookeeper
          image: docker.io/library/zookeeper:3.9.4
          command: [bash, -ec]
          args:
            - ZOO_MY_ID=$((${HOSTNAME##*-} + 1)) exec /docker-entrypoint.sh zkServer.sh start-foreground
          env:
            - name: ZOO_SERVERS
              value: >-
                server.1=zookeeper-0.zookeeper.default.svc:2888:3888;2181
                server.2=zookeeper-1.zookeeper.default.svc:2888:3888;2181
                server.3=zookeeper-2.zookeeper.default.svc:2888:3888;2181
            - {name: ZOO_DATA_DIR, value: /data}
            - {name: ZOO_DATA_LOG_DIR, value: /datalog}
            - {name: ZOO_4LW_COMMANDS_WHITELIST, value: "srvr,mntr,conf"}
            - name: ZOO_CFG_EXTRA
              value: >-
                quorumListenOnAllIPs=true
                quorum.auth.enableSasl=true quorum.auth.learnerRequireSasl=true quorum.auth.serverRequireSasl=true
                authProvider.sasl=org.apache.zookeeper.server.auth.SASLAuthenticationProvider
                enforce.auth.enabled=true enforce.auth.schemes=sasl
            # In FIPS mode, which is the default, ZooKeeper refuses logins by password.
            - {name: JVMFLAGS, value: -Djava.security.auth.login.config=/etc/secret/jaas.conf -Dzookeeper.fips-mode=false}
          ports:
            - {name: client, containerPort: 2181}
            - {name: follower, containerPort: 2888}
            - {name: election, containerPort: 3888}
            - {name: http-admin, containerPort: 8080}
          readinessProbe:
            tcpSocket: {port: client}
          volumeMounts:
            - {name: data, mountPath: /data, subPath: data}
            - {name: data, mountPath: /datalog, subPath: log}
            - {name: secret, mountPath: /etc/secret}
      volumes:
        - {name: secret, secret: {secretName: zookeeper}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 8Gi}
---
apiVersion: v1
kind: Secret
metadata: {name: zookeeper, namespace: default}
stringData:
  jaas.conf: |
    Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_app="change-me"; };
    QuorumServer { org.apache.zookeeper.server.auth.DigestLoginModule required user_member="change-me-too"; };
    QuorumLearner { org.apache.zookeeper.server.auth.DigestLoginModule required username="member" password="change-me-too"; };
---
apiVersion: v1
kind: Service
metadata: {name: zookeeper, namespace: default}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: zookeeper}
  ports:
    - {name: client, port: 2181}
