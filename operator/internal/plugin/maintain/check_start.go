package maintain

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/model/nodefit"
	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/storage"
)

// checkFit returns a finding if the pod's successor may not get a node, even once its own is back.
func (c *checker) checkFit(r *resident) []finding {
	own := c.byName[r.node]
	if c.nodesUnknown || r.hasNodeInTemplate() || r.getsNewVolumes || !podstate.Ready(r.Pod) || (!r.hasNewTemplate && !r.isChanged && r.isEligibleFor(own)) {
		return nil
	}
	left := newMoves()
	left.to[r] = nil
	left.requestedOn(own).Subtract(r.occupies)
	c.computeConstraints(r)
	candidates := r.eligibleNodes(0, 1, func(n *corev1.Node) bool { return n == own || isOpenOrReturns(n) })
	if len(c.filterNodes(r, candidates, r.preemptsBelow(), left, 1)) > 0 {
		return nil
	}
	mayFitLater := !r.hasNewTemplate && !r.isChanged && storage.PodSelects(r.Pod, own) // a taint may pass
	mayFitLater = mayFitLater || slices.ContainsFunc(r.eligible, func(n *corev1.Node) bool { return c.allocatable[n.Name].Covers(r.requests) })
	why := "its node no longer allows it"
	if r.isChanged {
		why = "it gets other requests or node rules than the pod has"
	}
	if r.hasNewTemplate {
		why = "its StatefulSet has a newer template"
	}
	if mayFitLater || c.getsNewNodes(r.node) {
		return []finding{unknownFinding("No node can take the successor of pod %s now, and %s. Add a node, or make room on one.", nameOf(r), why)}
	}
	return []finding{blockingFinding("The successor of pod %s fits no node, since %s. Correct its requests, node selector or tolerations, or add a node.", nameOf(r), why)}
}

// checkNewName returns a finding if the pod needs a node of a certain name, and the upgrade replaces all such nodes.
func (c *checker) checkNewName(r *resident) []finding {
	if !c.replaces || c.nodesUnknown || (r.Spec.NodeSelector == nil && r.Spec.Affinity == nil) {
		return nil
	}
	own := c.byName[r.node]
	renamed := *own
	renamed.Name = "new-" + own.Name
	renamed.Labels = labels.Merge(own.Labels, labels.Set{corev1.LabelHostname: renamed.Name})
	stays := func(n *corev1.Node) bool { return !c.includes(n) }
	if !nodefit.Takes(own, r.Pod) || nodefit.Takes(&renamed, r.Pod) || c.findEligible(r, "stays", stays) != nil {
		return nil
	}
	return []finding{unknownFinding("Pod %s selects its node by name, so its successor starts only if a new node gets that name. Select the node by another label.", nameOf(r))}
}

// checkAffinity returns a finding if the pod's successor has to run beside pods that no longer exist.
func (c *checker) checkAffinity(r *resident) []finding {
	if c.nodesUnknown || r.hasNodeInTemplate() || !podstate.Ready(r.Pod) || !c.fit.LacksPartners(r.Pod) {
		return nil
	}
	f := blockingFinding("The successor of pod %s fits no node, since its required pod affinity selects no pod. Start those pods, or correct the affinity.", nameOf(r))
	if c.notInstalled { // kubectl drain does not wait for the successor
		f = f.asUnknown()
	}
	return []finding{f}
}

// checkPlatform returns a finding if the successor may get a node with an OS or a CPU on which no pod of its workload is Ready.
// The scheduler does not look at what an image is built for.
func (c *checker) checkPlatform(r *resident) []finding {
	platformOf := func(n *corev1.Node) string {
		return n.Labels[corev1.LabelOSStable] + "/" + n.Labels[corev1.LabelArchStable]
	}
	own := platformOf(c.byName[r.node])
	isOther := func(n *corev1.Node) bool { return platformOf(n) != own }
	if c.findEligible(r, own, isOther) == nil {
		return nil
	}
	proven := []string{own}
	for _, other := range c.byWorkload[r.workloadID()] {
		if platform := platformOf(c.byName[other.node]); podstate.Ready(other.Pod) && !slices.Contains(proven, platform) {
			proven = append(proven, platform)
		}
	}
	n := c.findEligible(r, strings.Join(proven, " "), func(n *corev1.Node) bool { return !slices.Contains(proven, platformOf(n)) })
	if n == nil {
		return nil
	}
	return []finding{unknownFinding("The successors of %s may get node %s, and none of its pods runs on %s. Check its images, or give it a nodeSelector.",
		ownerOf(r), n.Name, platformOf(n))}
}

// startFailureOf returns why the kubelet cannot start one of the pod's containers, or "".
func startFailureOf(pod *corev1.Pod) string {
	for _, status := range statusesOf(pod) {
		if waiting := status.State.Waiting; waiting != nil && waiting.Reason != "ContainerCreating" && waiting.Reason != "PodInitializing" {
			return waiting.Reason
		}
	}
	return ""
}

// neverStarts reports whether the pod is stuck before its start. The run does not wait for the successor of such a pod.
func (c *checker) neverStarts(r *resident) bool {
	return r.member == nil && r.Status.Phase == corev1.PodPending && (startFailureOf(r.Pod) != "" || c.isUnhealthy(r.Pod))
}

// checkSiblings returns a finding if a pod of the group's workload does not start, since a Ready pod's successor may fail alike.
func (c *checker) checkSiblings(g *replicaGroup) []finding {
	if !g.hasReadyPod() {
		return nil
	}
	for _, other := range c.byWorkload[g.pods[0].workloadID()] {
		why := startFailureOf(other.Pod)
		if why == "" && other.Status.Phase == corev1.PodPending && c.isUnhealthy(other.Pod) {
			why = "Pending on its node"
		}
		if why != "" && other.member == nil { // its policy judges a guarded pod's members
			return []finding{unknownFinding("Pod %s does not start (%s), and the successors of its workload's other pods may not either. Repair it first.", nameOf(other), why)}
		}
	}
	return nil
}

// checkStart returns why the kubelet may not start the successor.
func (c *checker) checkStart(ctx context.Context, g *replicaGroup) []finding {
	findings := slices.Concat(c.checkReferences(ctx, g, kubeletReferences(g.successor)), c.checkSiblings(g), c.checkImages(ctx, g))
	first := g.pods[0]
	for _, container := range containersOf(g.successor) {
		runsIt := func(r *resident) bool {
			return podstate.Ready(r.Pod) && slices.ContainsFunc(containersOf(r.Pod), func(ran *corev1.Container) bool { return startsAlike(container, ran) })
		}
		if first.hasNewTemplate && !slices.ContainsFunc(c.byWorkload[first.workloadID()], runsIt) {
			findings = append(findings, unknownFinding("The drain updates %s to a container with the image %s that none of its pods has run in that form. Try it with one pod.", ownerOf(first), container.Image))
		}
	}
	return findings
}

// startsAlike reports whether a container that has run has all that the next one has. Resources are judged apart, and admission adds mounts.
func startsAlike(next, ran *corev1.Container) bool {
	compared := *next
	compared.Resources = corev1.ResourceRequirements{}
	compared.VolumeMounts = nil
	return equality.Semantic.DeepDerivative(compared, *ran)
}

// reference is an object that a pod needs.
type reference struct {
	kind            schema.GroupVersionKind
	namespace, name string
	// key is empty if the pod needs no certain key.
	key string
}

// kubeletReferences returns the ConfigMaps and Secrets without which the pod does not start.
func kubeletReferences(pod *corev1.Pod) (references []reference) {
	add := func(kind, name string, optional *bool, keys ...corev1.KeyToPath) {
		if ptr.Deref(optional, false) || name == "kube-root-ca.crt" { // Kubernetes recreates that one
			return
		}
		ref := reference{kind: corev1.SchemeGroupVersion.WithKind(kind), namespace: pod.Namespace, name: name}
		references = append(references, ref)
		for _, item := range keys {
			ref.key = item.Key
			references = append(references, ref)
		}
	}
	for _, v := range pod.Spec.Volumes {
		if v.ConfigMap != nil {
			add("ConfigMap", v.ConfigMap.Name, v.ConfigMap.Optional, v.ConfigMap.Items...)
		}
		if v.Secret != nil {
			add("Secret", v.Secret.SecretName, v.Secret.Optional, v.Secret.Items...)
		}
		for _, source := range ptr.Deref(v.Projected, corev1.ProjectedVolumeSource{}).Sources {
			if source.ConfigMap != nil {
				add("ConfigMap", source.ConfigMap.Name, source.ConfigMap.Optional, source.ConfigMap.Items...)
			}
			if source.Secret != nil {
				add("Secret", source.Secret.Name, source.Secret.Optional, source.Secret.Items...)
			}
		}
	}
	for _, container := range containersOf(pod) {
		addEnvironment(container, add)
	}
	return references
}

func addEnvironment(container *corev1.Container, add func(kind, name string, optional *bool, keys ...corev1.KeyToPath)) {
	for _, from := range container.EnvFrom {
		if from.ConfigMapRef != nil {
			add("ConfigMap", from.ConfigMapRef.Name, from.ConfigMapRef.Optional)
		}
		if from.SecretRef != nil {
			add("Secret", from.SecretRef.Name, from.SecretRef.Optional)
		}
	}
	for _, variable := range container.Env {
		from := ptr.Deref(variable.ValueFrom, corev1.EnvVarSource{})
		if ref := from.ConfigMapKeyRef; ref != nil {
			add("ConfigMap", ref.Name, ref.Optional, corev1.KeyToPath{Key: ref.Key})
		}
		if ref := from.SecretKeyRef; ref != nil {
			add("Secret", ref.Name, ref.Optional, corev1.KeyToPath{Key: ref.Key})
		}
	}
}

// checkReferences returns a finding that names the missing objects, if there are any.
func (c *checker) checkReferences(ctx context.Context, g *replicaGroup, references []reference) []finding {
	var missing []string
	isCertain := false
	for _, ref := range references {
		name, isMissing := c.missingPartOf(ctx, ref)
		if name != "" && !slices.Contains(missing, name) {
			missing = append(missing, name)
		}
		isCertain = isCertain || isMissing
	}
	if len(missing) == 0 {
		return nil
	}
	if !isCertain {
		return []finding{unknownFinding("A pod of %s may not start again, because no metadata shows %s. Check that with kubectl describe secret.",
			ownerOf(g.pods[0]), listNames(missing))}
	}
	f := blockingFinding("A pod of %s cannot start again, because %s does not exist. Create it again, or correct the pod's template.",
		ownerOf(g.pods[0]), listNames(missing))
	if !g.isFromTemplate && g.pods[0].member == nil { // its operator may create the next pod without that reference
		f = f.asUnknown()
	}
	return []finding{f}
}

// missingPartOf names the object or its key if that may not exist. Of a Secret it reads only the metadata, so a key is never certain to be missing.
func (c *checker) missingPartOf(ctx context.Context, ref reference) (name string, isCertain bool) {
	plural := ref.kind.Kind + "s"
	if strings.HasSuffix(ref.kind.Kind, "s") {
		plural = ref.kind.Kind + "es"
	}
	empty := namesOnly(ref.kind)
	if ref.kind.Kind == "ConfigMap" {
		empty = &corev1.ConfigMapList{}
	}
	list, isKnown := c.objects.need(ctx, plural, empty, ref.namespace)
	object := list.byName[client.ObjectKey{Namespace: ref.namespace, Name: ref.name}]
	if isKnown && object == nil {
		return ref.kind.Kind + " " + ref.name, true
	}
	if object == nil || ref.key == "" || showsKey(object, ref.key) {
		return "", false
	}
	return "the key " + ref.key + " of " + ref.kind.Kind + " " + ref.name, ref.kind.Kind == "ConfigMap"
}

// showsKey reports whether a ConfigMap has the key, or a Secret's managedFields name it. As in Kubernetes' page "Server-Side Apply",
// those list each field that somebody has set, without its value.
func showsKey(object client.Object, key string) bool {
	if configMap, isConfigMap := object.(*corev1.ConfigMap); isConfigMap {
		_, isText := configMap.Data[key]
		_, isBinary := configMap.BinaryData[key]
		return isText || isBinary
	}
	return slices.ContainsFunc(object.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool {
		var fields map[string]map[string]any
		if entry.FieldsV1 == nil || json.Unmarshal(entry.FieldsV1.GetRawBytes(), &fields) != nil {
			return false
		}
		return fields["f:data"]["f:"+key] != nil || fields["f:stringData"]["f:"+key] != nil
	})
}
