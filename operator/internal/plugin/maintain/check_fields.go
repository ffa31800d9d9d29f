package maintain

import (
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/storage"
)

// judgedFields has the fields that a check judges, or that work alike on each node. Any other field of these types makes the forecast
// unknown, and so does one that a later Kubernetes adds. A type that is not listed is judged as a whole.
var judgedFields = map[reflect.Type][]string{
	reflect.TypeFor[corev1.PodSpec](): strings.Fields(`
		volumes initContainers containers ephemeralContainers restartPolicy terminationGracePeriodSeconds activeDeadlineSeconds
		serviceAccountName serviceAccount automountServiceAccountToken securityContext imagePullSecrets os
		nodeName nodeSelector affinity tolerations topologySpreadConstraints priorityClassName priority preemptionPolicy overhead resources
		hostNetwork hostPID hostIPC shareProcessNamespace dnsPolicy dnsConfig hostname subdomain hostAliases setHostnameAsFQDN enableServiceLinks`),
	reflect.TypeFor[corev1.Container](): strings.Fields(`
		name image imagePullPolicy command args workingDir ports envFrom env resources resizePolicy restartPolicy volumeMounts volumeDevices
		livenessProbe readinessProbe startupProbe lifecycle terminationMessagePath terminationMessagePolicy securityContext stdin stdinOnce tty`),
	reflect.TypeFor[corev1.PodSecurityContext](): strings.Fields(`
		runAsUser runAsGroup runAsNonRoot supplementalGroups fsGroup fsGroupChangePolicy seLinuxOptions seLinuxChangePolicy seccompProfile appArmorProfile sysctls`),
	reflect.TypeFor[corev1.SecurityContext](): strings.Fields(`
		runAsUser runAsGroup runAsNonRoot capabilities privileged readOnlyRootFilesystem allowPrivilegeEscalation procMount
		seLinuxOptions seccompProfile appArmorProfile`),
	reflect.TypeFor[corev1.SeccompProfile]():         {"type"},
	reflect.TypeFor[corev1.AppArmorProfile]():        {"type"},
	reflect.TypeFor[corev1.Sysctl]():                 {"value"},
	reflect.TypeFor[corev1.ResourceRequirements]():   {"requests", "limits"},
	reflect.TypeFor[corev1.EnvVar]():                 {"name", "value", "valueFrom"},
	reflect.TypeFor[corev1.EnvVarSource]():           {"fieldRef", "resourceFieldRef", "configMapKeyRef", "secretKeyRef"},
	reflect.TypeFor[corev1.EnvFromSource]():          {"prefix", "configMapRef", "secretRef"},
	reflect.TypeFor[corev1.VolumeMount]():            {"name", "readOnly", "mountPath", "subPath", "subPathExpr", "mountPropagation"},
	reflect.TypeFor[corev1.Volume]():                 {"name", ""}, // a field without a name is inlined
	reflect.TypeFor[corev1.VolumeSource]():           {"persistentVolumeClaim", "emptyDir", "configMap", "secret", "projected", "downwardAPI", "hostPath", "nfs"},
	reflect.TypeFor[corev1.HostPathVolumeSource]():   {"path"},
	reflect.TypeFor[corev1.ProjectedVolumeSource]():  {"sources", "defaultMode"},
	reflect.TypeFor[corev1.VolumeProjection]():       {"configMap", "secret", "downwardAPI", "serviceAccountToken"},
	reflect.TypeFor[corev1.PersistentVolumeSource](): {"csi", "local", "hostPath", "nfs"},
	reflect.TypeFor[corev1.Affinity]():               {"nodeAffinity", "podAffinity", "podAntiAffinity"},
	reflect.TypeFor[corev1.PodAffinity]():            {"requiredDuringSchedulingIgnoredDuringExecution", "preferredDuringSchedulingIgnoredDuringExecution"},
	reflect.TypeFor[corev1.PodAntiAffinity]():        {"requiredDuringSchedulingIgnoredDuringExecution", "preferredDuringSchedulingIgnoredDuringExecution"},
	reflect.TypeFor[corev1.PodAffinityTerm]():        {"labelSelector", "namespaces", "topologyKey", "matchLabelKeys", "mismatchLabelKeys"},
}

// judgedValues has the values with which further fields are judged.
var judgedValues = map[string][]any{
	"schedulerName":            {corev1.DefaultSchedulerName},
	"hostUsers":                {true},
	"supplementalGroupsPolicy": {corev1.SupplementalGroupsPolicyMerge},
	"recursiveReadOnly":        {corev1.RecursiveReadOnlyDisabled, corev1.RecursiveReadOnlyIfPossible},
	"type":                     {corev1.HostPathDirectoryOrCreate, corev1.HostPathFileOrCreate, corev1.HostPathUnset},
	"readinessGates":           {[]corev1.PodReadinessGate{{ConditionType: v1alpha1.GateInService}}},
	"namespaceSelector":        {metav1.LabelSelector{}},
	// The sysctls that each kubelet allows, from Kubernetes' page "Using sysctls in a Kubernetes Cluster".
	"name": {
		"kernel.shm_rmid_forced", "net.ipv4.ip_local_port_range", "net.ipv4.tcp_syncookies", "net.ipv4.ping_group_range", "net.ipv4.ip_unprivileged_port_start",
	},
}

// nodeFields need only something of the node. A pod that is Ready shows that its own node has it.
var nodeFields = []string{"hostPath", "securityContext", "runtimeClassName", "hostUsers", "csi", "iscsi", "fc"}

// unjudgedFields returns the path of each field of the struct that is set and not judged, such as "volumes.ephemeral".
func unjudgedFields(v reflect.Value) (paths []string) {
	v = reflect.Indirect(v)
	if v.Kind() == reflect.Slice {
		for i := range v.Len() {
			paths = append(paths, unjudgedFields(v.Index(i))...)
		}
		return paths
	}
	judged, isListed := judgedFields[v.Type()]
	if !isListed {
		return nil
	}
	for i := range v.NumField() {
		field := v.Field(i)
		if field.IsZero() || (field.Kind() == reflect.Slice && field.Len() == 0) {
			continue
		}
		name, _, _ := strings.Cut(v.Type().Field(i).Tag.Get("json"), ",")
		isValue := func(value any) bool { return reflect.DeepEqual(value, reflect.Indirect(field).Interface()) }
		switch {
		case slices.Contains(judged, name):
			for _, below := range unjudgedFields(field) {
				paths = append(paths, strings.TrimPrefix(name+"."+below, "."))
			}
		case !slices.ContainsFunc(judgedValues[name], isValue):
			paths = append(paths, name)
		}
	}
	return paths
}

// checkFields returns a finding if the successor or its PVs have a field that no check judges.
func (c *checker) checkFields(g *replicaGroup, r *resident) []finding {
	paths := slices.Clone(g.unjudged)
	for _, volume := range r.keptVolumes() {
		for _, path := range unjudgedFields(reflect.ValueOf(&volume.Spec.PersistentVolumeSource)) {
			paths = append(paths, "PV."+path)
		}
		key, _, isAll := storage.RequiredLabel(volume)
		hasZone := volume.Labels[corev1.LabelTopologyZone] != "" || volume.Labels[corev1.LabelFailureDomainBetaZone] != ""
		if hasZone && key == "" && isAll { // kube-scheduler's filter VolumeZone reads that label
			paths = append(paths, "PV.labels")
		}
	}
	if len(paths) > 0 && c.returnsUnchanged(r) {
		paths = slices.DeleteFunc(paths, func(path string) bool {
			return slices.ContainsFunc(strings.Split(path, "."), func(name string) bool { return slices.Contains(nodeFields, name) })
		})
	}
	if !c.nodesUnknown {
		for _, name := range r.unlisted {
			paths = append(paths, "the resource "+string(name))
		}
	}
	if len(paths) == 0 {
		return nil
	}
	slices.Sort(paths)
	return []finding{unknownFinding("Whether the successors of %s get a node and become Ready depends on %s, which Assent does not judge. Try it with one pod.",
		ownerOf(r), listNames(slices.Compact(paths)))}
}

// returnsUnchanged reports whether the pod is Ready, and its successor can only start on the same node from the same template.
func (c *checker) returnsUnchanged(r *resident) bool {
	c.computeConstraints(r)
	return !c.replaces && !c.nodesUnknown && !r.hasNewTemplate && podstate.Ready(r.Pod) && len(r.eligible) == 1 && r.eligible[0].Name == r.node
}
