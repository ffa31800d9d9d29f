package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// switchValues is the part of values.yaml that does the same as three folders of config/components.
const switchValues = `
# Whether guarded sets roll, scale and drain as in plain Kubernetes, as after kubectl assent suspend.
suspended: false

# What becomes of an eviction that the operator does not answer, unless its set says otherwise: Refuse or PDB.
eviction:
  unanswered: Refuse

# The namespaces that the operator does not watch, and whose pods are never held.
excludeNamespaces: []
`

var (
	evictionSchema   = closedObject(fields{"unanswered": fields{"enum": []string{"Refuse", "PDB"}}})
	namespacesSchema = fields{"type": "array", "items": stringMatching(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)}
)

// podAdmissionPolicies are the admission policies that config/components/exclude-namespaces changes.
var podAdmissionPolicies = []string{"assent-evictions", "assent-guarded-evictions", "assent-guarded-pods", "assent-targeted-pods"}

// Placeholders, which markSwitches writes into objects, and switchTemplates replaces in their text.
const (
	optionalMatch     = "helm-optional-match"
	optionalExclusion = "helm-optional-exclusion"
	someSelector      = "helm-selector"
	optionalSelector  = "helm-optional-selector"
)

// excludeAll makes a binding match no request, as config/components/suspended does.
const excludeAll = `excludeResourceRules: [{apiGroups: ["*"], apiVersions: ["*"], operations: ["*"], resources: ["*/*"]}]`

var switchTemplates = strings.NewReplacer(
	"matchResources: "+optionalMatch, `{{ if .Values.suspended }}matchResources: { `+excludeAll+` }{{ end }}`,
	"excludeResourceRules: "+optionalExclusion, `{{ if .Values.suspended }}`+excludeAll+`{{ end }}`,
	someSelector, `{{ include "assent.namespaceSelector" . }}`,
	"namespaceSelector: "+optionalSelector, `{{ if .Values.excludeNamespaces }}namespaceSelector: {{ include "assent.namespaceSelector" . }}{{ end }}`,
	"expression: '''Refuse'''\n", `expression: {{ (.Values.eviction).unanswered | default "Refuse" | squote | toJson }}`+"\n",
)

// isSuspendable reports whether the object is a binding that holds pods for the operator.
func isSuspendable(o *object) bool { return o.GetLabels()["assent.dev/suspendable"] != "" }

// markSwitches puts placeholders into the fields that the values change.
func markSwitches(objects []*object) error {
	var failed []error
	for _, o := range objects {
		switch {
		case isSuspendable(o):
			failed = append(failed, markExclusion(o))
		case o.GetKind() == "ValidatingAdmissionPolicy" && slices.Contains(podAdmissionPolicies, o.GetName()):
			constraints, _, err := unstructured.NestedFieldNoCopy(o.Object, "spec", "matchConstraints")
			failed = append(failed, err, markSelector(constraints))
		case strings.HasSuffix(o.GetKind(), "WebhookConfiguration"):
			for _, hook := range o.Object["webhooks"].([]any) {
				failed = append(failed, markSelector(hook))
			}
		}
	}
	return errors.Join(failed...)
}

func markExclusion(binding *object) error {
	_, hasMatch, err := unstructured.NestedFieldNoCopy(binding.Object, "spec", "matchResources")
	if err != nil {
		return err
	}
	if hasMatch {
		return unstructured.SetNestedField(binding.Object, optionalExclusion, "spec", "matchResources", "excludeResourceRules")
	}
	return unstructured.SetNestedField(binding.Object, optionalMatch, "spec", "matchResources")
}

func markSelector(parent any) error {
	content, isObject := parent.(map[string]any)
	if !isObject {
		return fmt.Errorf("a namespaceSelector cannot be added to %T", parent)
	}
	placeholder := optionalSelector
	if content["namespaceSelector"] != nil {
		placeholder = someSelector
	}
	content["namespaceSelector"] = placeholder
	return nil
}
