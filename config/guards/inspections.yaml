# The role view may create Inspections, and must not be able to store anything, even while the operator is down.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Refuses an Inspection that is not a dry run.
  name: assent-inspections
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [assent.dev]
        apiVersions: ["*"]
        operations: [CREATE]
        resources: [inspections]
  validations:
    - expression: has(request.dryRun) && request.dryRun
      reason: Forbidden
      message: an Inspection is never stored; use kubectl assent, or add --dry-run=server
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-inspections
spec:
  policyName: assent-inspections
  validationActions: [Deny]
