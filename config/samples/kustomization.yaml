apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - default.yaml
  - elasticsearch.yaml
  - etcd.yaml
  - galera.yaml
  - kafka-apart.yaml
  - kafka.yaml
  - mongodb.yaml
  - mysql.yaml
  - opensearch.yaml
  - postgres.yaml
  - rabbitmq.yaml
  - redis-cluster.yaml
  - redis.yaml
  - zookeeper.yaml
images:
  - name: assent/acm
    newTag: dev
