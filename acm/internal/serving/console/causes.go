package console

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/serving/server"
	"assent.dev/assent/operator/api/guarding"
	"assent.dev/assent/operator/api/v1alpha1"
)

// stateStuck is the state of a pod that a stuck cause names, and of its running step.
const stateStuck = "stuck"

func (c *Console) setsOf(a decision.ApplicationRef) []*set {
	return c.o.Sets.byApplication()[cache.NewObjectName(a.Namespace, a.Name)]
}

// causesOf returns the sets' causes as the operator wrote them: the stuck ones first, then the oldest. A cause that several sets share
// is listed once.
func causesOf(sets []*set) (causes []*v1alpha1.RootCause) {
	sets = slices.DeleteFunc(slices.Clone(sets), func(s *set) bool { return s.cause == nil })
	rank := func(s *set) int {
		if s.cause.Stuck {
			return 0
		}
		return 1
	}
	slices.SortFunc(sets, func(a, b *set) int {
		return cmp.Or(rank(a)-rank(b), sinceOf(a.cause).Compare(sinceOf(b.cause)), cmp.Compare(a.Name, b.Name))
	})
	listed := map[[3]string]bool{}
	for _, s := range sets {
		key := [3]string{s.cause.Code, s.cause.Subject, s.cause.Set}
		if !listed[key] {
			listed[key] = true
			causes = append(causes, s.cause)
		}
	}
	return causes
}

func sinceOf(cause *v1alpha1.RootCause) time.Time {
	return ptr.Deref(cause.Since, metav1.Time{}).Time
}

// addCauses adds the causes from the statuses of the application's sets.
func (s *summary) addCauses(sets []*set) {
	s.Causes = causesOf(sets)
	if len(sets) > 0 && !slices.ContainsFunc(sets, func(one *set) bool { return one.mode == guarding.Enforced }) {
		s.Unheld = sets[0].mode
	}
}

// withCauses adds the causes to the list, and the applications that have a cause but are known to no replica.
func (c *Console) withCauses(all []summary) []summary {
	sets := c.o.Sets.byApplication()
	listed := map[cache.ObjectName]bool{}
	for i := range all {
		key := cache.NewObjectName(all[i].Namespace, all[i].Name)
		all[i].addCauses(sets[key])
		listed[key] = true
	}
	for key, applicationSets := range sets {
		if listed[key] {
			continue
		}
		s := summary{Namespace: key.Namespace, Name: key.Name, Policy: policyOf(applicationSets)}
		s.addCauses(applicationSets)
		if len(s.Causes) > 0 || len(s.Problems) > 0 {
			all = append(all, s)
		}
	}
	return all
}

// policyOf returns the policy of the set whose name sorts first, so the result is stable even if the sets disagree.
func policyOf(sets []*set) string {
	return slices.MinFunc(sets, func(a, b *set) int { return cmp.Compare(a.Name, b.Name) }).policy
}

// isStuck reports whether a stuck cause names the pod or its node.
func isStuck(causes []*v1alpha1.RootCause, seen server.Seen, pod string) bool {
	node := ""
	if seen.Facts != nil {
		if p := seen.Facts.Pods().Get(pod); p != nil {
			node = p.Node
		}
	}
	return slices.ContainsFunc(causes, func(c *v1alpha1.RootCause) bool {
		return c.Stuck && (c.Subject == "pod/"+pod || c.Subject == "node/"+node)
	})
}
