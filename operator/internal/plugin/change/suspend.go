package change

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/disks"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/rebuild"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plan/listatefulset"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// bindingsTimeout is how long the command waits for the API server to enforce the patched bindings.
const bindingsTimeout = time.Minute

// Suspend leaves all guarded sets to Kubernetes. It needs neither the operator nor the ACM, and may be run again. The message says what was
// done, even if there is an error.
func (e Editor) Suspend(ctx context.Context) (string, error) {
	// The operator begins to clean up as soon as the bindings are patched, so the sets are read first.
	sets, _, err := (&snapshot.Cluster{Client: e.Client}).Sets(ctx, "")
	nodes := e.readNodes(ctx)
	if err := e.switchBindings(ctx, admissionregistrationv1.Audit); err != nil {
		return "", err
	}
	lines := []string{guard.SuspendedText + ". No policy protects their databases."}
	liStatefulSets := 0
	for _, set := range sets {
		if !set.StandsIn() {
			liStatefulSets++
			continue
		}
		needs, errPods := e.releasePods(ctx, set)
		err = errors.Join(err, errPods, e.deletePDB(ctx, set))
		heldNodes := disks.HeldNodeWarnings(set.LiStatefulSet, disks.Cluster{Nodes: nodes, StatefulPods: set.StatefulPods}, set.Operations)
		for _, line := range slices.Concat(set.LeftBySuspension(), needs, heldNodes, rebuild.WayBackWarnings(set.StatefulPods)) {
			lines = append(lines, fmt.Sprintf("%s/%s: %s", set.Namespace, set.Name, line))
		}
	}
	if liStatefulSets > 0 {
		lines = append(lines, fmt.Sprintf("LiStatefulSets still need the operator and their policies. This cluster has %d.", liStatefulSets))
	}
	lines = append(lines, "Applying Assent's manifests ends the suspension, as in an upgrade or under GitOps. So does: "+e.Shell.Kubectl("", "assent", "resume"))
	if err != nil {
		err = fmt.Errorf("some sets may still be held; run the command again: %w", err)
	}
	return strings.Join(lines, "\n"), err
}

// EndSuspension lets the admission policies hold guarded pods again. The operator does the rest once it runs.
func (e Editor) EndSuspension(ctx context.Context) (string, error) {
	if err := e.switchBindings(ctx, admissionregistrationv1.Deny); err != nil {
		return "", err
	}
	return "Assent is not suspended: guarded pods wait for their policies, which needs the operator and the ACM. " +
		"Paused sets stay paused. See: " + e.Shell.Kubectl("", "assent", "status", "-A"), nil
}

// switchBindings patches the bindings, and waits until the API server enforces that. It never deletes one: see
// config/guards/suspension.yaml.
func (e Editor) switchBindings(ctx context.Context, action admissionregistrationv1.ValidationAction) error {
	bindings, err := kube.SuspendableBindings(ctx, e.Client)
	if err != nil {
		return withAdminHint(err)
	}
	if len(bindings) == 0 {
		return fmt.Errorf("no ValidatingAdmissionPolicyBinding has the label %s: Assent is not installed; "+
			"check --context, or apply config/all", v1alpha1.LabelSuspendable)
	}
	if action == admissionregistrationv1.Deny && kube.SuspendedByManifests(&bindings[0]) {
		return errors.New("the suspension is in Assent's manifests; set the Helm value suspended to false, or remove config/components/suspended from your overlay")
	}
	// The binding that the probe tests is patched last, so a successful probe covers all bindings.
	for _, isProbedPass := range []bool{false, true} {
		for i := range bindings {
			b := &bindings[i]
			if kube.AnswersSuspensionProbe(b) != isProbedPass {
				continue
			}
			if err := e.mergePatch(ctx, b, object{"spec": object{"validationActions": []any{action}}}); err != nil {
				return withAdminHint(fmt.Errorf("patching the binding %s; run the command again to finish: %w", b.Name, err))
			}
		}
	}
	if e.DryRun {
		return nil
	}
	wantSuspended := action == admissionregistrationv1.Audit
	err = wait.PollUntilContextTimeout(ctx, 200*time.Millisecond, bindingsTimeout, true, func(ctx context.Context) (bool, error) {
		suspended, err := kube.Probes(e.Client).Suspended(ctx, metav1.NamespaceDefault)
		return suspended == wantSuspended, err
	})
	if err != nil {
		return fmt.Errorf("the bindings are patched, but the API server does not enforce the change yet; if a GitOps tool reverts it, make the change in Git: %w", err)
	}
	return nil
}

func withAdminHint(err error) error {
	if apierrors.IsForbidden(err) {
		return fmt.Errorf("%w; this is for the whole cluster, so ask a cluster admin", err)
	}
	return err
}

// releasePods does what the operator would do for a suspended set. It removes the needs, so that agents end their preparations, and
// describes those. It also changes one Pod, which ends the back-off of the StatefulSet controller.
func (e Editor) releasePods(ctx context.Context, set *snapshot.Set) (needs []string, err error) {
	pods := &corev1.PodList{}
	if err := e.Client.List(ctx, pods, client.InNamespace(set.Namespace), client.MatchingLabels{v1alpha1.LabelSet: set.Name}); err != nil {
		return nil, fmt.Errorf("listing the pods of %s/%s: %w", set.Namespace, set.Name, err)
	}
	changedOne := false
	for i := range pods.Items {
		pod := &pods.Items[i]
		podNeeds := pod.Annotations[v1alpha1.AnnotationNeeds]
		if podNeeds == "" && (changedOne || pod.DeletionTimestamp != nil) {
			continue
		}
		if podNeeds != "" {
			needs = append(needs, fmt.Sprintf("a preparation of %s is canceled, so check that member: %.300s", pod.Name, describeNeeds(podNeeds)))
		}
		failed := e.mergePatch(ctx, pod, annotationsPatch(object{v1alpha1.AnnotationNeeds: nil, v1alpha1.AnnotationAbandoned: e.Now.UTC().Format(time.RFC3339Nano)}))
		changedOne = changedOne || failed == nil
		if client.IgnoreNotFound(failed) != nil {
			err = errors.Join(err, fmt.Errorf("annotating pod %s/%s: %w", pod.Namespace, pod.Name, failed))
		}
	}
	return needs, err
}

// describeNeeds returns the actions in a Pod's annotation of needs, or the annotation itself if it has none.
func describeNeeds(annotation string) string {
	var needs []v1alpha1.Need
	if json.Unmarshal([]byte(annotation), &needs) != nil {
		return annotation
	}
	var actions []string
	for _, need := range needs {
		actions = append(actions, need.Action)
	}
	return cmp.Or(strings.Join(actions, ", "), annotation)
}

// deletePDB deletes the PDB that the operator has created for a stand-in. The operator creates it again after the suspension.
func (e Editor) deletePDB(ctx context.Context, set *snapshot.Set) error {
	pdb := &policyv1.PodDisruptionBudget{}
	found, err := kube.Get(ctx, e.Client, client.ObjectKey{Namespace: set.Namespace, Name: listatefulset.PDBName(set.LiStatefulSet)}, pdb)
	if !found || workload.SetOfPDB(pdb) != set.Name {
		return err
	}
	if err := e.Client.Delete(ctx, pdb, client.Preconditions{UID: &pdb.UID}); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("deleting PDB %s/%s: %w", pdb.Namespace, pdb.Name, err)
	}
	return nil
}
