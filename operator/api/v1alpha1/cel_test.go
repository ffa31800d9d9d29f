//go:build integration

package v1alpha1_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/install"
)

const crdDir = "../../../config/crd"

func TestMain(m *testing.M) { controlplane.Main(m) }

// refusal is one object, or one edit of a good object, that a CRD rule must refuse in words that name the
// field and say what to write instead.
type refusal struct {
	// object is the kind of base to start from.
	object string
	// edit makes the object bad. With created it is an update of the object as it was.
	edit    func(object)
	created bool
	// before changes the base first, for rules about what may follow what.
	before func(object)
	// field and advice must both be in the API server's answer; rule is the beginning of the rule's message.
	field, advice string
}

type object map[string]any

// set puts a value at a dotted path; nil removes it.
func set(path string, value any) func(object) {
	return func(o object) {
		keys := strings.Split(path, ".")
		at := map[string]any(o)
		for _, k := range keys[:len(keys)-1] {
			next, ok := at[k].(map[string]any)
			if !ok {
				next = map[string]any{}
				at[k] = next
			}
			at = next
		}
		if value == nil {
			delete(at, keys[len(keys)-1])
			return
		}
		at[keys[len(keys)-1]] = value
	}
}

func both(a, b func(object)) func(object) {
	return func(o object) { a(o); b(o) }
}

var bases = map[string]string{
	"set": `
apiVersion: assent.dev/v1alpha1
kind: LiStatefulSet
spec:
  policy: etcd
  replicas: 3
  template: {metadata: {labels: {app: etcd}}, spec: {containers: [{name: etcd, image: "etcd:1"}]}}
  volumeClaimTemplates:
  - name: data
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
`,
	"policy": "apiVersion: assent.dev/v1alpha1\nkind: Policy\nspec: {bundle: {oci: a/b}}",
	"revision": `
apiVersion: assent.dev/v1alpha1
kind: Revision
spec:
  set: etcd
  template: {metadata: {labels: {app: etcd}}, spec: {containers: [{name: etcd, image: "etcd:1"}]}}
`,
	"podindex": `
apiVersion: assent.dev/v1alpha1
kind: PodIndex
spec:
  set: etcd
  application: etcd
  block: 0
  setGeneration: 1
  indices: [{index: 0, presence: Present, revision: etcd-1}]
`,
	"operation": `
apiVersion: assent.dev/v1alpha1
kind: Operation
spec:
  set: etcd
  application: etcd
  podIndex: etcd-0
  type: deployment
  cause: rollout
  generation: 1
  target: {revision: etcd-2}
  instances: [{index: 0, incarnation: 0, pod: etcd-0}]
`,
	"statefulpod": `
apiVersion: assent.dev/v1alpha1
kind: StatefulPod
spec: {set: etcd, application: etcd, index: 0, incarnation: 0, revision: etcd-1, state: Running}
`,
}

var otherTemplate = map[string]any{"spec": map[string]any{"containers": []any{map[string]any{"name": "etcd", "image": "etcd:2"}}}}

// claimTemplates gives one template a size.
func claimTemplates(storage ...string) []any {
	var all []any
	for i, s := range storage {
		all = append(all, map[string]any{"name": []string{"data", "wal"}[i], "spec": map[string]any{
			"accessModes": []any{"ReadWriteOnce"},
			"resources":   map[string]any{"requests": map[string]any{"storage": s}},
		}})
	}
	return all
}

// inClaim sets a field in the spec of the base's claim template.
func inClaim(path string, value any) func(object) {
	return func(o object) {
		templates := claimTemplates("1Gi")
		set("spec."+path, value)(templates[0].(map[string]any))
		set("spec.volumeClaimTemplates", templates)(o)
	}
}

func changedClaim(path string, value any) refusal {
	return refusal{
		object: "set", created: true, edit: inClaim(path, value), field: "spec." + path + ": cannot be changed", advice: "write the other fields as they were",
	}
}

var refusals = map[string]refusal{
	"other access modes":                       changedClaim("accessModes", []any{"ReadWriteMany"}),
	"another volume mode":                      changedClaim("volumeMode", "Block"),
	"another volume":                           changedClaim("volumeName", "pv-1"),
	"other volume attributes":                  changedClaim("volumeAttributesClassName", "fast"),
	"a selector of volumes":                    changedClaim("selector", map[string]any{"matchLabels": map[string]any{"disk": "ssd"}}),
	"no storage class in place of the default": changedClaim("storageClassName", ""),
	"a data source":                            changedClaim("dataSource", map[string]any{"kind": "PersistentVolumeClaim", "name": "old"}),
	"a reference to a data source":             changedClaim("dataSourceRef", map[string]any{"kind": "PersistentVolumeClaim", "name": "old"}),
	"a limit of storage":                       changedClaim("resources.limits", map[string]any{"storage": "2Gi"}),
	"a name too long for pods and claims": {
		object: "set", edit: set("metadata.name", strings.Repeat("a", 53)),
		field: "metadata.name", advice: "at most 52 characters",
	},
	"a name that is no DNS label": {
		object: "set", edit: set("metadata.name", "etcd.db"),
		field: "metadata.name", advice: "must be a DNS label",
	},
	"another application": {
		object: "set", created: true, edit: set("spec.application", "other"),
		field: "spec.application", advice: "create a new LiStatefulSet instead",
	},
	"an application taken away": {
		object: "set", created: true, before: set("spec.application", "db"), edit: set("spec.application", nil),
		field: "spec.application", advice: "create a new LiStatefulSet instead",
	},
	"another governing Service": {
		object: "set", created: true, edit: set("spec.serviceName", "other"),
		field: "spec.serviceName", advice: "create a new LiStatefulSet instead",
	},
	"no policy": {
		object: "set", edit: set("spec.policy", nil),
		field: "spec.policy", advice: "write the name of the policy",
	},
	"a StatefulSet's selector": {
		object: "set", edit: set("spec.selector.matchLabels.app", "etcd"),
		field: "spec.selector", advice: "remove the field",
	},
	"a StatefulSet's update strategy": {
		object: "set", created: true, edit: set("spec.updateStrategy.type", "OnDelete"),
		field: "spec.updateStrategy", advice: "spec.paused: Rollout",
	},
	"a StatefulSet's retention": {
		object: "set", edit: set("spec.persistentVolumeClaimRetentionPolicy.whenScaled", "Delete"),
		field: "spec.persistentVolumeClaimRetentionPolicy", advice: "write spec.retention",
	},
	"a claim template without a name": {
		object: "set", edit: set("spec.volumeClaimTemplates", []any{map[string]any{"spec": map[string]any{}}}),
		field: "spec.volumeClaimTemplates[0]", advice: "write name",
	},
	"a claim template with a kind": {
		object: "set", edit: set("spec.volumeClaimTemplates", []any{map[string]any{"name": "data", "kind": "PersistentVolumeClaim", "spec": map[string]any{}}}),
		field: "spec.volumeClaimTemplates[0]", advice: "remove apiVersion, kind and status",
	},
	"a set that becomes a stand-in": {
		object: "set", created: true,
		edit:  set("spec.guards", map[string]any{"kind": "StatefulSet", "generation": int64(1), "revision": "etcd-1", "hold": "by-owner"}),
		field: "spec.guards", advice: "kubectl assent give-back",
	},
	"another identity": {
		object: "set", created: true, edit: set("spec.identity", "Index"),
		field: "spec.identity", advice: "create a new LiStatefulSet instead",
	},
	"a client Service in place of the governing one": {
		object: "set", edit: both(set("metadata.name", "taken"), set("spec.clientService.name", "taken")),
		field: "spec.clientService.name", advice: "write another name or remove the field",
	},
	"two processes under one hostname": {
		object: "set", edit: both(set("spec.identity", "Index"), set("spec.swap.order", "AddFirst")),
		field: "spec.swap.order", advice: "write RemoveFirst or remove the field",
	},
	"a second pod under the hostname of the only one": {
		object: "set", edit: both(set("spec.identity", "Index"), set("spec.disruption.onlyPod", "Surge")),
		field: "spec.disruption.onlyPod", advice: "write Stop or remove the field",
	},
	"an old pod that goes first though the new one has another name": {
		object: "set", edit: set("spec.swap.order", "RemoveFirst"),
		field: "spec.swap.order", advice: "write AddFirst or remove the field",
	},
	"volumes of another identity": {
		object: "set", edit: set("spec.swap.volumes", "Reattach"),
		field: "spec.swap.volumes", advice: "write Recreate or remove the field",
	},
	"a canary in two ways": {
		object: "set", edit: set("spec.canaries", []any{map[string]any{"name": "c", "count": int64(1), "percent": int64(1), "template": otherTemplate}}),
		field: "spec.canaries[0]", advice: "write exactly one of indices, count and percent",
	},
	"a canary without a patch or a template": {
		object: "set", edit: set("spec.canaries", []any{map[string]any{"name": "c", "count": int64(1)}}),
		field: "spec.canaries[0]", advice: "write exactly one of patch and template",
	},
	"an index below zero": {
		object: "set", edit: set("spec.reservedIndices", []any{int64(-1)}),
		field: "spec.reservedIndices[0]", advice: "should be greater than or equal to 0",
	},
	"a smaller volume": {
		object: "set", created: true, before: set("spec.volumeClaimTemplates", claimTemplates("15Gi")), edit: set("spec.volumeClaimTemplates", claimTemplates("10Gi")),
		field: "spec.volumeClaimTemplates[0]", advice: "spec.resources.requests.storage: a volume never shrinks; write its old size or a larger one",
	},
	"another storage class": {
		object: "set", created: true, edit: func(o object) {
			templates := claimTemplates("2Gi")
			set("spec.storageClassName", "fast")(templates[0].(map[string]any))
			set("spec.volumeClaimTemplates", templates)(o)
		},
		field: "spec.volumeClaimTemplates[0]", advice: "write the other fields as they were",
	},
	"a second volume": {
		object: "set", created: true, edit: set("spec.volumeClaimTemplates", claimTemplates("1Gi", "1Gi")),
		field: "spec.volumeClaimTemplates", advice: "keep the old templates",
	},
	"volumes taken away": {
		object: "set", created: true, edit: set("spec.volumeClaimTemplates", nil),
		field: "spec.volumeClaimTemplates", advice: "keep the old templates",
	},
	"volumes for a set that had none": {
		object: "set", created: true, before: set("spec.volumeClaimTemplates", nil), edit: set("spec.volumeClaimTemplates", claimTemplates("1Gi")),
		field: "spec.volumeClaimTemplates", advice: "create a new LiStatefulSet for other volumes",
	},
	"a budget of nothing": {
		object: "set", edit: set("spec.maxUnavailable", int64(0)),
		field: "spec.maxUnavailable", advice: "want a number of at least 1, or 1% to 100%",
	},
	"a budget of no per cent": {
		object: "set", edit: set("spec.maxUnavailable", "0%"),
		field: "spec.maxUnavailable", advice: "want a number of at least 1, or 1% to 100%",
	},
	"a budget above all": {
		object: "set", edit: set("spec.maxUnavailable", "101%"),
		field: "spec.maxUnavailable", advice: "want a number of at least 1, or 1% to 100%",
	},
	"another template in a Revision": {
		object: "revision", created: true, edit: set("spec.template", otherTemplate),
		field: "spec", advice: "edit the LiStatefulSet's spec.template",
	},
	"another set of a Revision": {
		object: "revision", created: true, edit: set("spec.set", "other"),
		field: "spec", advice: "edit the LiStatefulSet's spec.template",
	},
	"another block of a PodIndex": {
		object: "podindex", created: true, edit: set("spec.block", int64(1)),
		field: "spec.block", advice: "spec.block: cannot be changed",
	},
	"another target of an Operation": {
		object: "operation", created: true, edit: set("spec.target.revision", "etcd-3"),
		field: "spec", advice: "edit the LiStatefulSet, which withdraws it",
	},
	"another instance of an Operation": {
		object: "operation", created: true, edit: set("spec.instances", []any{map[string]any{"index": int64(1), "incarnation": int64(0), "pod": "etcd-1"}}),
		field: "spec", advice: "edit the LiStatefulSet, which withdraws it",
	},
	"a Policy's name with a dot": {object: "policy", edit: set("metadata.name", "a.b"), field: "metadata.name", advice: "a letter first"},
	"extends beside bundle":      {object: "policy", edit: set("spec.extends", "etcd"), field: "spec", advice: "write either extends"},
	"holds without targets":      {object: "policy", edit: set("spec.holds", []any{"Drains"}), field: "spec", advice: "write targets, or remove them"},
	"a guarded pod's swap":       {object: "policy", edit: set("spec.disruption.nodeGroup", "Swap"), field: "spec.disruption", advice: "cannot be swapped"},
	"a guarded pod's place":      {object: "policy", edit: set("spec.disruption.return", "AnyNode"), field: "spec.disruption", advice: "write Auto or SameNode"},
	"two ways to group": {
		object: "policy", field: "spec", advice: "write either application",
		edit: both(set("spec.targets.matchLabels.app", "db"), both(set("spec.application", "a"), set("spec.applicationLabel", "b"))),
	},
	"two sources":             {object: "policy", edit: set("spec.bundle.url", "http://a/b"), field: "spec.bundle", advice: "write one of"},
	"an image's digest apart": {object: "policy", edit: set("spec.bundle.digest", "sha256:"+strings.Repeat("0", 64)), field: "spec.bundle", advice: "digest is for url"},
	"a folder's policy.yaml": {
		object: "policy", field: "spec", advice: "acm policy FOLDER",
		edit: both(set("spec.bundle", nil), both(set("spec.extends", "etcd"), set("spec.rego", "in the files of this folder"))),
	},
	"an interval for a ConfigMap": {
		object: "policy", edit: set("spec.bundle", map[string]any{"configMapRef": map[string]any{"name": "a"}, "intervalSeconds": int64(5)}),
		field: "spec.bundle", advice: "remove them",
	},
	"another index of a StatefulPod": {
		object: "statefulpod", created: true, edit: set("spec.index", int64(1)),
		field: "spec.index", advice: "spec.incarnation: cannot be changed",
	},
}

// accepted are edits of a created object that every rule must let pass, and objects that use what is available.
var accepted = map[string]struct {
	object string
	edit   func(object)
}{
	"another template": {"set", set("spec.template", otherTemplate)},
	"the application's default, written": {"set", func(o object) {
		set("spec.application", o["metadata"].(map[string]any)["name"])(o)
	}},
	"the identity's default, written":      {"set", set("spec.identity", "Incarnation")},
	"the volume mode's default, written":   {"set", inClaim("volumeMode", "Filesystem")},
	"an empty volume name":                 {"set", inClaim("volumeName", "")},
	"no volume attributes, written":        {"set", inClaim("volumeAttributesClassName", "")},
	"empty limits of storage":              {"set", inClaim("resources.limits", map[string]any{})},
	"another number of pods":               {"set", set("spec.replicas", int64(5))},
	"a budget in pods":                     {"set", set("spec.maxUnavailable", int64(2))},
	"a budget in per cent":                 {"set", set("spec.maxUnavailable", "34%")},
	"the same volumes":                     {"set", set("spec.volumeClaimTemplates", claimTemplates("1Gi"))},
	"a larger volume":                      {"set", set("spec.volumeClaimTemplates", claimTemplates("1.5Gi"))},
	"a pause":                              {"set", set("spec.paused", "All")},
	"an update in place":                   {"set", set("spec.update", "InPlaceIfPossible")},
	"a restore that asks":                  {"set", set("spec.restore", "RequireApproval")},
	"a retention":                          {"set", set("spec.retention", map[string]any{"whenScaled": "Delete", "whenDeleted": "Delete", "reuse": false})},
	"deletion protection":                  {"set", set("spec.deletionProtection", true)},
	"empty lists":                          {"set", both(set("spec.canaries", []any{}), set("spec.reservedIndices", []any{}))},
	"a new pod that comes first":           {"set", set("spec.swap", map[string]any{"order": "AddFirst", "volumes": "Recreate"})},
	"a drain under a Service of one's own": {"set", set("spec.trafficDrain.timeoutSeconds", int64(5))},
	"a label on a Revision":                {"revision", set("metadata.labels.x", "y")},
	"another staging":                      {"podindex", set("spec.indices", []any{map[string]any{"index": int64(0), "presence": "Absent"}})},
	"a label on an Operation":              {"operation", set("metadata.labels.x", "y")},
	"another approval of a StatefulPod":    {"statefulpod", set("spec.revision", "etcd-2")},
	"another approved state":               {"statefulpod", set("spec.state", "Stopped")},
	"a grant recorded on a StatefulPod":    {"statefulpod", set("spec.grant", map[string]any{"operation": "o", "type": "deployment", "stage": "remove", "decision": "d", "session": "s"})},
	"parameters of a StatefulPod's pods":   {"statefulpod", set("spec.parameters.color", "blue")},
}

func TestRulesOfTheKindsRefuseWhatIsWrongAndSayWhatToWrite(t *testing.T) {
	c, rules := withCRDs(t)
	hit := map[string]bool{}
	for name, r := range refusals {
		t.Run(name, func(t *testing.T) {
			err := r.try(t.Context(), t, c)
			require.Error(t, err)
			require.ErrorContains(t, err, r.field)
			require.ErrorContains(t, err, r.advice)
			for _, message := range rules {
				if strings.Contains(err.Error(), message) {
					hit[message] = true
				}
			}
		})
	}
	require.ElementsMatch(t, rules, slices.Collect(maps.Keys(hit)), "each rule must refuse something in this table")
}

// A hostname that stays is chosen once, so these are only created.
func TestPodsThatKeepTheirHostnameGoBeforeTheirSuccessorComes(t *testing.T) {
	c, _ := withCRDs(t)
	for _, swap := range []map[string]any{nil, {}, {"order": "RemoveFirst"}, {"volumes": "Reattach"}, {"order": "RemoveFirst", "volumes": "Recreate"}} {
		require.NoError(t, c.Create(t.Context(), build(t, "set", both(set("spec.identity", "Index"), set("spec.swap", swap)))), "%v", swap)
	}
}

func TestRulesOfTheKindsLetPassWhatIsRight(t *testing.T) {
	c, _ := withCRDs(t)
	for name, a := range accepted {
		t.Run(name, func(t *testing.T) {
			o := build(t, a.object, nil)
			require.NoError(t, c.Create(t.Context(), o))
			a.edit(o.Object)
			require.NoError(t, c.Update(t.Context(), o))

			fresh := build(t, a.object, a.edit)
			require.NoError(t, c.Create(t.Context(), fresh), "what may be edited so may be created so")
		})
	}
}

// try makes the object, edits it as the case says and returns the API server's answer to the bad write.
func (r refusal) try(ctx context.Context, t *testing.T, c client.Client) error {
	t.Helper()
	if !r.created {
		return c.Create(ctx, build(t, r.object, r.edit))
	}
	o := build(t, r.object, r.before)
	require.NoError(t, c.Create(ctx, o))
	r.edit(o.Object)
	return c.Update(ctx, o)
}

// build gives a base under a name of its own, changed by edit unless that is nil.
func build(t *testing.T, base string, edit func(object)) *unstructured.Unstructured {
	t.Helper()
	o := object{}
	require.NoError(t, yaml.Unmarshal([]byte(bases[base]), &o))
	set("metadata.namespace", "default")(o)
	set("metadata.generateName", "cel-")(o)
	if edit != nil {
		edit(o)
	}
	return &unstructured.Unstructured{Object: o}
}

// withCRDs gives an administrator's client of an API server that serves the five kinds, and the messages of
// all rules in them.
func withCRDs(t *testing.T) (client.Client, []string) {
	t.Helper()
	cp := controlplane.ForTest(t, controlplane.Shared)
	require.NoError(t, install.Apply(t.Context(), cp.Config(), crdDir))
	c, err := client.New(cp.Config(), client.Options{})
	require.NoError(t, err)
	crds, err := install.Build(crdDir)
	require.NoError(t, err)
	require.Len(t, crds, 7)
	messages := map[string]bool{}
	for _, crd := range crds {
		collectMessages(crd.Object, messages)
	}
	return c, slices.Collect(maps.Keys(messages))
}

func collectMessages(node any, into map[string]bool) {
	switch n := node.(type) {
	case map[string]any:
		if rules, ok := n["x-kubernetes-validations"].([]any); ok {
			for _, r := range rules {
				into[fmt.Sprint(r.(map[string]any)["message"])] = true
			}
		}
		for _, child := range n {
			collectMessages(child, into)
		}
	case []any:
		for _, child := range n {
			collectMessages(child, into)
		}
	}
}
