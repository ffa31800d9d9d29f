package metrics

import (
	"cmp"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"assent.dev/assent/operator/api/v1alpha1"
)

// maxTextLength is in bytes, for each text of a cause.
const maxTextLength = 512

var causeDesc = newDesc("set_cause_since_timestamp_seconds", "Unix time since which the set has its status.cause. The labels have the first way out.",
	"namespace", "set", "stuck", "subject", "does", "command", "risk", "reason")

// collectCause sends the metric of the set's status.cause. It leaves the message out: that may have figures that change, and each
// change would begin a new series.
func (c *Cluster) collectCause(ch chan<- prometheus.Metric, set *v1alpha1.LiStatefulSet) {
	cause := set.Status.Cause
	if cause == nil {
		return
	}
	var way v1alpha1.WayOut
	if len(cause.WaysOut) > 0 {
		way = cause.WaysOut[0]
	}
	if max(len(way.Does), len(way.Command), len(way.Risk)) > maxTextLength {
		way = v1alpha1.WayOut{} // half a command, or a command without its risk, may do harm
	}
	subject := cause.Subject
	if len(subject) > maxTextLength {
		subject = ""
	}
	since := cmp.Or(cause.Since, set.Status.Summary.Since, &set.CreationTimestamp)
	c.sendWait(ch, causeDesc, wait{cause.Code, since.Time}, set.Namespace, set.Name, strconv.FormatBool(cause.Stuck), subject, way.Does, way.Command, way.Risk)
}
