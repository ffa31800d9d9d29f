package maintain

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/podstate"
)

// drainOptions are the flags of kubectl drain that decide which pods it takes or refuses.
type drainOptions struct {
	force, deleteEmptyDirData, ignoreDaemonSets, disableEviction bool
	podSelector                                                  labels.Selector
	// skipsTerminating is true if it does not wait for pods that have been terminating for long.
	skipsTerminating bool
	// timeout is 0 if it waits for ever.
	timeout time.Duration
}

// parseDrainFlags reads the values of --drain-flag as kubectl does. It leaves all other flags to kubectl.
func parseDrainFlags(args []string) (drainOptions, error) {
	var o drainOptions
	flags := pflag.NewFlagSet("kubectl drain", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.ParseErrorsAllowlist.UnknownFlags = true
	flags.BoolVar(&o.force, "force", false, "")
	flags.BoolVar(&o.deleteEmptyDirData, "delete-emptydir-data", false, "")
	flags.BoolVar(&o.ignoreDaemonSets, "ignore-daemonsets", true, "") // maintain passes it before the user's flags
	flags.BoolVar(&o.disableEviction, "disable-eviction", false, "")
	flags.DurationVar(&o.timeout, "timeout", 0, "")
	dryRun := flags.String("dry-run", "none", "")
	flags.Lookup("dry-run").NoOptDefVal = "client"
	podSelector := flags.String("pod-selector", "", "")
	skipAfter := flags.Int("skip-wait-for-delete-timeout", 0, "")
	err := flags.Parse(args)
	if err != nil {
		return o, fmt.Errorf("--drain-flag: %w; see: kubectl drain --help", err)
	}
	if *dryRun != "none" {
		return o, errors.New("--drain-flag=--dry-run: your command would run for a node with its pods; give --dry-run to maintain itself")
	}
	o.skipsTerminating = *skipAfter > 0
	o.podSelector, err = labels.Parse(*podSelector)
	if err != nil {
		return o, fmt.Errorf("--drain-flag=--pod-selector: %w; write labels such as app=web", err)
	}
	return o, nil
}

// kubectlFlags are the long flags of kubectl drain --help and kubectl options.
var kubectlFlags = strings.Fields(`
	chunk-size delete-emptydir-data disable-eviction dry-run force grace-period ignore-daemonsets pod-selector selector
	skip-wait-for-delete-timeout timeout
	as as-group as-uid as-user-extra cache-dir certificate-authority client-certificate client-key cluster context disable-compression
	insecure-skip-tls-verify kubeconfig kuberc log-flush-frequency match-server-version namespace password profile profile-output
	request-timeout server tls-server-name token user username v vmodule warnings-as-errors`)

// strangeFlagFindings names each value of --drain-flag that is neither one of kubectlFlags nor a flag's value.
// The findings do not block, since a newer kubectl may have such a flag.
func strangeFlagFindings(args []string) (findings []finding) {
	mayBeValue := false
	for _, arg := range args {
		name, _, hasValue := strings.Cut(arg, "=")
		long, isLong := strings.CutPrefix(name, "--")
		isFlag := strings.HasPrefix(name, "-")
		if (isLong && !slices.Contains(kubectlFlags, long)) || (!isFlag && !mayBeValue) {
			findings = append(findings, unknownFinding("Assent knows no flag %q of kubectl drain. If kubectl does not either, each drain fails. "+
				"Write one flag in each --drain-flag, and see: kubectl drain --help", name))
		}
		mayBeValue = isFlag && !hasValue
	}
	return findings
}

// drainFinds reports whether kubectl drain will find the pod on the node. Assent's pods and terminating ones are gone by then.
func (o drainOptions) drainFinds(r *resident) bool {
	return r.member == nil && r.DeletionTimestamp == nil && o.podSelector.Matches(labels.Set(r.Labels))
}

// drainEvicts reports whether kubectl drain evicts the pod, so that its PDB applies.
func (s *survey) drainEvicts(r *resident) bool {
	isReplaced := r.member != nil && draining.Surges(r.member.Set)
	return s.drain.drainFinds(r) && !belongsToNode(r.Pod) && !s.drain.disableEviction && !isReplaced
}

// refusalsOn returns why kubectl drain would exit before it evicts a pod.
// It follows the filters in k8s.io/kubectl/pkg/drain/filters.go, in their order. All of them pass a pod that has ended.
func (s *survey) refusalsOn(node string) (findings []finding) {
	refused := map[refusal][]*resident{}
	for _, r := range s.on[node] {
		why := s.refusalOf(r)
		refused[why] = append(refused[why], r)
	}
	for _, why := range []refusal{orphanOfDaemonSet, ofDaemonSet, hasEmptyDir, noController, guardedWithoutController} {
		if len(refused[why]) > 0 {
			findings = append(findings, blockingFinding(string(why), node, listPods(refused[why])).about(node, refused[why]...))
		}
	}
	return findings
}

// refusal is the format of a sentence about a node and some pods.
type refusal string

const (
	notRefused        refusal = ""
	orphanOfDaemonSet refusal = "kubectl drain refuses node %s, because the DaemonSet of %s no longer exists. " +
		"Delete what is left of it, or add --drain-flag=--force."
	ofDaemonSet refusal = "kubectl drain refuses node %s, because a DaemonSet manages %s. Remove --drain-flag=--ignore-daemonsets=false."
	hasEmptyDir refusal = "kubectl drain refuses node %s, because of an emptyDir in %s. " +
		"If that data may be lost, add --drain-flag=--delete-emptydir-data."
	noController refusal = "kubectl drain refuses node %s, because no controller would recreate %s. " +
		"If that is acceptable, add --drain-flag=--force."
	guardedWithoutController refusal = "The operator does not empty node %s, because no controller would recreate %s. " +
		"Drain that node yourself first, with kubectl drain --force."
)

// refusalOf returns why the pod makes the node's drain fail, or notRefused.
func (s *survey) refusalOf(r *resident) refusal {
	if r.member != nil && draining.Ownerless(r.Pod) {
		return guardedWithoutController
	}
	if !s.drain.drainFinds(r) {
		return notRefused
	}
	daemonSet := daemonSetOf(r.Pod)
	if daemonSet != "" {
		isOwner := func(d appsv1.DaemonSet) bool { return d.Namespace == r.Namespace && d.Name == daemonSet }
		exists := s.daemonSetsUnknown || slices.ContainsFunc(s.daemonSets, isOwner)
		switch {
		case exists && s.drain.ignoreDaemonSets:
			return notRefused
		case exists:
			return ofDaemonSet
		case !s.drain.force:
			return orphanOfDaemonSet
		}
	}
	usesEmptyDir := slices.ContainsFunc(r.Spec.Volumes, func(v corev1.Volume) bool { return v.EmptyDir != nil })
	switch {
	case isMirror(r.Pod):
		return notRefused
	case usesEmptyDir && !s.drain.deleteEmptyDirData:
		return hasEmptyDir
	case metav1.GetControllerOfNoCopy(r.Pod) == nil && !s.drain.force:
		return noController
	}
	return notRefused
}

// daemonSetOf returns the name of the DaemonSet that controls the pod, if one does. To kubectl, a kind of that name in another
// API group is a controller like any other.
func daemonSetOf(pod *corev1.Pod) string {
	owner := metav1.GetControllerOfNoCopy(pod)
	if owner == nil || owner.Kind != "DaemonSet" || owner.APIVersion != appsv1.SchemeGroupVersion.String() {
		return ""
	}
	return owner.Name
}

func isMirror(pod *corev1.Pod) bool {
	return metav1.HasAnnotation(pod.ObjectMeta, corev1.MirrorPodAnnotationKey)
}

// belongsToNode reports whether the pod stays on a drained node.
func belongsToNode(pod *corev1.Pod) bool { return daemonSetOf(pod) != "" || isMirror(pod) }

// occupiesNode reports whether the pod is on a node and has not ended.
func occupiesNode(pod *corev1.Pod) bool { return pod.Spec.NodeName != "" && !podstate.Terminal(pod) }
