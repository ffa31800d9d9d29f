package maintain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	resourcehelper "k8s.io/component-helpers/resource"
	podsecurity "k8s.io/pod-security-admission/api"
	securitypolicy "k8s.io/pod-security-admission/policy"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/kube"
)

func creationOf(pod *corev1.Pod) admissionRequest {
	return admissionRequest{operation: admissionv1.Create, resource: "pods", namespace: pod.Namespace, labels: pod.Labels}
}

// tryCreation makes the dry run of the group's successor. If that comes from a template, it replaces it with the admitted pod.
func (c *checker) tryCreation(ctx context.Context, g *replicaGroup) error {
	pod := g.successor.DeepCopy()
	create := func(ctx context.Context) error { return c.server.Create(ctx, pod, client.DryRunAll) }
	answer := c.tryDryRun(ctx, "pods", pod.Namespace, create)
	if !g.isFromTemplate {
		return answer
	}
	g.isAdmitted = answer == nil
	if apierrors.IsAlreadyExists(answer) { // only a pod with a free name is returned
		pod.GenerateName = pod.Name + "-"
		pod.Name = ""
		g.isAdmitted = c.tryDryRun(ctx, "pods", pod.Namespace, create) == nil
	}
	if g.isAdmitted {
		g.successor = pod
	}
	return answer
}

// refusedSuccessor returns the finding for a successor that cannot be created.
func refusedSuccessor(g *replicaGroup, why string) finding {
	return blockingFinding("A pod of %s cannot be created again: %.400s. Correct that, or the pod's template.", ownerOf(g.pods[0]), why)
}

// checkCreation judges the answer to the dry run of the group's successor. If there was none, it reads what admission would.
func (c *checker) checkCreation(ctx context.Context, g *replicaGroup, answer error) []finding {
	step := "the successors of " + ownerOf(g.pods[0])
	switch {
	case errors.Is(answer, errNotTried):
		refusals := slices.Concat(c.checkPodSecurity(ctx, g), c.checkLimits(ctx, g), c.checkReferences(ctx, g, admissionReferences(g.successor)))
		return append(c.untriedRules(ctx, creationOf(g.successor), step), c.unlessMutated(ctx, g, refusals)...)
	case apierrors.HasStatusCause(answer, corev1.NamespaceTerminatingCause):
		return nil // nobody wants the pods of a deleted namespace
	case answer == nil, apierrors.IsAlreadyExists(answer): // the name is checked after admission
		findings := append(c.rulesAboutUser(ctx, creationOf(g.successor), step), c.checkMutations(ctx, g)...)
		if len(growthOf(g.pods[0], g.successor)) > 0 { // the dry run has tried only one of the larger pods
			findings = append(findings, c.checkLimits(ctx, g)...)
		}
		return findings
	case apierrors.IsForbidden(answer) && c.namesResourceQuota(ctx, g.successor.Namespace, answer):
		// Quotas come last in admission, and the dry run has counted the old pod too.
		refusals := c.unlessMutated(ctx, g, c.checkLimits(ctx, g))
		return slices.Concat(refusals, c.rulesAboutUser(ctx, creationOf(g.successor), step), c.checkMutations(ctx, g))
	}
	f := refusedSuccessor(g, answer.Error())
	isByRule := kube.RefusedByAdmission(answer) || apierrors.IsInvalid(answer)
	mayAdmitController := slices.ContainsFunc(c.rulesFor(ctx, creationOf(g.successor)), func(rule admissionRule) bool {
		_, name, _ := strings.Cut(rule.name, " ")
		return rule.readsUser && strings.Contains(answer.Error(), name)
	})
	isCertain := (isByRule && g.isFromTemplate && !mayAdmitController) || (!isByRule && apierrors.IsForbidden(answer))
	if !isCertain || strings.Contains(answer.Error(), exceededQuota) { // a quota of another kind has counted the old pod too
		f = unknownFinding("The dry run of a successor for %s has failed: %.400s. See whether its controller can create one.", ownerOf(g.pods[0]), answer)
	}
	return []finding{f}
}

const exceededQuota = "exceeded quota: "

// namesResourceQuota reports whether the answer is about an exceeded ResourceQuota of the namespace. OpenShift has those words for other quotas too.
func (c *checker) namesResourceQuota(ctx context.Context, namespace string, answer error) bool {
	_, details, isQuota := strings.Cut(answer.Error(), exceededQuota)
	if !isQuota {
		return false
	}
	name, _, _ := strings.Cut(details, ",")
	quotas, _ := c.objects.need(ctx, "ResourceQuotas", &corev1.ResourceQuotaList{}, namespace)
	return quotas.byName[client.ObjectKey{Namespace: namespace, Name: name}] != nil
}

// checkMutations returns a finding if a rule may change a template's pod, and the dry run has not returned that pod.
func (c *checker) checkMutations(ctx context.Context, g *replicaGroup) []finding {
	rules := c.rulesFor(ctx, creationOf(g.successor))
	at := slices.IndexFunc(rules, func(rule admissionRule) bool { return rule.mutates })
	if at < 0 || g.isAdmitted || !g.isFromTemplate {
		return nil
	}
	return []finding{unknownFinding("The %s may change the successors of %s, and no dry run has shown how. Try it with one pod.", rules[at].name, ownerOf(g.pods[0]))}
}

// unlessMutated makes the findings unknown if they are about a successor that admission may still change, as by adding requests.
func (c *checker) unlessMutated(ctx context.Context, g *replicaGroup, findings []finding) []finding {
	if g.isAdmitted || c.protectsLastPods || len(findings) == 0 {
		return findings
	}
	mayMutate := slices.ContainsFunc(c.admissionRules(ctx).unread, func(kind string) bool { return strings.HasPrefix(kind, "Mutating") })
	if mayMutate || slices.ContainsFunc(c.rulesFor(ctx, creationOf(g.successor)), func(rule admissionRule) bool { return rule.mutates }) {
		return allAsUnknown(findings)
	}
	return findings
}

// admissionReferences returns the objects without which admission refuses the pod.
func admissionReferences(pod *corev1.Pod) (references []reference) {
	if name := pod.Spec.ServiceAccountName; name != "" && name != "default" { // Kubernetes recreates that one
		references = append(references, reference{kind: corev1.SchemeGroupVersion.WithKind("ServiceAccount"), namespace: pod.Namespace, name: name})
	}
	if name := pod.Spec.PriorityClassName; name != "" && !strings.HasPrefix(name, "system-") { // those cannot be deleted
		references = append(references, reference{kind: schedulingv1.SchemeGroupVersion.WithKind("PriorityClass"), name: name})
	}
	if name := pod.Spec.RuntimeClassName; name != nil {
		references = append(references, reference{kind: nodev1.SchemeGroupVersion.WithKind("RuntimeClass"), name: *name})
	}
	return references
}

var podSecurityEvaluator = sync.OnceValues(func() (securitypolicy.Evaluator, error) {
	return securitypolicy.NewEvaluator(securitypolicy.DefaultChecks(), nil)
})

// checkPodSecurity applies the level that the labels of the successor's namespace enforce.
func (c *checker) checkPodSecurity(ctx context.Context, g *replicaGroup) []finding {
	namespace, _ := c.namespaceLabels(ctx, g.successor.Namespace)
	privileged := podsecurity.LevelVersion{Level: podsecurity.LevelPrivileged, Version: podsecurity.LatestVersion()}
	levels, _ := podsecurity.PolicyToEvaluate(namespace, podsecurity.Policy{Enforce: privileged}) // it returns the strictest level for a bad label
	evaluator, err := podSecurityEvaluator()
	if err != nil {
		return []finding{unknownFinding("Pod Security is not checked: %v.", err)}
	}
	result := securitypolicy.AggregateCheckResults(evaluator.EvaluatePod(levels.Enforce, &g.successor.ObjectMeta, &g.successor.Spec))
	if result.Allowed {
		return nil
	}
	return []finding{refusedSuccessor(g, fmt.Sprintf("it violates the Pod Security level %s: %s", levels.Enforce.Level, result.ForbiddenReason()))}
}

// checkLimits applies the LimitRanges and then the ResourceQuotas of the successor's namespace.
func (c *checker) checkLimits(ctx context.Context, g *replicaGroup) (findings []finding) {
	namespace := g.successor.Namespace
	ranges, _ := c.objects.need(ctx, "LimitRanges", &corev1.LimitRangeList{}, namespace)
	quotas, _ := c.objects.need(ctx, "ResourceQuotas", &corev1.ResourceQuotaList{}, namespace)
	pod := c.withDefaultResources(ctx, g.successor)
	for _, o := range ranges.byNamespace[namespace] {
		if name := outOfRange(o.(*corev1.LimitRange), pod); name != "" {
			findings = append(findings, refusedSuccessor(g, fmt.Sprintf("its %s is outside LimitRange %s", name, o.GetName())))
		}
	}
	for _, o := range quotas.byNamespace[namespace] {
		quota := o.(*corev1.ResourceQuota)
		why := ""
		for _, old := range g.pods {
			why = cmp.Or(why, chargeQuota(quota, old, pod))
		}
		switch {
		case why == "":
		case len(quota.Spec.Scopes) > 0 || quota.Spec.ScopeSelector != nil:
			findings = append(findings, unknownFinding("A pod of %s cannot be created again if it is in the scope of a quota: %s. Check that quota.", ownerOf(g.pods[0]), why))
		default:
			findings = append(findings, refusedSuccessor(g, why))
		}
	}
	return findings
}

// withDefaultResources returns a copy of the pod with the requests and limits that the API server and the LimitRanges add.
func (c *checker) withDefaultResources(ctx context.Context, pod *corev1.Pod) *corev1.Pod {
	ranges, _ := c.objects.need(ctx, "LimitRanges", &corev1.LimitRangeList{}, pod.Namespace)
	pod = withDefaultRequests(pod)
	for _, o := range ranges.byNamespace[pod.Namespace] {
		applyDefaults(o.(*corev1.LimitRange), pod)
	}
	return pod
}

func applyDefaults(limits *corev1.LimitRange, pod *corev1.Pod) {
	for _, item := range limits.Spec.Limits {
		if item.Type != corev1.LimitTypeContainer {
			continue
		}
		for _, container := range containersOf(pod) {
			container.Resources.Limits = withDefaults(container.Resources.Limits, item.Default)
			container.Resources.Requests = withDefaults(container.Resources.Requests, item.DefaultRequest)
		}
	}
}

// outOfRange returns a resource for which the LimitRange refuses the pod, or "".
func outOfRange(limits *corev1.LimitRange, pod *corev1.Pod) corev1.ResourceName {
	for _, item := range limits.Spec.Limits {
		var all []corev1.ResourceRequirements
		switch item.Type {
		case corev1.LimitTypePod:
			all = append(all, totalsOf(pod))
		case corev1.LimitTypeContainer:
			for _, container := range containersOf(pod) {
				all = append(all, container.Resources)
			}
		}
		for _, one := range all {
			if name := violationOf(item, one); name != "" {
				return name
			}
		}
	}
	return ""
}

// violationOf follows Kubernetes' plugin LimitRanger: a minimum needs a request, a maximum needs a limit, and a ratio needs both.
func violationOf(item corev1.LimitRangeItem, r corev1.ResourceRequirements) corev1.ResourceName {
	for _, name := range slices.Sorted(maps.Keys(withDefaults(withDefaults(item.Min, item.Max), withDefaults(item.MaxLimitRequestRatio, item.Default)))) {
		request := r.Requests[name]
		limit, hasLimit := r.Limits[name]
		maximum, hasMaximum := item.Max[name]
		ratio, hasRatio := item.MaxLimitRequestRatio[name]
		isTooSmall := request.Cmp(item.Min[name]) < 0 || (hasLimit && limit.Cmp(request) < 0)
		isTooLarge := hasMaximum && (!hasLimit || limit.Cmp(maximum) > 0)
		isTooFarApart := hasRatio && (!hasLimit || limit.AsApproximateFloat64() > ratio.AsApproximateFloat64()*request.AsApproximateFloat64())
		if isTooSmall || isTooLarge || isTooFarApart {
			return name
		}
	}
	return ""
}

func totalsOf(pod *corev1.Pod) corev1.ResourceRequirements {
	options := resourcehelper.PodResourcesOptions{}
	return corev1.ResourceRequirements{Requests: resourcehelper.PodRequests(pod, options), Limits: resourcehelper.PodLimits(pod, options)}
}

// quotaUsage returns the amounts under the names that Kubernetes' page "Resource Quotas" gives them.
func quotaUsage(r corev1.ResourceRequirements) corev1.ResourceList {
	one := *resource.NewQuantity(1, resource.DecimalSI)
	usage := corev1.ResourceList{corev1.ResourcePods: one, "count/pods": one}
	for name, amount := range r.Requests {
		usage[name] = amount
		usage["requests."+name] = amount
	}
	for name, amount := range r.Limits {
		usage["limits."+name] = amount
	}
	return usage
}

// mandatoryUnderQuota are the amounts that each container must state if a quota has them.
var mandatoryUnderQuota = []corev1.ResourceName{
	corev1.ResourceCPU, corev1.ResourceMemory, corev1.ResourceRequestsCPU, corev1.ResourceRequestsMemory, corev1.ResourceLimitsCPU, corev1.ResourceLimitsMemory,
}

// growthOf returns how much more of a quota the successor needs than the old pod.
func growthOf(old *resident, successor *corev1.Pod) corev1.ResourceList {
	growth := quotaUsage(totalsOf(successor))
	freed := quotaUsage(totalsOf(old.Pod))
	for name, amount := range growth {
		amount = amount.DeepCopy() // two names share it
		amount.Sub(freed[name])
		growth[name] = amount
	}
	maps.DeleteFunc(growth, func(_ corev1.ResourceName, amount resource.Quantity) bool { return amount.Sign() <= 0 })
	return growth
}

// chargeQuota returns why the quota refuses the successor once the old pod is gone, or "". If it does not, it adds the successor's
// growth to the quota's usage, for the pods that move later.
func chargeQuota(quota *corev1.ResourceQuota, old *resident, successor *corev1.Pod) string {
	freed := quotaUsage(totalsOf(old.Pod))
	needed := quotaUsage(totalsOf(successor))
	for _, name := range slices.Sorted(maps.Keys(quota.Status.Hard)) {
		lacksIt := func(c *corev1.Container) bool {
			_, has := quotaUsage(c.Resources)[name]
			return !has
		}
		if slices.Contains(mandatoryUnderQuota, name) && successor.Spec.Resources == nil && slices.ContainsFunc(containersOf(successor), lacksIt) {
			return fmt.Sprintf("ResourceQuota %s requires %s of each container", quota.Name, name)
		}
		amount := needed[name]
		if amount.IsZero() {
			continue
		}
		used := quota.Status.Used[name].DeepCopy()
		// A template that is unchanged and needs less lacks an injected sidecar.
		if old.hasNewTemplate || amount.Cmp(freed[name]) > 0 {
			used.Add(amount)
			used.Sub(freed[name])
		}
		if hard := quota.Status.Hard[name]; used.Cmp(hard) > 0 {
			return fmt.Sprintf("ResourceQuota %s allows %s of %s, and %s would be used", quota.Name, &hard, name, &used)
		}
	}
	for name, more := range growthOf(old, successor) {
		if used, isLimited := quota.Status.Used[name]; isLimited {
			used.Add(more)
			quota.Status.Used[name] = used
		}
	}
	return ""
}
