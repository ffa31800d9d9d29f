# Three Elasticsearch nodes on a cluster with a pod network and DNS: kubectl apply -f config/samples/elasticsearch.yaml
# Beside each node runs its agent (`acm agent elasticsearch`), which moves the shards off a node that is to leave.
# Security is off to keep the sample short. With it on, give the ACM a user: see bundles/elasticsearch/README.md.
apiVersion: assent.dev/v1alpha1
kind: LiStatefulSet
metadata:
  name: elasticsearch
  namespace: default
spec:
  policy: elasticsearch
  replicas: 3
  maxUnavailable: 1
  template:
    metadata:
      labels:
        app: elasticsearch
        # The policy asks only pods with this label for what an agent does.
        agent.assent.dev/for: elasticsearch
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
              app: elasticsearch
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              app: elasticsearch
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: elasticsearch
          image: docker.elastic.co/elasticsearch/elasticsearch:9.2.1
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: node.name
              value: $(POD_NAME)
            - name: cluster.name
              value: elasticsearch
            - name: discovery.seed_hosts
              value: elasticsearch.$(POD_NAMESPACE).svc
            # Only the first nodes of all are told to begin a cluster, by their approval. Everybody else joins it.
            - name: cluster.initial_master_nodes
              valueFrom:
                fieldRef:
                  fieldPath: metadata.annotations['assent.dev/initial-master-nodes']
            - name: node.store.allow_mmap
              value: "false"
            - name: xpack.security.enabled
              value: "false"
          ports:
            - name: http
              containerPort: 9200
            - name: transport
              containerPort: 9300
          # Ready is a node that is part of a cluster, whatever its color.
          readinessProbe:
            exec:
              command:
                - bash
                - -c
                - curl -fs -m 4 'http://127.0.0.1:9200/_cluster/state/master_node?local=true' | grep -q '"master_node":"'
            timeoutSeconds: 5
            periodSeconds: 5
          resources:
            requests:
              cpu: 500m
              memory: 2Gi
            limits:
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /usr/share/elasticsearch/data
        - name: agent
          image: assent/acm:dev
          imagePullPolicy: Never # remove this once the image names your own registry
          command: [/acm]
          args:
            - agent
            - elasticsearch
            - --pod=$(POD_NAME)
            - --server=127.0.0.1:9200
            - --pod-annotations=/etc/podinfo/annotations
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
          resources:
            requests:
              cpu: 10m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: podinfo
              mountPath: /etc/podinfo
      volumes:
        - name: podinfo
          downwardAPI:
            items:
              - path: annotations
                fieldRef:
                  fieldPath: metadata.annotations
  volumeClaimTemplates:
    - name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
