package rabbitmq

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/lag"
)

// defaultMaxLag is how long a copy may take to receive an entry before it counts as behind. Nodes update their metrics every
// five seconds.
const defaultMaxLag = 15 * time.Second

// logIndexes has the index of the last log entry of each of a node's copies of quorum queues.
type logIndexes struct {
	byQueue map[string]float64
	// unnamed has those of copies that were recreated after the node had lost its data. RabbitMQ 3.10 does not report
	// their queues.
	unnamed []float64
}

// readLogIndexes reads a node's log indexes from the plugin rabbitmq_prometheus. The management API does not report them.
func (a api) readLogIndexes(ctx context.Context, address string) (*logIndexes, error) {
	text, err := a.Metrics(ctx, a.URL(address, "/metrics/detailed?family=ra_metrics"), isLogIndex)
	if err != nil {
		return nil, fmt.Errorf("cannot read the Raft log indexes of its quorum queues; is the plugin rabbitmq_prometheus on? %w", err)
	}
	return parseLogIndexes(text)
}

// isLogIndex reports whether a line of metrics begins with the name of one of the two series that are needed. A queue has dozens more.
// What a snapshot holds is not in the log anymore. Since 4.2 the names lack the word log.
func isLogIndex(line []byte) bool {
	name := line
	if end := bytes.IndexAny(line, "{ "); end >= 0 {
		name = line[:end]
	}
	return bytes.HasSuffix(name, []byte("_last_written_index")) || bytes.HasSuffix(name, []byte("_snapshot_index"))
}

// versionOmitsOldCopies reports whether a version's metrics leave out copies that were created before 4.2. Since 4.2, Ra names only copies
// that were given labels at their creation, and restarting a copy does not give it any
// (ra_server_sup_sup:restart_server_rpc, seshat:format). A copy that is recreated, since its node lost its data, has them.
func versionOmitsOldCopies(version string) bool {
	var major, minor int
	if _, err := fmt.Sscanf(version, "%d.%d", &major, &minor); err != nil {
		return false
	}
	return major > 4 || (major == 4 && minor >= 2)
}

// parseLogIndexes reads the log indexes from a page of metrics.
func parseLogIndexes(text []byte) (*logIndexes, error) {
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("cannot read the Raft log indexes of its quorum queues: %w", err)
	}
	found := &logIndexes{byQueue: map[string]float64{}}
	for name, family := range families {
		if !isLogIndex([]byte(name)) {
			continue
		}
		unnamed := 0
		for _, m := range family.GetMetric() {
			n := max(m.GetGauge().GetValue(), m.GetCounter().GetValue(), m.GetUntyped().GetValue())
			label := map[string]string{}
			for _, l := range m.GetLabel() {
				label[l.GetName()] = l.GetValue()
			}
			switch {
			case label["queue"] != "":
				key := label["vhost"] + "/" + label["queue"]
				found.byQueue[key] = max(found.byQueue[key], n)
			case len(label) == 0: // series with other labels belong to RabbitMQ's internal logs
				if unnamed == len(found.unnamed) {
					found.unnamed = append(found.unnamed, 0)
				}
				found.unnamed[unnamed] = max(found.unnamed[unnamed], n) // the same order in each family
				unnamed++
			}
		}
	}
	return found, nil
}

// progress remembers the highest log index of each queue in earlier collections.
type progress struct {
	indexes lag.Meter[map[string]float64]
	goals   map[string]goal
}

// furthestIndexes returns the highest log index of each queue.
func furthestIndexes(answers map[string]ask.Answer[node]) map[string]float64 {
	furthest := map[string]float64{}
	for _, a := range answers {
		if a.Value != nil && a.Value.indexes != nil {
			for key, n := range a.Value.indexes.byQueue {
				furthest[key] = max(furthest[key], n)
			}
		}
	}
	return furthest
}

// requiredIndexes returns, by queue, the log index that every copy must have now: the highest of some seconds ago.
func requiredIndexes(earlier, furthest map[string]float64) map[string]float64 {
	required := make(map[string]float64, len(furthest))
	for key, n := range furthest {
		// At least 1, since a copy without any entry is empty. At most n, since a queue that was recreated begins again.
		required[key] = min(max(earlier[key], 1), n)
	}
	return required
}

// isCopyBehind reports whether a node's copy is known to be behind, although RabbitMQ lists it as online. If one unnamed copy is
// empty, all unnamed copies count as behind.
func (k *cluster) isCopyBehind(name string, q queue) bool {
	reported := k.answers[k.podOf[name]].Value
	if q.Type != quorumQueue || reported == nil || reported.indexes == nil {
		return false
	}
	index, named := reported.indexes.byQueue[q.fullName()]
	if named {
		return index < k.required[q.fullName()]
	}
	return slices.Contains(reported.indexes.unnamed, 0)
}

// podsWithUnknownProgress returns the pods of which it is unknown whether all copies are caught up, with the reason.
func (k *cluster) podsWithUnknownProgress() map[string]string {
	why := map[string]string{}
	unnamedCopies := map[string]int{}
	for _, q := range k.queues {
		for _, name := range q.Online {
			pod := k.podOf[name]
			reported := k.answers[pod].Value
			if q.Type != quorumQueue || reported == nil {
				continue
			}
			if reported.indexes == nil {
				why[pod] = reported.indexesErr.Error()
				continue
			}
			_, named := reported.indexes.byQueue[q.fullName()]
			switch {
			case named && k.whyNoGoal[q.fullName()] != "":
				why[pod] = k.whyNoGoal[q.fullName()]
			case !named && !reported.omitsOldCopies: // a copy that is omitted has kept its data
				unnamedCopies[pod]++
				if unnamedCopies[pod] > len(reported.indexes.unnamed) {
					why[pod] = "it does not report the Raft log index of its copy of " + q.fullName()
				}
			}
		}
	}
	return why
}

// podsCatchingUp returns the pods with a copy that is online and behind, each with one such queue.
func (k *cluster) podsCatchingUp() map[string]any {
	found := map[string]any{}
	for _, q := range k.queues {
		for _, name := range q.Online {
			if k.isCopyBehind(name, q) {
				found[k.podOrNodeName(name)] = map[string]any{"vhost": q.Vhost, "queue": q.Name}
			}
		}
	}
	return found
}
