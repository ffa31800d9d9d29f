package scenario

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
)

// Life is one operation from the desired change to its end, on the running cluster and under load.
type Life struct {
	// Name says what it proves, after the ids of the scenarios that it covers.
	Name string
	Run  func(context.Context) error
	// Handovers is how often a leader is asked to let another one lead.
	Handovers int
}

// Lives are all operations, in an order in which each finds the nodes that it needs.
func (r *Run) Lives() []Life {
	return []Life{
		{"a rolling update takes one member at a time and the leader last", r.LeaderLast, 1},
		{"two canaries at once, each at a Revision of its own", r.Canaries, 1},
		{"a canary becomes the baseline and is not restarted for it", r.Promotion, 1},
		{"an update in place restarts the process and keeps the pod", r.InPlace, 1},
		{"a broken image is rolled back in place", r.BrokenInPlace, 0},
		{"a broken image is rolled back by editing the set", r.BrokenImage, 0},
		{"kubectl drain empties a leader's node, and uncordon brings it back", r.Drain, 1},
		{"a node is marked for a reboot and answers", r.Reboot, 0},
		{"a person forces what the policy denies, and answers for it", r.BreakGlass, 1},
		{"a node is lost for good and its member replaced", r.NodeLost, 0},
		{"a healthy node is retired: the new member comes first", r.Retirement, 1},
		{"a whole zone is emptied, one member after another", r.ZoneEmptied, 1},
	}
}

// Live runs one of them and says what must not have happened meanwhile, whatever the operation.
func (r *Run) Live(ctx context.Context, l Life) error {
	r.rec.Say("== %s; the leader is %s", l.Name, r.leader())
	r.rec.Chapter()
	r.quorum.Chapter()
	written, begun := r.writer.Acknowledged(), time.Now()
	if err := l.Run(ctx); err != nil {
		return r.explained(ctx, err)
	}
	report, err := r.writer.Check(ctx)
	if err != nil {
		return r.explained(ctx, err)
	}
	result, err := r.result(report)
	if err != nil {
		return err
	}
	down := strconv.Itoa(result.MostDownByUs)
	if r.stopped {
		down = "all"
	}
	r.parts = append(r.parts, part{result, l.Name, down, time.Since(begun), report.Acknowledged - written, r.Moves(), r.outage})
	electionsExpected := r.app.Elects && len(result.StoppedLeading) <= 1+r.extraElections
	if r.app.AnyLeads || electionsExpected {
		result.StoppedLeading = nil
	}
	r.extraElections = 0
	if r.outage {
		r.outage, result.Spare, result.Leaderless = false, 0, 0
	}
	if r.stopped {
		r.stopped, result.MostDownByUs, result.StoppedLeading, result.Handovers = false, 0, nil, 0
	}
	all := []error{result.Safe()}
	if result.Handovers > l.Handovers {
		all = append(all, fmt.Errorf("leaders were asked %d times to hand over, want at most %d", result.Handovers, l.Handovers))
	}
	if report.Acknowledged == written {
		all = append(all, errors.New("nothing was written meanwhile, so nothing was proven"))
	}
	r.rec.Say("-- done in %.1fs: %d writes acknowledged, %d lost, %s down at once by us, %d voters to spare, leadership moved %d times",
		time.Since(begun).Seconds(), report.Acknowledged-written, len(report.Lost), down, result.Spare, r.quorum.LeaderChanges())
	if err := errors.Join(all...); err != nil {
		return r.explained(ctx, err)
	}
	return nil
}

// explained adds what kubectl shows to an error. Logs come last: of a long output, CI keeps the end.
func (r *Run) explained(ctx context.Context, err error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second)
	defer cancel()
	text, failed := r.s.Kubectl(ctx, "get", "lss,op,spod,pods,nodes", "--output=wide")
	if failed != nil {
		text = fmt.Sprintf("%v\n%s", failed, text)
	}
	return fmt.Errorf("%w\n$ kubectl get lss,op,spod,pods,nodes\n%s%s", err, text, r.unreadyLogs(ctx))
}

// unreadyLogs are the last lines of each container that is not ready.
func (r *Run) unreadyLogs(ctx context.Context) string {
	const tail = 15
	pods := &corev1.PodList{}
	if err := r.s.Client.List(ctx, pods, client.InNamespace("default")); err != nil {
		return "listing the pods: " + err.Error()
	}
	var all []string
	for i := range pods.Items {
		p := &pods.Items[i]
		for _, c := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
			if c.Ready {
				continue
			}
			text, err := r.s.Nodes.Logs(p.Namespace, p.Name, c.Name)
			if err != nil {
				text = err.Error()
			}
			lines := strings.Split(strings.TrimSpace(text), "\n")
			all = append(all, fmt.Sprintf("$ kubectl logs %s -c %s --tail=%d", p.Name, c.Name, tail))
			all = append(all, lines[max(0, len(lines)-tail):]...)
		}
	}
	return strings.Join(all, "\n")
}

// member is a Pod as it was at one moment.
type member struct {
	uid                    types.UID
	node, revision, volume string
	// restarts of the member itself.
	restarts int32
}

// members are the Pods of the set by name.
func (r *Run) members(ctx context.Context) (map[string]member, error) {
	pods := &corev1.PodList{}
	if err := r.s.Client.List(ctx, pods, client.InNamespace("default"), client.MatchingLabels{v1alpha1.LabelSet: r.app.Name}); err != nil {
		return nil, fmt.Errorf("listing the pods: %w", err)
	}
	all := map[string]member{}
	for i := range pods.Items {
		p := &pods.Items[i]
		m := member{uid: p.UID, node: p.Spec.NodeName, revision: p.Labels[v1alpha1.LabelRevision]}
		for _, c := range p.Status.ContainerStatuses {
			if c.Name == r.app.Name {
				m.restarts = c.RestartCount
			}
		}
		claim := &corev1.PersistentVolumeClaim{}
		if err := r.s.Client.Get(ctx, types.NamespacedName{Namespace: "default", Name: v1alpha1.ClaimName("data", p.Name)}, claim); err != nil {
			return nil, fmt.Errorf("reading the claim of %s: %w", p.Name, err)
		}
		m.volume = claim.Spec.VolumeName
		all[p.Name] = m
	}
	return all, nil
}

// untouched errs when a Pod is not the one that it was, except those named.
func untouched(before, after map[string]member, except ...string) error {
	var all []error
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if was, is := before[name], after[name]; !slices.Contains(except, name) && was != is {
			all = append(all, fmt.Errorf("%s was touched: it was %+v and is %+v", name, was, is))
		}
	}
	return errors.Join(all...)
}

// template is the set's pod template after a change, to be used elsewhere or written back.
func template(lss *v1alpha1.LiStatefulSet, change func(*corev1.PodTemplateSpec)) (runtime.RawExtension, error) {
	t := &corev1.PodTemplateSpec{}
	if err := json.Unmarshal(lss.Spec.Template.Raw, t); err != nil {
		return runtime.RawExtension{}, fmt.Errorf("reading the template: %w", err)
	}
	change(t)
	raw, err := json.Marshal(t)
	if err != nil {
		return runtime.RawExtension{}, fmt.Errorf("writing the template: %w", err)
	}
	return runtime.RawExtension{Raw: raw}, nil
}

// setImage gives etcd another image.
func setImage(image string) func(*corev1.PodTemplateSpec) {
	return func(t *corev1.PodTemplateSpec) {
		for i := range t.Spec.Containers {
			if t.Spec.Containers[i].Name == "etcd" {
				t.Spec.Containers[i].Image = image
			}
		}
	}
}

// kubectl runs a command as a person does, and shows it.
func (r *Run) kubectl(ctx context.Context, command string) error {
	return r.show(ctx, strings.Fields(command)...)
}

// indexOf is the number in a name such as etcd-2 or etcd-2-i1.
func indexOf(pod string) int32 {
	n, err := strconv.ParseInt(strings.Split(pod, "-")[1], 10, 32)
	if err != nil {
		panic(err) // all names here have one
	}
	return int32(n)
}
