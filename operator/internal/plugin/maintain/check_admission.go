package maintain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/nodefit"
)

// errNotTried is the answer to a dry run that the user may not make, or does not want.
var errNotTried = errors.New("no dry run was made")

// admissionRule is a webhook or a bound admission policy. Only the API server knows its verdict.
type admissionRule struct {
	// name is a text such as "webhook a.example.com".
	name       string
	resources  []admissionv1.RuleWithOperations
	namespaces []*metav1.LabelSelector
	objects    []*metav1.LabelSelector
	// needs is the Service without which a webhook refuses each request; nil if there is none.
	needs         *admissionv1.ServiceReference
	hasConditions bool
	// readsUser is true if the rule is known to depend on who sends the request.
	readsUser bool
	mutates   bool
}

// admissionRules are all of a cluster's rules but Assent's own, whose verdicts the policies give.
type admissionRules struct {
	all []admissionRule
	// ofAssent are the Services of Assent's own webhooks.
	ofAssent []*admissionv1.ServiceReference
	// unread are the kinds that the user may not list.
	unread []string
}

// admissionRequest is a request about a pod or a node.
type admissionRequest struct {
	operation admissionv1.OperationType
	resource  string
	// namespace is empty for a node.
	namespace string
	// labels are those of the request's object. An Eviction and a Binding have none.
	labels labels.Set
}

func (c *checker) admissionRules(ctx context.Context) *admissionRules {
	if c.rules != nil {
		return c.rules
	}
	c.rules = &admissionRules{}
	read := func(kind string, empty client.ObjectList) *objectList {
		list := c.objects.listFor(ctx, kind, empty, "")
		if list == nil {
			c.rules.unread = append(c.rules.unread, kind)
			return &objectList{}
		}
		return list
	}
	for _, o := range read("MutatingWebhookConfigurations", &admissionv1.MutatingWebhookConfigurationList{}).byNamespace[""] {
		for _, w := range o.(*admissionv1.MutatingWebhookConfiguration).Webhooks {
			c.rules.addWebhook(admissionv1.ValidatingWebhook{
				Name: w.Name, Rules: w.Rules, NamespaceSelector: w.NamespaceSelector, ObjectSelector: w.ObjectSelector,
				ClientConfig: w.ClientConfig, FailurePolicy: w.FailurePolicy, MatchConditions: w.MatchConditions,
			}, true)
		}
	}
	for _, o := range read("ValidatingWebhookConfigurations", &admissionv1.ValidatingWebhookConfigurationList{}).byNamespace[""] {
		for _, w := range o.(*admissionv1.ValidatingWebhookConfiguration).Webhooks {
			c.rules.addWebhook(w, false)
		}
	}
	policies := read("ValidatingAdmissionPolicies", &admissionv1.ValidatingAdmissionPolicyList{})
	for _, o := range read("ValidatingAdmissionPolicyBindings", &admissionv1.ValidatingAdmissionPolicyBindingList{}).byNamespace[""] {
		binding := o.(*admissionv1.ValidatingAdmissionPolicyBinding).Spec
		policy, exists := policies.byName[client.ObjectKey{Name: binding.PolicyName}].(*admissionv1.ValidatingAdmissionPolicy)
		if exists && slices.Contains(binding.ValidationActions, admissionv1.Deny) {
			spec := &policy.Spec
			rule := admissionRule{name: "ValidatingAdmissionPolicy " + policy.Name, readsUser: mentionsUser(spec.MatchConditions, spec.Variables, spec.Validations)}
			c.rules.addPolicy(rule, spec.MatchConstraints, binding.MatchResources)
		}
	}
	for _, o := range read("MutatingAdmissionPolicies", &admissionv1.MutatingAdmissionPolicyList{}).byNamespace[""] {
		spec := &o.(*admissionv1.MutatingAdmissionPolicy).Spec
		rule := admissionRule{name: "MutatingAdmissionPolicy " + o.GetName(), readsUser: mentionsUser(spec.String()), mutates: true}
		c.rules.addPolicy(rule, spec.MatchConstraints, nil)
	}
	return c.rules
}

func (a *admissionRules) addWebhook(w admissionv1.ValidatingWebhook, mutates bool) {
	if strings.HasSuffix(w.Name, ".assent.dev") {
		if w.ClientConfig.Service != nil {
			a.ofAssent = append(a.ofAssent, w.ClientConfig.Service)
		}
		return
	}
	rule := admissionRule{
		name: "webhook " + w.Name, resources: w.Rules, hasConditions: len(w.MatchConditions) > 0, mutates: mutates,
		namespaces: []*metav1.LabelSelector{w.NamespaceSelector}, objects: []*metav1.LabelSelector{w.ObjectSelector},
	}
	rule.readsUser = mentionsUser(w.MatchConditions)
	if ptr.Deref(w.FailurePolicy, admissionv1.Fail) == admissionv1.Fail {
		rule.needs = w.ClientConfig.Service
	}
	a.all = append(a.all, rule)
}

// addPolicy adds the rule, for what both its policy and its binding match. Either may be nil.
func (a *admissionRules) addPolicy(rule admissionRule, ofPolicy, ofBinding *admissionv1.MatchResources) {
	if strings.Contains(rule.name, " assent-") {
		return
	}
	match := ptr.Deref(ofPolicy, admissionv1.MatchResources{})
	bound := ptr.Deref(ofBinding, admissionv1.MatchResources{})
	rule.namespaces = []*metav1.LabelSelector{match.NamespaceSelector, bound.NamespaceSelector}
	rule.objects = []*metav1.LabelSelector{match.ObjectSelector, bound.ObjectSelector}
	for _, resource := range match.ResourceRules {
		rule.resources = append(rule.resources, resource.RuleWithOperations)
	}
	a.all = append(a.all, rule)
}

func mentionsUser(expressions ...any) bool {
	text := fmt.Sprint(expressions...)
	return strings.Contains(text, "userInfo") || strings.Contains(text, "authorizer")
}

// coversResource follows Kubernetes' page "Dynamic Admission Control": "*" has no subresource, and "pods/*" has pods too.
func (a admissionRule) coversResource(r admissionRequest) bool {
	parent, subresource, _ := strings.Cut(r.resource, "/")
	otherScope := admissionv1.ClusterScope
	if r.namespace == "" {
		otherScope = admissionv1.NamespacedScope
	}
	isNamed := func(pattern string) bool {
		resource, sub, _ := strings.Cut(pattern, "/")
		return (resource == "*" || resource == parent) && (sub == "*" || sub == subresource)
	}
	return slices.ContainsFunc(a.resources, func(rule admissionv1.RuleWithOperations) bool {
		hasOperation := slices.Contains(rule.Operations, r.operation) || slices.Contains(rule.Operations, admissionv1.OperationAll)
		hasGroup := slices.Contains(rule.APIGroups, "") || slices.Contains(rule.APIGroups, "*")
		return hasOperation && hasGroup && ptr.Deref(rule.Scope, "") != otherScope && slices.ContainsFunc(rule.Resources, isNamed)
	})
}

// rulesFor returns the known rules that the request may have to pass.
func (c *checker) rulesFor(ctx context.Context, r admissionRequest) (rules []admissionRule) {
	excludes := func(selectors []*metav1.LabelSelector, set labels.Set) bool {
		return slices.ContainsFunc(selectors, func(s *metav1.LabelSelector) bool { return s != nil && !nodefit.SelectorOf(s).Matches(set) })
	}
	for _, rule := range c.admissionRules(ctx).all {
		if !rule.coversResource(r) || excludes(rule.objects, r.labels) {
			continue
		}
		if r.namespace == "" { // a namespaceSelector never excludes a node
			rules = append(rules, rule)
			continue
		}
		if namespace, isKnown := c.namespaceLabels(ctx, r.namespace); !isKnown || !excludes(rule.namespaces, namespace) {
			rules = append(rules, rule)
		}
	}
	return rules
}

func (c *checker) namespaceLabels(ctx context.Context, name string) (set labels.Set, isKnown bool) {
	list, _ := c.objects.need(ctx, "Namespaces", &corev1.NamespaceList{}, "")
	namespace := list.byName[client.ObjectKey{Name: name}]
	if namespace == nil {
		return nil, false
	}
	return namespace.GetLabels(), true
}

// noteUnreadRules notes a gap for each kind of rule that the user may not list.
func (c *checker) noteUnreadRules(ctx context.Context) {
	for _, kind := range c.admissionRules(ctx).unread {
		c.objects.noteGap(kind)
	}
}

// untriedRules returns a finding for each rule that a request without a dry run may have to pass. step names the request.
func (c *checker) untriedRules(ctx context.Context, r admissionRequest, step string) (findings []finding) {
	c.noteUnreadRules(ctx)
	verb := strings.ToLower(string(r.operation))
	if r.operation == admissionv1.Update { // admission has no operation for a patch
		verb = "patch"
	}
	for _, rule := range c.rulesFor(ctx, r) {
		f := unknownFinding("The %s may refuse %s. To find out, use --dry-run=server with the right to %s %s.",
			rule.name, step, verb, r.resource)
		f.cause += rule.name
		findings = append(findings, f)
	}
	return findings
}

// rulesAboutUser returns a finding for each rule that has admitted the user's dry run, and may refuse the same request from Kubernetes.
func (c *checker) rulesAboutUser(ctx context.Context, r admissionRequest, step string) (findings []finding) {
	for _, rule := range c.rulesFor(ctx, r) {
		if !rule.readsUser {
			continue
		}
		f := unknownFinding("The %s may refuse %s, since it looks at who asks, and the dry run was yours. Try it with one pod.", rule.name, step)
		f.cause += rule.name
		findings = append(findings, f)
	}
	return findings
}

// tryDryRun returns the API server's answer, or errNotTried. After one refusal by RBAC, it asks no more in that namespace.
// It is safe for concurrent use.
func (c *checker) tryDryRun(ctx context.Context, resource, namespace string, request func(context.Context) error) error {
	key := kindIn{resource, namespace}
	if _, isRefused := c.refusedVerbs.Load(key); isRefused || c.server == nil {
		return errNotTried
	}
	ctx, cancel := context.WithTimeout(ctx, dryRunTimeout)
	defer cancel()
	err := request(ctx)
	if apierrors.IsForbidden(err) && strings.Contains(err.Error(), fmt.Sprintf(" resource %q in API group", resource)) {
		c.refusedVerbs.Store(key, true)
		return errNotTried
	}
	return err
}

func deletionOf(r *resident) admissionRequest {
	return admissionRequest{operation: admissionv1.Delete, resource: "pods", namespace: r.Namespace, labels: r.Labels}
}

// removalOf returns the request by which the pod leaves its node.
func (c *checker) removalOf(r *resident) admissionRequest {
	if c.drain.disableEviction && r.member == nil {
		return deletionOf(r)
	}
	return admissionRequest{operation: admissionv1.Create, resource: "pods/eviction", namespace: r.Namespace}
}

// tryRemoval makes the dry run in the request's options. A webhook does not see one in the Eviction's own DeleteOptions, and would act.
func (c *checker) tryRemoval(ctx context.Context, r *resident, request admissionRequest) error {
	return c.tryDryRun(ctx, request.resource, r.Namespace, func(ctx context.Context) error {
		named := metav1.ObjectMeta{Namespace: r.Namespace, Name: r.Name}
		if request.operation == admissionv1.Delete {
			return c.server.Delete(ctx, &corev1.Pod{ObjectMeta: named}, client.DryRunAll)
		}
		return c.server.SubResource("eviction").Create(ctx, &corev1.Pod{ObjectMeta: named}, &policyv1.Eviction{ObjectMeta: named}, client.DryRunAll)
	})
}

// checkEvictions returns the evictions that admission refuses, or may. It makes a dry run only where a rule may apply.
func (c *checker) checkEvictions(ctx context.Context, pods []*resident) (findings []finding) {
	pods = slices.DeleteFunc(slices.Clone(pods), func(r *resident) bool {
		return len(c.admissionRules(ctx).unread) == 0 && len(c.rulesFor(ctx, c.removalOf(r))) == 0
	})
	answers := make([]error, len(pods))
	workqueue.ParallelizeUntil(ctx, dryRunsAtOnce, len(pods), func(i int) { answers[i] = c.tryRemoval(ctx, pods[i], c.removalOf(pods[i])) })
	for i, r := range pods {
		findings = append(findings, findingsFor(pods[i:i+1], c.judgeRemoval(ctx, r, answers[i])...)...)
	}
	return findings
}

func (c *checker) judgeRemoval(ctx context.Context, r *resident, answer error) []finding {
	says := func(text string) bool { return strings.Contains(answer.Error(), text) }
	switch {
	case errors.Is(answer, errNotTried):
		return c.untriedRules(ctx, c.removalOf(r), "the eviction of pod "+nameOf(r))
	case answer == nil, kube.RefusedByPDB(answer):
		return nil // the rehearsals judge the PDBs
	case isRefusedByAssent(answer): // the policies judge that
		return c.hiddenRules(ctx, c.removalOf(r), "the eviction of pod "+nameOf(r))
	case apierrors.IsNotFound(answer) && !kube.RefusedByAdmission(answer):
		return nil // the pod is gone
	case says("ValidatingAdmissionPolicy '"):
		return []finding{blockingFinding("The drain cannot evict pod %s: %.400s. Exempt the pod from that policy.", nameOf(r), answer)}
	case says(`webhook "strimzi-drain-cleaner.strimzi.io" denied`):
		// The Drain Cleaner only annotates the pod, and the Cluster Operator restarts it.
		f := noteFinding("Strimzi's Drain Cleaner denies the eviction of pod %s, and has the pod moved. maintain repeats the drain; kubectl drain alone may fail.", nameOf(r))
		return append(c.checkOperator(strimziOperator, r), f)
	}
	return []finding{unknownFinding("The eviction of pod %s is refused now: %.400s. Unless something then moves the pod, its node is left out at the deadline.", nameOf(r), answer)}
}

func isRefusedByAssent(answer error) bool {
	return strings.Contains(answer.Error(), `.assent.dev" denied`) || strings.Contains(answer.Error(), "ValidatingAdmissionPolicy 'assent-")
}

// hiddenRules returns a finding for each validating webhook of a dry run that Assent has refused. The API server calls those side by side,
// and returns only one refusal.
func (c *checker) hiddenRules(ctx context.Context, r admissionRequest, step string) (findings []finding) {
	for _, rule := range c.rulesFor(ctx, r) {
		if !rule.mutates && strings.HasPrefix(rule.name, "webhook ") {
			findings = append(findings, unknownFinding("The %s may refuse %s. Assent's own refusal of the dry run hides its answer. Try it with one pod.", rule.name, step))
		}
	}
	return findings
}

// checkDeletions returns the pods that admission may keep Terminating, or keep from becoming Ready. An eviction only marks a pod.
// The kubelet then writes its status and deletes it, and those requests pass admission too.
func (c *checker) checkDeletions(ctx context.Context, pods []*resident) (findings []finding) {
	for _, r := range pods {
		status := admissionRequest{operation: admissionv1.Update, resource: "pods/status", namespace: r.Namespace, labels: r.Labels}
		for _, rule := range c.rulesFor(ctx, status) {
			findings = append(findings, unknownFinding("The %s may refuse the status that the kubelet writes for pod %s. Try it with one pod.", rule.name, nameOf(r)).about(r.node, r))
		}
	}
	pods = slices.DeleteFunc(slices.Clone(pods), func(r *resident) bool { return len(c.rulesFor(ctx, deletionOf(r))) == 0 })
	answers := make([]error, len(pods))
	workqueue.ParallelizeUntil(ctx, dryRunsAtOnce, len(pods), func(i int) { answers[i] = c.tryRemoval(ctx, pods[i], deletionOf(pods[i])) })
	for i, r := range pods {
		findings = append(findings, findingsFor(pods[i:i+1], c.judgeDeletion(ctx, r, answers[i])...)...)
	}
	return findings
}

// judgeDeletion finds no refusal certain, since the kubelet is another user.
func (c *checker) judgeDeletion(ctx context.Context, r *resident, answer error) []finding {
	step := "the kubelet's deletion of pod " + nameOf(r)
	switch {
	case errors.Is(answer, errNotTried):
		return c.untriedRules(ctx, deletionOf(r), step)
	case answer == nil, apierrors.IsNotFound(answer) && !kube.RefusedByAdmission(answer):
		return c.rulesAboutUser(ctx, deletionOf(r), step)
	case isRefusedByAssent(answer):
		return c.hiddenRules(ctx, deletionOf(r), step)
	}
	return []finding{unknownFinding("Pod %s may stay Terminating, since its deletion is refused: %.400s. Exempt the kubelets from that rule.", nameOf(r), answer)}
}
