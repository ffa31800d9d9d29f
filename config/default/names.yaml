# Where names stand that kustomize does not know of, so that namePrefix and nameSuffix of an overlay reach them, too.
nameReference:
  - kind: Service
    version: v1
    fieldSpecs:
      - path: spec/template/spec/containers/env/value
        kind: Deployment
  - kind: Secret
    version: v1
    fieldSpecs:
      - path: spec/template/spec/containers/env/value
        kind: Deployment
      - path: spec/template/metadata/annotations/assent.dev\/ask-secret
        kind: Deployment
  - kind: MutatingWebhookConfiguration
    group: admissionregistration.k8s.io
    fieldSpecs:
      - path: rules/resourceNames
        kind: ClusterRole
