package maintain

import (
	"context"
	"path"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/model/pdb"
	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/workload"
)

// operatorPod describes the pod of an operator on which a drain depends, as the operator's manifests and Helm chart create it.
type operatorPod struct {
	name string
	// The pod has one of the labels with that value.
	labels []string
	value  string
	// image is the last part of the image's name, which a mirror keeps.
	image string
	// scope is the variable that limits the operator to some namespaces.
	scope string
}

var (
	cloudNativePGOperator = &operatorPod{"CloudNativePG's operator", []string{"app.kubernetes.io/name"}, "cloudnative-pg", "cloudnative-pg", "WATCH_NAMESPACE"}
	zalandoOperator       = &operatorPod{"Zalando's operator", []string{"name", "app.kubernetes.io/name"}, "postgres-operator", "postgres-operator", "WATCHED_NAMESPACE"}
	strimziOperator       = &operatorPod{"Strimzi's Cluster Operator", []string{"strimzi.io/kind"}, "cluster-operator", "operator", "STRIMZI_NAMESPACE"}
	rookOperator          = &operatorPod{"Rook's operator", []string{"app"}, "rook-ceph-operator", "ceph", ""}
)

// operatorPods returns the pods that run the operator for the namespace. They need not be Ready.
func (s *survey) operatorPods(o *operatorPod, namespace string) []*resident {
	if _, isKnown := s.operators[o]; !isKnown {
		s.operators[o] = slices.DeleteFunc(slices.Clone(s.residents), func(r *resident) bool {
			return r.DeletionTimestamp != nil || !slices.ContainsFunc(o.labels, func(key string) bool { return r.Labels[key] == o.value })
		})
	}
	return slices.DeleteFunc(slices.Clone(s.operators[o]), func(r *resident) bool {
		return !slices.ContainsFunc(r.Spec.Containers, func(c corev1.Container) bool { return o.runsIn(&c) && o.watches(r.Pod, &c, namespace) })
	})
}

func (o *operatorPod) runsIn(c *corev1.Container) bool {
	name, _, _ := strings.Cut(path.Base(c.Image), "@")
	name, _, _ = strings.Cut(name, ":")
	return name == o.image
}

// watches reports whether the container's environment is known to leave the namespace in the operator's scope.
func (o *operatorPod) watches(pod *corev1.Pod, c *corev1.Container, namespace string) bool {
	at := slices.IndexFunc(c.Env, func(v corev1.EnvVar) bool { return v.Name == o.scope })
	if at < 0 {
		return true
	}
	if from := c.Env[at].ValueFrom; from != nil {
		return from.FieldRef != nil && from.FieldRef.FieldPath == "metadata.namespace" && pod.Namespace == namespace
	}
	names := strings.Fields(strings.ReplaceAll(c.Env[at].Value, ",", " "))
	return len(names) == 0 || slices.Contains(names, "*") || slices.Contains(names, namespace)
}

// checkOperator returns a finding unless the operator has a Ready pod now, and can have one while the pod's node is drained.
func (c *checker) checkOperator(o *operatorPod, r *resident) []finding {
	ready := slices.DeleteFunc(c.operatorPods(o, r.Namespace), func(pod *resident) bool { return !podstate.Ready(pod.Pod) })
	if len(ready) == 0 {
		return []finding{unknownFinding("Pod %s moves only with %s, and no Ready pod of it is seen for that namespace. Check that it runs.", nameOf(r), o.name)}
	}
	isDown := func(pod *resident) bool { return pod.node == r.node && c.isStranded(pod) }
	if len(slices.DeleteFunc(ready, isDown)) == 0 {
		return []finding{unknownFinding("Pod %s moves only with %s, whose own pod no other node can take. Make room for that pod.", nameOf(r), o.name)}
	}
	return nil
}

// isStranded reports whether no other node takes the pod when its node is drained.
func (c *checker) isStranded(r *resident) bool {
	return slices.Contains(c.simulateDrain([]string{r.node}, isOpenOrReturns).stranded, r)
}

// checkController returns a finding unless the pod's controller is known to replace it, and its operator to let it go.
func (c *checker) checkController(ctx context.Context, r *resident) []finding {
	controller := metav1.GetControllerOfNoCopy(r.Pod)
	if controller == nil {
		return nil // the drain refuses such a pod, or checkLosses names it
	}
	group, _, _ := strings.Cut(controller.APIVersion, "/")
	switch {
	case r.member != nil && workload.Of(r.member.Set).Creates(), r.isInterchangeable():
		return nil
	case r.isControlledBy("StatefulSet") && pdb.PicksOneCandidate(r.Pod) && len(c.pdbsOf(r)) > 0:
		return append(c.checkOperator(zalandoOperator, r), c.checkOrder(r)...)
	case r.isControlledBy("StatefulSet"):
		return c.checkOrder(r)
	case group == "postgresql.cnpg.io":
		return append(c.checkOperator(cloudNativePGOperator, r), c.checkReconciliation(ctx, r, controller)...)
	case group == "core.strimzi.io":
		return c.checkOperator(strimziOperator, r)
	}
	return []finding{unknownFinding("Whether pod %s is created again depends on the controller of %s %s, which Assent does not judge. Try it with one pod.",
		nameOf(r), controller.Kind, controller.Name)}
}

// checkReconciliation returns a finding if the pod's Cluster tells CloudNativePG to leave it alone, as in its page "Labels and annotations".
func (c *checker) checkReconciliation(ctx context.Context, r *resident, owner *metav1.OwnerReference) []finding {
	const key = "cnpg.io/reconciliationLoop"
	empty := &unstructured.UnstructuredList{}
	empty.SetGroupVersionKind(schema.FromAPIVersionAndKind(owner.APIVersion, "ClusterList"))
	list, _ := c.objects.need(ctx, "CloudNativePG's Clusters", empty, r.Namespace)
	cluster := list.byName[client.ObjectKey{Namespace: r.Namespace, Name: owner.Name}]
	if cluster == nil || cluster.GetAnnotations()[key] != "disabled" {
		return nil
	}
	return []finding{unknownFinding("CloudNativePG neither switches over nor creates pod %s again, while its Cluster has the annotation %s. Remove that.", nameOf(r), key)}
}

// checkOrder returns a finding if the pod's StatefulSet would first wait for an earlier pod. The operator recreates a guarded pod itself.
func (c *checker) checkOrder(r *resident) []finding {
	if r.statefulSet == nil || r.createsInParallel() || r.member != nil || !podstate.Ready(r.Pod) {
		return nil
	}
	earlier := r.ordinalInName() - int(ptr.Deref(r.statefulSet.Spec.Ordinals, appsv1.StatefulSetOrdinals{}).Start)
	for _, other := range c.byWorkload[r.workloadID()] {
		if other.ordinalInName() < r.ordinalInName() && podstate.Ready(other.Pod) {
			earlier--
		}
	}
	if earlier <= 0 {
		return nil
	}
	return []finding{unknownFinding("%s creates pod %s again only once all earlier pods are Ready, and one is not. Repair that pod.", ownerOf(r), r.Name)}
}
