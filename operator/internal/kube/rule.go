package kube

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/guard"
)

// Rule is the setting of the admission policy assent-guarded-pods: the users who may not delete a guarded Pod.
type Rule struct {
	StatefulSetControllers, OtherControllers []string
}

// ruleAnswer matches the message with which config/guards/pods.yaml refuses a probe.
var ruleAnswer = regexp.MustCompile(`statefulSetControllers=\[(.*)\] otherControllers=\[(.*)\]`)

// ReadRule returns the rule that is in force, which it finds out by a dry run. It returns nil without the admission policy.
func ReadRule(ctx context.Context, c client.Writer, namespace string) (*Rule, error) {
	return probeRule(ctx, c, metav1.ObjectMeta{Namespace: namespace, Labels: map[string]string{v1alpha1.LabelGuard: string(v1alpha1.HoldByPod)}})
}

// HoldOf returns how the API server would hold the workload's Pods; empty without the admission policy.
//
// A StatefulSet may need HoldByPod too. Up to 1.37, an API server stops watching StatefulSets when the admission policy is deleted, and does
// not begin again when it comes back (ensureParamsForPolicyLocked in k8s.io/apiserver starts a shared informer only once).
func HoldOf(ctx context.Context, c client.Writer, w *guard.Workload) (v1alpha1.Hold, error) {
	hold := v1alpha1.HoldByOwner
	rule, err := probeRule(ctx, c, metav1.ObjectMeta{
		Namespace: w.GetNamespace(), OwnerReferences: []metav1.OwnerReference{w.AsOwner()}, Labels: map[string]string{appsv1.StatefulSetPodNameLabel: ""},
	})
	if err == nil && rule == nil {
		hold = v1alpha1.HoldByPod
		rule, err = ReadRule(ctx, c, w.GetNamespace())
	}
	if rule == nil {
		return "", err
	}
	return hold, nil
}

// probeRule creates an object with a Pod's labels or owner in a dry run, and reads the Rule from the refusal. It returns nil if the
// object is accepted. The object is a Revision, since a cluster's own rules for Pods might refuse a Pod first.
func probeRule(ctx context.Context, c client.Writer, like metav1.ObjectMeta) (*Rule, error) {
	like.Name = "assent-guard-probe"
	err := c.Create(ctx, &v1alpha1.Revision{ObjectMeta: like, Spec: v1alpha1.RevisionSpec{Template: runtime.RawExtension{Raw: []byte("{}")}}}, client.DryRunAll)
	if err == nil {
		return nil, nil
	}
	lists := ruleAnswer.FindStringSubmatch(err.Error())
	if lists == nil {
		return nil, fmt.Errorf("asking for the admission policy assent-guarded-pods by a dry run: %w", err)
	}
	return &Rule{StatefulSetControllers: strings.Split(lists[1], ","), OtherControllers: strings.Split(lists[2], ",")}, nil
}
