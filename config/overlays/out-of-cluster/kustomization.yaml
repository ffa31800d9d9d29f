# Accounts, roles and bundles of config/default, but the operator and the ACM run outside the cluster, as
# programs of whoever works on them, under these accounts: `make demo` and the tests. The API server reaches the
# webhooks at 127.0.0.1:9443: run the operator with --webhook-bind-address=127.0.0.1:9443 --webhook-host=127.0.0.1, or
# without; then nobody answers, and everything goes on but the eviction of our pods.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../default
replicas:
  - name: assent-operator
    count: 0
  - name: assent-acm
    count: 0
patches:
  - target:
      kind: MutatingWebhookConfiguration
      name: assent-operator-webhook
    patch: |
      - op: replace
        path: /webhooks/0/clientConfig
        value: {url: "https://127.0.0.1:9443"}
      - op: replace
        path: /webhooks/1/clientConfig
        value: {url: "https://127.0.0.1:9443"}
      - op: replace
        path: /webhooks/2/clientConfig
        value: {url: "https://127.0.0.1:9443"}
      - op: replace
        path: /webhooks/3/clientConfig
        value: {url: "https://127.0.0.1:9443"}
      - op: replace
        path: /webhooks/4/clientConfig
        value: {url: "https://127.0.0.1:9443"}
      - op: replace
        path: /webhooks/5/clientConfig
        value: {url: "https://127.0.0.1:9443"}
      - op: replace
        path: /webhooks/6/clientConfig
        value: {url: "https://127.0.0.1:9444"}
  - target:
      kind: ValidatingWebhookConfiguration
      name: assent-operator-webhook
    patch: |
      - op: replace
        path: /webhooks/0/clientConfig
        value: {url: "https://127.0.0.1:9443"}
      - op: replace
        path: /webhooks/1/clientConfig
        value: {url: "https://127.0.0.1:9443"}
      - op: replace
        path: /webhooks/2/clientConfig
        value: {url: "https://127.0.0.1:9443"}
      - op: replace
        path: /webhooks/3/clientConfig
        value: {url: "https://127.0.0.1:9443"}
