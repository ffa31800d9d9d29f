# Three Consul servers: kubectl apply -f config/samples/labeled/consul.yaml
# Only the label assent.dev/policy knows of Assent. This sample has no ACLs; bundles/consul/README.md says what those need.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: consul
  namespace: default
  labels:
    assent.dev/policy: consul
spec:
  replicas: 3
  serviceName: consul
  podManagementPolicy: Parallel
  updateStrategy:
    rollingUpdate: {partition: 0}
  selector:
    matchLabels: {app: consul}
  template:
    metadata:
      labels: {app: consul}
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {runAsUser: 100, fsGroup: 100}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: consul}
      containers:
        - name: consul
          image: docker.io/hashicorp/consul:1.21
          command: [consul, agent]
          args:
            - -server
            - -node=$(POD_NAME)
            - -bind=$(POD_IP)
            - -client=0.0.0.0
            - -data-dir=/consul/data
            - -bootstrap-expect=3
            - -retry-join=consul-0.consul.default.svc
            - -retry-join=consul-1.consul.default.svc
            - -retry-join=consul-2.consul.default.svc
            - -retry-interval=5s
            - -hcl=disable_update_check=true performance { raft_multiplier=1 } autopilot { min_quorum=3 }
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
          ports:
            - {name: server, containerPort: 8300}
            - {name: serflan, containerPort: 8301}
            - {name: http, containerPort: 8500}
          readinessProbe:
            httpGet: {path: /v1/status/leader, port: http}
          volumeMounts:
            - {name: data, mountPath: /consul/data}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 8Gi}
---
apiVersion: v1
kind: Service
metadata: {name: consul, namespace: default}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: consul}
  ports:
    - {name: client, port: 8500}
