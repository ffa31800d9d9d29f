package scenario

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/harness/wait"
)

// RetireWithoutAgent takes PlainEtcd over, and retires a follower's node. Nobody removes that member, so its replacement could not join.
// The member must stay, and both the preview and why must say what is missing.
func (r *Run) RetireWithoutAgent(ctx context.Context) error {
	const missing = "nothing takes the old member out of its cluster first"
	if err := errors.Join(r.runPlugin(ctx, "take-over", r.app.Name, "--policy", "etcd"), r.wholeWith(ctx, 3), r.addNodes(ctx, "n-d1")); err != nil {
		return err
	}
	members, err := r.members(ctx)
	if err != nil {
		return err
	}
	node := members[r.follower(members)].node
	if err := r.awaitOutput(ctx, "kubectl assent preview drain "+node, missing); err != nil {
		return err
	}
	if err := r.kubectl(ctx, "taint node "+node+" assent.dev/maintenance=permanent:NoSchedule"); err != nil {
		return err
	}
	if err := r.awaitOutput(ctx, "kubectl assent why "+r.app.Name, missing); err != nil {
		return err
	}
	// The operator checks the way back again after 15 seconds.
	if err := wait.Holds(ctx, 20*time.Second, func(context.Context) error { return r.checkStops(0, "") }); err != nil {
		return err
	}
	return errors.Join(r.kubectl(ctx, "taint node "+node+" assent.dev/maintenance-"), r.wholeWith(ctx, 3), r.writesOn(ctx), r.checkStops(0, ""))
}

// awaitOutput repeats a command of the plugin until it prints the text, however that is wrapped. Only the exit code 1 is a failure.
func (r *Run) awaitOutput(ctx context.Context, command, text string) error {
	return until(ctx, command+" to say "+text, func(ctx context.Context) error {
		said, err := r.s.Shell(ctx, command+"; (($? != 1))")
		if err != nil || !strings.Contains(strings.Join(strings.Fields(said), " "), text) {
			return errors.Join(err, fmt.Errorf("it says\n%s", said))
		}
		r.rec.Say("$ %s\n%s", command, indent(said))
		return nil
	})
}

// ListedZooKeeper is ZooKeeper as charts run it: each start writes the list of servers from the template.
func ListedZooKeeper() Application {
	a := ZooKeeper()
	a.Manifest = func(root, network string) (*v1alpha1.LiStatefulSet, error) {
		set, err := zookeeperManifest(root, network)
		if err != nil {
			return nil, err
		}
		return set, replaceInTemplate(set, "[ -e $DATA/zoo.cfg ]", "false", "reconfigEnabled=true", "reconfigEnabled=false", "[ $ID -le 3 ] || SERVER $ID;", "")
	}
	return a
}

// replaceInTemplate replaces texts in the JSON of the set's template. pairs has each old text, and then its new one.
func replaceInTemplate(set *v1alpha1.LiStatefulSet, pairs ...string) error {
	text := string(set.Spec.Template.Raw)
	for i := 0; i < len(pairs); i += 2 {
		if !strings.Contains(text, pairs[i]) {
			return wait.Final(fmt.Errorf("the template lacks %q", pairs[i]))
		}
		text = strings.Replace(text, pairs[i], pairs[i+1], 1)
	}
	set.Spec.Template.Raw = []byte(text)
	return nil
}

// GrowInOneEdit gives ListedZooKeeper five replicas and the list of five servers at once. Each old member must restart once.
func (r *Run) GrowInOneEdit(ctx context.Context) error {
	if err := errors.Join(r.writesOn(ctx), r.addNodes(ctx, "n-d1", "n-e1")); err != nil {
		return err
	}
	r.rec.Say("-- one edit sets replicas to 5, and lists five servers")
	if err := r.edit(ctx, func(set *v1alpha1.LiStatefulSet) error {
		set.Spec.Replicas = new(int32(5))
		return replaceInTemplate(set, "SERVER 3;", "SERVER 3; SERVER 4; SERVER 5;")
	}); err != nil {
		return err
	}
	return errors.Join(r.wholeWith(ctx, 5), r.writesOn(ctx), r.checkStops(3, ""))
}
