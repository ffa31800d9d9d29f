package controlplane

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"assent.dev/assent/test/harness/wait"
)

// Snapshot has the objects of one control plane, by their keys in etcd.
type Snapshot map[string]string

// Snapshot reads all objects but the API server's own Lease.
func (c *ControlPlane) Snapshot(ctx context.Context) (Snapshot, error) {
	etcd, err := c.dialEtcd()
	if err != nil {
		return nil, err
	}
	defer etcd.Close()
	stored, err := etcd.Get(ctx, "/registry/", clientv3.WithPrefix())
	if err != nil {
		return nil, fmt.Errorf("reading etcd: %w", err)
	}
	objects := Snapshot{}
	for _, kv := range stored.Kvs {
		if !strings.HasPrefix(string(kv.Key), "/registry/leases/kube-system/") {
			objects[string(kv.Key)] = string(kv.Value)
		}
	}
	return objects, nil
}

// Restore returns to a snapshot, which costs a fifth of a new control plane with Assent installed. It writes to etcd, so no
// finalizer and no admission policy stands in its way. The controllers, the scheduler and kwok start again, and so forget the old
// objects. kwok gets these further stages.
//
// Up to Kubernetes 1.37, the API server never again watches a built-in kind once no admission policy has it as a parameter.
// So do not restore a control plane whose admission policies were deleted.
func (c *ControlPlane) Restore(ctx context.Context, snapshot Snapshot, kwokStages string) error {
	c.StopControllers()
	if err := c.writeSnapshot(ctx, snapshot); err != nil {
		return err
	}
	c.o.KwokStages = kwokStages
	if err := c.startOthers(ctx); err != nil {
		return err
	}
	return c.awaitAdmission(ctx)
}

// StopControllers leaves only etcd and the API server running, which then use next to no CPU.
func (c *ControlPlane) StopControllers() {
	c.components = slices.DeleteFunc(c.components, func(p *component) bool {
		if p.name == "etcd" || p.name == apiServer {
			return false
		}
		p.stop(time.Second)
		return true
	})
}

func (c *ControlPlane) dialEtcd() (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{Endpoints: []string{c.url(etcdPort)}, Logger: zap.NewNop()})
}

// writeSnapshot writes only what differs, so that the API server compiles no unchanged CRD or admission policy again.
func (c *ControlPlane) writeSnapshot(ctx context.Context, snapshot Snapshot) error {
	now, err := c.Snapshot(ctx)
	if err != nil {
		return err
	}
	var writes []clientv3.Op
	for key := range now {
		if _, stays := snapshot[key]; !stays {
			writes = append(writes, clientv3.OpDelete(key))
		}
	}
	for key, object := range snapshot {
		if now[key] != object {
			writes = append(writes, clientv3.OpPut(key, object))
		}
	}
	etcd, err := c.dialEtcd()
	if err != nil {
		return err
	}
	defer etcd.Close()
	// The API server takes an etcd revision for the version of one object, so each write needs its own.
	for _, write := range writes {
		if _, err := etcd.Do(ctx, write); err != nil {
			return fmt.Errorf("restoring %s: %w", write.KeyBytes(), err)
		}
	}
	return nil
}

// awaitAdmission returns when the API server applies the admission policies that are stored now. It reloads all of them together,
// so that is when it applies a new one.
func (c *ControlPlane) awaitAdmission(ctx context.Context) error {
	clients, err := kubernetes.NewForConfig(c.config)
	if err != nil {
		return fmt.Errorf("making a client: %w", err)
	}
	meta := metav1.ObjectMeta{Name: "restored-" + strings.ToLower(rand.Text())}
	policies := clients.AdmissionregistrationV1().ValidatingAdmissionPolicies()
	bindings := clients.AdmissionregistrationV1().ValidatingAdmissionPolicyBindings()
	if _, err := policies.Create(ctx, refusesItsPodTemplate(meta), metav1.CreateOptions{}); err != nil {
		return fmt.Errorf("creating an admission policy: %w", err)
	}
	binding := &admissionv1.ValidatingAdmissionPolicyBinding{ObjectMeta: meta, Spec: admissionv1.ValidatingAdmissionPolicyBindingSpec{
		PolicyName: meta.Name, ValidationActions: []admissionv1.ValidationAction{admissionv1.Deny},
	}}
	if _, err := bindings.Create(ctx, binding, metav1.CreateOptions{}); err != nil {
		return fmt.Errorf("binding an admission policy: %w", err)
	}
	probe := &corev1.PodTemplate{ObjectMeta: meta}
	probe.Template.Spec.Containers = []corev1.Container{{Name: "main", Image: "none"}}
	err = wait.Until(ctx, "the restored admission policies", func(ctx context.Context) error {
		_, err := clients.CoreV1().PodTemplates("default").Create(ctx, probe, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		if err != nil && strings.Contains(err.Error(), "ValidatingAdmissionPolicy '"+meta.Name) {
			return nil
		}
		return errors.Join(errors.New("the newest one does not refuse yet"), err)
	})
	return errors.Join(err, bindings.Delete(ctx, meta.Name, metav1.DeleteOptions{}), policies.Delete(ctx, meta.Name, metav1.DeleteOptions{}))
}

// refusesItsPodTemplate returns an admission policy that refuses only the PodTemplate of its own name.
func refusesItsPodTemplate(meta metav1.ObjectMeta) *admissionv1.ValidatingAdmissionPolicy {
	rule := admissionv1.NamedRuleWithOperations{ResourceNames: []string{meta.Name}}
	rule.Operations = []admissionv1.OperationType{admissionv1.Create}
	rule.Rule = admissionv1.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"podtemplates"}}
	return &admissionv1.ValidatingAdmissionPolicy{ObjectMeta: meta, Spec: admissionv1.ValidatingAdmissionPolicySpec{
		MatchConstraints: &admissionv1.MatchResources{ResourceRules: []admissionv1.NamedRuleWithOperations{rule}},
		Validations:      []admissionv1.Validation{{Expression: "false"}},
	}}
}
