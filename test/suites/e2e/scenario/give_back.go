package scenario

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"assent.dev/assent/operator/api/v1alpha1"
)

// GiveBackAfterSwap takes PlainEtcd over, loses a follower's node, and gives the set back. The swapped member must keep its volume.
// That member has been drained, the set is paused, and a team's rule holds the restart at first.
func (r *Run) GiveBackAfterSwap(ctx context.Context) error {
	if err := r.runPlugin(ctx, "take-over", r.app.Name, "--policy", "etcd"); err != nil {
		return err
	}
	if err := r.prepareForReplacements(ctx); err != nil {
		return err
	}
	lost, err := r.replaceFollower(ctx)
	if err != nil {
		return err
	}
	swapped := lost + "-i1"
	before, err := r.members(ctx)
	if err != nil {
		return err
	}
	node := before[swapped].node
	if err := errors.Join(r.kubectl(ctx, "drain "+node+" --timeout=3m"), r.kubectl(ctx, "uncordon "+node), r.returned(ctx, before, swapped)); err != nil {
		return err
	}
	r.rec.Chapter()
	if err := errors.Join(r.writesOn(ctx), r.runPlugin(ctx, "pause", r.app.Name), r.giveBackPastRule(ctx)); err != nil {
		return err
	}
	if err := errors.Join(r.settles(ctx, "get statefulset,pods,pvc"), r.wholeWith(ctx, 3), r.writesOn(ctx)); err != nil {
		return err
	}
	after, err := r.members(ctx)
	if err != nil {
		return err
	}
	if after[lost].volume != before[swapped].volume {
		return fmt.Errorf("%s had the volume %s, and %s has %s", swapped, before[swapped].volume, lost, after[lost].volume)
	}
	return r.checkStops(1, swapped)
}

// giveBackPastRule runs give-back while a team's rule holds every restart, and then lifts that rule.
func (r *Run) giveBackPastRule(ctx context.Context) error {
	if err := r.applyPolicy(ctx, fmt.Sprintf("rego: %q", backupRule)); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	given := make(chan error, 1)
	go func() { given <- r.runPlugin(ctx, "give-back", r.app.Name) }()
	err := errors.Join(r.showsReason(ctx, "team.backup"), r.writesOn(ctx), r.checkStops(0, ""))
	if err == nil {
		err = r.applyPolicy(ctx, "checks: {}")
	}
	if err != nil {
		cancel()
	}
	return errors.Join(err, <-given)
}

// GiveBackWithParameters gives Etcd back, whose template reads approval parameters. Its members must restart without them.
// Only the member of a canary may restart in the give-back itself.
func (r *Run) GiveBackWithParameters(ctx context.Context) error {
	addCanary := func(set *v1alpha1.LiStatefulSet) error {
		set.Spec.Canaries = []v1alpha1.Canary{{Name: "next", Indices: []int32{1}, Patch: "spec: {containers: [{name: etcd, env: [{name: CANARY, value: next}]}]}"}}
		return nil
	}
	if err := errors.Join(r.writesOn(ctx), r.edit(ctx, addCanary), r.whole(ctx), r.checkStops(1, "etcd-1")); err != nil {
		return err
	}
	r.rec.Chapter()
	if err := errors.Join(r.runPlugin(ctx, "give-back", r.app.Name), r.checkStops(1, "etcd-1")); err != nil {
		return err
	}
	r.rec.Chapter()
	if err := r.settles(ctx, "set env statefulset etcd ROUND=1", "rollout status statefulset etcd --timeout=3m"); err != nil {
		return err
	}
	return errors.Join(r.checkStops(3, ""), r.wholeWith(ctx, 3), r.writesOn(ctx))
}

func (r *Run) runPlugin(ctx context.Context, args ...string) error {
	said, err := r.s.Plugin(ctx, args...)
	if err != nil {
		return fmt.Errorf("kubectl assent %s: %w\n%s", args[0], err, said)
	}
	r.rec.Say("$ kubectl assent %s\n%s", strings.Join(args, " "), indent(said))
	return nil
}

// prepareForReplacements edits the template, so that a pod with an empty volume joins under the name and address of its index.
func (r *Run) prepareForReplacements(ctx context.Context) error {
	changes := strings.NewReplacer(
		`"metadata.name"`, `"metadata.labels['statefulset.kubernetes.io/pod-name']"`,
		`"--log-level=warn"`, `"--log-level=warn","--initial-cluster-state=existing"`,
		`"annotations":{`, `"annotations":{"localnode.assent.dev/stable-address":"true",`)
	if err := r.edit(ctx, func(set *v1alpha1.LiStatefulSet) error {
		set.Spec.Template.Raw = []byte(changes.Replace(string(set.Spec.Template.Raw)))
		return nil
	}); err != nil {
		return err
	}
	return r.whole(ctx)
}

// replaceFollower loses a follower's node, and does what an administrator does with etcdctl. It returns the lost pod.
func (r *Run) replaceFollower(ctx context.Context) (string, error) {
	before, err := r.members(ctx)
	if err != nil {
		return "", err
	}
	lost := r.follower(before)
	addresses := r.rec.Addresses(r.app.Port)
	etcd, err := clientv3.New(clientv3.Config{Endpoints: []string{addresses[r.leader()]}, DialTimeout: 5 * time.Second, Logger: zap.NewNop()})
	if err != nil {
		return "", err
	}
	defer func() { _ = etcd.Close() }() // it did its work, or not
	status, err := etcd.Status(ctx, addresses[lost])
	if err != nil {
		return "", err
	}
	node := before[lost].node
	r.rec.Say("-- node %s loses power for good, and the cloud deletes the Node", node)
	r.s.Nodes.Node(node).PowerOff()
	if err := errors.Join(r.addNodes(ctx, "n-d1"), r.s.Nodes.Remove(ctx, node)); err != nil {
		return "", err
	}
	r.rec.Say("-- the user removes the member %s, adds it again as a learner, and promotes it", lost)
	peerURL := "http://" + strings.Replace(addresses[lost], ":2379", ":2380", 1)
	var learner *clientv3.MemberAddResponse
	for _, change := range []func(context.Context) error{
		func(ctx context.Context) (err error) {
			_, err = etcd.MemberRemove(ctx, status.Header.MemberId)
			return err
		},
		func(ctx context.Context) (err error) {
			learner, err = etcd.MemberAddAsLearner(ctx, []string{peerURL})
			return err
		},
		func(ctx context.Context) (err error) {
			_, err = etcd.MemberPromote(ctx, learner.Member.ID)
			return err
		},
	} {
		if err := until(ctx, "etcd to change its members", change); err != nil {
			return "", err
		}
	}
	return lost, r.wholeWith(ctx, 3)
}
