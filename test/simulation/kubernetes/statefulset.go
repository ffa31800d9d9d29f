package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Minor is the 37 of Kubernetes 1.37.
type Minor int

// The releases in which the StatefulSet controller changed, with default feature gates.
const (
	// Oldest is the first release that the operator starts on.
	Oldest Minor = 33
	// UnavailableFirst: a Parallel set updates unavailable pods first (the gate MaxUnavailableStatefulSet), and an OnDelete
	// set moves its currentRevision (kubernetes#136833).
	UnavailableFirst Minor = 37
	// SurplusFirst: a Parallel set handles surplus pods first, and creates no pod after an error there (kubernetes#141057).
	// Unavailable pods below the partition no longer stop an update.
	SurplusFirst Minor = 38
)

// StatefulSetKind and PodKind are the owners that the controller writes.
var (
	StatefulSetKind = appsv1.SchemeGroupVersion.WithKind("StatefulSet")
	PodKind         = corev1.SchemeGroupVersion.WithKind("Pod")
)

// errWait ends the sync of an OrderedReady set without a failure. In a Parallel set it concerns one pod only.
var errWait = errors.New("waiting for a pod")

// syncer is one sync of one StatefulSet.
type syncer struct {
	client.Client
	minor           Minor
	set             *appsv1.StatefulSet
	current, update *appsv1.ControllerRevision
	// wanted has a Pod for each ordinal, ascending. One that did not exist when the sync began has no UID.
	wanted []*corev1.Pod
	// surplus are the other Pods, descending.
	surplus []*corev1.Pod
	status  appsv1.StatefulSetStatus
}

// SyncStatefulSet is one sync of the StatefulSet controller. The set must have the API server's defaults.
// As in Kubernetes, the status is written also after a refused write.
func SyncStatefulSet(ctx context.Context, c client.Client, minor Minor, key client.ObjectKey) error {
	s, list := &syncer{Client: c, minor: minor, set: &appsv1.StatefulSet{}}, &corev1.PodList{}
	if err := errors.Join(c.Get(ctx, key, s.set), c.List(ctx, list, client.InNamespace(key.Namespace))); err != nil {
		return err
	}
	pods := slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return !metav1.IsControlledBy(&p, s.set) })
	history, err := s.findRevisions(ctx)
	if err != nil {
		return err
	}
	if err := s.sortPods(pods); err != nil {
		return err
	}
	s.count(pods)
	if err = s.act(ctx); errors.Is(err, errWait) {
		err = nil
	}
	return errors.Join(err, s.writeStatus(ctx), s.trimHistory(ctx, history, pods))
}

func (s *syncer) ordered() bool {
	return s.set.Spec.PodManagementPolicy != appsv1.ParallelPodManagement
}

func (s *syncer) sortPods(pods []corev1.Pod) (err error) {
	s.wanted = make([]*corev1.Pod, *s.set.Spec.Replicas)
	for i := range pods {
		if p := &pods[i]; Wants(s.set, p.Name) {
			s.wanted[Ordinal(p.Name)-FirstOrdinal(s.set)] = p
		} else {
			s.surplus = append(s.surplus, p)
		}
	}
	slices.SortFunc(s.surplus, func(a, b *corev1.Pod) int { return cmp.Compare(Ordinal(b.Name), Ordinal(a.Name)) })
	for i := 0; i < len(s.wanted) && err == nil; i++ {
		if s.wanted[i] == nil {
			s.wanted[i], err = s.newPod(i)
		}
	}
	return err
}

// newPod is the i-th wanted Pod. Without the block rollingUpdate, the stored count of current pods takes the partition's
// place (newVersionedStatefulSetPod).
func (s *syncer) newPod(i int) (*corev1.Pod, error) {
	revision, strategy := s.update, s.set.Spec.UpdateStrategy
	bare := strategy.Type == appsv1.RollingUpdateStatefulSetStrategyType && strategy.RollingUpdate == nil
	if i < Partition(s.set) || bare && i < int(s.set.Status.CurrentReplicas) {
		revision = s.current
	}
	template, err := templateOf(revision)
	if err != nil {
		return nil, err
	}
	ordinal := strconv.Itoa(FirstOrdinal(s.set) + i)
	pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
	pod.Namespace, pod.Name = s.set.Namespace, s.set.Name+"-"+ordinal
	pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(s.set, StatefulSetKind)}
	pod.Labels = labels.Merge(pod.Labels, labels.Set{
		appsv1.StatefulSetPodNameLabel: pod.Name, appsv1.PodIndexLabel: ordinal, appsv1.ControllerRevisionHashLabelKey: revision.Name,
	})
	pod.Spec.Hostname, pod.Spec.Subdomain = pod.Name, s.set.Spec.ServiceName
	for _, t := range s.set.Spec.VolumeClaimTemplates {
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: t.Name, VolumeSource: corev1.VolumeSource{
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: t.Name + "-" + pod.Name},
		}})
	}
	return pod, nil
}

// act runs the phases of a sync, and stops at the first that fails or waits (updateStatefulSet).
func (s *syncer) act(ctx context.Context) error {
	tend := func() error { return s.each(ctx, s.wanted, s.tend) }
	disown := func() error { return s.each(ctx, s.surplus, s.setPVCOwners) }
	remove := func() error { return s.each(ctx, s.surplus, s.removeSurplus) }
	phases := []func() error{tend, disown, remove}
	if s.minor >= SurplusFirst && !s.ordered() {
		phases = []func() error{disown, remove, tend}
	}
	for _, phase := range phases {
		if err := phase(); err != nil {
			return err
		}
	}
	return s.roll(ctx)
}

// each takes the pods of an OrderedReady set one by one. It takes those of a Parallel set in batches of 1, 2, 4 and so on,
// and finishes the batch in which one fails (runForAll).
func (s *syncer) each(ctx context.Context, pods []*corev1.Pod, do func(context.Context, *corev1.Pod) error) error {
	for size := 1; len(pods) > 0; {
		var failed error
		for _, pod := range pods[:size] {
			if err := do(ctx, pod); s.ordered() || !errors.Is(err, errWait) {
				failed = errors.Join(failed, err)
			}
		}
		if failed != nil {
			return failed
		}
		if pods = pods[size:]; !s.ordered() {
			size = min(2*size, len(pods))
		}
	}
	return nil
}

// tend replaces a wanted Pod that has ended, and creates one that is missing. An OrderedReady set leaves the PVCs of a Pod
// alone that runs and is not Ready (processReplica).
func (s *syncer) tend(ctx context.Context, pod *corev1.Pod) error {
	switch {
	case Ended(pod):
		return cmp.Or(s.deletePod(ctx, pod), errWait)
	case pod.UID == "":
		if err := s.createPod(ctx, pod); err != nil {
			return err
		}
	case pending(pod):
		if err := cmp.Or(s.createPVCs(ctx, pod), s.setPVCOwners(ctx, pod)); err != nil {
			return err
		}
	}
	if s.ordered() && !Available(pod) {
		return errWait
	}
	return s.setPVCOwners(ctx, pod)
}

func (s *syncer) createPod(ctx context.Context, pod *corev1.Pod) error {
	if err := s.awaitCollection(ctx, pod); err != nil {
		return err
	}
	if err := s.createPVCs(ctx, pod); err != nil {
		return err
	}
	if err := s.Create(ctx, pod.DeepCopy()); err != nil {
		return err
	}
	return s.setPVCOwners(ctx, pod)
}

// removeSurplus deletes a surplus Pod. An OrderedReady set deletes one at a time, and of several unavailable ones it would
// only delete the lowest (processCondemned).
func (s *syncer) removeSurplus(ctx context.Context, pod *corev1.Pod) error {
	lowerIsDown := slices.ContainsFunc(s.surplus, func(p *corev1.Pod) bool { return Ordinal(p.Name) < Ordinal(pod.Name) && !Available(p) })
	if s.ordered() && !Available(pod) && lowerIsDown {
		return errWait
	}
	return cmp.Or(s.deletePod(ctx, pod), errWait)
}

// roll deletes the Pods that a rolling update takes next.
func (s *syncer) roll(ctx context.Context) error {
	if s.set.Spec.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType {
		return nil
	}
	for _, pod := range s.toUpdate() {
		if err := s.Delete(ctx, pod); client.IgnoreNotFound(err) != nil {
			return err
		}
		s.status.CurrentReplicas--
	}
	return nil
}

// toUpdate follows the end of updateStatefulSet, and from 1.37 on updateStatefulSetAfterInvariantEstablished.
func (s *syncer) toUpdate() []*corev1.Pod {
	outdated := func(p *corev1.Pod) bool { return RevisionOf(p) != s.update.Name && p.DeletionTimestamp == nil }
	down := func(p *corev1.Pod) bool { return !Available(p) }
	open := slices.Clone(s.wanted[min(Partition(s.set), len(s.wanted)):])
	slices.Reverse(open)
	counted := s.wanted
	if s.minor >= SurplusFirst {
		counted = open
	}
	if s.minor >= UnavailableFirst && slices.ContainsFunc(counted, down) {
		return slices.DeleteFunc(open, func(p *corev1.Pod) bool { return !outdated(p) || !down(p) })
	}
	if i := slices.IndexFunc(open, func(p *corev1.Pod) bool { return outdated(p) || down(p) }); i >= 0 && outdated(open[i]) {
		return open[i : i+1]
	}
	return nil
}

func (s *syncer) deletePod(ctx context.Context, pod *corev1.Pod) error {
	if pod.DeletionTimestamp != nil {
		return nil
	}
	return client.IgnoreNotFound(s.Delete(ctx, pod))
}

// count begins the status. A terminating Pod counts for no revision (computeReplicaStatus).
func (s *syncer) count(pods []corev1.Pod) {
	s.status = appsv1.StatefulSetStatus{
		ObservedGeneration: s.set.Generation, CurrentRevision: s.current.Name, UpdateRevision: s.update.Name, Replicas: int32(len(pods)),
	}
	for i := range pods {
		p := &pods[i]
		if ready(p) {
			s.status.ReadyReplicas++
			s.status.AvailableReplicas++
		}
		if p.DeletionTimestamp == nil && RevisionOf(p) == s.current.Name {
			s.status.CurrentReplicas++
		}
		if p.DeletionTimestamp == nil && RevisionOf(p) == s.update.Name {
			s.status.UpdatedReplicas++
		}
	}
}

// writeStatus makes the update revision the current one once exactly the wanted number of Pods exist, all updated and Ready
// (completeUpdate).
func (s *syncer) writeStatus(ctx context.Context) error {
	status, n := &s.status, *s.set.Spec.Replicas
	completes := s.minor >= UnavailableFirst || s.set.Spec.UpdateStrategy.Type == appsv1.RollingUpdateStatefulSetStrategyType
	if completes && status.Replicas == n && status.UpdatedReplicas == n && status.ReadyReplicas == n {
		status.CurrentRevision, status.CurrentReplicas = status.UpdateRevision, n
	}
	s.set.Status = *status
	if err := s.Status().Update(ctx, s.set); err != nil {
		return fmt.Errorf("writing the status: %w", err)
	}
	return nil
}

// Ordinal is the number at the end of a Pod's name, or -1.
func Ordinal(pod string) int {
	n, err := strconv.Atoi(pod[strings.LastIndex(pod, "-")+1:])
	if err != nil {
		return -1
	}
	return n
}

// FirstOrdinal is spec.ordinals.start.
func FirstOrdinal(set *appsv1.StatefulSet) int {
	if set.Spec.Ordinals == nil {
		return 0
	}
	return int(set.Spec.Ordinals.Start)
}

// Partition is how many of the wanted pods keep the current revision.
func Partition(set *appsv1.StatefulSet) int {
	if r := set.Spec.UpdateStrategy.RollingUpdate; r != nil {
		return int(*r.Partition)
	}
	return 0
}

// Wants says whether the Pod's ordinal is in the set's range.
func Wants(set *appsv1.StatefulSet, pod string) bool {
	i := Ordinal(pod) - FirstOrdinal(set)
	return i >= 0 && i < int(*set.Spec.Replicas)
}
