package maintenance

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// presets are drainers as the operator's --drainer takes them. Each follows that drainer's own documents or source, with its
// default settings; docs/drainers.md has the table.
var presets = map[string]string{
	"aks":                "wait=30m,permanent",
	"aws-spot":           "taint=aws-node-termination-handler/spot-itn,wait=2m,forces,permanent,marks",
	"cluster-api":        "forces,permanent",
	"cluster-autoscaler": "taint=ToBeDeletedByClusterAutoscaler,permanent",
	"eks":                "wait=15m,permanent",
	"gardener":           "condition=Terminating,wait=2h,forces,permanent",
	"gke":                "wait=1h,forces,permanent",
	"karpenter":          "taint=karpenter.sh/disrupted,forces,permanent",
	"kured":              "annotation=weave.works/kured-reboot-in-progress",
	"openshift":          "wait=1h",
	"talos":              "annotation=talos.dev/cordoned,wait=5m,forces",
}

// alwaysKnown have a taint that means nothing else.
var alwaysKnown = []string{"karpenter", "cluster-autoscaler"}

// Presets are the names that ParseDrainers knows.
func Presets() []string { return slices.Sorted(maps.Keys(presets)) }

// Drainer is something that empties nodes, as the platform team describes it.
type Drainer struct {
	Name string
	// Signal is taint, label, annotation or condition, and Key names it. Without one, every eviction from a closed node is the drainer's.
	Signal, Key string
	// Value that the signal must have; empty for any.
	Value string
	// User whose evictions are the drainer's; empty for anybody.
	User string
	// Wait is how long it waits; 0 for ever. At names a label or annotation of the Node that has the end instead.
	Wait time.Duration
	At   string
	// Forces: the node goes at the deadline anyway. Permanent: it does not come back. Marks: the signal asks the pods to leave,
	// without an eviction.
	Forces, Permanent, Marks bool
}

// Drainers are tried in order, those with a signal first.
type Drainers []Drainer

// ParseDrainers reads the values of --drainer, and adds the autoscalers.
func ParseDrainers(values []string) (Drainers, error) {
	var all Drainers
	for _, value := range slices.Concat(values, alwaysKnown) {
		d, err := parseDrainer(value)
		if err != nil {
			return nil, fmt.Errorf("--drainer %.200q: %w", value, err)
		}
		all = append(all, d)
	}
	slices.SortStableFunc(all, func(a, b Drainer) int { return cmp.Compare(min(len(b.Signal), 1), min(len(a.Signal), 1)) })
	return all, nil
}

func parseDrainer(text string) (d Drainer, err error) {
	first, rest, _ := strings.Cut(strings.TrimSpace(text), ",")
	if preset, known := presets[first]; known {
		d.Name, text = first, preset+","+rest
	}
	for option := range strings.SplitSeq(text, ",") {
		key, value, _ := strings.Cut(strings.TrimSpace(option), "=")
		if err := d.set(key, value); err != nil {
			return d, err
		}
	}
	switch {
	case d == Drainer{}:
		return d, errors.New("it says nothing; write a preset such as gke, or options such as wait=10m,forces")
	case d.Marks && d.Signal == "":
		return d, errors.New("marks needs a taint, label, annotation or condition")
	}
	d.Name = cmp.Or(d.Name, d.Key, d.User, "the drainer")
	return d, nil
}

func (d *Drainer) set(key, value string) (err error) {
	flag := map[string]*bool{"forces": &d.Forces, "permanent": &d.Permanent, "marks": &d.Marks}[key]
	text := map[string]*string{"user": &d.User, "at": &d.At}[key]
	signal := slices.Contains([]string{"taint", "label", "annotation", "condition"}, key)
	switch {
	case key == "":
	case flag != nil:
		if *flag, err = strconv.ParseBool(cmp.Or(value, "true")); err != nil {
			return fmt.Errorf("%s: write %[1]s or %[1]s=false", key)
		}
	case key == "wait":
		if d.Wait, err = time.ParseDuration(value); err != nil || d.Wait < 0 {
			return fmt.Errorf("wait: %.80q is no duration; write one such as 15m", value)
		}
	case text == nil && !signal:
		return fmt.Errorf("%.80q is unknown; begin with one of %s, or write taint=, label=, annotation=, condition=, user=, wait=, at=, forces, permanent or marks",
			key, strings.Join(Presets(), ", "))
	case value == "":
		return fmt.Errorf("%s: write %[1]s=NAME", key)
	case signal:
		d.Signal = key
		d.Key, d.Value, _ = strings.Cut(value, "=")
	default:
		*text = value
	}
	return nil
}

// Of is the drainer that empties the node; nil when none is known. evictors are the users who have asked to evict a pod there.
func (all Drainers) Of(n *corev1.Node, evictors ...string) *Drainer {
	for i := range all {
		d := &all[i]
		_, signaled := d.signaled(n)
		evicts := len(evictors) > 0 && (d.User == "" || slices.Contains(evictors, d.User))
		if signaled && (evicts || d.Marks) {
			return d
		}
	}
	return nil
}

// signaled also gives the time of the signal, if the Node has that.
func (d *Drainer) signaled(n *corev1.Node) (since time.Time, is bool) {
	value := ""
	switch d.Signal {
	case "":
		return since, true
	case "label":
		value, is = n.Labels[d.Key]
	case "annotation":
		value, is = n.Annotations[d.Key]
	case "taint":
		if at := slices.IndexFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == d.Key }); at >= 0 {
			value, is = n.Spec.Taints[at].Value, true
			if added := n.Spec.Taints[at].TimeAdded; added != nil {
				since = added.Time
			}
		}
	case "condition":
		for _, c := range n.Status.Conditions {
			if string(c.Type) == d.Key && c.Status == corev1.ConditionTrue {
				value, since, is = c.Reason, c.LastTransitionTime.Time, true
			}
		}
	}
	return since, is && (d.Value == "" || d.Value == value)
}

// Deadline is when the drainer stops waiting for a drain that was first seen at that time; zero for never.
func (d *Drainer) Deadline(n *corev1.Node, seen time.Time) time.Time {
	text := cmp.Or(n.Labels[d.At], n.Annotations[d.At])
	if seconds, err := strconv.ParseInt(text, 10, 34); err == nil { // a label cannot hold the colons of RFC 3339
		return time.Unix(seconds, 0)
	}
	if at, err := time.Parse(time.RFC3339, text); err == nil {
		return at
	}
	if d.Wait == 0 {
		return time.Time{}
	}
	if since, _ := d.signaled(n); !since.IsZero() && since.Before(seen) {
		seen = since
	}
	return seen.Add(d.Wait)
}
