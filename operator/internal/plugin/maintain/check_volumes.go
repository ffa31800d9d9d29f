package maintain

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// checkVolumes returns why the pod's successor may not mount its volumes again.
func (c *checker) checkVolumes(ctx context.Context, g *replicaGroup, r *resident) (findings []finding) {
	for _, name := range pvcsOf(r.Pod) {
		findings = append(findings, c.checkPVC(r, name)...)
	}
	for _, volume := range r.keptVolumes() {
		if volume.Spec.CSI != nil {
			findings = append(findings, c.checkDriver(r, volume)...)
			findings = append(findings, c.checkReferences(ctx, g, secretsOf(volume.Spec.CSI))...)
		}
	}
	sharesVolume := func(other *resident) bool { return other != r && r.sharesSingleNodeVolume(other) }
	if slices.ContainsFunc(c.on[r.node], sharesVolume) && !c.returnsUnchanged(r) {
		findings = append(findings, unknownFinding("Pod %s shares a ReadWriteOnce volume with another pod, and starts only if both get the same node. Try it with both.", nameOf(r)))
	}
	return findings
}

func pvcsOf(pod *corev1.Pod) (names []string) {
	for _, v := range pod.Spec.Volumes {
		if v.PersistentVolumeClaim != nil {
			names = append(names, v.PersistentVolumeClaim.ClaimName)
		}
	}
	return names
}

func (c *checker) checkPVC(r *resident, pvc string) []finding {
	name := r.Namespace + "/" + pvc
	isDeleted := c.deletedPVCs[name] && r.member == nil // the operator holds the pods of its own sets
	isUsable := func(v *corev1.PersistentVolume) bool {
		return v.Spec.ClaimRef.Name == pvc && v.DeletionTimestamp == nil
	}
	switch {
	case c.pvcsUnknown:
		c.objects.noteGap("PersistentVolumeClaims")
	case isDeleted && r.isInterchangeable():
		return []finding{blockingFinding("PVC %s is being deleted, so the successor of pod %s cannot mount it. Save its data, and create it again.", name, nameOf(r))}
	case isDeleted:
		return []finding{unknownFinding("PVC %s is being deleted, so the successor of pod %s starts without its data, or not at all. Save that data first.", name, nameOf(r))}
	case !c.volumesUnknown && !r.getsNewVolumes && !slices.ContainsFunc(r.volumes, isUsable):
		return []finding{unknownFinding("The PV of PVC %s is gone or being deleted, so the successor of pod %s may not mount it. Save its data first.", name, nameOf(r))}
	}
	return nil
}

// checkDriver returns a finding if the successor may get a node on which the volume's driver is not registered. A kubelet lists its
// drivers in its CSINode, and the scheduler does not look at that by default.
func (c *checker) checkDriver(r *resident, volume *corev1.PersistentVolume) []finding {
	if c.csiNodesUnknown {
		c.objects.noteGap("CSINodes")
	}
	if len(c.csiNodes) == 0 { // no node has a kubelet
		return nil
	}
	driver := volume.Spec.CSI.Driver
	n := c.findEligible(r, "driver "+driver, func(n *corev1.Node) bool { return !slices.Contains(c.driversOn[n.Name], driver) })
	if n == nil {
		return nil
	}
	return []finding{unknownFinding("The successor of pod %s may get node %s, where the CSI driver %s is not registered. Start the driver there.", nameOf(r), n.Name, driver)}
}

// secretsOf returns the Secrets without which the volume is not attached or mounted.
func secretsOf(csi *corev1.CSIPersistentVolumeSource) (references []reference) {
	for _, ref := range []*corev1.SecretReference{csi.ControllerPublishSecretRef, csi.NodeStageSecretRef, csi.NodePublishSecretRef} {
		if ref != nil {
			references = append(references, reference{kind: corev1.SchemeGroupVersion.WithKind("Secret"), namespace: ref.Namespace, name: ref.Name})
		}
	}
	return references
}
