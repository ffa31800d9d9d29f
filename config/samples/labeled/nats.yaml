# Three NATS servers with JetStream: kubectl apply -f config/samples/labeled/nats.yaml
# Only the label assent.dev/policy knows of Assent. Change the password in the Secret first.
# Clients and routes log in. The monitoring port, which the ACM reads, has no login.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: nats
  namespace: default
  labels:
    assent.dev/policy: nats
spec:
  replicas: 3
  serviceName: nats
  podManagementPolicy: Parallel
  updateStrategy:
    rollingUpdate: {partition: 0}
  selector:
    matchLabels: {app: nats}
  template:
    metadata:
      labels: {app: nats}
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {runAsUser: 1000, fsGroup: 1000}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: nats}
      containers:
        - name: nats
          image: docker.io/library/nats:2.11-alpine
          command: [nats-server]
          args:
            - --name=$(POD_NAME)
            - --addr=0.0.0.0
            - --http_port=8222
            - --user=app
            - --pass=$(PASSWORD)
            - --jetstream
            - --store_dir=/data
            - --cluster_name=nats
            - --cluster=nats://route:$(PASSWORD)@0.0.0.0:6222
            - --routes=nats://route:$(PASSWORD)@nats-0.nats.default.svc:6222,nats://route:$(PASSWORD)@nats-1.nats.default.svc:6222,nats://route:$(PASSWORD)@nats-2.nats.default.svc:6222
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: PASSWORD
              valueFrom: {secretKeyRef: {name: nats, key: password}}
          ports:
            - {name: client, containerPort: 4222}
            - {name: cluster, containerPort: 6222}
            - {name: monitor, containerPort: 8222}
          readinessProbe:
            httpGet: {path: "/healthz?js-server-only=true", port: monitor}
          volumeMounts:
            - {name: data, mountPath: /data}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 8Gi}
---
apiVersion: v1
kind: Secret
metadata: {name: nats, namespace: default}
stringData:
  password: change-me
---
apiVersion: v1
kind: Service
metadata: {name: nats, namespace: default}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: nats}
  ports:
    - {name: client, port: 4222}
