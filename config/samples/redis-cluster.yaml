# A Redis Cluster of three masters with a replica each: kubectl apply -f config/samples/redis-cluster.yaml
# Clients that know Redis Cluster connect to redis-cluster:6379 and learn the rest.
# Beside each server runs its agent (`acm agent redis-cluster`): it forms the cluster, lets a replica take over before a master is stopped, and
# takes nodes in and out. So `replicas` is all that you change: a new node becomes a replica of the master that has the fewest.
# The number of masters stays as it began.
apiVersion: assent.dev/v1alpha1
kind: LiStatefulSet
metadata:
  name: redis-cluster
  namespace: default
spec:
  policy: redis_cluster
  replicas: 6
  maxUnavailable: 1
  identity: Index
  template:
    metadata:
      labels:
        app: redis-cluster
        # The policy asks only pods with this label for what an agent does.
        agent.assent.dev/for: redis-cluster
    spec:
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: redis-cluster
      affinity:
        podAntiAffinity:
          # Two on one node could be the only ones that have some slots.
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app: redis-cluster
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: redis-cluster
          image: docker.io/library/redis:7.0.15
          command:
            - redis-server
            - --dir /data
            - --bind $(POD_IP)
            # There is no password here: let a NetworkPolicy say who may connect, or see bundles/redis-cluster/README.md.
            - --protected-mode no
            - --appendonly yes
            - --repl-diskless-sync-delay 0
            - --cluster-enabled yes
            - --cluster-node-timeout 5000
            - --cluster-announce-ip $(POD_IP)
            # By this name the others know that a pod is back, though its disk is new.
            - --cluster-announce-hostname redis-cluster-$(POD_INDEX).redis-cluster.$(POD_NAMESPACE).svc
            # Replicas stay where they are while another one restarts.
            - --cluster-allow-replica-migration no
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: POD_INDEX
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['assent.dev/index']
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
          ports:
            - name: redis
              containerPort: 6379
            - name: bus
              containerPort: 16379
          # A server that loads its data, or has lost the others, is alive.
          livenessProbe:
            exec:
              command: [sh, -c, redis-cli -h "$POD_IP" ping]
            initialDelaySeconds: 30
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Ready is who is in a cluster. Whether that is well is for the policy: else all pods would be unready at once.
          readinessProbe:
            exec:
              command: [sh, -c, 'redis-cli -h "$POD_IP" cluster info | grep -q cluster_slots_assigned:16384']
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /data
        - name: agent
          image: assent/acm:dev
          imagePullPolicy: Never # remove this once the image names your own registry
          command: [/acm]
          args:
            - agent
            - redis-cluster
            - --pod=$(POD_NAME)
            - --index=$(POD_INDEX)
            - --server=$(POD_IP):6379
            - --peers=redis-cluster.$(POD_NAMESPACE).svc:6379
            - --masters=3
            - --pod-annotations=/etc/podinfo/annotations
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: POD_INDEX
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['assent.dev/index']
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
            storage: 8Gi
