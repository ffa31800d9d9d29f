# Two replicas, of which the leader works: the other takes over when the leader's Lease runs out.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: assent-operator
  namespace: assent-system
  labels:
    app.kubernetes.io/name: assent-operator
    app.kubernetes.io/part-of: assent
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: assent-operator
  template:
    metadata:
      labels:
        app.kubernetes.io/name: assent-operator
        app.kubernetes.io/part-of: assent
    spec:
      serviceAccountName: assent-operator
      nodeSelector: {kubernetes.io/os: linux}
      # A full cluster must not push out what repairs it.
      priorityClassName: system-cluster-critical
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: assent-operator
      securityContext:
        # The image names the user. OpenShift gives another, and would refuse a fixed one here.
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: operator
          image: assent/operator
          command: [/operator]
          args:
            - --acm=default=dns:///$(ACM_SERVICE).$(POD_NAMESPACE).svc:50051
            - --leader-elect
            - --leader-election-namespace=$(POD_NAMESPACE)
            - --metrics-bind-address=:8080
            - --health-probe-bind-address=:8081
            - --webhook-bind-address=:9443
            - --webhook-name=$(WEBHOOK_NAME)
            - --acm-secret=$(ACM_SERVICE)
            - --ask-secret=$(ASK_SECRET)
            # The account has the Service's name.
            - --acm-account=$(ACM_SERVICE)
            - --acm-host=$(ACM_WEBHOOK).$(POD_NAMESPACE).svc
          env:
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            # Most of the heap is the cache, which lives on, so it is collected half as often.
            - name: GOGC
              value: "200"
            - name: GOMEMLIMIT
              value: "800MiB"
            # Each name is a value by itself, so that kustomize changes it with its object: ../default/names.yaml.
            - name: ACM_SERVICE
              value: assent-acm
            - name: WEBHOOK_NAME
              value: assent-operator-webhook
            - name: ASK_SECRET
              value: assent-ask
            - name: ACM_WEBHOOK
              value: assent-acm-webhook
          ports:
            - name: metrics
              containerPort: 8080
            - name: health
              containerPort: 8081
            - name: webhook
              containerPort: 9443
          # The kubelet stops a pod while the Service's endpoints still name it. Until they have moved on, the replica works as ever.
          lifecycle:
            preStop:
              sleep:
                seconds: 5
          livenessProbe:
            httpGet:
              path: /healthz
              port: health
            initialDelaySeconds: 10
            periodSeconds: 20
          readinessProbe:
            httpGet:
              path: /readyz
              port: health
            periodSeconds: 5
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
