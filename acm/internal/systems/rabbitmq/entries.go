package rabbitmq

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"assent.dev/assent/acm/internal/systems/common/ask"
)

// settled is how long a copy may take to receive an entry before it counts as behind. Nodes update their metrics every
// five seconds.
const settled = 15 * time.Second

// entries are how far a node's copies of quorum queues are: the number of the last entry in each log.
type entries struct {
	of map[string]float64
	// unnamed are those of copies that began anew after the node had lost its data. RabbitMQ 3.10 does not tell of
	// which queues.
	unnamed []float64
}

// entries asks the node at the address, over the plugin rabbitmq_prometheus: the management API does not tell.
func (a api) entries(ctx context.Context, address string) (*entries, error) {
	text, err := a.Metrics(ctx, a.URL(address, "/metrics/detailed?family=ra_metrics"), nil)
	if err != nil {
		return nil, fmt.Errorf("not known how far its queues are; is the plugin rabbitmq_prometheus on? %w", err)
	}
	return entriesIn(text)
}

// omitsOld says whether metrics of a version leave out copies that began before 4.2: since then Ra names only those
// that were given labels when they began, and starting a copy again does not give it any
// (ra_server_sup_sup:restart_server_rpc, seshat:format). A copy that begins anew, since its node lost its data, has
// them.
func omitsOld(version string) bool {
	var major, minor int
	_, err := fmt.Sscanf(version, "%d.%d", &major, &minor)
	return err == nil && (major > 4 || major == 4 && minor >= 2)
}

// entriesIn reads metrics. Since 4.2 their names lack the word log.
func entriesIn(text []byte) (*entries, error) {
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("not known how far its queues are: %w", err)
	}
	found := &entries{of: map[string]float64{}}
	for name, family := range families {
		// What a snapshot holds is not in the log anymore.
		if !strings.HasSuffix(name, "_last_written_index") && !strings.HasSuffix(name, "_snapshot_index") {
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
				found.of[key] = max(found.of[key], n)
			case len(label) == 0: // others are of RabbitMQ's own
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

// progress remembers how far queues were a while ago. A copy that is not as far by now is behind.
type progress struct {
	since       time.Time
	was, became map[string]float64
	goals       map[string]goal
}

// required is the least entry that every copy of a queue must have, by what all nodes tell now.
func (p *progress) required(answers map[string]ask.Answer[node], now time.Time) map[string]float64 {
	furthest := map[string]float64{}
	for _, a := range answers {
		if a.Value != nil && a.Value.entries != nil {
			for key, n := range a.Value.entries.of {
				furthest[key] = max(furthest[key], n)
			}
		}
	}
	if now.Sub(p.since) >= settled {
		p.was, p.became, p.since = p.became, furthest, now
	}
	if len(p.was) == 0 { // a copy that is just being filled could not be told from one that is a moment behind
		return furthest
	}
	required := map[string]float64{}
	for key, n := range furthest {
		required[key] = min(max(p.was[key], 1), n) // one without any entry is empty, and a queue that was recreated begins again
	}
	return required
}

// lacks says whether a node's copy is known to be behind, though RabbitMQ calls it online. If one unnamed copy is
// empty, all unnamed copies count as behind.
func (k *cluster) lacks(name string, q queue) bool {
	reported := k.answers[k.podOf[name]].Value
	if q.Type != quorumQueue || reported == nil || reported.entries == nil {
		return false
	}
	has, named := reported.entries.of[q.key()]
	return named && has < k.required[q.key()] || !named && slices.Contains(reported.entries.unnamed, 0)
}

// unsure are the pods that do not tell how far all of their copies are, with the reason.
func (k *cluster) unsure() map[string]string {
	why, unnamed := map[string]string{}, map[string]int{}
	for _, q := range k.queues {
		for _, name := range q.Online {
			pod := k.podOf[name]
			reported := k.answers[pod].Value
			if q.Type != quorumQueue || reported == nil {
				continue
			}
			if reported.entries == nil {
				why[pod] = reported.failure.Error()
			} else if _, named := reported.entries.of[q.key()]; named && k.goalless[q.key()] != "" {
				why[pod] = k.goalless[q.key()]
			} else if !named && !reported.omits { // one that is left out has kept its data
				if unnamed[pod]++; unnamed[pod] > len(reported.entries.unnamed) {
					why[pod] = "it does not tell how far its copy of " + q.key() + " is"
				}
			}
		}
	}
	return why
}

// filling are the pods with a copy that is online and behind, each with one such queue.
func (k *cluster) filling() map[string]any {
	found := map[string]any{}
	for _, q := range k.queues {
		for _, name := range q.Online {
			if k.lacks(name, q) {
				found[k.pod(name)] = map[string]any{"vhost": q.Vhost, "queue": q.Name}
			}
		}
	}
	return found
}
