package statefulpod

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/unknownfields"
)

// Environment variables that every container gets, before the template's own, so that those may refer to them. Zone and
// revision come from the Pod's labels: Kubernetes copies the node's zone there (since 1.35; empty before), and a container
// that is updated in place sees its new revision.
const (
	EnvIndex       = "ASSENT_INDEX"
	EnvIncarnation = "ASSENT_INCARNATION"
	EnvRevision    = "ASSENT_REVISION"
	EnvSet         = "ASSENT_SET"
	EnvApplication = "ASSENT_APPLICATION"
	EnvZone        = "ASSENT_ZONE"
	EnvNode        = "ASSENT_NODE"
)

// ToPod makes the StatefulPod's Pod from the approved Revision, and returns the fields that the Pod's type lacks. It errs if
// the Revision's template is no pod template.
func ToPod(spod *v1alpha1.StatefulPod, revision *v1alpha1.Revision) (*corev1.Pod, unknownfields.Fields, error) {
	template := corev1.PodTemplateSpec{}
	fields, err := unknownfields.Decode(revision.Spec.Template.Raw, &template)
	if err != nil {
		return nil, fields, fmt.Errorf("reading the template of Revision %s: %w", revision.Name, err)
	}
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Name: spod.Name, Namespace: spod.Namespace, Labels: labels.Merge(template.Labels, statefulSetLabels(spod)), Annotations: template.Annotations,
		},
		Spec: template.Spec,
	}
	setVolumes(spod, &pod.Spec)
	pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(spod, v1alpha1.GroupVersion.WithKind("StatefulPod"))}
	setLabels(spod, pod)
	if !started(spod) {
		setParameters(spod, pod)
	}
	setNames(spod, &pod.Spec)
	setEnv(spod, &pod.Spec)
	tolerateUnreachable(&pod.Spec)
	place(spod, &pod.Spec)
	if spod.Spec.Gated && !Gated(pod) {
		pod.Spec.ReadinessGates = append(pod.Spec.ReadinessGates, corev1.PodReadinessGate{ConditionType: v1alpha1.GateInService})
	}
	return pod, fields, nil
}

// setNames gives the Pod its DNS name. A StatefulPod without a subdomain was made by a release that ignored the names in
// the template: its member keeps the name by which its peers know it.
func setNames(spod *v1alpha1.StatefulPod, spec *corev1.PodSpec) {
	if spod.Spec.Subdomain == "" {
		spec.Hostname, spec.Subdomain = hostname(spod), spod.Spec.Set
		return
	}
	spec.Hostname, spec.Subdomain = cmp.Or(spec.Hostname, hostname(spod)), cmp.Or(spec.Subdomain, spod.Spec.Subdomain)
}

func hostname(spod *v1alpha1.StatefulPod) string {
	return cmp.Or(spod.Spec.Hostname, spod.Name)
}

func setParameters(spod *v1alpha1.StatefulPod, pod *corev1.Pod) {
	for k, v := range spod.Spec.Parameters {
		metav1.SetMetaDataAnnotation(&pod.ObjectMeta, v1alpha1.AnnotationParameterPrefix+k, v)
	}
}

// started says whether a Pod has already started with the approval's parameters. They may tell it to begin a cluster,
// which must not happen twice.
func started(spod *v1alpha1.StatefulPod) bool {
	g := Own(spod)
	return g == nil || spod.Status.Started == g.Decision || spod.Status.Finished == g.Decision
}

// withoutParameters is the Pod without the parameters that it has started with, for its containers may start again; nil
// when it has none, or has yet to start.
func withoutParameters(spod *v1alpha1.StatefulPod, pod *corev1.Pod, a Availability) *corev1.Pod {
	if !started(spod) && (!a.Ready || EvidenceOf(spod, pod) != Acted) {
		return nil
	}
	var next *corev1.Pod
	for k := range spod.Spec.Parameters {
		if _, told := pod.Annotations[v1alpha1.AnnotationParameterPrefix+k]; !told {
			continue
		}
		if next == nil {
			next = pod.DeepCopy()
		}
		delete(next.Annotations, v1alpha1.AnnotationParameterPrefix+k)
	}
	return next
}

// statefulSetLabels are those that the StatefulSet controller gives a pod (updateIdentity in Kubernetes). A replacement that
// keeps its index's hostname goes by that name, so that a Service for the single pod keeps its endpoint.
func statefulSetLabels(spod *v1alpha1.StatefulPod) map[string]string {
	return map[string]string{appsv1.PodIndexLabel: strconv.Itoa(int(spod.Spec.Index)), appsv1.StatefulSetPodNameLabel: hostname(spod)}
}

// labeled is the Pod with the statefulSetLabels that it lacks; nil when it has them.
func labeled(spod *v1alpha1.StatefulPod, pod *corev1.Pod) *corev1.Pod {
	all := labels.Merge(statefulSetLabels(spod), pod.Labels)
	if len(all) == len(pod.Labels) {
		return nil
	}
	next := pod.DeepCopy()
	next.Labels = all
	return next
}

// goesBy says whether the Pod has the StatefulPod's hostname, or would have it if its template named none.
func goesBy(spod *v1alpha1.StatefulPod, pod *corev1.Pod) bool {
	return pod.Spec.Hostname == hostname(spod) || spod.Spec.Subdomain != "" && pod.Labels[appsv1.StatefulSetPodNameLabel] == hostname(spod)
}

func setLabels(spod *v1alpha1.StatefulPod, pod *corev1.Pod) {
	for k, v := range map[string]string{
		v1alpha1.LabelApplication: spod.Spec.Application,
		v1alpha1.LabelSet:         spod.Spec.Set,
		v1alpha1.LabelIndex:       strconv.Itoa(int(spod.Spec.Index)),
		v1alpha1.LabelIncarnation: strconv.Itoa(int(spod.Spec.Incarnation)),
		v1alpha1.LabelRevision:    spod.Spec.Revision,
	} {
		metav1.SetMetaDataLabel(&pod.ObjectMeta, k, v)
	}
	if spod.Spec.Restart != "" {
		metav1.SetMetaDataLabel(&pod.ObjectMeta, v1alpha1.LabelRestart, spod.Spec.Restart)
	}
}

// setVolumes gives every claim the volume of its template's name, in place of one that the pod template may have.
func setVolumes(spod *v1alpha1.StatefulPod, spec *corev1.PodSpec) {
	volumes := slices.DeleteFunc(spec.Volumes, func(v corev1.Volume) bool {
		return slices.ContainsFunc(spod.Spec.Claims, func(c v1alpha1.VolumeClaimTemplate) bool { return c.Name == v.Name })
	})
	for _, c := range spod.Spec.Claims {
		volumes = append(volumes, corev1.Volume{Name: c.Name, VolumeSource: corev1.VolumeSource{
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claimName(spod, c.Name)},
		}})
	}
	spec.Volumes = volumes
}

func setEnv(spod *v1alpha1.StatefulPod, spec *corev1.PodSpec) {
	env := []corev1.EnvVar{
		{Name: EnvIndex, Value: strconv.Itoa(int(spod.Spec.Index))},
		{Name: EnvIncarnation, Value: strconv.Itoa(int(spod.Spec.Incarnation))},
		{Name: EnvRevision, ValueFrom: field("metadata.labels['" + v1alpha1.LabelRevision + "']")},
		{Name: EnvSet, Value: spod.Spec.Set},
		{Name: EnvApplication, Value: spod.Spec.Application},
		{Name: EnvZone, ValueFrom: field("metadata.labels['" + corev1.LabelTopologyZone + "']")},
		{Name: EnvNode, ValueFrom: field("spec.nodeName")},
	}
	AddEnv(env, spec)
}

// AddEnv gives every container the variables that it does not set itself.
func AddEnv(env []corev1.EnvVar, spec *corev1.PodSpec) {
	for _, containers := range [][]corev1.Container{spec.InitContainers, spec.Containers} {
		for i := range containers {
			containers[i].Env = withDefaults(env, containers[i].Env)
		}
	}
}

func field(path string) *corev1.EnvVarSource {
	return &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{APIVersion: "v1", FieldPath: path}}
}

// withDefaults puts ours first; a variable that the template sets itself stays the template's.
func withDefaults(ours, theirs []corev1.EnvVar) []corev1.EnvVar {
	missing := slices.DeleteFunc(slices.Clone(ours), func(e corev1.EnvVar) bool {
		return slices.ContainsFunc(theirs, func(t corev1.EnvVar) bool { return t.Name == e.Name })
	})
	return append(missing, theirs...)
}

// tolerateUnreachable keeps Kubernetes from deleting the Pod 300 s after its node was last heard of: that is no proof
// that it does not run, and removing it is not ours to do without asking. Nor is a mark of maintenance, which may be a taint,
// for Kubernetes to carry out: it is asked about.
func tolerateUnreachable(spec *corev1.PodSpec) {
	for _, key := range []string{corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable, v1alpha1.AnnotationMaintenance} {
		if !tolerates(spec.Tolerations, key) {
			spec.Tolerations = append(spec.Tolerations, corev1.Toleration{
				Key: key, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute,
			})
		}
	}
}

func tolerates(all []corev1.Toleration, key string) bool {
	for i := range all {
		t := &all[i]
		effect := t.Effect == "" || t.Effect == corev1.TaintEffectNoExecute
		if effect && (t.Key == key || t.Key == "" && t.Operator == corev1.TolerationOpExists) {
			return true
		}
	}
	return false
}
