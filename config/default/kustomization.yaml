# The operator, the ACM and the bundles, for the whole cluster. Apply config/crd first. An overlay has to name the images.
# Another namespace: set it here.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: assent-system
configurations: [names.yaml]
labels:
  - pairs: {app.kubernetes.io/version: dev}
    includeTemplates: true
components: [../stays]
resources:
  - namespace.yaml
  - resource_quota.yaml
  - ../rbac
  - ../operator
  - ../webhook
  - ../acm
  - ../../bundles
