package maintain

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

func (c *surveyed) addOperator(o *operatorPod, node string) *corev1.Pod {
	pod := &c.addPods("operator", 1, node)[0]
	pod.Labels[o.labels[0]] = o.value
	pod.Spec.Containers[0].Image = "mirror.example.com:5000/team/" + o.image + ":1.0"
	return pod
}

func TestJudgedFieldsExist(t *testing.T) {
	for kind, names := range judgedFields {
		for _, name := range names {
			hasName := func(field reflect.StructField) bool { return strings.Split(field.Tag.Get("json"), ",")[0] == name }
			require.True(t, slices.ContainsFunc(reflect.VisibleFields(kind), hasName), "%s has no field %q", kind, name)
		}
	}
}

func TestCheckFields(t *testing.T) {
	with := func(spec string) func(*checked) {
		return func(c *checked) { require.NoError(t, yaml.UnmarshalStrict([]byte(spec), &c.pod.Spec)) }
	}
	const ofOneNode = "nodeSelector: {kubernetes.io/hostname: a1}\n"
	const socket = "volumes: [{hostPath: {path: /run/a.sock, type: Socket}}]"
	cases := map[string]checkCase{}
	for spec, path := range map[string]string{
		"readinessGates: [{conditionType: example.com/lb}]":                  "readinessGates",
		"readinessGates: [{conditionType: assent.dev/in-service}]":           "",
		"schedulerName: default-scheduler":                                   "",
		"schedulingGroup: {podGroupName: a}":                                 "schedulingGroup",
		"resourceClaims: [{name: gpu}]":                                      "resourceClaims",
		"containers: [{resources: {requests: {example.com/gpu-memory: 1}}}]": "the resource example.com/gpu-memory",
		"hostUsers: false":              "hostUsers",
		"volumes: [{ephemeral: {}}]":    "volumes.ephemeral",
		"volumes: [{csi: {driver: a}}]": "volumes.csi",
		"volumes: [{projected: {sources: [{clusterTrustBundle: {path: a}}]}}]": "volumes.projected.sources.clusterTrustBundle",
		"volumes: [{hostPath: {path: /a, type: DirectoryOrCreate}}]":           "",
		socket:             "volumes.hostPath.type",
		ofOneNode + socket: "",
		ofOneNode + "schedulingGates: [{name: a}]":                                                                                    "schedulingGates",
		"securityContext: {sysctls: [{name: net.core.somaxconn}]}":                                                                    "securityContext.sysctls.name",
		"securityContext: {sysctls: [{name: net.ipv4.tcp_syncookies}]}":                                                               "",
		"securityContext: {sysctls: [], seccompProfile: {type: RuntimeDefault}}":                                                      "",
		"containers: [{securityContext: {seccompProfile: {localhostProfile: a}}}]":                                                    "containers.securityContext.seccompProfile.localhostProfile",
		"affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{namespaceSelector: {matchLabels: {a: b}}}]}}": "namespaceSelector",
	} {
		cases[spec] = checkCase{with(spec), Unknown, path + ", which Assent does not judge"}
		if path == "" {
			cases[spec] = checkCase{with(spec), Ends, ""}
		}
	}
	requireChecks(t, cases)
}

func TestCheckController(t *testing.T) {
	ownedBy := func(c *checked, apiVersion, kind string) {
		c.pod.OwnerReferences[0].APIVersion = apiVersion
		c.pod.OwnerReferences[0].Kind = kind
	}
	cnpg := func(node string, change func(*checked, *corev1.Pod)) func(*checked) {
		return func(c *checked) {
			ownedBy(c, "postgresql.cnpg.io/v1", "Cluster")
			cluster := &unstructured.Unstructured{}
			cluster.SetAPIVersion("postgresql.cnpg.io/v1")
			cluster.SetKind("Cluster")
			cluster.SetNamespace("shop")
			cluster.SetName("web")
			c.objects = append(c.objects, cluster)
			change(c, c.addOperator(cloudNativePGOperator, node))
		}
	}
	watching := func(namespaces string) func(*checked) {
		return cnpg("b1", func(_ *checked, pod *corev1.Pod) {
			pod.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "WATCH_NAMESPACE", Value: namespaces}}
		})
	}
	zalando := func(operatorsOn ...string) func(*checked) {
		return func(c *checked) {
			ownedBy(c, "apps/v1", "StatefulSet")
			c.pod.Labels = map[string]string{"application": "spilo", "cluster-name": "db", "spilo-role": "master"}
			c.addRolePDB("db", c.pod.Labels, 1)
			for _, node := range operatorsOn {
				c.addOperator(zalandoOperator, node)
			}
		}
	}
	second := func(policy appsv1.PodManagementPolicyType, changeFirst func(*corev1.Pod)) func(*checked) {
		return func(c *checked) {
			ownedBy(c, "apps/v1", "StatefulSet")
			c.pod.Name = "web-1"
			c.statefulSets = []appsv1.StatefulSet{{ObjectMeta: metav1.ObjectMeta{UID: "web"}, Spec: appsv1.StatefulSetSpec{PodManagementPolicy: policy}}}
			changeFirst(&c.addPods("web", 1, "b1")[0])
		}
	}
	requireChecks(t, map[string]checkCase{
		"an unknown controller":          {func(c *checked) { ownedBy(c, "example.com/v1", "Shard") }, Unknown, "the controller of Shard web"},
		"CloudNativePG":                  {watching(""), Ends, ""},
		"CloudNativePG/this namespace":   {watching("other, shop"), Ends, ""},
		"CloudNativePG/other namespaces": {watching("other"), Unknown, "no Ready pod"},
		"CloudNativePG/not Ready":        {cnpg("b1", func(_ *checked, pod *corev1.Pod) { makeUnready(pod) }), Unknown, "no Ready pod"},
		"CloudNativePG/only its label":   {cnpg("b1", func(_ *checked, pod *corev1.Pod) { pod.Spec.Containers[0].Image = "busybox" }), Unknown, "no Ready pod"},
		"CloudNativePG/it moves":         {cnpg("a1", func(*checked, *corev1.Pod) {}), Ends, ""},
		"CloudNativePG/it is stranded":   {cnpg("a1", func(c *checked, _ *corev1.Pod) { c.addPods("filler", 10, "b1") }), Unknown, "whose own pod"},
		"CloudNativePG/switched off": {cnpg("b1", func(c *checked, _ *corev1.Pod) {
			c.objects[0].SetAnnotations(map[string]string{"cnpg.io/reconciliationLoop": "disabled"})
		}), Unknown, "reconciliationLoop"},
		"Zalando":               {zalando("b1"), Ends, ""},
		"Zalando/no operator":   {zalando(), Unknown, "Zalando's operator"},
		"behind a Ready pod":    {second(appsv1.OrderedReadyPodManagement, func(*corev1.Pod) {}), Ends, ""},
		"behind an unready pod": {second(appsv1.OrderedReadyPodManagement, makeUnready), Unknown, "earlier pods"},
		"beside an unready pod": {second(appsv1.ParallelPodManagement, makeUnready), Ends, ""},
		"beside a failed pull": {second(appsv1.ParallelPodManagement, func(pod *corev1.Pod) {
			pod.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ImagePullBackOff"}}}}
		}), Unknown, "ImagePullBackOff"},
	})
}

func TestCheckChanges(t *testing.T) {
	admitted := func(mutate func(*corev1.PodSpec)) func(*checked) {
		return func(c *checked) {
			c.creation = nil
			c.mutate = mutate
		}
	}
	sidecar := func(cpus int64) func(*checked) {
		return admitted(func(spec *corev1.PodSpec) {
			spec.Containers = append(spec.Containers, corev1.Container{Resources: requestingCPUs(cpus)})
		})
	}
	selecting := func(zone string) func(*checked) {
		return admitted(func(spec *corev1.PodSpec) { spec.NodeSelector = map[string]string{corev1.LabelTopologyZone: zone} })
	}
	requireChecks(t, map[string]checkCase{
		"a small sidecar":     {sidecar(1), Ends, ""},
		"a sidecar too large": {sidecar(10), Blocks, "other requests or node rules"},
		"a zone with a node":  {selecting("b"), Ends, ""},
		"a zone without one":  {selecting("z"), Blocks, "other requests or node rules"},
		"an injected gate":    {admitted(func(spec *corev1.PodSpec) { spec.SchedulingGates = []corev1.PodSchedulingGate{{Name: "a"}} }), Unknown, "schedulingGates"},
		"another priority":    {admitted(func(spec *corev1.PodSpec) { spec.Priority = new(int32(5)) }), Unknown, "their priority"},
		"a namespace's selector": {func(c *checked) {
			c.namespace.Annotations = map[string]string{"scheduler.alpha.kubernetes.io/node-selector": "a=b"}
		}, Unknown, "node-selector"},
		"a mutating policy": {func(c *checked) {
			policy := &admissionv1.MutatingAdmissionPolicy{ObjectMeta: metav1.ObjectMeta{Name: "inject"}}
			policy.Spec.MatchConstraints = &admissionv1.MatchResources{ResourceRules: []admissionv1.NamedRuleWithOperations{{RuleWithOperations: creationsOf("pods")}}}
			c.objects = append(c.objects, policy)
		}, Unknown, "MutatingAdmissionPolicy inject"},
		"a new command":         {func(c *checked) { c.withNewTemplate(1).Spec.Template.Spec.Containers[0].Command = []string{"new"} }, Unknown, "in that form"},
		"a deleted pull secret": {func(c *checked) { c.pod.Spec.ImagePullSecrets = []corev1.LocalObjectReference{{Name: "old"}} }, Unknown, "Secret old"},
		"another CPU":           {func(c *checked) { c.Nodes[1].Labels[corev1.LabelArchStable] = "arm64" }, Unknown, "arm64"},
		"a CPU that it runs on": {func(c *checked) {
			c.Nodes[1].Labels[corev1.LabelArchStable] = "arm64"
			c.addPods("web", 1, "b1")
		}, Ends, ""},
	})
}

func TestCheckVolumes(t *testing.T) {
	with := func(change func(*checked, *corev1.PersistentVolume)) func(*checked) {
		return func(c *checked) {
			c.addVolumes(c.Pods, "")
			c.volumes[0].Spec.NodeAffinity = nil
			change(c, &c.volumes[0])
		}
	}
	registeredOn := func(nodes int) func(*checked) {
		return with(func(c *checked, v *corev1.PersistentVolume) {
			for _, n := range c.Nodes[:nodes] {
				c.csiNodes = append(c.csiNodes, storagev1.CSINode{ObjectMeta: n.ObjectMeta, Spec: storagev1.CSINodeSpec{Drivers: []storagev1.CSINodeDriver{{Name: v.Spec.CSI.Driver}}}})
			}
		})
	}
	requireChecks(t, map[string]checkCase{
		"a driver on each node": {registeredOn(2), Ends, ""},
		"a driver on one node":  {registeredOn(1), Unknown, "node b1, where the CSI driver"},
		"a deleted PV":          {with(func(c *checked, v *corev1.PersistentVolume) { v.DeletionTimestamp = new(metav1.NewTime(c.Now)) }), Unknown, "gone or being deleted"},
		"a lost PV":             {with(func(c *checked, _ *corev1.PersistentVolume) { c.volumes = nil }), Unknown, "gone or being deleted"},
		"a zone's label": {with(func(_ *checked, v *corev1.PersistentVolume) {
			v.Labels = map[string]string{corev1.LabelTopologyZone: "a"}
		}), Unknown, "PV.labels"},
		"an in-tree driver": {with(func(_ *checked, v *corev1.PersistentVolume) {
			v.Spec.PersistentVolumeSource = corev1.PersistentVolumeSource{RBD: &corev1.RBDPersistentVolumeSource{}}
		}), Unknown, "PV.rbd"},
		"a driver's Secret": {with(func(_ *checked, v *corev1.PersistentVolume) {
			v.Spec.CSI.NodeStageSecretRef = &corev1.SecretReference{Namespace: "ceph", Name: "key"}
		}), Blocks, "Secret key does not exist"},
		"a shared volume": {with(func(c *checked, v *corev1.PersistentVolume) {
			v.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
			c.addPods("backup", 1, "a1")[0].Spec.Volumes = c.pod.Spec.Volumes
		}), Unknown, "ReadWriteOnce"},
	})
}

func TestCheckDeletion(t *testing.T) {
	answering := func(operation admissionv1.OperationType, resource string, answer error) func(*checked) {
		return func(c *checked) {
			c.addWebhook("a.example.com", resource).Rules[0].Operations[0] = operation
			c.deletion = answer
			c.eviction = answer
		}
	}
	byAssent := errors.New(`admission webhook "evictions.assent.dev" denied the request`)
	requireChecks(t, map[string]checkCase{
		"admitted":                  {answering(admissionv1.Delete, "pods", nil), Ends, ""},
		"denied":                    {answering(admissionv1.Delete, "pods", errors.New("denied")), Unknown, "may stay Terminating"},
		"without a dry run":         {answering(admissionv1.Delete, "pods", errNotTried), Unknown, "delete pods"},
		"behind Assent":             {answering(admissionv1.Delete, "pods", byAssent), Unknown, "hides its answer"},
		"an eviction behind Assent": {answering(admissionv1.Create, "pods/eviction", byAssent), Unknown, "hides its answer"},
		"a rule for the status":     {answering(admissionv1.Update, "pods/status", nil), Unknown, "the status"},
	})
}

func TestCheckWebhookServers(t *testing.T) {
	// serve adds the only server of a webhook, which covers the pods of one app.
	serve := func(c *checked, app, node, covered string) {
		c.creation = nil
		pod := c.addPods(app, 1, node)[0]
		c.objects = append(c.objects, &corev1.Service{ObjectMeta: inShop(app), Spec: corev1.ServiceSpec{Selector: pod.Labels}})
		webhook := c.addWebhook(app+".example.com", "pods")
		webhook.ClientConfig.Service = &admissionv1.ServiceReference{Namespace: "shop", Name: app}
		webhook.ObjectSelector = selectingApp(covered)
	}
	pair := func(node, covered string) func(*checked) {
		return func(c *checked) {
			serve(c, "mesh", "a1", "rules")
			serve(c, "rules", node, covered)
		}
	}
	assent := func(change func(*corev1.Pod)) func(*checked) {
		return func(c *checked) {
			serve(c, "operator", "b1", "db")
			c.objects[1].(*admissionv1.ValidatingWebhookConfiguration).Webhooks[0].Name = "pods.assent.dev"
			change(&c.Pods[1])
		}
	}
	requireChecks(t, map[string]checkCase{
		"Assent runs":              {assent(func(*corev1.Pod) {}), Ends, ""},
		"Assent is down":           {assent(makeUnready), Unknown, "Assent's Service shop/operator"},
		"two that need each other": {pair("a1", "mesh"), Unknown, "may not come back"},
		"on two nodes":             {pair("b1", "mesh"), Ends, ""},
		"one that needs the other": {pair("a1", "web"), Ends, ""},
		"a stranded server": {func(c *checked) {
			serve(c, "mesh", "a1", "web")
			c.addPods("filler", 10, "b1")
		}, Unknown, "may not come back"},
	})
}

func TestCheckDaemons(t *testing.T) {
	ofDaemonSet := func(replaces bool, change func(*checked)) func(*checked) {
		return func(c *checked) {
			c.replaces = replaces
			c.pod.OwnerReferences[0].Kind = "DaemonSet"
			change(c)
			c.daemonSets = []appsv1.DaemonSet{{ObjectMeta: inShop("web"), Spec: appsv1.DaemonSetSpec{Template: corev1.PodTemplateSpec{Spec: c.pod.Spec}}}}
		}
	}
	addQuota := func(c *checked) { c.addQuota("requests.memory", "1Gi", "0") }
	requireChecks(t, map[string]checkCase{
		"a ConfigMap":                   {ofDaemonSet(true, func(c *checked) { c.useConfigMap("port") }), Ends, ""},
		"a deleted key":                 {ofDaemonSet(false, func(c *checked) { c.useConfigMap("host") }), Unknown, "the key host"},
		"a later quota":                 {ofDaemonSet(false, addQuota), Ends, ""},
		"a later quota, and a new node": {ofDaemonSet(true, addQuota), Unknown, "requires requests.memory"},
	})
}

func TestCheckTermination(t *testing.T) {
	stoppingIn := func(seconds int64, flags ...string) func(*checked) {
		return func(c *checked) {
			c.pod.Spec.TerminationGracePeriodSeconds = &seconds
			c.flags = flags
		}
	}
	requireChecks(t, map[string]checkCase{
		"within the deadline":        {stoppingIn(600), Ends, ""},
		"past the deadline":          {stoppingIn(7200), Unknown, "Raise --deadline"},
		"a timeout of kubectl drain": {stoppingIn(600, "--timeout=5m"), Unknown, "--timeout"},
		"within that timeout":        {stoppingIn(30, "--timeout=5m"), Ends, ""},
	})
}

func TestCheckLabels(t *testing.T) {
	// labeled gives the pod of a StatefulSet a label that a PDB selects, and the template those labels.
	labeled := func(key, value string, template map[string]string) func(*checked) {
		return func(c *checked) {
			c.withNewTemplate(1).Spec.Template.Labels = template
			c.pod.Labels[key] = value
			c.addPDB("web", 3, 1).Spec.Selector.MatchLabels = map[string]string{key: value}
		}
	}
	const says = "PDB shop/web selects only one of pod shop/web-0 and its successor"
	requireChecks(t, map[string]checkCase{
		"a label of the template": {labeled("version", "1", map[string]string{"version": "1"}), Ends, ""},
		"an edited label":         {labeled("version", "1", map[string]string{"version": "2"}), Unknown, says},
		"a label set by hand":     {labeled("role", "replica", nil), Unknown, says},
		"the pod's name":          {labeled(appsv1.StatefulSetPodNameLabel, "web-0", nil), Ends, ""},
		"a label of Assent":       {labeled("assent.dev/set", "web", nil), Ends, ""},
		"the old revision":        {labeled(appsv1.StatefulSetRevisionLabel, "old", nil), Unknown, says},
		"the new revision":        {labeled(appsv1.StatefulSetRevisionLabel, "new", nil), Ends, ""},
		"a PDB of the successor": {func(c *checked) {
			labeled("version", "2", map[string]string{"version": "2"})(c)
			c.pod.Labels["version"] = "1"
		}, Unknown, says},
	})
}

func TestCheckReplicationController(t *testing.T) {
	withTemplate := func(priorityClass string) func(*checked) {
		return func(c *checked) {
			c.pod.OwnerReferences[0].APIVersion = "v1"
			c.pod.OwnerReferences[0].Kind = "ReplicationController"
			template := &corev1.PodTemplateSpec{Spec: c.pod.Spec}
			template.Spec.PriorityClassName = priorityClass
			c.objects = append(c.objects, &corev1.ReplicationController{ObjectMeta: inShop("web"), Spec: corev1.ReplicationControllerSpec{Template: template}})
		}
	}
	requireChecks(t, map[string]checkCase{
		"a healthy one":      {withTemplate(""), Ends, ""},
		"an edited template": {withTemplate("high"), Blocks, "PriorityClass high does not exist"},
	})
}
