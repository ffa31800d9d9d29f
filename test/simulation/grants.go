package simulation

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/chain"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/test/simulation/apiserver"
)

// answered notes what the ACM approved, and holds it to what it was told in the same question.
func (v *invariants) answered(l *letter) {
	leaving := takenDown(l.question)
	for _, d := range l.response.GetDecisions() {
		v.verdicts[d.GetVerdict().Code()]++
		text := d.GetVerdict().Code()
		if d.GetVerdict() == acmv1.Verdict_VERDICT_APPROVE {
			text += " " + d.GetDecisionId()
		}
		for _, r := range d.GetReasons() {
			text += " " + r.GetCode()
		}
		v.w.note("ACM to %s: %s %s %s: %s", l.from.actor, d.GetOperation(), d.GetPod(), d.GetStage().Code(), text)
		if d.GetVerdict() != acmv1.Verdict_VERDICT_APPROVE {
			continue
		}
		for _, old := range v.approved[d.GetDecisionId()] {
			if v.w.careless == nil && old.pod != d.GetPod() {
				v.fail("decision %s was given to %s and to %s", d.GetDecisionId(), old.pod, d.GetPod())
			}
		}
		v.approvals++
		v.approved[d.GetDecisionId()] = append(v.approved[d.GetDecisionId()], approved{
			operation: d.GetOperation(), pod: d.GetPod(), session: l.question.Session, stage: d.GetStage(),
			at: v.w.Clock.Now(), until: l.sent.Add(d.GetExpiresAfter().AsDuration()), rebuild: d.GetRebuildChecked(),
		})
		if v.w.careless == nil && costs(v1alpha1.Stage(d.GetStage().Code())) && v.knownUp(l.question, d.GetPod()) {
			v.reserved(l, d, leaving)
			v.seen(l, d)
			leaving[d.GetPod()] = true
		}
	}
}

// takenDown are the pods that a question shows as about to go: in flight, or approved and held.
func takenDown(q chain.Question) map[string]bool {
	pods := map[string]bool{}
	for i := range q.State.Instances {
		if in := q.State.Instances[i]; v1alpha1.InstanceState(in.State.Code()).InFlight() && costs(v1alpha1.Stage(in.Stage.Code())) {
			pods[in.Pod] = true
		}
	}
	for i := range q.State.Holding {
		if costs(v1alpha1.Stage(q.State.Holding[i].Stage.Code())) {
			pods[q.State.Holding[i].Pod] = true
		}
	}
	return pods
}

// knownUp says whether both, the question and the ACM's collector, show a pod to be ready. One that either knows to be
// down may be repaired while others leave.
func (v *invariants) knownUp(q chain.Question, name string) bool {
	told := false
	for i := range q.State.Pods {
		told = told || q.State.Pods[i].Name == name && q.State.Pods[i].Ready
	}
	for _, o := range v.w.application(q.Application.Name).pods.Objects(podKind) {
		if o.GetName() == name {
			return told && readyPod(o.(*corev1.Pod)) && o.GetDeletionTimestamp() == nil
		}
	}
	return false
}

// reserved: what is in flight, held or approved in the same answer counts as gone when the next is approved.
func (v *invariants) reserved(l *letter, d *acmv1.Decision, leaving map[string]bool) {
	others := 0
	for pod := range leaving {
		if pod != d.GetPod() {
			others++
		}
	}
	if others >= v.allowed(l.question.Application.Name) {
		v.fail("the ACM approves to %s that %s goes while %d others are leaving", l.from.actor, d.GetPod(), others)
	}
}

// seen: facts of the application that approve a removal know every other pod that the question shows to be ready, or its
// successor, of which an operator with a slow cache has not heard. UIDs grow here.
func (v *invariants) seen(l *letter, d *acmv1.Decision) {
	if v.w.policy != "etcd" {
		return
	}
	app := v.w.application(l.question.Application.Name)
	for _, p := range l.question.State.Pods {
		if p.Ready && p.Name != d.GetPod() && string(app.published[p.Name]) < p.Uid {
			v.fail("the ACM approves to %s that %s goes on facts from before %s was %s: they know %q", l.from.actor, d.GetPod(), p.Name, p.Uid, app.published[p.Name])
		}
	}
}

// approval is the one that a grant of the pod rests on: under its decision's name, for its operation and stage if there
// is one, and lasting longest, since the same answer may have been given again.
func (v *invariants) approval(pod string, g *v1alpha1.Grant) (approved, bool) {
	var best approved
	known := false
	for _, a := range v.approved[g.Decision] {
		better := a.fits(pod, g) && !best.fits(pod, g) || a.fits(pod, g) == best.fits(pod, g) && a.until.After(best.until)
		if !known || better {
			best, known = a, true
		}
	}
	return best, known
}

func (a approved) fits(pod string, g *v1alpha1.Grant) bool {
	return a.session == g.Session && a.operation == g.Operation && a.pod == pod && a.stage.Code() == string(g.Stage)
}

// granted: a new grant takes the place only of one that is finished, ended or never acted on, and is not made in a set
// that is paused, whatever its writer's cache shows.
func (v *invariants) granted(wr apiserver.Write) {
	next := wr.After.(*v1alpha1.StatefulPod)
	old := &v1alpha1.StatefulPod{}
	if wr.Before != nil {
		old = wr.Before.(*v1alpha1.StatefulPod)
	}
	g := next.Spec.Grant
	if g == nil && old.Spec.Grant != nil && old.Status.Finished != old.Spec.Grant.Decision {
		v.returns++
	}
	if g == nil || old.Spec.Grant != nil && old.Spec.Grant.Decision == g.Decision {
		return
	}
	v.grants++
	v.wantedAt[g.Decision] = v.wanted()
	name := next.Name
	if g.Replacement != "" {
		name = g.Replacement // this is only the lock of what was approved for another
	}
	a, known := v.approval(name, g)
	if strings.HasPrefix(g.Decision, "override/") {
		return
	}
	if !known {
		v.fail("%s records decision %s for %s, which no ACM gave", wr.Actor, g.Decision, next.Name)
	} else if wr.Sent.After(a.until) {
		v.fail("%s records decision %s for %s %s after it ran out", wr.Actor, g.Decision, next.Name, wr.Sent.Sub(a.until))
	}
	second := false // the new side of a swap, whose lock was given before
	for _, s := range objects[*v1alpha1.StatefulPod](v.w, statefulPodKind) {
		second = second || s.Spec.Grant != nil && s.Spec.Grant.Replacement == next.Name && s.Spec.Grant.Decision == g.Decision
	}
	if set := v.w.setNamed(next.Spec.Set); set != nil && !second {
		mode := set.Spec.Paused
		if mode == v1alpha1.PausedAll || mode == v1alpha1.PausedRollout && g.Type == v1alpha1.Deployment {
			v.fail("%s gives %s to %s though the set is paused (%s)", wr.Actor, g.Decision, next.Name, mode)
		}
	}
	if old.Spec.Grant == nil || old.Status.Finished == old.Spec.Grant.Decision || v.ended(old) || v.givesWay(old, g) {
		return
	}
	v.fail("%s gives %s to %s while %s of %s is executing on it", wr.Actor, g.Decision, next.Name, old.Spec.Grant.Decision, old.Spec.Grant.Operation)
}

// givesWay says whether a grant that is not finished may be replaced: by a later stage of the same Operation, or by what
// would otherwise wait for ever for a pod that is down.
func (v *invariants) givesWay(old *v1alpha1.StatefulPod, next *v1alpha1.Grant) bool {
	if old.Spec.Grant.Operation == next.Operation {
		return old.Spec.Grant.Stage != next.Stage
	}
	for _, p := range objects[*corev1.Pod](v.w, podKind) {
		updated := old.Spec.Grant.Stage == v1alpha1.StageUpdate && p.Labels[v1alpha1.LabelRevision] == old.Spec.Revision
		if string(p.UID) == old.Spec.Grant.PodUID && !updated {
			return false // its act is under way
		}
	}
	asItWas := old.Spec.Grant.Type == v1alpha1.Disrupt || old.Spec.Grant.Type == v1alpha1.ScaleOut
	takesOver := next.Type != v1alpha1.ScaleOut && (next.Type != v1alpha1.Deployment || asItWas)
	return takesOver && old.Spec.Grant.Type != v1alpha1.SwapPods && !v.readyOf(old.Name)
}

// statefulPodRemoved: a StatefulPod goes only when nothing runs under it.
func (v *invariants) statefulPodRemoved(wr apiserver.Write) {
	for _, p := range objects[*corev1.Pod](v.w, podKind) {
		if client.ObjectKeyFromObject(p) == wr.Key && len(p.OwnerReferences) > 0 && p.OwnerReferences[0].UID == wr.Before.GetUID() {
			v.fail("%s deletes the StatefulPod of %s, whose Pod exists", wr.Actor, p.Name)
		}
	}
}

// told: who waits is told why.
func (v *invariants) told(wr apiserver.Write) {
	for _, i := range wr.After.(*v1alpha1.Operation).Status.Instances {
		if (i.State == v1alpha1.Waiting || i.State == v1alpha1.Denied) && len(i.Reasons) == 0 {
			v.fail("%s of %s is %s and nobody says why", i.Pod, wr.Key.Name, i.State)
		}
	}
}

// costs says whether a stage takes a pod down.
func costs(s v1alpha1.Stage) bool {
	return s == v1alpha1.StageDrain || s == v1alpha1.StageUpdate || s == v1alpha1.StageRemove
}
