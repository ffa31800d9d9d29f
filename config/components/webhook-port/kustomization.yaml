# For GKE's private clusters, whose firewall lets the API server reach only the ports 443 and 10250 of a pod.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: Deployment, name: assent-operator}
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/args/5, value: "--webhook-bind-address=:9443"}
      - {op: replace, path: /spec/template/spec/containers/0/args/5, value: "--webhook-bind-address=:10250"}
      - {op: test, path: /spec/template/spec/containers/0/ports/2/name, value: webhook}
      - {op: replace, path: /spec/template/spec/containers/0/ports/2/containerPort, value: 10250}
