# Suspends Assent for as long as the overlay of config/all has this component. See docs/switch-off.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: ValidatingAdmissionPolicyBinding, labelSelector: assent.dev/suspendable}
    patch: |
      - {op: replace, path: /spec/validationActions, value: [Audit]}
