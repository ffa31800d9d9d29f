package maintain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

// checked is a cluster with the ReplicaSet web, whose only pod is on a1. Its template is that pod.
type checked struct {
	*surveyed
	pod       *corev1.Pod
	namespace *corev1.Namespace
	objects   []client.Object
	replicas  int32
	// These are the answers to dry runs.
	creation, eviction, deletion, binding, cordon error
	// mutate is what admission does to a pod.
	mutate func(*corev1.PodSpec)
	// forbidden is a kind that the user may not list.
	forbidden string
}

func newChecked() *checked {
	c := &checked{surveyed: surveyedNodes("a1 b1"), namespace: &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop"}}}
	c.pod = &c.addPods("web", 1, "a1")[0]
	c.creation = apierrors.NewForbidden(corev1.Resource("pods"), "", errors.New(`User "ann" cannot create resource "pods" in API group ""`))
	c.eviction = apierrors.NewForbidden(corev1.Resource("pods"), "", errors.New(`User "ann" cannot create resource "pods/eviction" in API group ""`))
	return c
}

func inShop(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: "shop", Name: name} }

func withEventIndexes(b *fake.ClientBuilder) *fake.ClientBuilder {
	noEvents := func(client.Object) []string { return nil }
	return b.WithIndex(&corev1.Event{}, "reason", noEvents).WithIndex(&corev1.Event{}, "involvedObject.uid", noEvents)
}

func (c *checked) client() client.Client {
	set := &appsv1.ReplicaSet{ObjectMeta: inShop("web")}
	set.Spec.Replicas = &c.replicas
	set.Spec.Template = corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: c.pod.Labels}, Spec: c.pod.Spec}
	return withEventIndexes(fake.NewClientBuilder()).WithReturnManagedFields().WithObjects(append(c.objects, c.namespace, set)...).WithInterceptorFuncs(interceptor.Funcs{
		Create: func(_ context.Context, _ client.WithWatch, pod client.Object, _ ...client.CreateOption) error {
			if c.mutate != nil && c.creation == nil {
				c.mutate(&pod.(*corev1.Pod).Spec)
			}
			return c.creation
		},
		Delete: func(context.Context, client.WithWatch, client.Object, ...client.DeleteOption) error {
			return c.deletion
		},
		SubResourceCreate: func(_ context.Context, _ client.Client, subresource string, _, _ client.Object, _ ...client.SubResourceCreateOption) error {
			return map[string]error{"eviction": c.eviction, "binding": c.binding}[subresource]
		},
		Patch: func(context.Context, client.WithWatch, client.Object, client.Patch, ...client.PatchOption) error {
			return c.cordon
		},
		List: func(ctx context.Context, from client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
			if kind, err := from.GroupVersionKindFor(list); err == nil && kind.Kind == c.forbidden+"List" {
				return apierrors.NewForbidden(corev1.Resource(""), "", errors.New("no rights"))
			}
			return from.List(ctx, list, options...)
		},
	}).Build()
}

func (c *checked) addQuota(name corev1.ResourceName, hard, used string) *corev1.ResourceQuota {
	quota := &corev1.ResourceQuota{ObjectMeta: inShop("limit"), Status: corev1.ResourceQuotaStatus{
		Hard: corev1.ResourceList{name: resource.MustParse(hard)}, Used: corev1.ResourceList{name: resource.MustParse(used)},
	}}
	c.objects = append(c.objects, quota)
	return quota
}

func creationsOf(resource string) admissionv1.RuleWithOperations {
	return admissionv1.RuleWithOperations{
		Operations: []admissionv1.OperationType{admissionv1.Create}, Rule: admissionv1.Rule{APIGroups: []string{""}, Resources: []string{resource}},
	}
}

func (c *checked) addWebhook(name, resource string) *admissionv1.ValidatingWebhook {
	webhooks := []admissionv1.ValidatingWebhook{{Name: name, Rules: []admissionv1.RuleWithOperations{creationsOf(resource)}}}
	c.objects = append(c.objects, &admissionv1.ValidatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: name}, Webhooks: webhooks})
	return &webhooks[0]
}

func (c *checked) addDenyingPolicy(resource, expression string) {
	named := metav1.ObjectMeta{Name: "strict"}
	policy := &admissionv1.ValidatingAdmissionPolicy{ObjectMeta: named}
	policy.Spec.MatchConstraints = &admissionv1.MatchResources{ResourceRules: []admissionv1.NamedRuleWithOperations{{RuleWithOperations: creationsOf(resource)}}}
	policy.Spec.Validations = []admissionv1.Validation{{Expression: expression}}
	binding := &admissionv1.ValidatingAdmissionPolicyBinding{ObjectMeta: named}
	binding.Spec.PolicyName = "strict"
	binding.Spec.ValidationActions = []admissionv1.ValidationAction{admissionv1.Deny}
	c.objects = append(c.objects, policy, binding)
	c.creation = nil
	c.eviction = errors.New("ValidatingAdmissionPolicy 'strict' with binding 'strict' denied request")
	if resource == "pods" {
		c.creation = c.eviction
	}
}

// serveOwnWebhook makes web the server of a webhook on all pods.
func (c *checked) serveOwnWebhook() *admissionv1.ValidatingWebhook {
	c.creation = nil
	c.objects = append(c.objects, &corev1.Service{ObjectMeta: inShop("web"), Spec: corev1.ServiceSpec{Selector: c.pod.Labels}})
	webhook := c.addWebhook("web.example.com", "pods")
	webhook.ClientConfig.Service = &admissionv1.ServiceReference{Namespace: "shop", Name: "web"}
	return webhook
}

// withNewTemplate makes web a StatefulSet, and returns its template, which no pod has yet.
func (c *checked) withNewTemplate(cpus int64) *appsv1.StatefulSet {
	c.pod.OwnerReferences[0].Kind = "StatefulSet"
	c.statefulSets = []appsv1.StatefulSet{{ObjectMeta: metav1.ObjectMeta{UID: "web"}, Status: appsv1.StatefulSetStatus{UpdateRevision: "new"}}}
	c.statefulSets[0].Spec.Template.Spec.Containers = []corev1.Container{{Resources: requestingCPUs(cpus)}}
	return &c.statefulSets[0]
}

func (c *checked) useConfigMap(key string) {
	ref := &corev1.ConfigMapKeySelector{LocalObjectReference: corev1.LocalObjectReference{Name: "settings"}, Key: key}
	c.pod.Spec.Containers[0].Env = []corev1.EnvVar{{ValueFrom: &corev1.EnvVarSource{ConfigMapKeyRef: ref}}}
	c.objects = append(c.objects, &corev1.ConfigMap{ObjectMeta: inShop("settings"), Data: map[string]string{"port": "80"}})
}

func (c *checked) useSecret(name string) {
	c.pod.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: name}}}}
	c.objects = append(c.objects, &corev1.Secret{ObjectMeta: inShop("login")})
}

func (c *checked) useKeyOfSecret(key string) {
	c.useSecret("login")
	c.pod.Spec.Volumes[0].Secret.Items = []corev1.KeyToPath{{Key: key}}
	c.objects[0].SetManagedFields([]metav1.ManagedFieldsEntry{{
		Manager: "helm", Operation: metav1.ManagedFieldsOperationUpdate, APIVersion: "v1",
		FieldsType: "FieldsV1", FieldsV1: metav1.NewFieldsV1(`{"f:data":{".":{},"f:password":{}},"f:type":{}}`),
	}})
}

type checkCase struct {
	change func(*checked)
	want   Verdict
	says   string
}

func requireChecks(t *testing.T, cases map[string]checkCase) {
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			c := newChecked()
			test.change(c)
			u := &Upgrade{Client: c.client(), Deadline: time.Hour}
			u.DryRuns = u.Client
			findings, err := u.newChecker(c.survey(t)).checkNodes(t.Context(), []string{"a1"})
			require.NoError(t, err)
			require.Equal(t, test.want, verdictOf(findings), findings)
			require.Contains(t, fmt.Sprint(findings), test.says)
		})
	}
}

func TestCheckCreation(t *testing.T) {
	overQuota := func(hard string) func(*checked) {
		return func(c *checked) {
			c.creation = apierrors.NewForbidden(corev1.Resource("pods"), "", errors.New("exceeded quota: limit, requested: pods=1"))
			c.addQuota("pods", hard, "3")
		}
	}
	// growing gives two pods a template with 2 CPUs each, where they have 1.
	growing := func(hard string, creation error) func(*checked) {
		return func(c *checked) {
			c.addPods("web", 1, "a1")[0].Name = "web-1"
			c.pod = &c.Pods[0]
			c.withNewTemplate(2)
			c.Pods[1].OwnerReferences = c.pod.OwnerReferences
			c.addQuota("requests.cpu", hard, "2")
			c.creation = creation
		}
	}
	enforce := func(level string) func(*checked) {
		return func(c *checked) { c.namespace.Labels = map[string]string{"pod-security.kubernetes.io/enforce": level} }
	}
	requireChecks(t, map[string]checkCase{
		"a plain pod":   {func(*checked) {}, Ends, ""},
		"a later quota": {func(c *checked) { c.addQuota("requests.memory", "1Gi", "0") }, Blocks, "requires requests.memory"},
		"a later quota, and a mutating webhook": {func(c *checked) {
			c.addQuota("requests.memory", "1Gi", "0")
			webhooks := []admissionv1.MutatingWebhook{{Name: "a.example.com", Rules: []admissionv1.RuleWithOperations{creationsOf("pods")}}}
			c.objects = append(c.objects, &admissionv1.MutatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: "defaults"}, Webhooks: webhooks})
		}, Unknown, "requires requests.memory"},
		"a later quota, and unread webhooks": {func(c *checked) {
			c.addQuota("requests.memory", "1Gi", "0")
			c.forbidden = "MutatingWebhookConfiguration"
		}, Unknown, "requires requests.memory"},
		"a quota with a scope": {func(c *checked) {
			c.addQuota("memory", "1Gi", "0").Spec.Scopes = []corev1.ResourceQuotaScope{"Terminating"}
		}, Unknown, "scope"},
		"a quota that the pod fills":        {overQuota("3"), Ends, ""},
		"a quota that was lowered":          {overQuota("2"), Blocks, "allows 2 of pods"},
		"a quota for all larger successors": {growing("4", nil), Ends, ""},
		"a quota for one larger successor":  {growing("3", errNotTried), Blocks, "allows 3 of requests.cpu"},
		"the same after a dry run":          {growing("3", nil), Blocks, "allows 3 of requests.cpu"},
		"a quota of another kind": {func(c *checked) {
			c.creation = apierrors.NewForbidden(corev1.Resource("pods"), "", errors.New("exceeded quota: team, requested: pods=1"))
		}, Unknown, "exceeded quota: team"},
		"a refused successor of an unready pod": {func(c *checked) {
			makeUnready(c.pod)
			c.addQuota("requests.memory", "1Gi", "0")
		}, Unknown, "requires requests.memory"},
		"Pod Security that it passes": {enforce("baseline"), Ends, ""},
		"later Pod Security":          {enforce("restricted"), Blocks, "level restricted"},
		"a deleted PriorityClass":     {func(c *checked) { c.pod.Spec.PriorityClassName = "high" }, Blocks, "PriorityClass high does not exist"},
		"a LimitRange that serves the quota": {func(c *checked) {
			c.addQuota("requests.memory", "1Gi", "0")
			c.Nodes[0].Status.Allocatable["memory"] = resource.MustParse("1Gi")
			item := corev1.LimitRangeItem{Type: corev1.LimitTypeContainer, DefaultRequest: corev1.ResourceList{"memory": resource.MustParse("1Mi")}}
			c.objects = append(c.objects, &corev1.LimitRange{ObjectMeta: inShop("small"), Spec: corev1.LimitRangeSpec{Limits: []corev1.LimitRangeItem{item}}})
		}, Ends, ""},
		"a webhook without a dry run":  {func(c *checked) { c.addWebhook("a.example.com", "*") }, Unknown, "webhook a.example.com may refuse"},
		"a webhook for other pods":     {func(c *checked) { c.addWebhook("a.example.com", "pods").ObjectSelector = selectingApp("db") }, Ends, ""},
		"a webhook for other kinds":    {func(c *checked) { c.addWebhook("a.example.com", "configmaps") }, Ends, ""},
		"Assent's own webhook":         {func(c *checked) { c.addWebhook("successors.assent.dev", "pods/*") }, Ends, ""},
		"webhooks that cannot be read": {func(c *checked) { c.forbidden = "MutatingWebhookConfiguration" }, Unknown, "may not list MutatingWebhookConfigurations"},
		"a policy":                     {func(c *checked) { c.addDenyingPolicy("pods", "false") }, Blocks, "'strict'"},
		"a policy about the user":      {func(c *checked) { c.addDenyingPolicy("pods", "request.userInfo.username != 'ann'") }, Unknown, "'strict'"},
		"a policy that admits the user": {func(c *checked) {
			c.addDenyingPolicy("pods", "request.userInfo.username == 'ann'")
			c.creation = nil
		}, Unknown, "looks at who asks"},
		"a policy that admits the pod": {func(c *checked) {
			c.addDenyingPolicy("pods", "true")
			c.creation = nil
		}, Ends, ""},
		"the only server of a webhook": {func(c *checked) { c.serveOwnWebhook() }, Blocks, "Only pod shop/web-0 serves the webhook web.example.com"},
		"a webhook that may fail":      {func(c *checked) { c.serveOwnWebhook().FailurePolicy = new(admissionv1.Ignore) }, Ends, ""},
		"a webhook with two servers": {func(c *checked) {
			c.serveOwnWebhook()
			c.addPods("web", 1, "b1")
		}, Ends, ""},
	})
}

func TestWebhookServersThatMayMeet(t *testing.T) {
	apart := &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{TopologyKey: corev1.LabelHostname, LabelSelector: selectingApp("web")}}}
	for name, test := range map[string]checkCase{
		"free to move": {change: func(*checked) {}, want: Unknown},
		"with a PDB":   {change: func(c *checked) { c.addPDB("web", 2, 1) }, want: Ends},
		"kept apart": {change: func(c *checked) {
			eachOf(c.Pods, func(pod *corev1.Pod) { pod.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: apart} })
		}, want: Ends},
	} {
		t.Run(name, func(t *testing.T) {
			c := newChecked()
			c.serveOwnWebhook()
			c.addPods("web", 1, "b1")[0].Name = "web-1"
			test.change(c)
			u := &Upgrade{Client: c.client()}
			u.DryRuns = u.Client
			findings, err := u.newChecker(c.survey(t)).checkNodes(t.Context(), []string{"a1", "b1"})
			require.NoError(t, err)
			require.Equal(t, test.want, verdictOf(findings), findings)
		})
	}
}

func TestCheckEviction(t *testing.T) {
	denied := func(webhook string) func(*checked) {
		return func(c *checked) {
			c.addWebhook(webhook, "pods/eviction")
			c.eviction = fmt.Errorf("admission webhook %q denied the request", webhook)
		}
	}
	requireChecks(t, map[string]checkCase{
		"a policy":  {func(c *checked) { c.addDenyingPolicy("pods/eviction", "false") }, Blocks, "cannot evict pod shop/web-0"},
		"a webhook": {denied("virt.example.com"), Unknown, "virt.example.com"},
		"the Drain Cleaner": {func(c *checked) {
			denied("strimzi-drain-cleaner.strimzi.io")(c)
			c.addOperator(strimziOperator, "b1")
		}, Ends, "has the pod moved"},
		"the Drain Cleaner alone":     {denied("strimzi-drain-cleaner.strimzi.io"), Unknown, "no Ready pod of it"},
		"a webhook without a dry run": {func(c *checked) { c.addWebhook("a.example.com", "pods/eviction") }, Unknown, "may refuse the eviction"},
		"a long grace period":         {func(c *checked) { c.pod.Spec.TerminationGracePeriodSeconds = new(int64(7200)) }, Unknown, "Raise --deadline"},
	})
}

func TestCheckBinding(t *testing.T) {
	answering := func(expression string, answer error) func(*checked) {
		return func(c *checked) {
			c.addDenyingPolicy("pods/binding", expression)
			c.binding = answer
		}
	}
	admitted := apierrors.NewConflict(corev1.Resource("pods/binding"), "web-0", errors.New(`pod web-0 is already assigned to node "a1"`))
	requireChecks(t, map[string]checkCase{
		"admitted":              {answering("true", admitted), Ends, ""},
		"admitted for the user": {answering("request.userInfo.username == 'ann'", admitted), Unknown, "looks at who asks"},
		"denied":                {answering("false", errors.New("ValidatingAdmissionPolicy 'strict' with binding 'strict' denied request")), Unknown, "'strict'"},
		"without a dry run":     {answering("true", errNotTried), Unknown, "create pods/binding"},
	})
}

func TestCheckCordon(t *testing.T) {
	answering := func(answer error, change func(*admissionv1.ValidatingWebhook)) func(*checked) {
		return func(c *checked) {
			webhook := c.addWebhook("a.example.com", "nodes")
			webhook.Rules[0].Operations[0] = admissionv1.Update
			webhook.NamespaceSelector = selectingApp("db")
			change(webhook)
			c.cordon = answer
		}
	}
	asItIs := func(*admissionv1.ValidatingWebhook) {}
	requireChecks(t, map[string]checkCase{
		"admitted":            {answering(nil, asItIs), Ends, ""},
		"denied":              {answering(errors.New(`admission webhook "a.example.com" denied the request`), asItIs), Blocks, "cannot cordon node a1"},
		"no answer":           {answering(errors.New(`failed calling webhook "a.example.com"`), asItIs), Unknown, "a.example.com"},
		"without a dry run":   {answering(errNotTried, asItIs), Unknown, "patch nodes"},
		"for other nodes":     {answering(errNotTried, func(w *admissionv1.ValidatingWebhook) { w.ObjectSelector = selectingApp("db") }), Ends, ""},
		"for namespaces only": {answering(errNotTried, func(w *admissionv1.ValidatingWebhook) { w.Rules[0].Scope = new(admissionv1.NamespacedScope) }), Ends, ""},
		"Assent's own":        {answering(errNotTried, func(w *admissionv1.ValidatingWebhook) { w.Name = "nodes.assent.dev" }), Ends, ""},
	})
}

func TestCheckStart(t *testing.T) {
	listOn := func(c *checked, nodes int) {
		for i := range nodes {
			c.Nodes[i].Status.Images = []corev1.ContainerImage{{Names: []string{"docker.io/shop/web:1"}}}
		}
	}
	loadedOn := func(nodes int, policy corev1.PullPolicy, replaces bool) func(*checked) {
		return func(c *checked) {
			c.replaces = replaces
			c.pod.Spec.Containers[0].Image = "shop/web:1"
			c.pod.Spec.Containers[0].ImagePullPolicy = policy
			c.pod.Status.ContainerStatuses = []corev1.ContainerStatus{{ImageID: "sha256:0a"}}
			listOn(c, nodes)
		}
	}
	failToStart := func(pod *corev1.Pod, reason string) {
		waiting := corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}
		pod.Status = corev1.PodStatus{Phase: corev1.PodPending, ContainerStatuses: []corev1.ContainerStatus{{State: waiting}}}
	}
	failingPull := func(image, message string, changes ...func(*checked)) func(*checked) {
		return func(c *checked) {
			c.pod.Spec.Containers[0].Image = "web:1"
			other := &c.addPods("other", 1, "b1")[0]
			other.Spec.Containers[0].Image = image
			failToStart(other, "ImagePullBackOff")
			other.Status.ContainerStatuses[0].State.Waiting.Message = message
			c.pod = &c.Pods[0]
			for _, change := range changes {
				change(c)
			}
		}
	}
	cached := func(c *checked) { listOn(c, 2) }
	always := func(c *checked) { c.pod.Spec.Containers[0].ImagePullPolicy = corev1.PullAlways }
	ofDaemonSet := func(c *checked) { c.pod.OwnerReferences[0].Kind = "DaemonSet" }
	oneLogin := func(c *checked) {
		c.useSecret("login")
		eachOf(c.Pods, func(pod *corev1.Pod) { pod.Spec.ImagePullSecrets = []corev1.LocalObjectReference{{Name: "login"}} })
	}
	// ofAccount gives the pod a pull secret that its template lacks.
	ofAccount := func(creation error) func(*checked) {
		return func(c *checked) {
			c.withNewTemplate(1)
			c.pod.Spec.ImagePullSecrets = []corev1.LocalObjectReference{{Name: "old"}}
			c.creation = creation
		}
	}
	selecting := func(key, value string, replaces bool) func(*checked) {
		return func(c *checked) {
			c.pod.Spec.NodeSelector = map[string]string{key: value}
			c.replaces = replaces
		}
	}
	beside := func(app string) func(*checked) {
		return func(c *checked) {
			terms := []corev1.PodAffinityTerm{{TopologyKey: corev1.LabelHostname, LabelSelector: selectingApp(app)}}
			c.pod.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: terms}}
			c.addPods("cache", 1, "b1")
		}
	}
	requireChecks(t, map[string]checkCase{
		"a pod that has never started": {func(c *checked) {
			c.useConfigMap("host")
			failToStart(c.pod, "CreateContainerConfigError")
		}, Ends, ""},
		"an image that another pod cannot pull": {failingPull("web:1", ""), Unknown, "shop/other-0 cannot pull"},
		"another image that cannot be pulled":   {failingPull("web:2", "not found"), Ends, ""},
		"a failed pull, and a cache":            {failingPull("web:1", "", cached), Ends, ""},
		"a failed pull, and Always":             {failingPull("web:1", "", cached, always), Unknown, "cannot pull"},
		"a failed pull, and a DaemonSet":        {failingPull("web:1", "", ofDaemonSet), Ends, ""},
		"a DaemonSet that always pulls":         {failingPull("web:1", "", ofDaemonSet, always), Unknown, "cannot pull"},
		"a registry's rate limit":               {failingPull("docker.io/team/db", "429 Too Many Requests"), Unknown, "cannot pull"},
		"another registry's rate limit":         {failingPull("quay.io/db", "429 Too Many Requests"), Ends, ""},
		"an expired login":                      {failingPull("db", "401 Unauthorized", oneLogin), Unknown, "cannot pull"},
		"another pod without a login":           {failingPull("db", "401 Unauthorized"), Ends, ""},
		"an account's deleted pull secret":      {ofAccount(errNotTried), Unknown, "pull Secret old does not exist"},
		"an account that lost its pull secret":  {ofAccount(nil), Unknown, "get no imagePullSecrets"},
		"a host's name":                         {selecting(corev1.LabelHostname, "a1", false), Ends, ""},
		"the name of a replaced host":           {selecting(corev1.LabelHostname, "a1", true), Unknown, "by name"},
		"the zone of a replaced host":           {selecting(corev1.LabelTopologyZone, "a", true), Ends, ""},
		"an affinity to other pods":             {beside("cache"), Ends, ""},
		"an affinity to itself":                 {beside("web"), Ends, ""},
		"an affinity to deleted pods":           {beside("gone"), Blocks, "affinity selects no pod"},
		"an image that each node has":           {loadedOn(2, corev1.PullNever, false), Ends, ""},
		"an image that one node has":            {loadedOn(1, corev1.PullNever, false), Unknown, "imagePullPolicy is Never"},
		"an image that new nodes lack":          {loadedOn(2, corev1.PullNever, true), Unknown, "imagePullPolicy is Never"},
		"an image built on each node":           {loadedOn(2, corev1.PullIfNotPresent, false), Ends, ""},
		"an image built on one node":            {loadedOn(1, corev1.PullIfNotPresent, false), Unknown, "no registry's digest"},
		"a ConfigMap":                           {func(c *checked) { c.useConfigMap("port") }, Ends, ""},
		"a deleted key":                         {func(c *checked) { c.useConfigMap("host") }, Blocks, "the key host of ConfigMap settings"},
		"a Secret":                              {func(c *checked) { c.useSecret("login") }, Ends, ""},
		"a deleted Secret":                      {func(c *checked) { c.useSecret("old") }, Blocks, "Secret old does not exist"},
		"a key of a Secret":                     {func(c *checked) { c.useKeyOfSecret("password") }, Ends, ""},
		"a renamed key of a Secret":             {func(c *checked) { c.useKeyOfSecret("root-password") }, Unknown, "the key root-password of Secret login"},
		"Secrets that cannot be listed": {func(c *checked) {
			c.useSecret("login")
			c.forbidden = "Secret"
		}, Unknown, "may not list Secrets. Ask for the ClusterRole assent-forecast-secrets in namespace shop."},
		"another scheduler":        {func(c *checked) { c.pod.Spec.SchedulerName = "volcano" }, Unknown, "schedulerName"},
		"a label that no node has": {func(c *checked) { c.pod.Spec.NodeSelector = map[string]string{"disk": "ssd"} }, Blocks, "fits no node"},
		"a pinned pod on a node with a full disk": {func(c *checked) {
			c.addVolumes(c.Pods, corev1.LabelHostname)
			c.Nodes[0].Spec.Taints = []corev1.Taint{{Key: corev1.TaintNodeDiskPressure, Effect: corev1.TaintEffectNoSchedule}}
		}, Unknown, "its node no longer allows it"},
		"a template that fits":         {func(c *checked) { c.withNewTemplate(10) }, Ends, ""},
		"a template that fits no node": {func(c *checked) { c.withNewTemplate(11) }, Blocks, "has a newer template"},
		"a template with a new image":  {func(c *checked) { c.withNewTemplate(1).Spec.Template.Spec.Containers[0].Image = "v2" }, Unknown, "image v2"},
		"a pod below the partition": {func(c *checked) {
			c.withNewTemplate(11).Spec.UpdateStrategy.RollingUpdate = &appsv1.RollingUpdateStatefulSetStrategy{Partition: new(int32(1))}
		}, Ends, ""},
		"a PVC that is being deleted": {func(c *checked) {
			c.addVolumes(c.Pods, corev1.LabelHostname)
			c.pvcs = []corev1.PersistentVolumeClaim{{ObjectMeta: inShop("data-web-0")}}
			c.pvcs[0].DeletionTimestamp = new(metav1.NewTime(c.Now))
		}, Blocks, "PVC shop/data-web-0 is being deleted"},
	})
}

func TestAttachLimits(t *testing.T) {
	withLimit := func(limit int32) func(*surveyed) {
		return func(c *surveyed) {
			c.addVolumes(c.addPair("web", 1), "")
			for i := range c.volumes {
				c.volumes[i].Spec.NodeAffinity = nil
				c.volumes[i].Spec.CSI = &corev1.CSIPersistentVolumeSource{Driver: "disks"}
			}
			drivers := []storagev1.CSINodeDriver{{Name: "disks", Allocatable: &storagev1.VolumeNodeResources{Count: &limit}}}
			for _, n := range c.Nodes[1:] {
				c.csiNodes = append(c.csiNodes, storagev1.CSINode{ObjectMeta: n.ObjectMeta, Spec: storagev1.CSINodeSpec{Drivers: drivers}})
			}
		}
	}
	requireDrains(t, map[string]drainCase{
		"room for a volume": {withLimit(1), Ends, ""},
		"no room":           {withLimit(0), Blocks, "insufficient attachable-volumes-disks"},
	})
}

func TestCheckLosses(t *testing.T) {
	ofJob := func(backoffLimit int32, rules ...batchv1.PodFailurePolicyRule) func(*checked) {
		return func(c *checked) {
			c.pod.OwnerReferences[0].Kind = "Job"
			spec := batchv1.JobSpec{BackoffLimit: &backoffLimit, PodFailurePolicy: &batchv1.PodFailurePolicy{Rules: rules}}
			c.objects = append(c.objects, &batchv1.Job{ObjectMeta: inShop("web"), Spec: spec})
		}
	}
	onExit := func(operator batchv1.PodFailurePolicyOnExitCodesOperator) batchv1.PodFailurePolicyRule {
		codes := &batchv1.PodFailurePolicyOnExitCodesRequirement{Operator: operator, Values: []int32{42}}
		return batchv1.PodFailurePolicyRule{Action: batchv1.PodFailurePolicyActionFailJob, OnExitCodes: codes}
	}
	disruptions := []batchv1.PodFailurePolicyOnPodConditionsPattern{{Type: corev1.DisruptionTarget}}
	for name, test := range map[string]struct {
		change func(*checked)
		want   string
	}{
		"a Job without a retry":            {ofJob(0), "note: its Job"},
		"a Job with a retry for each node": {ofJob(2), ""},
		"a Job that may be evicted twice":  {ofJob(1), "note: its Job"},
		"a Job with two pods": {func(c *checked) {
			ofJob(2)(c)
			c.addPods("web", 1, "a1")
			c.Pods[1].Name = "web-1"
			c.Pods[1].OwnerReferences = c.pod.OwnerReferences
		}, "note: its Job"},
		"a Job without a retry for an index": {func(c *checked) {
			ofJob(100)(c)
			c.objects[0].(*batchv1.Job).Spec.BackoffLimitPerIndex = new(int32(0))
		}, "note: its Job"},
		"a Job that fails on one exit code": {ofJob(6, onExit(batchv1.PodFailurePolicyOnExitCodesOpIn)), ""},
		"a Job that fails on a signal":      {ofJob(6, onExit(batchv1.PodFailurePolicyOnExitCodesOpNotIn)), "note: its Job"},
		"a Job that ignores evictions":      {ofJob(0, batchv1.PodFailurePolicyRule{Action: batchv1.PodFailurePolicyActionIgnore, OnPodConditions: disruptions}), ""},
		"a pod with a controller":           {func(*checked) {}, ""},
		"a bare pod":                        {func(c *checked) { c.pod.OwnerReferences = nil }, "note: deletes pod shop/web-0"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newChecked()
			c.flags = []string{"--force"}
			test.change(c)
			findings, err := (&Upgrade{Client: c.client()}).newChecker(c.survey(t)).checkNodes(t.Context(), []string{"a1", "b1"})
			require.NoError(t, err)
			requireFinding(t, test.want, slices.CompactFunc(findings, func(a, b finding) bool { return a.cause == b.cause }))
			require.Equal(t, strings.Contains(test.want, "its Job"), verdictOf(findings) == Unknown)
		})
	}
}
