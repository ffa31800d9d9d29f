package cause

import (
	"slices"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/rebuild"
	"assent.dev/assent/operator/internal/model/spodstate"
	"assent.dev/assent/operator/internal/model/workload"
)

// Sickness is what the ACM's newest facts say of a member that is not healthy.
type Sickness struct {
	// Silent is true if the member does not tell its state, and false if it is known to be unhealthy.
	Silent bool
	// Problem is what is wrong, in the words of the database or its collector. It may be empty.
	Problem string
	// NeedsRebuild, DiskFails and Errs are true if it needs a new copy of the data, cannot write, or answers with an error.
	NeedsRebuild, DiskFails, Errs bool
	// BesideLeader is true if a healthy member leads. The sickness then does not come from a lost quorum.
	BesideLeader bool
}

// SicknessOf returns the sickness of a member with that problem. fact is as acmrequest.ProblemOf returns it.
func SicknessOf(problem, fact string) Sickness {
	return Sickness{
		Problem: problem, NeedsRebuild: fact == acmrequest.FactNeedsRebuild, DiskFails: fact == acmrequest.FactDiskError, Errs: fact == acmrequest.FactError,
	}
}

// storedSickness returns the unhealthy members of the set's status. The ACM reports them only beside a healthy member.
func storedSickness(set *v1alpha1.LiStatefulSet) map[string]Sickness {
	all := map[string]Sickness{}
	for _, m := range set.Status.SickMembers {
		if m.Unhealthy {
			sickness := SicknessOf(m.Problem, m.Fact)
			sickness.BesideLeader = true
			all[m.Pod] = sickness
		}
	}
	return all
}

// restartedInVain reports whether the pod's Pod is newer than its fault.
func (s situation) restartedInVain() bool {
	pod := s.podNamed(s.pod)
	if pod == nil {
		return false
	}
	if s.down != nil && s.down.Status.Since.Before(&pod.CreationTimestamp) {
		return true
	}
	return slices.ContainsFunc(s.Set.Status.SickMembers, func(m v1alpha1.SickMember) bool {
		return m.Pod == s.pod && m.Since.Before(&pod.CreationTimestamp)
	})
}

func (s Sickness) stateWord() string {
	if s.Silent {
		return "unresponsive"
	}
	return "unhealthy"
}

// addSickness adds to each pod that is down what its member says, and whether a restart can help.
func (f *Finder) addSickness() {
	for pod, sickness := range f.in.Unhealthy {
		c := f.faults[pod]
		if c.Code == CodeMemberDown || c.Code == CodeNotReady {
			f.faults[pod] = c.withSickness(sickness)
		}
	}
}

// withSickness returns the cause with the member's own problem in its message, and with the ways that fit that problem.
func (c Cause) withSickness(s Sickness) Cause {
	messageHasProblem := slices.ContainsFunc(c.at.Set.Status.SilentMembers, func(m v1alpha1.PolicyMember) bool { return m.Pod == c.at.pod })
	if s.Problem != "" && !messageHasProblem {
		c.Message += ": " + s.Problem
	}
	c.Message = strings.TrimSuffix(c.Message, ".")
	switch {
	case s.NeedsRebuild:
		c.Message += ". A restart does not help; it must be rebuilt from the primary"
		return c.withRebuild()
	case s.DiskFails:
		c.Message += ". A restart does not help, and may lose data"
		c.advice.endsWhen = "the member can write to its disk again"
		c.advice.needsPerson = true
		c.advice.ways = []way{growPVC, rebuildCorruptMember}
	case c.Code == CodeMemberDown && c.at.restartedInVain():
		c.Message += ". A restart has not helped"
	case s.Errs:
		c.Message += ". That error comes from the server, so a restart may not help"
	}
	return c
}

// withRebuild returns the cause of a member that needs a new copy of the data.
func (c Cause) withRebuild() Cause {
	c.advice.endsWhen = "the member has a new copy of the data"
	c.advice.needsPerson = true
	c.advice.ways = []way{deleteMemberByHand, rebuildLostMember}
	if c.at.prefersRebuild() { // it keeps the old PVs
		slices.Reverse(c.advice.ways)
	}
	c.advice.findOut = "whether the primary has all of its data"
	if c.at.RebuildsRefused && rebuild.Refusal(c.at.Set) == "" {
		c.Message += ". kubectl assent rebuild needs the component rebuild, which is not installed"
		c.advice.whomToAsk = platformAllowsRebuilds
	}
	return c
}

// deleteMemberByHand deletes a pod with its PVCs. Kubernetes keeps a deleted PVC until its pod is gone, and then both are recreated.
func deleteMemberByHand(s situation) Way {
	if workload.IsGroup(s.Set) { // no template names the PVCs of selected pods
		return Way{}
	}
	if spodstate.ActiveRebuild(s.statefulPod(s.pod)) != nil {
		return Way{}
	}
	var names []string
	for i := range s.Set.Spec.VolumeClaimTemplates {
		names = append(names, v1alpha1.ClaimName(s.Set.Spec.VolumeClaimTemplates[i].Name, s.pod))
	}
	does := "give " + s.pod + " empty volumes, if it copies the primary's data when it starts"
	w := deletePod(s)
	if len(names) > 0 {
		command := s.kubectlCommand(slices.Concat([]string{"delete", "pvc"}, names, []string{"--wait=false"})...)
		w = newWay(does, command, s.rightTo("delete", "persistentvolumeclaims", "")).followedBy(w)
	}
	w.Does = does
	return w.withRisk("the data on its volumes is deleted, so first make sure that the primary has all of it")
}
