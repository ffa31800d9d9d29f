//go:build integration

package forecast

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/test/harness/wait"
)

// hazard is a change of a cluster after its pods have started. Each has a harmless twin.
type hazard struct {
	name string
	// add makes the change. cause is in the output of a forecast and of a run if the change is harmful.
	add   func(p *pool, isHarmful bool)
	cause string
	// needsKubelet is true if only a real kubelet would refuse the pod, so that a run on fake nodes shows nothing.
	needsKubelet bool
	// mayPass is true if the cluster does not show whether the hazard lasts.
	mayPass bool
	// needsDryRun is true if only the API server can judge the twin.
	needsDryRun bool
	// needsStatefulSet is true if the hazard changes a template, and the pods must keep the old one.
	needsStatefulSet bool
}

func either(isHarmful bool, harmful, harmless string) string {
	if isHarmful {
		return harmful
	}
	return harmless
}

var hazards = []hazard{
	{name: "a quota on memory", cause: "requests.memory", add: func(p *pool, isHarmful bool) {
		p.addQuota(either(isHarmful, "requests.memory=1Gi", "requests.cpu=100"))
	}},
	{name: "a full quota", cause: "pods", add: func(p *pool, isHarmful bool) {
		p.addQuota(either(isHarmful, "pods=2", "pods=3"))
	}},
	{name: "a LimitRange", cause: "cpu", add: func(p *pool, isHarmful bool) {
		p.apply(`{apiVersion: v1, kind: LimitRange, metadata: {name: small}, spec: {limits: [{type: Container, max: {cpu: %s}}]}}`, either(isHarmful, "500m", "2"))
		if isHarmful {
			p.awaitDenial("run probe --image=x --dry-run=server --override-type=strategic", `--overrides={"spec":{"containers":[{"name":"probe","resources":{"requests":{"cpu":"1"}}}]}}`)
		}
	}},
	{name: "Pod Security", cause: "restricted", add: func(p *pool, isHarmful bool) {
		p.run("label namespace " + p.name + " pod-security.kubernetes.io/enforce=" + either(isHarmful, "restricted", "baseline"))
	}},
	{name: "a deleted PriorityClass", cause: "PriorityClass", add: func(p *pool, isHarmful bool) {
		if isHarmful {
			p.run("delete priorityclass " + p.name)
		}
	}},
	{name: "a deleted ConfigMap", cause: "ConfigMap settings", needsKubelet: true, add: func(p *pool, isHarmful bool) {
		p.run("delete configmap " + either(isHarmful, "settings", "extras"))
	}},
	{name: "a policy on pods", cause: "says no", needsDryRun: true, add: func(p *pool, isHarmful bool) {
		p.addPolicy("pods", either(isHarmful, "false", "has(object.metadata.ownerReferences)"))
		p.awaitDenial("run probe --image=x --dry-run=server")
	}},
	{name: "a policy on evictions", cause: "says no", needsDryRun: true, add: func(p *pool, isHarmful bool) {
		p.addPolicy("pods/eviction", either(isHarmful, "false", "request.name != 'other'"))
		if isHarmful {
			p.awaitDenial("drain --dry-run=server " + p.nodes[0].Name)
		}
	}},
	{name: "a webhook on pods", cause: "says no", needsDryRun: true, add: func(p *pool, isHarmful bool) { p.addWebhook("pods", isHarmful) }},
	// Strimzi's Drain Cleaner also declares sideEffects None and denies with the code 500, but it has the pod moved.
	{name: "a webhook on evictions", cause: "says no", needsDryRun: true, mayPass: true, add: func(p *pool, isHarmful bool) {
		p.addWebhook("pods/eviction", isHarmful)
	}},
	{name: "a changed template", cause: "app", needsStatefulSet: true, add: func(p *pool, isHarmful bool) {
		p.run("set resources statefulset app --requests=cpu=" + either(isHarmful, "17", "2"))
		p.run("wait statefulset app --for=jsonpath={.status.observedGeneration}=2")
	}},
	{name: "an operator that replaces its PDB", cause: "osd", add: func(p *pool, isHarmful bool) { p.addRook(!isHarmful) }},
	{name: "a readiness gate", cause: "app", mayPass: true, needsKubelet: true, needsStatefulSet: true, add: func(p *pool, isHarmful bool) {
		p.run(`patch statefulset app --patch={"spec":{"template":{"spec":{` + either(isHarmful, `"readinessGates":[{"conditionType":"a.example.com/b"}]`, `"subdomain":"app"`) + `}}}}`)
		p.run("wait statefulset app --for=jsonpath={.status.observedGeneration}=2")
	}},
}

// brokenDaemonSet is damage that the upgrade itself does, as a new kernel may. No forecast can see it, so only the run is tried.
var brokenDaemonSet = hazard{name: "a DaemonSet that is not back", cause: "/agent is not Ready on", add: func(p *pool, _ bool) {
	p.apply(`{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}},
  template: {metadata: {labels: {app: agent}}, spec: {nodeSelector: {%s: %s}, containers: [{name: main, image: v1}]}}}}`, clusterLabel, p.name)
	p.run("rollout status daemonset agent")
	p.reconcile = func() {
		s := p.read()
		for _, pod := range s.podsOf(&workload{name: "agent"}) {
			if s.isCordoned(pod) && isReady(pod) {
				p.patchStatus(pod, `{"conditions":[{"type":"Ready","status":"False"}]}`)
			}
		}
	}
}}

// addRook adds two pods on each node that can run nowhere else, under a PDB that lets one be down. While Rook's operator runs, it drops
// that PDB when one is down, and brings it back afterwards. It also writes Ceph's health into the CephCluster each minute.
func (p *pool) addRook(runs bool) {
	const osd = "rook-ceph-osd"
	for _, n := range p.nodes {
		p.apply(`{apiVersion: apps/v1, kind: Deployment, metadata: {name: osd-%[1]s}, spec: {replicas: 2, selector: {matchLabels: {host: %[1]s}},
  template: {metadata: {labels: {app: %[2]s, host: %[1]s}}, spec: {nodeSelector: {kubernetes.io/hostname: %[1]s}, containers: [{name: main, image: v1}]}}}}`, n.Name, osd)
	}
	allAreUp := func() bool { return countReady(p.read().podsOf(&workload{name: osd})) == 2*len(p.nodes) }
	wait.For(p, "all OSDs", allAreUp)
	lastChecked := time.Now().Add(-time.Hour)
	if runs {
		p.apply(`{apiVersion: apps/v1, kind: Deployment, metadata: {name: operator}, spec: {selector: {matchLabels: {app: rook-ceph-operator}},
  template: {metadata: {labels: {app: rook-ceph-operator}}, spec: {nodeSelector: {%s: %s}, containers: [{name: main, image: rook/ceph}]}}}}`, clusterLabel, p.name)
		p.run("rollout status deployment operator")
		lastChecked = time.Now()
	}
	p.apply(`{apiVersion: ceph.rook.io/v1, kind: CephBlockPool, metadata: {name: pool}}`)
	p.apply(`{apiVersion: ceph.rook.io/v1, kind: CephCluster, metadata: {name: ceph}, spec: {mon: {count: 3}, disruptionManagement: {managePodBudgets: true}},
  status: {ceph: {health: HEALTH_OK, lastChecked: %q}}}`, lastChecked.UTC().Format(time.RFC3339))
	pdb := p.newPDB(osd, map[string]string{appLabel: osd}, 0)
	pdb.Spec.MinAvailable = nil
	pdb.Spec.MaxUnavailable = new(intstr.FromInt(1))
	pdb.OwnerReferences = ownedBy("ceph.rook.io/v1", "CephCluster", "ceph")
	p.create(pdb.DeepCopy())
	p.run("wait poddisruptionbudget " + osd + " --for=jsonpath={.status.disruptionsAllowed}=1")
	p.reconcile = func() {
		if allAreUp() || !runs {
			p.create(pdb.DeepCopy())
			return
		}
		require.NoError(p, client.IgnoreNotFound(p.client.Delete(p.Context(), pdb.DeepCopy())))
	}
}

func (p *pool) addQuota(hard string) {
	p.run("create quota limit --hard=" + hard)
	wait.For(p, "the quota's usage", func() bool {
		quota := &corev1.ResourceQuota{}
		require.NoError(p, p.client.Get(p.Context(), client.ObjectKey{Namespace: p.name, Name: "limit"}, quota))
		return len(quota.Status.Used) > 0
	})
}

func (p *pool) addPolicy(resource, expression string) {
	p.apply(`{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: %[1]s}, spec: {
  validations: [{expression: %[3]q, message: the policy says no}], matchConstraints: {namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %[1]s}},
  resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [%[2]s]}]}}}`, p.name, resource, expression)
	p.apply(`{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: %[1]s},
  spec: {policyName: %[1]s, validationActions: [Deny]}}`, p.name)
}

// addWebhook serves a webhook that denies or allows each request in the namespace.
func (p *pool) addWebhook(resource string, denies bool) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		if err := json.NewDecoder(r.Body).Decode(&review); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: !denies}
		if denies {
			review.Response.Result = &metav1.Status{Code: http.StatusInternalServerError, Message: "the webhook says no"}
		}
		fmt.Fprint(w, toJSON(review))
	}))
	p.Cleanup(server.Close)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	p.create(&registrationv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: p.name},
		Webhooks: []registrationv1.ValidatingWebhook{{
			Name: p.name + ".example.com", AdmissionReviewVersions: []string{"v1"}, SideEffects: new(registrationv1.SideEffectClassNone),
			ClientConfig:      registrationv1.WebhookClientConfig{URL: &server.URL, CABundle: ca},
			NamespaceSelector: selecting(map[string]string{corev1.LabelMetadataName: p.name}),
			Rules: []registrationv1.RuleWithOperations{{
				Operations: []registrationv1.OperationType{registrationv1.Create},
				Rule:       registrationv1.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{resource}},
			}},
		}},
	})
	if denies {
		p.awaitDenial(either(strings.HasSuffix(resource, "eviction"), "drain --dry-run=server "+p.nodes[0].Name, "run probe --image=x --dry-run=server"))
	}
}

// awaitDenial waits until the API server has loaded the rule that refuses the dry run.
func (p *pool) awaitDenial(line string, more ...string) {
	wait.For(p, "a refusal of kubectl "+line, func() bool { return p.inNamespace(line, more...).Run() != nil })
}
