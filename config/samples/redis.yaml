# Three Redis servers, each with a Sentinel beside it: kubectl apply -f config/samples/redis.yaml
# Clients ask the Sentinels for the master called "redis": redis-0.redis:26379, redis-1.redis:26379, redis-2.redis:26379. These names stay,
# also when a pod moves to another node, since identity is Index.
# Beside each server runs its agent (`acm agent redis`): it lets a replica take over before the master is stopped. So `replicas` is
# all that you change. The first three pods have Sentinels that vote; more replicas need no more votes.
apiVersion: assent.dev/v1alpha1
kind: LiStatefulSet
metadata:
  name: redis
  namespace: default
spec:
  policy: redis
  replicas: 3
  maxUnavailable: 1
  identity: Index
  template:
    metadata:
      labels:
        app: redis
        # The policy asks only pods with this label for what an agent does.
        agent.assent.dev/for: redis
    spec:
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: redis
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              app: redis
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        seccompProfile:
          type: RuntimeDefault
      initContainers:
        # Asks the Sentinels who is master: a server that was one must not simply begin again as one.
        - name: role
          image: assent/acm:dev
          imagePullPolicy: Never # remove this once the image names your own registry
          command: [/acm]
          args:
            - agent
            - redis
            - init
            - --host=redis-$(POD_INDEX).redis.$(POD_NAMESPACE).svc
            - --first=redis-0.redis.$(POD_NAMESPACE).svc
            - --index=$(POD_INDEX)
            - --sentinels=redis-0.redis:26379,redis-1.redis:26379,redis-2.redis:26379
            - --dir=/data
            - --pod-annotations=/etc/podinfo/annotations
            - --sentinel-setting=bind $(POD_IP)
            - --sentinel-setting=sentinel down-after-milliseconds redis 5000
            - --sentinel-setting=sentinel failover-timeout redis 30000
          env:
            - name: POD_INDEX
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['assent.dev/index']
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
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
            - name: data
              mountPath: /data
            - name: podinfo
              mountPath: /etc/podinfo
      containers:
        - name: redis
          image: docker.io/library/redis:7.0.15
          command:
            - redis-server
            - /data/redis.conf
            - --dir /data
            - --bind $(POD_IP)
            # There is no password here: let a NetworkPolicy say who may connect, or see bundles/redis/README.md.
            - --protected-mode no
            - --appendonly yes
            # A master that no replica hears takes no writes: it may have been replaced without knowing.
            - --min-replicas-to-write 1
            - --repl-diskless-sync-delay 0
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
          ports:
            - name: redis
              containerPort: 6379
          # A server that loads its data, or has lost its master, is alive.
          livenessProbe:
            exec:
              command: [sh, -c, redis-cli -h "$POD_IP" ping]
            initialDelaySeconds: 30
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            exec:
              command: [sh, -c, redis-cli -h "$POD_IP" ping | grep PONG]
            periodSeconds: 2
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
        - name: sentinel
          image: docker.io/library/redis:7.0.15
          command:
            - redis-sentinel
            - /data/sentinel.conf
          ports:
            - name: sentinel
              containerPort: 26379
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
            - name: data
              mountPath: /data
        - name: agent
          image: assent/acm:dev
          imagePullPolicy: Never # remove this once the image names your own registry
          command: [/acm]
          args:
            - agent
            - redis
            - --pod=$(POD_NAME)
            - --server=$(POD_IP):6379
            - --pod-annotations=/etc/podinfo/annotations
            - --sentinels=redis-0.redis:26379,redis-1.redis:26379,redis-2.redis:26379
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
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
