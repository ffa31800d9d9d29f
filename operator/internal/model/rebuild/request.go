// Package rebuild has what the operator and the plugin share about giving a guarded pod empty volumes: the request, the sets that
// can be rebuilt, and the PVCs to replace.
//
// A rebuild is a record in the StatefulPod's spec. Package plan/operation writes it and gets the approvals, and plan/statefulpod
// changes the PVs, the PVCs and the Pod.
package rebuild

import (
	"encoding/json"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation"

	"assent.dev/assent/operator/api/v1alpha1"
)

// maxIDLength bounds what a user can make the operator store on a PV.
const maxIDLength = 100

// Request is what a person wants for one pod. It is an annotation of the stand-in, since users cannot write StatefulPods.
type Request struct {
	ID string `json:"id"`
	// PVCUIDs are the PVCs to delete. A request that is read again, or restored from a backup, therefore hits no other PVC.
	PVCUIDs []string `json:"claimUIDs,omitempty"`
	// Restore takes the place of PVCUIDs if the pod is to get kept PVs.
	Restore *Restore `json:"restore,omitempty"`
	// Cancel ends the rebuild with that id.
	Cancel bool `json:"cancel,omitempty"`
	// AcceptDataLoss lets the rebuild with that id go on although the member may hold data that no other member has.
	AcceptDataLoss bool `json:"acceptDataLoss,omitempty"`
}

// Restore names kept PVs, and the PVCs that they may replace.
type Restore struct {
	Volumes []string `json:"volumes"`
	PVCUIDs []string `json:"claimUIDs"`
}

// MaxVolumes is how many PVs one command may name.
const MaxVolumes = 32

// CheckVolumeNames returns an error unless the names are those of 1 to MaxVolumes different PVs.
func CheckVolumeNames(names []string) error {
	if len(names) == 0 || len(names) > MaxVolumes {
		return fmt.Errorf("name 1 to %d PVs", MaxVolumes)
	}
	for i, name := range names {
		if len(validation.IsDNS1123Subdomain(name)) > 0 {
			return fmt.Errorf("%.80q is not the name of a PV", name)
		}
		if slices.Contains(names[:i], name) {
			return fmt.Errorf("PV %s is named twice", name)
		}
	}
	return nil
}

// DeletedPVCs returns the UIDs of the PVCs that the request may delete.
func (r Request) DeletedPVCs() []string {
	if r.Restore != nil {
		return r.Restore.PVCUIDs
	}
	return r.PVCUIDs
}

// RestoredVolumes returns the names of the kept PVs that the pod is to get, if any.
func (r Request) RestoredVolumes() []string {
	if r.Restore == nil {
		return nil
	}
	return r.Restore.Volumes
}

// Annotation returns the key of the pod's request.
func Annotation(pod string) string { return v1alpha1.AnnotationRebuildPrefix + pod }

// RequestFor returns the pod's request, or the zero value if there is none that can be used.
func RequestFor(set *v1alpha1.LiStatefulSet, pod string) Request {
	text := set.Annotations[Annotation(pod)]
	var r Request
	if text == "" {
		return Request{}
	}
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return Request{}
	}
	if r.Restore != nil && CheckVolumeNames(r.Restore.Volumes) != nil {
		return Request{}
	}
	isEmpty := len(r.DeletedPVCs()) == 0 && !r.Cancel && !r.AcceptDataLoss
	if r.ID == "" || len(r.ID) > maxIDLength || isEmpty {
		return Request{}
	}
	return r
}

// Encode returns the value of the annotation.
func (r Request) Encode() string {
	text, _ := json.Marshal(r) //nolint:errcheck // strings and booleans always encode
	return string(text)
}

// IsNew reports whether the operator has yet to read the request. A consent to a rebuild that a node has caused names no PVC, and is
// no request for another one.
func (r Request) IsNew(s *v1alpha1.StatefulPod) bool {
	onlyConsents := len(r.DeletedPVCs()) == 0 && !r.Cancel
	return !onlyConsents && (s.Spec.Rebuild == nil || s.Spec.Rebuild.Request != r.ID)
}

// IsRequested reports whether a person has asked for the rebuild. Otherwise a node has caused it.
func IsRequested(r *v1alpha1.Rebuild) bool { return len(r.ClaimUIDs) > 0 }

// IsSpent reports whether the request would delete PVCs although its rebuild has ended without that. A recreated StatefulPod, as after a
// suspension, would take it for a new one.
func (r Request) IsSpent(status *v1alpha1.RebuildStatus) bool {
	return r.ID == status.ID && !r.Cancel && status.Phase == v1alpha1.RebuildCanceled
}
