# Three etcd members: kubectl apply -f config/samples/labeled/etcd.yaml
# Only the label assent.dev/policy knows of Assent. Change the passwords in the Secret first.
# The Job turns authentication on. Clients log in as root.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd
  namespace: default
  labels:
    assent.dev/policy: etcd
spec:
  replicas: 3
  serviceName: etcd
  podManagementPolicy: Parallel
  updateStrategy:
    rollingUpdate: {partition: 0}
  selector:
    matchLabels: {app: etcd}
  template:
    metadata:
      labels: {app: etcd}
    spec:
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: etcd}
      containers:
        - name: etcd
          image: gcr.io/etcd-development/etcd:v3.7.3
          command:
            - etcd
            - --name=$(POD_NAME)
            - --data-dir=/var/lib/etcd/data
            - --listen-client-urls=http://0.0.0.0:2379
            - --listen-peer-urls=http://0.0.0.0:2380
            - --advertise-client-urls=http://$(POD_NAME).etcd.default.svc:2379
            - --initial-advertise-peer-urls=http://$(POD_NAME).etcd.default.svc:2380
            - --initial-cluster=etcd-0=http://etcd-0.etcd.default.svc:2380,etcd-1=http://etcd-1.etcd.default.svc:2380,etcd-2=http://etcd-2.etcd.default.svc:2380
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            # etcd does not read it. The ACM does.
            - {name: ETCD_ROOT_PASSWORD_FILE, value: /etc/secret/etcd-root-password}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
          readinessProbe:
            httpGet: {path: "/readyz?exclude=linearizable_read", port: client}
          volumeMounts:
            - {name: data, mountPath: /var/lib/etcd}
            - {name: secret, mountPath: /etc/secret}
      volumes:
        - {name: secret, secret: {secretName: etcd}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 8Gi}
---
apiVersion: v1
kind: Secret
metadata: {name: etcd, namespace: default}
stringData:
  etcd-root-password: change-me
---
apiVersion: v1
kind: Service
metadata: {name: etcd, namespace: default}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: etcd}
  ports:
    - {name: client, port: 2379}
    - {name: peer, port: 2380}
---
apiVersion: batch/v1
kind: Job
metadata: {name: etcd-setup, namespace: default}
spec:
  template:
    spec:
      restartPolicy: OnFailure
      # The image has no shell, so each command has a container.
      initContainers:
        - name: user
          image: gcr.io/etcd-development/etcd:v3.7.3
          command: [etcdctl, "--endpoints=etcd:2379", --command-timeout=5m, user, add, root, --new-user-password=$(PASSWORD)]
          env:
            - {name: PASSWORD, valueFrom: {secretKeyRef: {name: etcd, key: etcd-root-password}}}
      containers:
        # This also gives the user root the role root.
        - name: enable
          image: gcr.io/etcd-development/etcd:v3.7.3
          command: [etcdctl, "--endpoints=etcd:2379", auth, enable]
