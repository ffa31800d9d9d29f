# A MongoDB replica set of three: kubectl apply -f config/samples/mongodb.yaml
# Clients connect to mongodb://mongodb-0.mongodb,mongodb-1.mongodb,mongodb-2.mongodb/?replicaSet=mongodb
# Beside each server runs its agent (`acm agent mongodb`). It adds and removes the member, and lets the primary step down
# before it is stopped. So `replicas` is all that you change.
# There is no password here: let a NetworkPolicy say who may connect, or see bundles/mongodb/README.md.
apiVersion: assent.dev/v1alpha1
kind: LiStatefulSet
metadata:
  name: mongodb
  namespace: default
spec:
  policy: mongodb
  replicas: 3
  maxUnavailable: 1
  # A pod that moves to another node keeps its hostname, and so its place in the replica set.
  identity: Index
  template:
    metadata:
      labels:
        app: mongodb
        # The policy asks only pods with this label for what an agent does.
        agent.assent.dev/for: mongodb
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
              app: mongodb
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              app: mongodb
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: mongodb
          image: docker.io/library/mongo:8.3
          command: [mongod]
          args:
            - --replSet=mongodb
            - --dbpath=/data/db
            - --bind_ip=$(POD_IP)
            - --nounixsocket
            - --wiredTigerCacheSizeGB=0.25
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
          ports:
            - name: mongodb
              containerPort: 27017
          resources:
            requests:
              cpu: 200m
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /data/db
        - name: agent
          image: assent/acm:dev
          imagePullPolicy: Never # remove this once the image names your own registry
          command: [/acm]
          args:
            - agent
            - mongodb
            - --pod=$(POD_NAME)
            - --server=$(POD_IP):27017
            - --host=mongodb-$(ASSENT_INDEX).mongodb.$(POD_NAMESPACE).svc:27017
            - --replica-set=mongodb
            - --peers=mongodb.$(POD_NAMESPACE).svc:27017
            - --readiness=$(POD_IP):8086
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
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
          # Ready is the primary, or a secondary.
          readinessProbe:
            httpGet:
              port: 8086
            periodSeconds: 2
            timeoutSeconds: 5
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
