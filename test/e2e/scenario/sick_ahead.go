//go:build !etcdonly

package scenario

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// How a step of a team that cannot wait has ended, if no command was run.
const (
	ByItself = "by itself"
	// ByTheCure is for a step that only the member's repair ends, such as a rollout whose updated pod does not get Ready.
	ByTheCure = "the cure"
)

// teamRole has the verbs of the role edit, and so lacks the verb override.
const teamRole = `{"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role", "metadata": {"name": "team"},
	"rules": [{"apiGroups": ["*"], "resources": ["*"], "verbs": ["get", "list", "watch", "create", "update", "patch", "delete"]}]}`

// CannotWait makes the run take the way that why offers for going ahead, before the cure.
func (s *SickRun) CannotWait(ctx context.Context) error {
	s.goesAhead = true
	return s.shell(ctx, "printf %s '"+teamRole+"' | kubectl create -f - && kubectl create rolebinding team --role=team --user=team")
}

// goAhead returns what has ended the step. It runs at most one command.
func (s *SickRun) goAhead(ctx context.Context, step string, leader *corev1.Pod, before map[string]*corev1.Pod) (string, error) {
	if ended, err := s.hasEnded(ctx, step, leader); ended || err != nil {
		return ByItself, err
	}
	command, err := s.riskyWay(ctx)
	if command == "" || err != nil {
		return ByTheCure, err
	}
	if err := s.shell(ctx, strings.Replace(command, "delete pod ", "delete pod --wait=false ", 1)); err != nil {
		return "", err
	}
	if _, err := s.untilNothingMoves(ctx, before); err != nil {
		return "", err
	}
	command = strings.NewReplacer(" -n default", "", " --as=team", "").Replace(command)
	if strings.Contains(command, string(v1alpha1.PolicyObserve)) {
		command = "a Policy with mode Observe"
	}
	ended, err := s.hasEnded(ctx, step, leader)
	if !ended {
		command += ", then " + ByTheCure
	}
	return command, err
}

// hasEnded reports whether the leader's pod has left its node, or all pods have the new revision.
func (s *SickRun) hasEnded(ctx context.Context, step string, leader *corev1.Pod) (bool, error) {
	pods, err := s.podsByName(ctx)
	if step == Drain || err != nil {
		return pods[leader.Name] == nil || pods[leader.Name].UID != leader.UID, err
	}
	set, err := s.statefulSet(ctx)
	for _, p := range pods {
		if p.Labels[appsv1.StatefulSetRevisionLabel] != set.Status.UpdateRevision {
			return false, err
		}
	}
	return true, err
}

// riskyWay returns the first command with a risk that why gives the team, or "".
func (s *SickRun) riskyWay(ctx context.Context) (string, error) {
	said, err := s.s.Shell(ctx, "kubectl assent why "+s.app.Name+" --as=team -o json 2>/dev/null; (($? != 1))")
	var answer struct {
		Causes []struct {
			Root    v1alpha1.RootCause `json:"root"`
			WaysOut []v1alpha1.WayOut  `json:"waysOut"`
		} `json:"causes"`
	}
	if err := errors.Join(err, json.Unmarshal([]byte(said), &answer)); err != nil {
		return "", fmt.Errorf("asking why: %w\n%s", err, said)
	}
	for _, c := range answer.Causes {
		s.rec.Say("-- why: %s: %s %+v", c.Root.Code, c.Root.Message, c.WaysOut)
		at := slices.IndexFunc(c.WaysOut, func(w v1alpha1.WayOut) bool { return w.Risk != "" })
		if at >= 0 {
			return c.WaysOut[at].Command, nil
		}
	}
	return "", nil
}

// restoreGuard takes back what going ahead may have changed.
func (s *SickRun) restoreGuard(ctx context.Context) error {
	label := fmt.Sprintf("label --overwrite statefulset %s %s=%s", s.app.Name, v1alpha1.LabelPolicy, policyOf(s.app))
	return errors.Join(s.kubectl(ctx, label), s.kubectl(ctx, "annotate statefulset "+s.app.Name+" assent.dev/maxUnavailable-"))
}
