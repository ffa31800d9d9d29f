package scenario

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
)

// toldCause is a cause in the answer of kubectl assent why.
type toldCause struct {
	Root    v1alpha1.RootCause `json:"root"`
	WaysOut []v1alpha1.WayOut  `json:"waysOut"`
}

// askWhy returns the first cause that why gives for the set, or the zero value.
func (r *Run) askWhy(ctx context.Context, flags string) (toldCause, error) {
	said, err := r.s.Shell(ctx, "kubectl assent why "+r.app.Name+" "+flags+" -o json 2>/dev/null; (($? != 1))")
	var answer struct {
		Causes []toldCause `json:"causes"`
	}
	if err := errors.Join(err, json.Unmarshal([]byte(said), &answer)); err != nil {
		return toldCause{}, fmt.Errorf("asking why: %w\n%s", err, said)
	}
	if len(answer.Causes) == 0 {
		return toldCause{}, nil
	}
	return answer.Causes[0], nil
}

// showWhy writes the answer of why to the log, as a person reads it.
func (r *Run) showWhy(ctx context.Context, flags string) error {
	said, err := r.s.Shell(ctx, "kubectl assent why "+r.app.Name+" "+flags+"; (($? != 1))")
	r.rec.Say("$ kubectl assent why %s\n%s", r.app.Name, indent(said))
	return err
}

// addTeam lets a user with the role edit ask why from now on, and run its commands.
func (r *Run) addTeam(ctx context.Context) error {
	r.whyFlags = asTeam
	return r.kubectl(ctx, "create rolebinding team --clusterrole=edit --user=team")
}

func (r *Run) labelForTeam(ctx context.Context) error {
	return errors.Join(r.addTeam(ctx), r.labelAlone(ctx))
}

// wayWith returns the index of the first command that has the text, or -1.
func (c toldCause) wayWith(text string) int {
	return slices.IndexFunc(c.WaysOut, func(w v1alpha1.WayOut) bool { return strings.Contains(w.Command, text) })
}

// awaitFinding waits until the code or the message of the cause has the finding.
func (r *Run) awaitFinding(ctx context.Context, finding string) (toldCause, error) {
	return r.awaitWay(ctx, finding, "")
}

// awaitWay is awaitFinding, and also waits for a command that has the text, unless that is empty.
func (r *Run) awaitWay(ctx context.Context, finding, command string) (told toldCause, _ error) {
	err := until(ctx, "why to say "+finding, func(ctx context.Context) (err error) {
		told, err = r.askWhy(ctx, r.whyFlags)
		if err != nil {
			return err
		}
		lacksCommand := command != "" && told.wayWith(command) < 0
		if lacksCommand || !strings.Contains(told.Root.Code+told.Root.Message, finding) {
			return fmt.Errorf("it says %+v", told)
		}
		return nil
	})
	return told, errors.Join(err, r.showWhy(ctx, r.whyFlags))
}

// takeRisk waits for the finding and the command, and runs that. It must name the risk, and must not be the first command.
func (r *Run) takeRisk(ctx context.Context, finding, command, risk string) error {
	told, err := r.awaitWay(ctx, finding, command)
	if err != nil {
		return err
	}
	way := told.WaysOut[told.wayWith(command)]
	if told.WaysOut[0].Risk != "" || !strings.Contains(way.Risk, risk) {
		return fmt.Errorf("the ways out are %+v, want a safe one first, and %q with the risk %q", told.WaysOut, command, risk)
	}
	return r.shell(ctx, way.Command)
}

// commandInPod returns what the first command would run in a pod whose name begins with pod. Local nodes offer no terminal, so a test
// runs that beside the pod.
func (c toldCause) commandInPod(pod string) (string, error) {
	if len(c.WaysOut) == 0 {
		return "", errors.New("why gives no command")
	}
	exec, inPod, _ := strings.Cut(c.WaysOut[0].Command, " -- ")
	if !strings.Contains(exec, " exec -it "+pod) {
		return "", fmt.Errorf("the first command is %q, want kubectl exec -it %s", c.WaysOut[0].Command, pod)
	}
	return inPod, nil
}

// followLaterWay waits for the finding, and runs the command that has the text. That must not be the first one.
func (r *Run) followLaterWay(ctx context.Context, finding, command string) error {
	told, err := r.awaitFinding(ctx, finding)
	if err != nil {
		return err
	}
	at := told.wayWith(command)
	if at < 1 {
		return fmt.Errorf("the ways out are %+v, want %q after the first", told.WaysOut, command)
	}
	return r.shell(ctx, told.WaysOut[at].Command)
}

// followWhy waits for the finding, and runs the first command. That must have the text, and no risk.
func (r *Run) followWhy(ctx context.Context, finding, command string) error {
	told, err := r.awaitFinding(ctx, finding)
	if err != nil {
		return err
	}
	if len(told.WaysOut) == 0 || told.WaysOut[0].Risk != "" || !strings.Contains(told.WaysOut[0].Command, command) {
		return fmt.Errorf("the ways out are %+v, want a safe one with %q first", told.WaysOut, command)
	}
	return r.shell(ctx, told.WaysOut[0].Command)
}

// isStillGuarded errs unless the StatefulSet has its label, and its policy is enforced.
func (r *Run) isStillGuarded(ctx context.Context) error {
	set, err := r.set(ctx)
	if err != nil {
		return err
	}
	policies := &v1alpha1.PolicyList{}
	if err := r.s.Client.List(ctx, policies); err != nil {
		return err
	}
	for _, p := range policies.Items {
		if p.Spec.Mode == v1alpha1.PolicyObserve {
			return fmt.Errorf("the Policy %s only observes", p.Name)
		}
	}
	if set.DeletionTimestamp != nil || (set.Spec.Policy != policyOf(r.app) && len(policies.Items) == 0) {
		return fmt.Errorf("the set is no longer guarded by its bundle, but by %q", set.Spec.Policy)
	}
	return nil
}
