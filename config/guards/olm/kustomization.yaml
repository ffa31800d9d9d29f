# Only for the OLM bundle. OLM adds rights on each of a bundle's kinds to the roles that every cluster has: edit may write
# them, and admin has every verb, also override. Both would be a way around the policy, so this component takes them back.
#
# OLM's roles name no subresource. So a right on a subresource tells whom somebody else has authorized.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - roles.yaml
patches:
  - target: {kind: ClusterRole, name: assent-override}
    patch: |
      - {op: add, path: /rules/0/resources/-, value: listatefulsets/override}
