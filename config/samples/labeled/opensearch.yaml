# Three OpenSearch nodes: kubectl apply -f config/samples/labeled/opensearch.yaml
# Only the label assent.dev/policy knows of Assent. Change the passwords in the Secret first.
# Clients log in as admin, over HTTP. The nodes know each other by the image's demo certificates, which are public: bring your own
# before real use.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: opensearch
  namespace: default
  labels:
    assent.dev/policy: elasticsearch
spec:
  replicas: 3
  serviceName: opensearch
  podManagementPolicy: Parallel
  updateStrategy:
    rollingUpdate: {partition: 0}
  selector:
    matchLabels: {app: opensearch}
  template:
    metadata:
      labels: {app: opensearch}
    spec:
      terminationGracePeriodSeconds: 120
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: opensearch}
      # The image's user needs to write to the PVC.
      securityContext: {fsGroup: 1000}
      containers:
        - name: opensearch
          image: docker.io/opensearchproject/opensearch:3.5.0
          env:
            - {name: node.name, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: cluster.name, value: opensearch}
            - {name: network.host, value: "0.0.0.0"}
            - {name: discovery.seed_hosts, value: "opensearch-0.opensearch.default.svc,opensearch-1.opensearch.default.svc,opensearch-2.opensearch.default.svc"}
            - {name: cluster.initial_cluster_manager_nodes, value: "opensearch-0,opensearch-1,opensearch-2"}
            - {name: node.store.allow_mmap, value: "false"}
            - {name: plugins.security.ssl.http.enabled, value: "false"}
            - {name: OPENSEARCH_INITIAL_ADMIN_PASSWORD, valueFrom: {secretKeyRef: {name: opensearch, key: admin-password}}}
          ports:
            - {name: http, containerPort: 9200}
            - {name: transport, containerPort: 9300}
          readinessProbe:
            tcpSocket: {port: http}
          volumeMounts:
            - {name: data, mountPath: /usr/share/opensearch/data}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
---
apiVersion: v1
kind: Secret
metadata: {name: opensearch, namespace: default}
stringData:
  # OpenSearch refuses a weak one.
  admin-password: Change-me-7-Qz4w
---
apiVersion: v1
kind: Service
metadata: {name: opensearch, namespace: default}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: opensearch}
  ports:
    - {name: http, port: 9200}
