package zonesplit

import (
	"fmt"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
)

// Guard is what a fix has to know of the application.
type Guard struct {
	Policy string
	// HasOwnCap is true if a set has maxUnavailable or applicationMaxUnavailable.
	HasOwnCap bool
	// GoesOneByOne is true if the policy is, or extends, a shipped bundle that atOnce does not speed up.
	GoesOneByOne bool
}

// OfReason returns the split by a reason for which a pod would wait while others of its zone go.
func OfReason(pod string, reason v1alpha1.Reason, g Guard) Split {
	return Split{Reason: fmt.Sprintf("%s: %s (%s)", pod, reason.Message, reason.Code), Fix: fixOf(reason, g)}
}

func fixOf(reason v1alpha1.Reason, g Guard) string {
	isCap := acmrequest.SystemCode(reason) == acmrequest.CodeCapFull
	switch {
	case reason.Kind == v1alpha1.KindFloor:
		return "ask the platform team. No setting lifts its floor"
	case g.GoesOneByOne:
		return "none. In this system all members have the same data, so policy " + g.Policy + " lets one pod go at a time"
	case isCap && g.HasOwnCap:
		return "remove maxUnavailable and applicationMaxUnavailable from the annotations, the Policy or the LiStatefulSet. They cap a zone too"
	case isCap:
		return "spread the pods evenly over three zones, with topologySpreadConstraints. At most half of them go at once"
	case strings.HasPrefix(reason.Code, "pace."):
		return "change checks.pace of policy " + g.Policy
	case acmrequest.MeaningOf(reason).OnlyOrders():
		return "none is needed. The database asks for this order"
	}
	switch reason.Code {
	case "budget.application", "budget.set", "budget.zone":
		return "remove that limit from checks.budget of policy " + g.Policy + ", or write at_once: true beside its max_unavailable"
	case "budget.shard", "shards.min_in_sync", "shards.last_copy":
		return "put the copies of each shard into different zones; docs/guard/zones.md names the setting of each system"
	case "shards.unsatisfiable":
		return "give that shard more replicas"
	case "quorum.majority", "leaders.majority":
		return "spread the voters evenly over three zones, so that a majority is outside each"
	}
	return "that is a rule of policy " + g.Policy + "; docs/reference/reason-codes.md explains the shipped ones"
}
