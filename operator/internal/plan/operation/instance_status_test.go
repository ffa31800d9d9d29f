package operation

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/approval"
)

// scene is what an instance is projected from, in words.
type scene struct {
	kind          v1alpha1.OperationType
	before        v1alpha1.InstanceState
	desiredChange desiredChange
	// grant: "", mine, finished, other (another Operation's, open), done (another's, finished), foreign (mine, of
	// another leadership term).
	grant string
	// pod: "", evaluated, terminating, new (at the approved revision, not ready), up (the same, available), wrong (another at
	// the old revision), marked (evaluated, abandoned).
	pod string
	// statefulPod: "", none, absent, stopped, target (approved as wanted already).
	statefulPod string
	phase       approval.Phase
	expired     bool
	parked      bool
	repair      bool
}

func (s scene) view() view {
	v := view{
		operation: "op", kind: s.kind, target: v1alpha1.Target{Revision: "r2"}, storedState: s.before, desiredChange: s.desiredChange,
		session: "s1", isDenied: func(v1alpha1.Stage, bool) bool { return s.parked }, now: noon,
	}
	if v.desiredChange == "" {
		v.desiredChange = changeDesired
	}
	if s.statefulPod == "none" || s.statefulPod == "absent" {
		v.absent = s.statefulPod == "absent"
		return v
	}
	v.statefulPod = &v1alpha1.StatefulPod{ObjectMeta: metav1.ObjectMeta{UID: "identity"}}
	spec := &v.statefulPod.Spec
	spec.Revision, spec.State = "r1", v1alpha1.Running
	switch s.statefulPod {
	case "stopped":
		spec.State = v1alpha1.Stopped
	case "target":
		spec.Revision = "r2"
	}
	if s.grant != "" {
		s.give(&v)
	}
	v.pod = s.thePod(spec.Revision)
	return v
}

func (s scene) give(v *view) {
	g := &v1alpha1.Grant{Operation: "op", Type: s.kind, Stage: stageOf(s.kind), Decision: "d1", Session: "s1", PodUID: "evaluated", Repair: s.repair}
	spec := &v.statefulPod.Spec
	g.Previous = &v1alpha1.Approved{Revision: "r1", State: v1alpha1.Running}
	spec.Grant = g
	switch s.kind {
	case v1alpha1.ScaleIn:
		spec.State = v1alpha1.Stopped
	case v1alpha1.ScaleOut:
		g.PodUID, g.Previous.State, spec.Revision = "", v1alpha1.Stopped, "r2"
	default:
		spec.Revision = "r2"
	}
	switch s.grant {
	case "finished":
		v.statefulPod.Status.Finished = "d1"
	case "foreign":
		g.Session = "s0"
	case "other", "done":
		g.Operation = "op2"
		if s.grant == "done" {
			v.statefulPod.Status.Finished = "d1"
		}
	}
	if s.phase != "" {
		left := time.Second
		if s.expired {
			left = 0
		}
		v.approval = &approval.Tracked{Approval: approval.Approval{Decision: "d1", Deadline: noon.Add(left)}, Phase: s.phase}
	}
}

func (s scene) thePod(approved string) *corev1.Pod {
	if s.pod == "" {
		return nil
	}
	p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		UID: types.UID(s.pod), Labels: map[string]string{v1alpha1.LabelRevision: approved},
		OwnerReferences: []metav1.OwnerReference{{UID: "identity", Controller: ptr.To(true)}},
	}}
	ready := corev1.ConditionTrue
	switch s.pod {
	case "evaluated":
		p.Labels[v1alpha1.LabelRevision] = "r1"
	case "terminating":
		p.UID, p.DeletionTimestamp = "evaluated", &metav1.Time{Time: noon}
	case "marked":
		p.UID, p.Annotations = "evaluated", map[string]string{v1alpha1.AnnotationAbandoned: "d1"}
	case "new":
		ready = corev1.ConditionFalse
	case "wrong":
		p.Labels[v1alpha1.LabelRevision] = "r1"
	}
	p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}
	return p
}

func TestInstanceStates(t *testing.T) {
	const (
		dep, in, out = v1alpha1.Deployment, v1alpha1.ScaleIn, v1alpha1.ScaleOut
		w, d, g, a   = v1alpha1.Waiting, v1alpha1.Denied, v1alpha1.Granted, v1alpha1.Acting
		v, s, x, sup = v1alpha1.Verifying, v1alpha1.Succeeded, v1alpha1.Withdrawn, v1alpha1.Superseded
		rec, beg     = approval.Recorded, approval.Begun
	)
	is := func(state v1alpha1.InstanceState) status { return status{state: state} }
	back := func(code string, certain bool) status {
		return status{state: g, todo: todoRevokeGrant, code: code, noCallInFlight: certain}
	}
	expired, changed := acmrequest.CodeGrantExpired, acmrequest.CodeStateChanged
	another := status{state: g, todo: todoRevokeGrant, code: changed, noCallInFlight: true, podChanged: true}
	for name, c := range map[string]struct {
		scene scene
		want  status
	}{
		// Nothing granted.
		"reserved":                                          {scene{kind: dep, pod: "evaluated"}, is(w)},
		"reserved, PodIndex not seen":                       {scene{kind: dep, pod: "evaluated", desiredChange: changeUnknown}, is(w)},
		"denied":                                            {scene{kind: dep, pod: "evaluated", parked: true}, is(d)},
		"denied, then a key that changed":                   {scene{kind: dep, before: d, pod: "evaluated"}, is(w)},
		"called off":                                        {scene{kind: dep, before: w, pod: "evaluated", desiredChange: changeCalledOff}, is(x)},
		"called off after a denial":                         {scene{kind: dep, before: d, parked: true, pod: "evaluated", desiredChange: changeCalledOff}, is(x)},
		"approved as wanted without our doing":              {scene{kind: dep, pod: "up", statefulPod: "target"}, is(x)},
		"approved as wanted, run as before":                 {scene{kind: dep, pod: "wrong", statefulPod: "target"}, is(w)},
		"another Operation has the pod":                     {scene{kind: dep, grant: "other", pod: "evaluated"}, is(w)},
		"another Operation had the pod":                     {scene{kind: in, grant: "done", pod: "up"}, is(w)},
		"the grant was taken over":                          {scene{kind: in, before: v, grant: "other", pod: "new"}, status{state: sup, supersededBy: "op2"}},
		"the grant was taken back":                          {scene{kind: dep, before: g, pod: "evaluated"}, is(w)},
		"the StatefulPod is not seen":                       {scene{kind: dep, statefulPod: "none"}, is(w)},
		"the StatefulPod is gone":                           {scene{kind: dep, before: w, statefulPod: "absent"}, is(x)},
		"a scale-out without StatefulPod":                   {scene{kind: out, statefulPod: "none"}, is(w)},
		"a scale-out without StatefulPod, not wanted":       {scene{kind: out, statefulPod: "none", desiredChange: changeCalledOff}, is(x)},
		"a scale-out that went back":                        {scene{kind: out, statefulPod: "stopped"}, is(w)},
		"a scale-out that went back, not wanted":            {scene{kind: out, statefulPod: "stopped", desiredChange: changeCalledOff}, status{state: w, todo: todoRemove}},
		"a scale-out not wanted, whose Pod came late":       {scene{kind: out, statefulPod: "stopped", pod: "new", desiredChange: changeCalledOff}, is(x)},
		"a scale-out of what exists":                        {scene{kind: out, pod: "up"}, is(x)},
		"a scale-in of what is gone":                        {scene{kind: in, before: a, statefulPod: "absent"}, is(s)},
		"a scale-in of what is not seen":                    {scene{kind: in, before: a, statefulPod: "none"}, is(w)},
		"a scale-in not wanted anymore":                     {scene{kind: in, pod: "up", desiredChange: changeCalledOff}, is(x)},
		"a scale-in of a stopped StatefulPod without grant": {scene{kind: in, statefulPod: "stopped"}, is(w)},

		// Granted, not acted on.
		"granted":                              {scene{kind: dep, grant: "mine", pod: "evaluated", phase: rec}, is(g)},
		"granted, receipt not noted yet":       {scene{kind: dep, grant: "mine", pod: "evaluated", phase: approval.Received}, is(g)},
		"expired":                              {scene{kind: dep, grant: "mine", pod: "evaluated", phase: rec, expired: true}, back(expired, false)},
		"being acted on":                       {scene{kind: dep, grant: "mine", pod: "evaluated", phase: beg, expired: true}, is(g)},
		"of unknown outcome":                   {scene{kind: dep, grant: "mine", pod: "evaluated", phase: approval.Unknown, expired: true}, is(g)},
		"of unknown outcome, abandoned":        {scene{kind: dep, grant: "mine", pod: "marked", phase: approval.Unknown, expired: true}, back(expired, true)},
		"accepted, not seen yet":               {scene{kind: dep, grant: "mine", pod: "evaluated", phase: approval.Acted}, is(a)},
		"revoked":                              {scene{kind: dep, grant: "mine", pod: "evaluated"}, back(expired, true)},
		"called off before the act":            {scene{kind: dep, grant: "mine", pod: "evaluated", phase: rec, desiredChange: changeCalledOff}, back(changed, false)},
		"called off during the act":            {scene{kind: dep, grant: "mine", pod: "evaluated", phase: beg, desiredChange: changeCalledOff}, is(g)},
		"a repair of what has come back":       {scene{kind: dep, grant: "mine", pod: "evaluated", phase: rec, repair: true}, back(changed, false)},
		"the same, during the act":             {scene{kind: dep, grant: "mine", pod: "evaluated", phase: beg, repair: true}, is(g)},
		"of an earlier session":                {scene{kind: dep, grant: "foreign", pod: "evaluated"}, is(g)},
		"of an earlier session, abandoned":     {scene{kind: dep, grant: "foreign", pod: "marked"}, back(expired, true)},
		"another pod came in between":          {scene{kind: dep, grant: "mine", pod: "wrong", phase: rec}, another},
		"a scale-in, another pod in between":   {scene{kind: in, grant: "mine", pod: "new", phase: rec}, another},
		"a first Pod to make":                  {scene{kind: out, grant: "mine", phase: rec}, is(g)},
		"a first Pod not made in time":         {scene{kind: out, grant: "mine", phase: rec, expired: true}, back(expired, false)},
		"a first Pod of unknown outcome":       {scene{kind: out, grant: "mine", phase: approval.Unknown}, is(g)},
		"a first Pod of unknown outcome, late": {scene{kind: out, grant: "mine", phase: approval.Unknown, expired: true}, back(expired, true)},
		"a first Pod of an earlier session":    {scene{kind: out, grant: "foreign"}, back(expired, true)},
		"a scale-in withdrawn before the act":  {scene{kind: in, grant: "mine", pod: "evaluated", phase: rec, desiredChange: changeCalledOff}, back(changed, false)},

		// Acted on.
		"terminating":                              {scene{kind: dep, grant: "mine", pod: "terminating", phase: approval.Acted}, is(a)},
		"terminating, of an earlier session":       {scene{kind: dep, grant: "foreign", pod: "terminating"}, is(a)},
		"terminating, called off":                  {scene{kind: dep, grant: "mine", pod: "terminating", desiredChange: changeCalledOff}, is(a)},
		"gone":                                     {scene{kind: dep, grant: "foreign"}, is(v)},
		"replaced, not ready":                      {scene{kind: dep, grant: "foreign", pod: "new"}, is(v)},
		"replaced and available":                   {scene{kind: dep, grant: "mine", pod: "up"}, is(v)},
		"replaced, not ready, called off":          {scene{kind: dep, grant: "mine", pod: "new", desiredChange: changeCalledOff}, is(sup)},
		"gone, called off":                         {scene{kind: dep, grant: "mine", desiredChange: changeCalledOff}, is(sup)},
		"replaced and available, called off":       {scene{kind: dep, grant: "mine", pod: "up", desiredChange: changeCalledOff}, is(v)},
		"a first Pod, not ready":                   {scene{kind: out, grant: "foreign", pod: "new"}, is(v)},
		"a first Pod, not ready, not wanted":       {scene{kind: out, grant: "mine", pod: "new", desiredChange: changeCalledOff}, is(sup)},
		"a scale-in whose Pod terminates":          {scene{kind: in, grant: "foreign", pod: "terminating"}, is(a)},
		"a scale-in whose Pod is gone":             {scene{kind: in, grant: "foreign"}, status{state: a, todo: todoRemove}},
		"a scale-in withdrawn after the act":       {scene{kind: in, grant: "mine", pod: "terminating", desiredChange: changeCalledOff}, is(a)},
		"a scale-in withdrawn after the Pod's end": {scene{kind: in, grant: "mine", desiredChange: changeCalledOff}, status{state: a, todo: todoRemove}},

		// Ends.
		"finished":                       {scene{kind: dep, grant: "finished", pod: "up"}, is(s)},
		"finished, called off since":     {scene{kind: dep, grant: "finished", pod: "up", desiredChange: changeCalledOff}, is(s)},
		"finished, lost since":           {scene{kind: dep, grant: "finished"}, is(s)},
		"succeeded stays":                {scene{kind: dep, before: s, grant: "other", pod: "new"}, is(s)},
		"withdrawn stays":                {scene{kind: dep, before: x, pod: "evaluated"}, is(x)},
		"superseded stays":               {scene{kind: dep, before: sup, grant: "mine", pod: "up"}, is(sup)},
		"superseded stays when finished": {scene{kind: dep, before: sup, grant: "finished", pod: "up"}, is(sup)},
	} {
		got := statusOfView(c.scene.view())
		got.stage = "" // see TestStages
		require.Equal(t, c.want, got, name)
	}
}

// Once another Operation has put a lost Pod back, finished or not, nothing is left to approve.
func TestRestoreEnds(t *testing.T) {
	for _, grant := range []string{"", "other", "done"} {
		for pod, want := range map[string]v1alpha1.InstanceState{
			"": v1alpha1.Waiting, "terminating": v1alpha1.Waiting, "new": v1alpha1.Withdrawn, "up": v1alpha1.Withdrawn, "evaluated": v1alpha1.Withdrawn,
		} {
			at := scene{kind: v1alpha1.ScaleOut, grant: grant, pod: pod}.view()
			at.restore = true
			require.Equal(t, want, statusOfView(at).state, "grant %q, pod %q", grant, pod)
		}
	}
}

func TestProject(t *testing.T) {
	for name, s := range map[string]scene{
		"guarded_pod_recreated_after_a_finished_release": {grant: "finished"},
		"guarded_pod_recreated_before_the_status_tells":  {grant: "mine", phase: approval.Acted},
	} {
		t.Run(name, func(t *testing.T) {
			s.kind, s.pod, s.desiredChange = v1alpha1.ScaleIn, "up", changeCalledOff
			v := s.view()
			v.statefulPod.Spec.Guarded, v.statefulPod.Spec.Grant.Stage = true, v1alpha1.StageRelease
			require.Equal(t, status{state: v1alpha1.Succeeded, stage: v1alpha1.StageRelease}, statusOfView(v))
		})
	}
}
