package takeover

import (
	"fmt"
	"slices"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/listatefulset"
)

// consent is an edit of the set that give-back needs, and leaves to the user: it ends a protection, or changes who the members are.
type consent struct {
	applies bool
	why     string
	// patch has the entries of a merge patch of the spec, in JSON.
	patch string
}

// checkConsents adds a refusal for each consent that is missing, and then the one command that gives them all.
func checkConsents(v *view, t listatefulset.Template, r *report) {
	s := &v.set.Spec
	hostname := consentToHostname(t)
	gaps := consentToGaps(v)
	lacksRevision := s.Revision != "" && findByName(v.revisions.Items, s.Revision) == nil
	restarts := hostname.applies || lacksRevision || findPod(v, runsCanary) != nil || findPod(v, isGated) != nil || findPod(v, isOutdated) != nil
	isOpen := func(o v1alpha1.Operation) bool { return !o.Ended() }
	changes := gaps.applies || slices.ContainsFunc(v.operations.Items, isOpen)
	isHeld := (s.Paused != "" && restarts) || (s.Paused == v1alpha1.PausedAll && changes)

	var patch []string
	for _, c := range []consent{
		{s.DeletionProtection, "spec.deletionProtection: a StatefulSet has none", `"deletionProtection":null`},
		{s.Restore == v1alpha1.RestoreRequireApproval, "spec.restore: a StatefulSet recreates a lost pod without an approval", `"restore":null`},
		{!v.set.ReusesClaims(), "spec.retention.reuse: a StatefulSet reuses old PVCs", `"retention":{"reuse":null}`},
		{lacksRevision, "spec.revision: there is no Revision " + s.Revision + ", so the pods have to run spec.template", `"revision":null`},
		hostname,
		gaps,
		{isHeld, "spec.paused: the set has to change its pods first, so it has to resume", `"paused":null`},
	} {
		if c.applies {
			r.addRefusal("%s", c.why)
			patch = append(patch, c.patch)
		}
	}
	if hostname.applies && s.Revision != "" && !lacksRevision {
		r.addRefusal("spec.revision: the pods ignore spec.template; write the template of Revision %s there, and remove the field", s.Revision)
	} else if len(patch) > 0 {
		r.consent = "kubectl -n " + v.namespace + " patch lss " + v.name + ` --type merge -p '{"spec":{` + strings.Join(patch, ",") + "}}'"
	}
}

// consentToHostname applies if the template has a hostname. Applications store that name, or find their data by it.
func consentToHostname(t listatefulset.Template) consent {
	return consent{
		applies: t.Decoded.Spec.Hostname != "",
		why:     "spec.template.spec.hostname: a StatefulSet overwrites it, so the pods have to restart under their own names; check that the application allows that",
		patch:   `"template":{"spec":{"hostname":null}}`,
	}
}

// consentToGaps applies if the wanted indices have gaps, and fills those with new pods. No pod moves to another index: applications derive
// their identity from it, such as ZooKeeper's myid or Kafka's node.id, and do not start on the data of another.
func consentToGaps(v *view) consent {
	var indices []int32
	for _, block := range v.indexes.Items {
		for _, e := range block.Spec.Indices {
			if e.Presence == v1alpha1.Present {
				indices = append(indices, e.Index)
			}
		}
	}
	isCurrent := v.set.Status.ObservedGeneration == v.set.Generation && len(indices) == int(workload.Replicas(v.set))
	if len(indices) == 0 || !isCurrent {
		return consent{}
	}
	first := slices.Min(indices)
	count := int(slices.Max(indices)-first) + 1
	return consent{
		applies: count > len(indices),
		why: fmt.Sprintf("a StatefulSet has no gap in its indices, so the set has to grow from %d to %d pods; "+
			"a new pod gets its index's old PVCs, if any are left, and you can scale in afterwards", len(indices), count),
		patch: fmt.Sprintf(`"replicas":%d,"ordinals":{"start":%d},"reservedIndices":null`, count, first),
	}
}
