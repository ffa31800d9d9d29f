// Package copies says whether a member's volumes may be lost. No other package may answer that.
//
// Only the ACM says that a copy exists. The operator writes its Statement into the member's Record, by the UIDs of the volumes that have
// the copies. Judge then checks whether that Proof still stands. That another pod is up proves nothing.
package copies

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/podstate"
)

// maxProofs limits a Record to the present volumes and three earlier ones, such as the kept PVs of rebuilds.
const maxProofs = 4

// Statement is what the ACM says about one member's data. The message Copies of the protocol describes its fields.
type Statement struct {
	Proven   bool
	Groups   [][]string
	History  []string
	Problem  string
	Ahead    bool
	Term     int64
	Position int64
}

// Volumes identifies the place of a member's data, and the data in it.
type Volumes struct {
	// PVCs maps the names of the member's own PVCs to their UIDs.
	PVCs map[string]types.UID `json:"pvcs,omitempty"`
	// Node and NodeUID are empty if all the data is known to outlive the node.
	Node    string    `json:"node,omitempty"`
	NodeUID types.UID `json:"nodeUID,omitempty"`
	// Origin changes when the ACM sees a history there that does not continue the last one.
	Origin string `json:"origin,omitempty"`
	// Since is the result of ProcessOf for the last start at which the files may have been deleted, or restored from a backup.
	Since string `json:"since,omitempty"`
}

// IsSamePlace reports whether both are the same disks, whatever data they have.
func (v Volumes) IsSamePlace(other Volumes) bool {
	return maps.Equal(v.PVCs, other.PVCs) && v.Node == other.Node && v.NodeUID == other.NodeUID
}

// HasSameHistory reports whether both are the same disks with the same history, however much of it they have.
func (v Volumes) HasSameHistory(other Volumes) bool {
	return v.IsSamePlace(other) && v.Origin == other.Origin
}

// Equal reports whether both are the same disks, and no data can have gone from them in between.
func (v Volumes) Equal(other Volumes) bool { return v.HasSameHistory(other) && v.Since == other.Since }

// Holder is a member that had a copy, with the volumes that it had then.
type Holder struct {
	Pod string `json:"pod"`
	Volumes
	// Position is how far the holder was once the proof's member had stopped; 0 if unknown.
	Position int64 `json:"position,omitempty"`
}

// Proof says who has the data of some volumes.
type Proof struct {
	Of Volumes `json:"of"`
	// Groups has one entry for each part of the data. Any holder of a group has that part. Without a group there is no data.
	Groups [][]Holder `json:"groups,omitempty"`
	// Problem is why nothing is proven. Groups is then empty.
	Problem string `json:"problem,omitempty"`
	// Doubt is the ACM's present objection to the Groups of a stopped member. Unlike a Problem, it may end while the member is stopped.
	Doubt string `json:"doubt,omitempty"`
	// Leader is the pod of the volumes if it may acknowledge writes before the Groups have them. An approved stop brings a proof without it.
	Leader string `json:"leader,omitempty"`
	// Stopped is true if nothing has written to the volumes since.
	Stopped bool `json:"stopped,omitempty"`
}

// IsFinal reports whether the holders have all that the volumes will ever have. The proof may be nil.
func (p *Proof) IsFinal() bool {
	return p != nil && p.Stopped && len(p.Groups) > 0 && p.Doubt == "" && p.Leader == ""
}

// Record is the value of the annotation v1alpha1.AnnotationCopies.
type Record struct {
	// Volumes are those that the member has now.
	Volumes Volumes `json:"volumes"`
	// History is the latest ID of their history.
	History string `json:"history,omitempty"`
	// Term has the IDs and the term of a leader that is ahead. A takeover changes them.
	Term string `json:"term,omitempty"`
	// Run is the result of RunOf when both were last checked. The member counts as a copy only during that run.
	Run string `json:"run,omitempty"`
	// Process is the result of ProcessOf at that time.
	Process string `json:"process,omitempty"`
	// Proofs are about the present volumes and earlier ones, the newest first.
	Proofs []Proof `json:"proofs,omitempty"`
}

// RecordOf returns the record of a StatefulPod or a PVC, or nil if it has none that can be read.
func RecordOf(o metav1.Object) *Record { return decode(o.GetAnnotations()[v1alpha1.AnnotationCopies]) }

func decode(text string) *Record {
	if text == "" {
		return nil
	}
	r := &Record{}
	if json.Unmarshal([]byte(text), r) != nil {
		return nil
	}
	return r
}

// Store writes the record into the object's annotations, or removes the annotation if the record is nil. It reports whether that is a change.
func (r *Record) Store(o *metav1.ObjectMeta) bool {
	before, had := o.Annotations[v1alpha1.AnnotationCopies]
	if r == nil {
		delete(o.Annotations, v1alpha1.AnnotationCopies)
		return had
	}
	text, _ := json.Marshal(r) //nolint:errcheck // strings and booleans always encode
	metav1.SetMetaDataAnnotation(o, v1alpha1.AnnotationCopies, string(text))
	return string(text) != before
}

// RunOf identifies one period in which the Pod is Ready. Its volumes may have been emptied or replaced between two runs.
// It returns "" for a Pod that is nil or not Ready.
func RunOf(pod *corev1.Pod) string {
	if !podstate.Ready(pod) {
		return ""
	}
	return periodOf(pod, podstate.PodCondition(pod, corev1.PodReady).LastTransitionTime.Time)
}

// ProcessOf identifies the Pod's containers until one of them restarts.
func ProcessOf(pod *corev1.Pod) string {
	var last time.Time
	for _, c := range pod.Status.ContainerStatuses {
		if running := c.State.Running; running != nil && running.StartedAt.After(last) {
			last = running.StartedAt.Time
		}
	}
	return periodOf(pod, last)
}

func periodOf(pod *corev1.Pod, since time.Time) string {
	return string(pod.UID) + "/" + since.UTC().Format("20060102T150405")
}

// Present returns the proof about the member's present volumes, or nil. So do the next two functions for other volumes. The record may be nil.
func (r *Record) Present() *Proof {
	return r.find(func(v Volumes) bool { return v.IsSamePlace(r.Volumes) })
}

// AboutPVC returns the newest proof about the PVC.
func (r *Record) AboutPVC(uid types.UID) *Proof {
	return r.find(func(v Volumes) bool { return slices.Contains(slices.Collect(maps.Values(v.PVCs)), uid) })
}

// AboutNode returns the newest proof about data that the member has left on the node.
func (r *Record) AboutNode(name string) *Proof {
	return r.find(func(v Volumes) bool { return v.Node == name })
}

func (r *Record) find(matches func(Volumes) bool) *Proof {
	if r == nil {
		return nil
	}
	at := slices.IndexFunc(r.Proofs, func(p Proof) bool { return matches(p.Of) })
	if at < 0 {
		return nil
	}
	return &r.Proofs[at]
}

// Prove replaces the proof about the present volumes.
func (r *Record) Prove(p Proof) {
	p.Of = r.Volumes
	r.Forget(&p)
	r.Proofs = slices.Insert(r.Proofs, 0, p)
	r.Proofs = r.Proofs[:min(len(r.Proofs), maxProofs)]
}

// Forget removes the proof about the same volumes as p.
func (r *Record) Forget(p *Proof) {
	volumes := p.Of
	r.Proofs = slices.DeleteFunc(r.Proofs, func(other Proof) bool { return other.Of.IsSamePlace(volumes) })
}

// WithoutPresent returns a record that has only the proofs about earlier volumes, or nil if there are none. Its member is no copy.
func (r *Record) WithoutPresent() *Record {
	next := &Record{Volumes: r.Volumes, Proofs: slices.Clone(r.Proofs)}
	next.Forget(&Proof{Of: r.Volumes})
	if len(next.Proofs) == 0 {
		return nil
	}
	return next
}

// Stop notes that nothing writes to the present volumes anymore.
func (r *Record) Stop() {
	if r.Present() == nil {
		r.Prove(Proof{Problem: "its pod has stopped without a proof of a copy"})
	}
	r.Present().Stopped = true
}

// ForPVC returns the part of the record that each of the member's PVCs keeps, so that it outlasts the pod, the set and the guard.
// The proof of a running member is left out: without the operator, nothing would keep it true.
func (r *Record) ForPVC() *Record {
	if r == nil {
		return nil
	}
	kept := &Record{Volumes: r.Volumes, History: r.History, Process: r.Process}
	if p := r.Present(); p != nil && p.Stopped {
		kept.Proofs = []Proof{*p}
	}
	return kept
}

// DropProofs removes the proofs from the object's record, if it has one.
func DropProofs(o *metav1.ObjectMeta) {
	if r := RecordOf(o); r != nil {
		r.Proofs = nil
		r.Store(o)
	}
}

// OfPVC returns the record that the PVC keeps about itself, or nil. A PVC that was restored from a backup has another one's annotation.
func OfPVC(pvc *corev1.PersistentVolumeClaim) *Record {
	r := RecordOf(pvc)
	if r == nil || r.Volumes.PVCs[pvc.Name] != pvc.UID {
		return nil
	}
	return r
}

// WasInUse reports whether the PVC's pod was running when the operator last saw it. It is false if the PVC has no record.
func WasInUse(pvc *corev1.PersistentVolumeClaim) bool {
	r := OfPVC(pvc)
	return r != nil && r.Present() == nil
}
