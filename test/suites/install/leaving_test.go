//go:build integration

package install_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/harness/wait"
)

func leavingIsTold(u *tenant) {
	const ended = "get events --field-selector reason=GuardEnded"
	label := func(value string) {
		set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: u.ns, Name: "db"}}
		patch := fmt.Appendf(nil, `{"metadata":{"labels":{%q:%s}}}`, v1alpha1.LabelPolicy, value)
		require.NoError(u, u.c.Patch(u.Context(), set, client.RawPatch(types.MergePatchType, patch), client.FieldOwner("a-tool")))
	}
	u.guardedBy("gate")
	u.prints("get events --field-selector reason=Guarded", "policy gate decides")
	label("null")
	label(`"gate"`)
	u.prints(ended, "policy gate no longer decides when a pod of db may go: the label assent.dev/policy ") // is gone, or was

	u.awaits("set db 3 Stable")
	u.kubectl("set image statefulset db main=v2")
	u.awaits(`(deployment db-\d Waiting gate.closed.*\n){3}`)
	label(`"open"`)
	u.prints(ended, "policy open does (written by a-tool); it held Operation db-0-dep-")

	require.NotContains(u, u.kubectl(ended), "its stand-in was deleted")
	u.prints("get events --field-selector reason=Guarded", "policy open decides")
	u.kubectl("delete lss db --wait=false")
	u.prints(ended, "policy open no longer decides when a pod of db may go: its stand-in was deleted")
}

// No operator runs here.
func TestDeletingByForce(t *testing.T) {
	t.Parallel()
	cp, c := cluster(t)
	u := &tenant{t, cp, c, "by-force"}
	u.kubectl("create namespace " + u.ns)
	u.apply(`{"apiVersion": "assent.dev/v1alpha1", "kind": "LiStatefulSet", "metadata": {"name": "db", "finalizers": ["assent.dev/run-give-back-again"]},
  "spec": {"policy": "default", "deletionProtection": true, "template": {}}}`)
	meta := fmt.Sprintf(`"apiVersion": "assent.dev/v1alpha1", "metadata": {"name": "db", "ownerReferences": [{"apiVersion": "assent.dev/v1alpha1",
  "kind": "LiStatefulSet", "name": "db", "uid": %q}]}`, u.kubectl("get lss db -o jsonpath={.metadata.uid}"))
	u.apply(`{"apiVersion": "v1", "kind": "List", "items": [
  {"kind": "Revision", ` + meta + `, "spec": {"set": "db", "template": {}}},
  {"kind": "PodIndex", ` + meta + `, "spec": {"set": "db", "application": "db", "block": 0, "setGeneration": 1}},
  {"kind": "StatefulPod", ` + meta + `, "spec": {"set": "db", "application": "db", "index": 0, "incarnation": 0, "revision": "db", "state": "Running"}},
  {"kind": "Operation", ` + meta + `, "spec": {"set": "db", "application": "db", "podIndex": "db", "type": "deployment", "cause": "rollout",
    "generation": 1, "instances": [{"index": 0, "incarnation": 0, "pod": "db-0"}]}}]}`)
	const all = "rev/db pidx/db spod/db op/db lss/db"
	u.prints("delete namespace "+u.ns+" --dry-run=server", "has spec.deletionProtection")
	u.prints("delete lss db --dry-run=server", "spec.deletionProtection: is true")
	u.prints("delete op db --dry-run=server", "only the operator deletes")

	u.kubectl("delete --wait=false --as=system:kube-controller-manager --as-group=system:masters " + all)
	u.kubectl("patch lss db --type=merge -p", `{"metadata": {"finalizers": null}}`)
	require.Empty(t, u.kubectl("get --ignore-not-found -o name "+all))
	wait.NoError(t, "the admission policy to see that the set is gone", func() error {
		_, err := u.try("", "delete", "namespace", u.ns, "--wait=false")
		return err
	})
}
