# A MongoDB replica set of three: kubectl apply -f config/samples/labeled/mongodb.yaml
# Only the label assent.dev/policy knows of Assent. Change the passwords in the Secret first.
# The Job forms the replica set. Clients connect to mongodb://root@mongodb-0.mongodb,mongodb-1.mongodb,mongodb-2.mongodb/?replicaSet=mongodb
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: mongodb
  namespace: default
  labels:
    assent.dev/policy: mongodb
spec:
  replicas: 3
  serviceName: mongodb
  podManagementPolicy: Parallel
  updateStrategy:
    rollingUpdate: {partition: 0}
  selector:
    matchLabels: {app: mongodb}
  template:
    metadata:
      labels: {app: mongodb}
    spec:
      terminationGracePeriodSeconds: 120
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: mongodb}
      containers:
        - name: mongodb
          image: docker.io/library/mongo:8.3
          command: [bash, -ec]
          args:
            # The key must be a file that only the server can read.
            - |
              install -m 400 $MONGODB_REPLICA_SET_KEY_FILE /data/db/key
              export MONGO_INITDB_ROOT_USERNAME=$MONGODB_ROOT_USER MONGO_INITDB_ROOT_PASSWORD_FILE=$MONGODB_ROOT_PASSWORD_FILE
              exec docker-entrypoint.sh mongod --bind_ip 0.0.0.0 --dbpath /data/db --replSet mongodb --keyFile /data/db/key
          env:
            - {name: MONGODB_ROOT_USER, value: root}
            - {name: MONGODB_ROOT_PASSWORD_FILE, value: /etc/secret/mongodb-root-password}
            - {name: MONGODB_REPLICA_SET_KEY_FILE, value: /etc/secret/mongodb-replica-set-key}
          ports:
            - {name: mongodb, containerPort: 27017}
          readinessProbe:
            tcpSocket: {port: mongodb}
          volumeMounts:
            - {name: data, mountPath: /data/db}
            - {name: secret, mountPath: /etc/secret}
      volumes:
        - {name: secret, secret: {secretName: mongodb}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
---
apiVersion: v1
kind: Secret
metadata: {name: mongodb, namespace: default}
stringData:
  mongodb-root-password: change-me
  mongodb-replica-set-key: changeMeToo
---
apiVersion: v1
kind: Service
metadata: {name: mongodb, namespace: default}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: mongodb}
  ports:
    - {name: mongodb, port: 27017}
---
apiVersion: batch/v1
kind: Job
metadata: {name: mongodb-setup, namespace: default}
spec:
  template:
    spec:
      restartPolicy: OnFailure
      containers:
        - name: initiate
          image: docker.io/library/mongo:8.3
          command: [bash, -ec]
          args:
            - |
              members='[0, 1, 2].map(i => ({_id: i, host: `mongodb-${i}.mongodb.default.svc:27017`}))'
              until mongosh --host mongodb-0.mongodb.default.svc -u root -p "$PASSWORD" \
                --eval "db.hello().setName || rs.initiate({_id: 'mongodb', members: $members})"; do sleep 2; done
          env:
            - {name: PASSWORD, valueFrom: {secretKeyRef: {name: mongodb, key: mongodb-root-password}}}
