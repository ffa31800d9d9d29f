# Three OpenSearch nodes on a cluster with a pod network and DNS: kubectl apply -f config/samples/opensearch.yaml
# Beside each node runs its agent (`acm agent opensearch`), which moves the shards off a node that is to leave.
# Security is off to keep the sample short. With it on, give the ACM a user: see bundles/elasticsearch/README.md.
apiVersion: assent.dev/v1alpha1
kind: LiStatefulSet
metadata:
  name: opensearch
  namespace: default
spec:
  policy: elasticsearch
  replicas: 3
  maxUnavailable: 1
  template:
    metadata:
      labels:
        app: opensearch
        # The policy asks only pods with this label for what an agent does.
        agent.assent.dev/for: opensearch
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
              app: opensearch
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              app: opensearch
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: opensearch
          image: docker.io/opensearchproject/opensearch:3.5.0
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
              value: opensearch
            - name: discovery.seed_hosts
              value: opensearch.$(POD_NAMESPACE).svc
            # Only the first nodes of all are told to begin a cluster, by their approval. Everybody else joins it.
            - name: cluster.initial_cluster_manager_nodes
              valueFrom:
                fieldRef:
                  fieldPath: metadata.annotations['assent.dev/initial-master-nodes']
            - name: node.store.allow_mmap
              value: "false"
            - name: DISABLE_SECURITY_PLUGIN
              value: "true"
            - name: DISABLE_INSTALL_DEMO_CONFIG
              value: "true"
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
              mountPath: /usr/share/opensearch/data
        - name: agent
          image: assent/acm:dev
          imagePullPolicy: Never # remove this once the image names your own registry
          command: [/acm]
          args:
            - agent
            - opensearch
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
