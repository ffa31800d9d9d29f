# The ACM reads what a Policy names, and sends it where the Policy says. So whoever writes a spec must be allowed to read all that
# it names, also what an earlier author named. The API server checks this itself, even while the operator is away.
# Each check is an expression of its own: the limit on an expression's cost allows only two.
# These rules come with the operator's rights. The first stays after an uninstall, as the Policies do: the next installation would grant
# the ACM a Secret that somebody has named meanwhile.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Refuses a Policy whose author may not read a Secret or ConfigMap that it names.
  name: assent-policy-authors
  labels: {assent.dev/stays: "true"}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [assent.dev]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: [policies]
  matchConditions:
    - name: writes-the-spec
      expression: oldObject == null || object.spec != oldObject.spec
  variables:
    - {name: login, expression: "string(object.spec.?connection.?secretRef.?name.orValue(''))"}
    - {name: ca, expression: "string(object.spec.?connection.?tls.?caSecretRef.?name.orValue(''))"}
    - {name: client, expression: "string(object.spec.?connection.?tls.?clientSecretRef.?name.orValue(''))"}
    - {name: server0, expression: "string(object.spec.?connection.?servers[?0].?secretRef.?name.orValue(''))"}
    - {name: server1, expression: "string(object.spec.?connection.?servers[?1].?secretRef.?name.orValue(''))"}
    - {name: server2, expression: "string(object.spec.?connection.?servers[?2].?secretRef.?name.orValue(''))"}
    - {name: server3, expression: "string(object.spec.?connection.?servers[?3].?secretRef.?name.orValue(''))"}
    - {name: source, expression: "string(object.spec.?bundle.?secretRef.?name.orValue(''))"}
    - {name: files, expression: "string(object.spec.?bundle.?configMapRef.?name.orValue(''))"}
  validations:
    - expression: variables.login == '' || authorizer.group('').resource('secrets').namespace(request.namespace).name(variables.login).check('get').allowed()
      reason: Forbidden
      message: "spec.connection.secretRef: you may not get this Secret; let somebody who may apply the Policy"
    - expression: variables.ca == '' || authorizer.group('').resource('secrets').namespace(request.namespace).name(variables.ca).check('get').allowed()
      reason: Forbidden
      message: "spec.connection.tls.caSecretRef: you may not get this Secret; let somebody who may apply the Policy"
    - expression: variables.client == '' || authorizer.group('').resource('secrets').namespace(request.namespace).name(variables.client).check('get').allowed()
      reason: Forbidden
      message: "spec.connection.tls.clientSecretRef: you may not get this Secret; let somebody who may apply the Policy"
    - expression: variables.server0 == '' || authorizer.group('').resource('secrets').namespace(request.namespace).name(variables.server0).check('get').allowed()
      reason: Forbidden
      message: "spec.connection.servers[0].secretRef: you may not get this Secret; let somebody who may apply the Policy"
    - expression: variables.server1 == '' || authorizer.group('').resource('secrets').namespace(request.namespace).name(variables.server1).check('get').allowed()
      reason: Forbidden
      message: "spec.connection.servers[1].secretRef: you may not get this Secret; let somebody who may apply the Policy"
    - expression: variables.server2 == '' || authorizer.group('').resource('secrets').namespace(request.namespace).name(variables.server2).check('get').allowed()
      reason: Forbidden
      message: "spec.connection.servers[2].secretRef: you may not get this Secret; let somebody who may apply the Policy"
    - expression: variables.server3 == '' || authorizer.group('').resource('secrets').namespace(request.namespace).name(variables.server3).check('get').allowed()
      reason: Forbidden
      message: "spec.connection.servers[3].secretRef: you may not get this Secret; let somebody who may apply the Policy"
    - expression: variables.source == '' || authorizer.group('').resource('secrets').namespace(request.namespace).name(variables.source).check('get').allowed()
      reason: Forbidden
      message: "spec.bundle.secretRef: you may not get this Secret; let somebody who may apply the Policy"
    - expression: variables.files == '' || authorizer.group('').resource('configmaps').namespace(request.namespace).name(variables.files).check('get').allowed()
      reason: Forbidden
      message: "spec.bundle.configMapRef: you may not get this ConfigMap; let somebody who may apply the Policy"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-policy-authors
  labels: {assent.dev/stays: "true"}
spec:
  policyName: assent-policy-authors
  validationActions: [Deny]
---
# A recording has whole answers, which the ACM got with the team's credentials. The role view may create all other Inspections.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Refuses a recording to whoever could not write the Policy.
  name: assent-recordings
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [assent.dev]
        apiVersions: ["*"]
        operations: [CREATE]
        resources: [inspections]
  matchConditions:
    - name: records
      expression: object.spec.call == 'Record'
  validations:
    - expression: >-
        authorizer.group('assent.dev').resource('policies').namespace(request.namespace).check('update').allowed() &&
        authorizer.group('').resource('secrets').namespace(request.namespace).check('get').allowed()
      reason: Forbidden
      message: a recording needs the rights to update Policies and to get Secrets, as the role edit has
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-recordings
spec:
  policyName: assent-recordings
  validationActions: [Deny]
---
# The operator may grant what it does not have. This keeps that to reading Secrets by name, and to the ACM's account beside its own.
# An overlay may give both accounts another namespace, a prefix and a suffix.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Lets the operator grant only get on named Secrets, and only to the ACM's ServiceAccount.
  name: assent-grants
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [rbac.authorization.k8s.io]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: [roles, rolebindings]
        resourceNames: [assent-policy-secrets, assent-policy-view]
  matchConditions:
    - name: by-the-operator
      expression: request.userInfo.username.matches('^system:serviceaccount:[^:]+:[^:]*assent-operator[^:]*$')
  variables:
    - name: hasRules
      expression: has(dyn(object).rules) && dyn(object).rules != null
    - name: onlyGetsNamedSecrets
      expression: >-
        dyn(object).rules.all(r, r.apiGroups == [''] && r.resources == ['secrets'] && r.verbs == ['get'] && has(r.resourceNames) && size(r.resourceNames) > 0)
    - name: bindsKnownRole
      expression: dyn(object).roleRef.name in ['assent-policy-secrets', 'view']
    - name: bindsOnlyTheACM
      expression: >-
        dyn(object).subjects.all(s, s.kind == 'ServiceAccount' && s.name.contains('assent-acm') && s['namespace'] == request.userInfo.username.split(':')[2])
  validations:
    - expression: "!variables.hasRules || variables.onlyGetsNamedSecrets"
      reason: Forbidden
      message: the operator grants only get, on Secrets by name
    - expression: "!has(dyn(object).subjects) || (variables.bindsKnownRole && variables.bindsOnlyTheACM)"
      reason: Forbidden
      message: the operator grants only to an account of its own namespace with assent-acm in its name
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: assent-grants
spec:
  policyName: assent-grants
  validationActions: [Deny]
