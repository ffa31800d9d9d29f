# The bindings with the label assent.dev/suspendable hold pods for the operator. See docs/operate/emergencies.md#suspend.
#
# A suspension patches their validationActions from Deny to Audit. Warn would not do: applying the manifests adds Deny again, and
# the API server refuses a binding with both Deny and Warn. Manifests suspend in another way: see config/components/suspended.
#
# An uninstall deletes them. The paramKind StatefulSet keeps a binding that stays, since the API server stops watching a built-in kind with
# its last binding, and never begins again (calculatePolicyData in k8s.io/apiserver).
# The binding assent-suspension-hold owns the PDBs of guarded sets, so the garbage collector deletes them at an uninstall.
#
# The role view may not read bindings. So the plugin asks this policy by two dry runs.
# Assent is suspended if the probe "hold" passes and the probe "installed" is refused.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Answers the dry runs that ask whether Assent is suspended.
  name: assent-suspension
  labels: {assent.dev/stays: "true"}
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - apiGroups: [assent.dev]
        apiVersions: ["*"]
        operations: [CREATE]
        resources: [inspections]
  validations:
    - expression: "false"
      message: this refusal answers a probe
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-suspension-hold
  labels: {assent.dev/suspendable: "true"}
spec:
  policyName: assent-suspension
  matchResources:
    objectSelector:
      matchLabels: {assent.dev/probe: hold}
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-suspension-installed
  labels: {assent.dev/probe: installed, assent.dev/stays: "true"}
spec:
  policyName: assent-suspension
  matchResources:
    objectSelector:
      matchLabels: {assent.dev/probe: installed}
  validationActions: [Deny]
