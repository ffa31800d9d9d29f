package maintain

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"assent.dev/assent/operator/internal/plan/turn"
)

// Times are the user's estimates: nothing in the cluster knows them.
type Times struct {
	// Pod is from a pod's deletion until its successor is available, and Node how long the command takes.
	Pod, Node time.Duration
}

// Forecast prints the waves, the least time, and who would be in the way. It changes nothing. blockers asks the policies about one
// wave, and returns a line for each pod that would hold it. The result says whether anybody would.
func (u *Upgrade) Forecast(ctx context.Context, t Times, blockers func(nodes []string) ([]string, error)) (held bool, err error) {
	nodes, resumed, err := u.left(ctx)
	if err != nil {
		return false, err
	}
	pool, err := u.pool(ctx)
	if err != nil {
		return false, err
	}
	var names, inTheWay []string
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	if resumed {
		fmt.Fprintln(u.Out, "An upgrade has begun. These are the nodes that are left.")
	}
	verdict := "No set would block, or miss the deadline."
	if slices.ContainsFunc(nodes, node.taken) { // every policy would object to the pods that are down for those
		blockers, verdict = func([]string) ([]string, error) { return nil, nil }, "The policies are not asked while a node is out."
	}
	for i, wave := range pool.Waves(names, u.MaxNodes) {
		fmt.Fprintf(u.Out, "Wave %d: %s\n", i+1, strings.Join(wave, " "))
		lines, err := blockers(wave)
		if err != nil {
			return false, err
		}
		inTheWay = slices.Concat(inTheWay, lines, u.late(pool.Loads(wave), t, i+1))
	}
	least, because := u.leastTime(pool.Loads(names), len(names), t)
	fmt.Fprintf(u.Out, "At least %s, %s, if a pod takes %s and the command %s.\n", duration.HumanDuration(least), because, t.Pod, t.Node)
	if len(inTheWay) == 0 {
		fmt.Fprintln(u.Out, verdict)
	}
	for _, line := range inTheWay {
		fmt.Fprintln(u.Out, line)
	}
	return len(inTheWay) > 0, nil
}

// late names the sets that need longer than the deadline to move their pods off a wave's nodes.
func (u *Upgrade) late(loads []turn.Load, t Times, wave int) (lines []string) {
	for _, l := range loads {
		if takes := time.Duration(l.Rounds(l.Pods-l.Down)) * t.Pod; takes > u.Deadline {
			lines = append(lines, fmt.Sprintf("%s/%s would miss the deadline in wave %d: %d pods, %d at a time, take %s",
				l.Namespace, l.Set, wave, l.Pods-l.Down, l.Cap, duration.HumanDuration(takes)))
		}
	}
	return lines
}

// leastTime is what no order of the nodes can beat. A pod that stays down is out for its node's command too.
func (u *Upgrade) leastTime(loads []turn.Load, nodes int, t Times) (least time.Duration, because string) {
	least, because = time.Duration((nodes+u.MaxNodes-1)/u.MaxNodes)*t.Node, "for --max-nodes"
	for _, l := range loads {
		if takes := time.Duration(l.Rounds(l.Pods))*t.Pod + time.Duration(l.Rounds(l.Down))*t.Node; takes > least {
			least, because = takes, fmt.Sprintf("for %s/%s with %d pods, %d at a time", l.Namespace, l.Set, l.Pods, l.Cap)
		}
	}
	return least, because
}
