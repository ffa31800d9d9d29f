//go:build integration

package forecast

import (
	"fmt"
	"slices"
	"syscall"
	"testing"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// operator plays a database's operator.
type operator interface {
	// act takes the next step for the workload. It reports whether there was one.
	act(c *cluster, w *workload, s *snapshot) bool
}

// showOperators starts the pods that stand for the operators that the test plays, on a node that is never drained.
func (s *site) showOperators(t *testing.T) *cluster {
	l := &layout{name: "operators"}
	l.addNode(l.name, l.name)
	for image, labels := range map[string]map[string]string{
		"cloudnative-pg":    {"app.kubernetes.io/name": "cloudnative-pg"},
		"postgres-operator": {"name": "postgres-operator"},
		"operator":          {"strimzi.io/kind": "cluster-operator"},
	} {
		spec := corev1.PodSpec{NodeName: l.name, Containers: []corev1.Container{{Name: "main", Image: "example.com/" + image}}}
		l.add(&corev1.Pod{ObjectMeta: l.meta(image, labels), Spec: spec})
	}
	return s.startCluster(t, l)
}

// podCreator recreates missing pods, each with its PVC. That is all that Strimzi does during a drain, without its Drain Cleaner.
type podCreator struct{ template corev1.PodTemplateSpec }

func (o *podCreator) act(c *cluster, w *workload, s *snapshot) (acted bool) {
	for i := range w.replicas {
		if s.pod(w.podName(i)) != nil {
			continue
		}
		template := o.template.DeepCopy()
		pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
		pod.Namespace = c.name
		pod.Name = w.podName(i)
		if pod.Labels["cnpg.io/cluster"] != "" {
			pod.Labels["cnpg.io/instanceName"] = pod.Name
		}
		pvc := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-" + pod.Name}
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: pvc}})
		c.create(pod)
		acted = true
	}
	return acted
}

func (l *layout) addStrimzi(w *workload) {
	kafka := w.name
	l.describe(w, "Strimzi", "Kafka")
	w.replicas = oneOf(l, 1, 3, 3, 3, 4)
	selector := map[string]string{"strimzi.io/cluster": kafka, "strimzi.io/kind": "Kafka", "strimzi.io/name": kafka + "-kafka"}
	labels := joined(selector, map[string]string{"app.kubernetes.io/managed-by": "strimzi-cluster-operator"})
	template := l.drawTemplate(w)
	template.Labels = joined(template.Labels, labels)
	template.OwnerReferences = ownedBy("core.strimzi.io/v1", "StrimziPodSet", kafka+"-brokers")
	addEmptyDir(&template)
	l.addVolumes(w)
	w.operator = &podCreator{template}

	// PodDisruptionBudgetUtils turns the template's maxUnavailable into minAvailable.
	maxUnavailable := oneOf(l, 1, 1, 1, 1, 0)
	pdb := l.newPDB(kafka+"-kafka", selector, w.replicas-maxUnavailable)
	pdb.Labels = labels
	pdb.OwnerReferences = ownedBy("kafka.strimzi.io/v1", "Kafka", kafka)
	pdb.OwnerReferences[0].Controller = new(false)
	l.add(pdb)
}

// unknownOperator protects one pod by a PDB. It may or may not remove that protection when the pod's node is cordoned.
type unknownOperator struct {
	podCreator
	roles
	reactsToCordon bool
}

func (l *layout) addUnknownOperator(w *workload) {
	l.describe(w, "unknown operator", "Database")
	w.replicas = 2
	template := l.drawTemplate(w)
	template.OwnerReferences = ownedBy("example.com/v1", "Database", w.name)
	l.addVolumes(w)
	w.operator = &unknownOperator{podCreator{template}, roles{label: "role", primaryValue: "leader", primary: w.podName(0)}, l.chance(50)}
	pdb := l.newPDB(w.name, joined(w.labels(), map[string]string{"role": "leader"}), 1)
	pdb.OwnerReferences = template.OwnerReferences
	l.add(pdb)
}

func (o *unknownOperator) act(c *cluster, w *workload, s *snapshot) bool {
	if o.podCreator.act(c, w, s) || o.keepRoles(c, w, s) {
		return true
	}
	return o.reactsToCordon && s.isCordoned(s.pod(o.primary)) && o.promoteOnOpenNode(w, s)
}

// roles keeps the label that tells a primary from its replicas.
type roles struct {
	label, primaryValue string
	// primary is the name of a pod.
	primary string
}

// keepRoles fails over if the primary is down, and labels the pods. It reports whether it has changed anything.
func (r *roles) keepRoles(c *cluster, w *workload, s *snapshot) (acted bool) {
	replicas := r.readyReplicas(w, s)
	if !isReady(s.pod(r.primary)) && len(replicas) > 0 {
		r.primary = replicas[0].Name
		acted = true
	}
	for _, pod := range s.podsOf(w) {
		role := "replica"
		if pod.Name == r.primary {
			role = r.primaryValue
		}
		if pod.Spec.NodeName != "" && pod.Labels[r.label] != role {
			// Between the two labels of a switchover, a PDB counts a pod too many. A real former primary is not Ready then.
			c.signalDrainer(syscall.SIGSTOP)
			c.patch(pod, types.MergePatchType, fmt.Sprintf(`{"metadata":{"labels":{%q:%q}}}`, r.label, role))
			acted = true
		}
	}
	return acted
}

func (r *roles) readyReplicas(w *workload, s *snapshot) []*corev1.Pod {
	return slices.DeleteFunc(s.podsOf(w), func(pod *corev1.Pod) bool { return pod.Name == r.primary || !isReady(pod) })
}

// promoteOnOpenNode makes a Ready replica on a schedulable node the primary, and reports whether there was one.
func (r *roles) promoteOnOpenNode(w *workload, s *snapshot) bool {
	for _, pod := range r.readyReplicas(w, s) {
		if !s.isCordoned(pod) {
			r.primary = pod.Name
			return true
		}
	}
	return false
}

// cloudNativePG follows pkg/specs/poddisruptionbudget.go, and setPrimaryOnSchedulableNode in internal/controller/replicas.go.
type cloudNativePG struct {
	podCreator
	roles
}

func (l *layout) addCloudNativePG(w *workload) {
	w.replicas = oneOf(l, 1, 2, 2, 3, 3)
	l.describe(w, fmt.Sprintf("CloudNativePG of %d", w.replicas), "Cluster")
	const roleLabel = "cnpg.io/instanceRole"
	ofCluster := map[string]string{"cnpg.io/cluster": w.name}
	labels := joined(ofCluster, map[string]string{"app.kubernetes.io/managed-by": "cloudnative-pg"})
	template := l.drawTemplate(w)
	template.Labels = joined(template.Labels, labels, map[string]string{"cnpg.io/podRole": "instance"})
	template.OwnerReferences = ownedBy("postgresql.cnpg.io/v1", "Cluster", w.name)
	addEmptyDir(&template)
	l.addVolumes(w)
	w.operator = &cloudNativePG{podCreator{template}, roles{label: roleLabel, primaryValue: "primary", primary: w.podName(0)}}

	addPDB := func(name, role string, minAvailable int) {
		pdb := l.newPDB(name, joined(ofCluster, map[string]string{roleLabel: role}), minAvailable)
		pdb.Labels = labels
		pdb.OwnerReferences = template.OwnerReferences
		l.add(pdb)
	}
	if l.chance(10) { // enablePDB: false
		return
	}
	addPDB(w.name+"-primary", "primary", 1)
	if w.replicas >= 3 {
		addPDB(w.name, "replica", w.replicas-2)
	}
}

func (o *cloudNativePG) act(c *cluster, w *workload, s *snapshot) bool {
	if o.podCreator.act(c, w, s) || o.keepRoles(c, w, s) {
		return true
	}
	primary := s.pod(o.primary)
	if !isReady(primary) || !s.isCordoned(primary) {
		return false
	}
	// The operator counts a Pending pod as failed. Without one, it waits until all replicas are Ready on other nodes.
	hasFailedPod := slices.ContainsFunc(s.podsOf(w), func(pod *corev1.Pod) bool { return pod.Status.Phase == corev1.PodPending })
	elsewhere := slices.DeleteFunc(o.readyReplicas(w, s), func(pod *corev1.Pod) bool { return pod.Spec.NodeName == primary.Spec.NodeName })
	if !hasFailedPod && len(elsewhere) < w.replicas-1 {
		return false
	}
	return o.promoteOnOpenNode(w, s)
}

// zalando follows nodeUpdate in pkg/controller/node.go, and MigrateMasterPod in pkg/cluster/pod.go. It acts once, when the master's node
// becomes unschedulable. It picks a replica, deletes that pod if its node is unschedulable too, and switches over once the pod is back.
// Without replicas, it deletes the master.
type zalando struct {
	roles
	wasCordoned map[string]bool
	// candidate names the replica that is to become the master, and deleted is the UID of its pod on the unschedulable node.
	candidate string
	deleted   types.UID
}

func (l *layout) addZalando(w *workload) {
	w.replicas = oneOf(l, 1, 2, 2, 2, 3)
	w.ordered = true
	l.describe(w, fmt.Sprintf("Zalando of %d", w.replicas), "postgresql")
	ofCluster := map[string]string{"application": "spilo", "cluster-name": w.name}
	template := l.drawTemplate(w)
	template.Labels = joined(template.Labels, ofCluster, map[string]string{"team": "acid"})
	addEmptyDir(&template)
	w.operator = &zalando{roles: roles{label: "spilo-role", primaryValue: "master", primary: w.podName(0)}, wasCordoned: map[string]bool{}}

	master := l.newPDB("postgres-"+w.name+"-pdb", joined(ofCluster, map[string]string{"spilo-role": "master"}), 1)
	critical := l.newPDB("postgres-"+w.name+"-critical-op-pdb", joined(ofCluster, map[string]string{"critical-operation": "true"}), w.replicas)
	master.Labels = ofCluster
	critical.Labels = ofCluster
	l.add(l.newStatefulSet(w, template), master, critical)
}

func (o *zalando) act(c *cluster, w *workload, s *snapshot) bool {
	if o.keepRoles(c, w, s) {
		return true
	}
	master := s.pod(o.primary)
	isNewlyCordoned := s.isCordoned(master) && !o.wasCordoned[master.Spec.NodeName]
	for _, n := range s.nodes {
		o.wasCordoned[n.Name] = n.Spec.Unschedulable
	}
	candidate := s.pod(o.candidate)
	replicas := o.readyReplicas(w, s)
	switch {
	case isNewlyCordoned && w.replicas == 1:
		c.remove(master)
	case isNewlyCordoned && len(replicas) > 0:
		candidate = oneOf(c.layout, replicas...) // the one with the least lag
		o.candidate = candidate.Name
		if s.isCordoned(candidate) {
			o.deleted = candidate.UID
			c.remove(candidate)
		}
	case isReady(candidate) && candidate.UID != o.deleted:
		o.candidate = ""
		if !s.isCordoned(candidate) { // otherwise the pod has "remained on the same node"
			o.primary = candidate.Name
		}
	default:
		return false
	}
	return true
}

// eck follows allowedDisruptionsForSinglePDB in pkg/controller/elasticsearch/pdb. It takes a cluster with an unready pod for yellow.
type eck struct {
	pdb          string
	hasOneMaster bool
}

func (l *layout) addECK(w *workload) {
	l.describe(w, "ECK", "Elasticsearch")
	w.replicas = oneOf(l, 1, 2, 3, 3, 3)
	o := &eck{pdb: w.name + "-es-default", hasOneMaster: l.chance(20)}
	w.operator = o
	ofCluster := map[string]string{"elasticsearch.k8s.elastic.co/cluster-name": w.name}
	labels := joined(ofCluster, map[string]string{"common.k8s.elastic.co/type": "elasticsearch"})
	template := l.drawTemplate(w)
	template.Labels = joined(template.Labels, labels)
	addEmptyDir(&template)
	set := l.newStatefulSet(w, template)
	set.OwnerReferences = ownedBy("elasticsearch.k8s.elastic.co/v1", "Elasticsearch", w.name)
	pdb := l.newPDB(o.pdb, ofCluster, w.replicas)
	pdb.Labels = labels
	pdb.OwnerReferences = set.OwnerReferences
	l.add(set, pdb)
}

func (o *eck) act(c *cluster, w *workload, s *snapshot) bool {
	isGreen := countReady(s.podsOf(w)) == w.replicas
	minAvailable := w.replicas
	if w.replicas == 1 || (isGreen && !o.hasOneMaster) {
		minAvailable--
	}
	at := slices.IndexFunc(s.pdbs, func(pdb policyv1.PodDisruptionBudget) bool { return pdb.Name == o.pdb })
	if s.pdbs[at].Spec.MinAvailable.IntValue() == minAvailable {
		return false
	}
	pdb := &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: c.name, Name: o.pdb}}
	c.patch(pdb, types.MergePatchType, fmt.Sprintf(`{"spec":{"minAvailable":%d}}`, minAvailable))
	return true
}
