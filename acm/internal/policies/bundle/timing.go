package bundle

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	"assent.dev/assent/acm/internal/facts/collect"
	"assent.dev/assent/acm/internal/systems/common/ask"
)

// maxInterval bounds interval_seconds: a step that the rules defer waits this long for better facts. The defaults of both keys are their
// lower limits, so no team can make the shared ACM collect more often.
const maxInterval = time.Minute

// checkTiming returns what is wrong with timeout_seconds and interval_seconds, beginning with the key; empty if nothing is.
func (c collectorFile) checkTiming(collector string) string {
	if c.TimeoutSeconds == nil && c.IntervalSeconds == nil {
		return "" // any max_age_seconds stays valid
	}
	timeout := ptr.Deref(c.TimeoutSeconds, ask.Timeout.Seconds())
	interval := ptr.Deref(c.IntervalSeconds, collect.DefaultInterval.Seconds())
	// Facts are dated at the beginning of their collection. They must last through that collection, the interval and the next collection.
	neededAge := interval + 2*timeout
	switch {
	case !AsksMembers(collector) && c.TimeoutSeconds != nil:
		return "timeout_seconds: this collector watches the API server, and has no timeout to set; remove the key"
	case !AsksMembers(collector):
		return "interval_seconds: this collector watches the API server, and has no interval to set; remove the key"
	case timeout < ask.Timeout.Seconds() || timeout > ask.MaxTimeout.Seconds():
		return fmt.Sprintf("timeout_seconds: %v, want %v to %v", timeout, ask.Timeout.Seconds(), ask.MaxTimeout.Seconds())
	case interval < collect.DefaultInterval.Seconds() || interval > maxInterval.Seconds():
		return fmt.Sprintf("interval_seconds: %v, want %v to %v", interval, collect.DefaultInterval.Seconds(), maxInterval.Seconds())
	case *c.MaxAgeSeconds < neededAge:
		return fmt.Sprintf("max_age_seconds: %v, want at least %v: interval_seconds (%v) plus twice timeout_seconds (%v). Otherwise facts go stale between two collections",
			*c.MaxAgeSeconds, neededAge, interval, timeout)
	}
	return ""
}

// leastMaxLag leaves room for two collections, and greatestMaxLag bounds how long a new collector may watch before it decides.
const (
	leastMaxLag    = 2 * time.Second
	greatestMaxLag = time.Minute
)

// comparingPositions are the collectors that read max_lag_seconds.
var comparingPositions = []string{
	"etcd", "mysql-replication", "patroni", "postgresql", "rabbitmq", "redis", "redis-cluster", "redis-replication", "zookeeper",
}

// checkMaxLag returns what is wrong with max_lag_seconds, beginning with the key; empty if nothing is.
func (c collectorFile) checkMaxLag(collector string) string {
	switch {
	case c.MaxLagSeconds == nil:
		return ""
	case !slices.Contains(comparingPositions, collector):
		return "max_lag_seconds: this collector compares no positions; remove the key, which is for: " + strings.Join(comparingPositions, ", ")
	case *c.MaxLagSeconds < leastMaxLag.Seconds() || *c.MaxLagSeconds > greatestMaxLag.Seconds():
		return fmt.Sprintf("max_lag_seconds: %v, want %v to %v", *c.MaxLagSeconds, leastMaxLag.Seconds(), greatestMaxLag.Seconds())
	}
	return ""
}

// durationOf converts seconds to a duration. It returns 0 for nil.
func durationOf(seconds *float64) time.Duration {
	return time.Duration(ptr.Deref(seconds, 0) * float64(time.Second))
}
