package maintain

import (
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/marking"
	"assent.dev/assent/operator/internal/diagnose/disks"
	"assent.dev/assent/operator/internal/model/nodestate"
)

// lostDisksOn returns a finding for each disk that is lost if the command replaces the node. Even an approved loss blocks: the pod
// would stay Pending, and the upgrade would wait for it.
func (s *survey) lostDisksOn(name string) (findings []finding) {
	node := s.byName[name]
	if !s.replaces || node == nil { // the Node may be deleted after the caller has chosen it
		return nil
	}
	if s.volumesUnknown {
		return []finding{blockingFinding("Replacing node %s may lose local disks, and you may not list PersistentVolumes. %s", name, askForRoles).about(name)}
	}
	for _, d := range s.disksOn(node) {
		f := blockingFinding("%s", d.Warning())
		f.cause = string(d.Loss)
		switch {
		case d.Refusal != "":
		case d.Loss.MovesFirst() && nodestate.IsRetired(node) && marking.IsClear(node): // the command would run now, and lose the disk
			f.Message += " That has not happened, although the node is Clear. Let the pod return first."
		case d.Loss.MovesFirst(), d.Loss.IsHarmless(), d.IsReplacedByPod():
			f.Blocks = false
		}
		findings = append(findings, f.about(name, s.podNamed(name, d.Namespace, d.Pod)...))
	}
	return findings
}

const onlyCopyText = "The local disk of node %s may have the only copy of %s. It survives a reboot. If your upgrade replaces nodes, add --replaces."

// onlyCopies returns a note for each disk that may have the only copy of its data. Most clouds upgrade a node by replacing it.
func (s *survey) onlyCopies(nodes []string) (findings []finding) {
	if s.replaces || s.volumesUnknown {
		return nil
	}
	for _, name := range nodes {
		findings = append(findings, s.onlyCopiesOn(name)...)
	}
	return findings
}

func (s *survey) onlyCopiesOn(name string) (findings []finding) {
	for _, d := range s.disksOn(s.byName[name]) {
		if !d.Loss.MayBeLastCopy() {
			continue
		}
		data := "PVC " + d.Namespace + "/" + d.PVC
		if d.PVC == "" {
			data = "the hostPath " + d.Path
		}
		f := noteFinding(onlyCopyText, name, data)
		f = f.about(name, s.podNamed(name, d.Namespace, d.Pod)...)
		if len(f.Owners) == 0 {
			f.Owners = []string{data}
		}
		findings = append(findings, f)
	}
	return findings
}

func (s *survey) disksOn(node *corev1.Node) []disks.Disk {
	if s.diskIndex == nil {
		s.diskIndex = disks.NewIndex(disks.Cluster{
			Nodes: s.Nodes, Volumes: s.volumes, Classes: s.classes, Pods: s.Pods, Sets: s.Sets, StatefulPods: s.StatefulPods, PVCs: s.pvcs,
		})
	}
	return s.diskIndex.On(node)
}
