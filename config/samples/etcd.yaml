# Three etcd members on a cluster with a pod network and DNS: kubectl apply -f config/samples/etcd.yaml
# The operator makes the headless Service `etcd`, which gives each member its name; clients use `etcd-client`.
# Beside each member runs its agent (`acm agent etcd`): it announces new members and removes old ones in etcd, and moves
# leadership away before a leader is stopped, each when the policy asks for it. So `replicas` is all that you change.
apiVersion: assent.dev/v1alpha1
kind: LiStatefulSet
metadata:
  name: etcd
  namespace: default
spec:
  policy: etcd
  replicas: 3
  maxUnavailable: 1
  template:
    metadata:
      labels:
        app: etcd
        # The policy asks only pods with this label for what an agent does.
        agent.assent.dev/for: etcd
    spec:
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: etcd
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              app: etcd
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile:
          type: RuntimeDefault
      initContainers:
        # Claims outlive a member that was removed: its data is put aside before a new member starts.
        - name: own-data
          image: assent/acm:dev
          imagePullPolicy: Never # remove this once the image names your own registry
          command: [/acm]
          args:
            - agent
            - etcd
            - init
            - --name=$(POD_NAME)
            - --data-dir=/var/lib/etcd/member-data
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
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
              mountPath: /var/lib/etcd
            - name: podinfo
              mountPath: /etc/podinfo
      containers:
        - name: etcd
          image: gcr.io/etcd-development/etcd:v3.7.3
          command:
            - etcd
            - --name=$(POD_NAME)
            - --data-dir=/var/lib/etcd/member-data
            - --listen-client-urls=http://0.0.0.0:2379
            - --advertise-client-urls=http://$(POD_NAME).etcd.$(POD_NAMESPACE).svc:2379
            - --listen-peer-urls=http://0.0.0.0:2380
            - --initial-advertise-peer-urls=http://$(POD_NAME).etcd.$(POD_NAMESPACE).svc:2380
            - --initial-cluster=$(INITIAL_CLUSTER)
            - --initial-cluster-token=etcd
            - --logger=zap
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            # Whom a member that has never run is to join comes with the approval.
            - name: INITIAL_CLUSTER
              valueFrom:
                fieldRef:
                  fieldPath: metadata.annotations['assent.dev/initial-cluster']
            - name: ETCD_INITIAL_CLUSTER_STATE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.annotations['assent.dev/initial-cluster-state']
          ports:
            - name: client
              containerPort: 2379
            - name: peer
              containerPort: 2380
          # A member that lost its leader is still alive: restarting it would only make things worse.
          livenessProbe:
            httpGet:
              path: /livez
              port: client
            initialDelaySeconds: 30
            periodSeconds: 10
            failureThreshold: 6
          # Ready is a member that votes and reads, with or without a leader.
          readinessProbe:
            httpGet:
              path: /readyz?exclude=linearizable_read
              port: client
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
              mountPath: /var/lib/etcd
        - name: agent
          image: assent/acm:dev
          imagePullPolicy: Never # remove this once the image names your own registry
          command: [/acm]
          args:
            - agent
            - etcd
            - --endpoints=http://127.0.0.1:2379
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
---
apiVersion: v1
kind: Service
metadata:
  name: etcd-client
  namespace: default
  labels:
    app: etcd
spec:
  selector:
    app: etcd
  ports:
    - name: client
      port: 2379
      targetPort: client
