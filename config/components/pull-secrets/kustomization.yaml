# For a registry that needs a login. Create the Secret assent-registry in Assent's namespace.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: Deployment, name: "assent-(operator|acm)"}
    patch: |
      - {op: add, path: /spec/template/spec/imagePullSecrets, value: [{name: assent-registry}]}
