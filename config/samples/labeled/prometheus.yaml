# Two Prometheus servers that scrape the same targets: kubectl apply -f config/samples/labeled/prometheus.yaml
# Only the label assent.dev/policy knows of Assent. Put your own targets into the ConfigMap.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: prometheus
  namespace: default
  labels:
    assent.dev/policy: prometheus
spec:
  replicas: 2
  serviceName: prometheus
  podManagementPolicy: Parallel
  updateStrategy:
    rollingUpdate: {partition: 0}
  selector:
    matchLabels: {app: prometheus}
  template:
    metadata:
      labels: {app: prometheus}
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {runAsUser: 65534, fsGroup: 65534}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: prometheus}
      containers:
        - name: prometheus
          image: quay.io/prometheus/prometheus:v3.5.0
          command: [prometheus]
          args:
            - --config.file=/etc/prometheus/prometheus.yml
            - --storage.tsdb.path=/prometheus
            - --web.listen-address=0.0.0.0:9090
          ports:
            - {name: web, containerPort: 9090}
          readinessProbe:
            httpGet: {path: /-/ready, port: web}
          volumeMounts:
            - {name: data, mountPath: /prometheus}
            - {name: config, mountPath: /etc/prometheus}
      volumes:
        - {name: config, configMap: {name: prometheus}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 8Gi}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: prometheus, namespace: default}
data:
  prometheus.yml: |
    global: {scrape_interval: 15s}
    scrape_configs:
      - job_name: self
        static_configs:
          - targets: ["localhost:9090"]
---
apiVersion: v1
kind: Service
metadata: {name: prometheus, namespace: default}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: prometheus}
  ports:
    - {name: client, port: 9090}
