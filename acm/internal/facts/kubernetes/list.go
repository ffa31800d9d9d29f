package kubernetes

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/kubernetes"

	"assent.dev/assent/acm/internal/model/facts"
)

// List reads one application's pods and their nodes once. The right to list pods in the namespace is enough: without
// the right to read nodes, nodes and zones are unknown.
func List(ctx context.Context, client kubernetes.Interface, namespace, application string, groups map[string][]string) (facts.Changes, error) {
	selector, err := labels.ValidatedSelectorFromSet(labels.Set{labelApplication: application})
	if err != nil {
		return facts.Changes{}, fmt.Errorf("%q is no name of an application: %w", application, err)
	}
	pods, err := client.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{LabelSelector: selector.String()})
	if err != nil {
		return facts.Changes{}, fmt.Errorf("listing the pods: %w", err)
	}
	tolerationsByNode := map[string]tolerations{}
	for i := range pods.Items {
		p := &pods.Items[i]
		if tolerationsByNode[p.Spec.NodeName] == nil {
			tolerationsByNode[p.Spec.NodeName] = tolerations{}
		}
		tolerationsByNode[p.Spec.NodeName][p.Labels[labelSet]] = p.Spec.Tolerations
	}
	delete(tolerationsByNode, "")
	c := facts.Changes{Pods: map[string]*facts.Pod{}, Nodes: map[string]*facts.Node{}}
	for name, sets := range tolerationsByNode {
		n, err := client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
		switch {
		case err == nil:
			c.Nodes[name] = nodeFacts(n, sets)
		case !apierrors.IsForbidden(err) && !apierrors.IsNotFound(err):
			return facts.Changes{}, fmt.Errorf("reading node %s: %w", name, err)
		}
	}
	for i := range pods.Items {
		p := &pods.Items[i]
		zone := ""
		if n := c.Nodes[p.Spec.NodeName]; n != nil {
			zone = n.Zone
		}
		if f := podFacts(p, zone, groups); f != nil {
			c.Pods[p.Name] = f
		}
	}
	return c, nil
}
