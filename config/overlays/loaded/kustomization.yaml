# config/all with the images of make images, which you have loaded onto the nodes. They are never pulled: see config/operator.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../all
images:
  - {name: assent/operator, newTag: dev}
  - {name: assent/acm, newTag: dev}
patches:
  - target: {kind: Deployment}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/imagePullPolicy, value: Never}
