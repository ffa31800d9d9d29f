package maintain

import (
	"math"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/internal/model/nodefit"
)

// objectIndex finds the objects that belong to a pod.
type objectIndex struct {
	// volumes and deletedPVCs are indexed by a PVC's NAMESPACE/NAME.
	volumes      map[string]*corev1.PersistentVolume
	deletedPVCs  map[string]bool
	statefulSets map[types.UID]*appsv1.StatefulSet
	// attachLimits has, for each CSI driver that limits its volumes on some node, the limits by node.
	attachLimits map[corev1.ResourceName]map[string]int64
	driversOn    map[string][]string
}

func newObjectIndex(state *clusterState) *objectIndex {
	index := &objectIndex{
		volumes: map[string]*corev1.PersistentVolume{}, deletedPVCs: map[string]bool{},
		statefulSets: map[types.UID]*appsv1.StatefulSet{}, attachLimits: map[corev1.ResourceName]map[string]int64{}, driversOn: map[string][]string{},
	}
	for i := range state.volumes {
		volume := &state.volumes[i]
		if volume.Spec.ClaimRef != nil && volume.Status.Phase == corev1.VolumeBound {
			index.volumes[volume.Spec.ClaimRef.Namespace+"/"+volume.Spec.ClaimRef.Name] = volume
		}
	}
	for i := range state.pvcs {
		if state.pvcs[i].DeletionTimestamp != nil {
			index.deletedPVCs[nameOf(&state.pvcs[i])] = true
		}
	}
	for i := range state.statefulSets {
		index.statefulSets[state.statefulSets[i].UID] = &state.statefulSets[i]
	}
	for _, n := range state.csiNodes {
		for _, driver := range n.Spec.Drivers {
			index.driversOn[n.Name] = append(index.driversOn[n.Name], driver.Name)
			if driver.Allocatable == nil || driver.Allocatable.Count == nil {
				continue
			}
			name := attachmentsBy(driver.Name)
			if index.attachLimits[name] == nil {
				index.attachLimits[name] = map[string]int64{}
			}
			index.attachLimits[name][n.Name] = int64(*driver.Allocatable.Count)
		}
	}
	return index
}

// attachmentsBy returns the resource as which the volumes of a CSI driver count. kube-scheduler's filter NodeVolumeLimits limits them.
func attachmentsBy(driver string) corev1.ResourceName {
	return corev1.ResourceName(corev1.ResourceAttachableVolumesPrefix + driver)
}

func (x *objectIndex) attachLimitsOf(node string) nodefit.Resources {
	limits := nodefit.Resources{}
	for name, byNode := range x.attachLimits {
		limit, isLimited := byNode[node]
		if !isLimited {
			limit = math.MaxInt32
		}
		limits[name] = limit
	}
	return limits
}

func (x *objectIndex) attachmentsOf(volumes []*corev1.PersistentVolume) nodefit.Resources {
	counts := nodefit.Resources{}
	for _, volume := range volumes {
		if volume.Spec.CSI != nil && x.attachLimits[attachmentsBy(volume.Spec.CSI.Driver)] != nil {
			counts[attachmentsBy(volume.Spec.CSI.Driver)]++
		}
	}
	return counts
}
