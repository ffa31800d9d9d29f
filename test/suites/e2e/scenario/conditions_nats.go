package scenario

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/test/harness/load"
)

// natsUsers has the sample's user, and one of the system account.
const natsUsers = `authorization: {users: [{user: app, password: "` + password + `"}]}
accounts: {"$SYS": {users: [{user: admin, password: "` + password + `"}]}}`

// withSystemAccount is NATS with a user that may remove servers, and with room for more pods than nodes.
func (l Labeled) withSystemAccount() Labeled {
	l.tune = func(set *appsv1.StatefulSet) {
		set.Spec.Template.Spec.Affinity = nil
		server := &set.Spec.Template.Spec.Containers[0]
		server.Env = append(server.Env, corev1.EnvVar{Name: "USERS", Value: natsUsers})
		const script = `echo "$USERS" >$HOME/users.conf; exec "$@" --config=$HOME/users.conf`
		server.Command = append([]string{"bash", "-ec", script, "start"}, server.Command...)
		server.Args = slices.DeleteFunc(server.Args, func(arg string) bool { return strings.HasPrefix(arg, "--user=") || strings.HasPrefix(arg, "--pass=") })
	}
	return l
}

// removesPeersWithoutPod scales NATS to five servers and back. The two that have left still count for the majority, and hold a rollout.
func (r *Run) removesPeersWithoutPod(ctx context.Context) error {
	r.outage = true      // the recorder counts the pods that were scaled in as down
	r.extraElections = 2 // each of those may lead
	if err := r.settles(ctx, "scale statefulset nats --replicas=5"); err != nil {
		return err
	}
	if err := r.kubectl(ctx, "scale statefulset nats --replicas=3"); err != nil {
		return err
	}
	warnings := []string{"get", "events", "--field-selector=reason=PolicyWarning"}
	if err := errors.Join(r.shows(ctx, warnings, "peer-remove nats-4"), r.shows(ctx, warnings, "peer-remove nats-3"), r.servesWith(ctx, 3)); err != nil {
		return err
	}
	if err := r.kubectl(ctx, "set env statefulset nats RELEASE=next"); err != nil {
		return err
	}
	told, err := r.awaitFinding(ctx, "no pod of the application runs nats-3, nats-4")
	if err := errors.Join(err, r.checkStops(2, "nats-3")); err != nil {
		return err
	}
	if !strings.Contains(told.Root.Message, "nats server cluster peer-remove") {
		return fmt.Errorf("why names no removal: %s", told.Root.Message)
	}
	for _, peer := range []string{"nats-3", "nats-4"} {
		// That command sends this request. See https://docs.nats.io/reference/jetstream/api/meta/server-remove.md
		err := until(ctx, peer+" to be removed", func(ctx context.Context) error {
			admin := load.Login{User: "admin", Password: password}
			return admin.AskNATS(ctx, r.memberAddresses()[0], "$JS.API.SERVER.REMOVE", fmt.Sprintf(`{"peer": %q}`, peer), &struct{}{})
		})
		if err != nil {
			return err
		}
		r.rec.Say("-- the user has removed the peer %s", peer)
	}
	return errors.Join(r.finishesRollout(ctx), r.checkStops(5, ""))
}
