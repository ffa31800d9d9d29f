package webhook

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"gomodules.xyz/jsonpatch/v2"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/plan/guard"
	plan "assent.dev/assent/operator/internal/plan/maintenance"
)

// evictionLimit is for all that an answer needs, below the 2 s that the API server waits.
const evictionLimit = 1800 * time.Millisecond

// evictions answers whoever wants a pod off its node.
type evictions struct{ Options }

// subject is what the caches have for a pod's name.
type subject struct {
	key types.NamespacedName
	// statefulPod of that name, and the guarded workload after which the pod may be named. Either may be nil.
	statefulPod *v1alpha1.StatefulPod
	workload    *guard.Workload
	// set has that workload's name, and may be nil. targeted is the name while a Policy selects a StatefulSet or pods that no cache has.
	set      *v1alpha1.LiStatefulSet
	targeted string
}

func (s subject) ours() bool { return s.statefulPod != nil || s.workload.Asks() || s.targeted != "" }

// Handle lets evictions of other pods pass, at the cost of a cache read.
func (e *evictions) Handle(ctx context.Context, req admission.Request) admission.Response {
	ctx, cancel := context.WithTimeout(ctx, evictionLimit)
	defer cancel()
	eviction := &policyv1.Eviction{}
	if err := json.Unmarshal(req.Object.Raw, eviction); err != nil {
		return pass(ctx, fmt.Errorf("reading the eviction: %w", err))
	}
	if req.Resource.Resource == "revisions" { // the probe of kube.EvictionProblem
		return answered(eviction, nil)
	}
	s, err := e.find(ctx, types.NamespacedName{Namespace: req.Namespace, Name: req.Name})
	if err != nil {
		return pass(ctx, err)
	}
	if !s.ours() {
		return answered(eviction, nil)
	}
	if e.mayBeSuspended(s) {
		// "Go" needs a live read: the suspension may have just ended.
		suspended, err := e.Suspension.ReadLive(ctx)
		if err != nil {
			return unread(req.Name, err)
		}
		if suspended {
			return answered(eviction, nil)
		}
	}
	if s.targeted != "" {
		s.workload, err = e.Targets.Workload(ctx, e.Live, types.NamespacedName{Namespace: req.Namespace, Name: s.targeted}, s.set, guard.StatefulSetKind)
	}
	switch {
	case err != nil && guard.Observes(s.set):
		if !dry(req, eviction) {
			e.observeUnreadEviction(ctx, s, err)
		}
		return pass(ctx, err)
	case err != nil:
		return unread(req.Name, err)
	case s.workload.Asks() && !s.workload.HoldsBack(v1alpha1.HeldDrains):
	case !s.workload.Observed():
		return e.answer(ctx, req, eviction, s)
	case !dry(req, eviction):
		e.observeEviction(ctx, s)
	}
	return answered(eviction, nil)
}

// mayBeSuspended reports whether the last polls saw a suspension that applies to the pod. None applies to a LiStatefulSet's.
func (e *evictions) mayBeSuspended(s subject) bool {
	ofLiStatefulSet := s.statefulPod != nil && !s.statefulPod.Spec.Guarded
	return !ofLiStatefulSet && e.Suspension.Active()
}

func unread(pod string, err error) admission.Response {
	return refuse(&plan.Refusal{Text: fmt.Sprintf("pod %s could not be looked at: %v; ask again", pod, err)})
}

// answer is for a pod that may be held.
func (e *evictions) answer(ctx context.Context, req admission.Request, eviction *policyv1.Eviction, s subject) admission.Response {
	var err error
	var refusal *plan.Refusal
	var request plan.EvictionRequest
	// "Wait" is safe from the cache. "Go" and "gone" need a live read: the caller may switch the node off. So does "the node is open":
	// a drain's first eviction follows its cordon at once.
	for _, reader := range []client.Reader{e.Cached, e.Live} {
		if request, err = e.observe(ctx, reader, s); err != nil {
			return unread(req.Name, err)
		}
		request.User, request.UID, request.DryRun = req.UserInfo.Username, meant(eviction), dry(req, eviction)
		request.GracePeriodSeconds = ptr.Deref(eviction.DeleteOptions, metav1.DeleteOptions{}).GracePeriodSeconds
		if refusal = plan.ToRefusal(request); refusal != nil && !refusal.Gone && !refusal.Once {
			break
		}
	}
	if refusal != nil && refusal.Foresee {
		refusal = e.foresee(ctx, request)
	}
	switch {
	case !request.DryRun && e.remember(ctx, request, refusal):
		going := request.Pod.DeepCopy()
		going.DeletionTimestamp = &metav1.Time{Time: request.Now}
		return answered(eviction, going) // the operator evicts it, and the API server only reports success
	case refusal == nil:
		return answered(eviction, request.Pod)
	}
	return refuse(refusal)
}

// remember writes what later answers depend on, and says whether the Pod was taken meanwhile.
func (e *evictions) remember(ctx context.Context, request plan.EvictionRequest, refusal *plan.Refusal) (taken bool) {
	var err error
	switch {
	case refusal == nil, refusal.Gone:
		err = e.markEnded(ctx, request)
	case refusal.Record != nil:
		taken, err = e.recordEviction(ctx, request, refusal)
	}
	if err != nil {
		log.FromContext(ctx).Error(err, "the next attempt will be recorded")
	}
	return taken
}

// answered lets an eviction pass, with the mark that config/guards/evictions.yaml looks for. The API server reads the pod again, by
// name. So an answer about one Pod is bound to its UID, and cannot hit a successor.
func answered(eviction *policyv1.Eviction, about *corev1.Pod) admission.Response {
	metav1.SetMetaDataAnnotation(&eviction.ObjectMeta, v1alpha1.AnnotationAnswered, "true")
	patches := []jsonpatch.Operation{jsonpatch.NewOperation("add", "/metadata/annotations", eviction.Annotations)}
	if eviction.Kind != "Revision" { // the probe has to reach the rules, which skip whatever has this label
		metav1.SetMetaDataLabel(&eviction.ObjectMeta, v1alpha1.AnnotationAnswered, "true")
		patches = append(patches, jsonpatch.NewOperation("add", "/metadata/labels", eviction.Labels))
	}
	switch o := eviction.DeleteOptions; {
	case about == nil:
	// A precondition would fail with 409 once the successor is there, which ends kubectl drain. A dry run harms neither Pod, and
	// does all that an eviction does to a terminating one, unless it is to shorten the grace period.
	case about.DeletionTimestamp != nil && o == nil:
		patches = append(patches, jsonpatch.NewOperation("add", "/deleteOptions", metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}}))
	case about.DeletionTimestamp != nil && !hurries(o, about):
		patches = append(patches, jsonpatch.NewOperation("add", "/deleteOptions/dryRun", []string{metav1.DryRunAll}))
	case o == nil:
		patches = append(patches, jsonpatch.NewOperation("add", "/deleteOptions", metav1.NewPreconditionDeleteOptions(string(about.UID))))
	case o.Preconditions == nil:
		patches = append(patches, jsonpatch.NewOperation("add", "/deleteOptions/preconditions", metav1.NewUIDPreconditions(string(about.UID))))
	case meant(eviction) == "":
		patches = append(patches, jsonpatch.NewOperation("add", "/deleteOptions/preconditions/uid", about.UID))
	}
	return admission.Patched("", patches...)
}

// hurries says whether the options leave a terminating Pod less time than it has.
func hurries(o *metav1.DeleteOptions, pod *corev1.Pod) bool {
	return o.GracePeriodSeconds != nil && *o.GracePeriodSeconds < ptr.Deref(pod.DeletionGracePeriodSeconds, 0)
}

func refuse(r *plan.Refusal) admission.Response {
	code, reason := int32(http.StatusTooManyRequests), metav1.StatusReasonTooManyRequests
	switch {
	case r.Conflict:
		code, reason = http.StatusConflict, metav1.StatusReasonConflict
	case r.Gone:
		code, reason = http.StatusNotFound, metav1.StatusReasonNotFound
	}
	answer := admission.Errored(code, errors.New(r.Text))
	answer.Result.Reason = reason
	return answer
}

// meant is the UID of the Pod that the eviction is for; empty when any of that name will do.
func meant(eviction *policyv1.Eviction) types.UID {
	if o := eviction.DeleteOptions; o != nil && o.Preconditions != nil {
		return ptr.Deref(o.Preconditions.UID, "")
	}
	return ""
}

// dry says whether nothing may be written. kubectl says so in the eviction, where the API server does not look for it.
func dry(req admission.Request, eviction *policyv1.Eviction) bool {
	return req.DryRun != nil && *req.DryRun ||
		eviction.DeleteOptions != nil && slices.Contains(eviction.DeleteOptions.DryRun, metav1.DryRunAll)
}

func (e *evictions) find(ctx context.Context, key types.NamespacedName) (subject, error) {
	s := subject{key: key, statefulPod: &v1alpha1.StatefulPod{}}
	found, err := kube.Get(ctx, e.Cached, key, s.statefulPod)
	if !found {
		s.statefulPod = nil
	}
	if err != nil || len(e.Guarded) == 0 {
		return s, err
	}
	if s.targeted, err = e.groupOf(ctx, key); err != nil {
		return s, err
	}
	if key.Name = cmp.Or(s.targeted, key.Name[:max(0, strings.LastIndex(key.Name, "-"))]); key.Name == "" {
		return s, nil
	}
	reads := &kube.Reads{From: e.Cached, Namespace: key.Namespace}
	if set := (&v1alpha1.LiStatefulSet{}); e.Targets != nil && reads.Get(ctx, key.Name, set) {
		s.set = set
	}
	var selected bool
	if s.workload, selected, err = e.Targets.Find(ctx, e.Cached, key, s.set, e.Guarded...); selected {
		s.targeted = key.Name
	}
	return s, errors.Join(reads.Err, err)
}

// groupOf names the group of a pod that a Policy selects; empty for any other. Only such a Policy's namespace pays for the live read.
func (e *evictions) groupOf(ctx context.Context, key types.NamespacedName) (name string, err error) {
	groups, err := e.Targets.Groups(ctx, key.Namespace)
	if len(groups.Policies) == 0 {
		return "", err
	}
	pod := &corev1.Pod{}
	found, err := kube.Get(ctx, e.Live, key, pod)
	if found {
		_, name = groups.Of(pod)
	}
	return name, err
}

// observe gathers what the answer depends on, Pod and Node through the reader.
func (e *evictions) observe(ctx context.Context, r client.Reader, s subject) (plan.EvictionRequest, error) {
	request := plan.EvictionRequest{StatefulPod: s.statefulPod, Now: e.Clock.Now()}
	pod := &corev1.Pod{}
	found, err := kube.Get(ctx, r, s.key, pod)
	if !found {
		return request, err
	}
	if request.Pod = pod; s.workload.Holds(pod) {
		edited := s.workload.Edited()
		request.Guarded = strings.ToLower(edited.GetKind()) + "/" + edited.GetName()
	}
	if node := (&corev1.Node{}); e.Nodes && pod.Spec.NodeName != "" {
		if found, err = kube.Get(ctx, r, types.NamespacedName{Name: pod.Spec.NodeName}, node); err != nil {
			return request, err
		}
		if found {
			request.Node = node
		}
	}
	if s.statefulPod == nil {
		return request, nil
	}
	if request.Guarded != "" && pod.Spec.NodeName == "" {
		if request.Changes, err = e.changes(ctx, r, s, pod); err != nil {
			return request, err
		}
	}
	reads := &kube.Reads{From: e.Cached, Namespace: s.key.Namespace}
	request.Operations = kube.List(ctx, reads, &v1alpha1.OperationList{}, client.MatchingLabels{v1alpha1.LabelSet: s.statefulPod.Spec.Set}).Items
	return request, reads.Err
}

// changes says whether deleting a guarded Pod might do more than restart it. It is the check before the operator's own deletes.
func (e *evictions) changes(ctx context.Context, r client.Reader, s subject, pod *corev1.Pod) (bool, error) {
	key, standIn := client.ObjectKeyFromObject(s.workload), &v1alpha1.LiStatefulSet{}
	w, err := e.Targets.Workload(ctx, r, key, s.set, s.workload.GroupVersionKind())
	if err != nil || !w.Asks() {
		return false, err
	}
	found, err := kube.Get(ctx, r, key, standIn)
	return !found || !metav1.IsControlledBy(standIn, w) || !guard.DoesAsGranted(w, standIn, s.statefulPod, pod), err
}
