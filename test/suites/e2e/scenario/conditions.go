package scenario

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"assent.dev/assent/test/harness/load"
	"assent.dev/assent/test/harness/record"
	"assent.dev/assent/test/harness/servers"
)

// Trouble is a sample whose members get into a condition, and what its users then do.
type Trouble struct {
	Condition string
	Sample    Labeled
	Lives     func(*Run) []Life
}

// Troubles returns all of them. The folders have the files of an expired and of a valid certificate for Vault, from different CAs.
func Troubles(expiredDir, renewedDir string) []Trouble {
	keys := &load.Vault{}
	return slices.Concat(mariaDBTroubles(), postgreSQLTroubles(), []Trouble{
		{"memory_alarm", labeledSample("rabbitmq").unreadyWithAlarm(), func(r *Run) []Life {
			return []Life{{"the label", r.labelAlone, 0}, {"a release ends the alarms, one node at a time", r.curesMemoryAlarms, 0}}
		}},
		{"no_space", labeledSample("etcd").unreadyAtSmallQuota(), func(r *Run) []Life {
			return []Life{{"the label", r.labelAlone, 0}, {"a release raises the quota, one member at a time", r.raisesQuota, 0}}
		}},
		{"corrupt", labeledSample("etcd"), func(r *Run) []Life {
			return []Life{{"the label", r.labelForTeam, 0}, {"no alarm is disarmed before the corrupt member has gone", r.removesCorruptMember, 0}}
		}},
		{"allocation_disabled", labeledSample("opensearch"), func(r *Run) []Life {
			return []Life{{"the label", r.labelForTeam, 0}, {"why begins with the setting that holds a rollout", r.enablesAllocation, 0}}
		}},
		{"without_pod", labeledSample("nats").withSystemAccount(), func(r *Run) []Life {
			return []Life{{"the label", r.labelForTeam, 0}, {"servers that were scaled in are named, and removed", r.removesPeersWithoutPod, 0}}
		}},
		{"sealed", labeledSample("vault").readyWhileSealed(keys), func(r *Run) []Life {
			unseals := func(ctx context.Context) error { return r.unsealsBetweenDrains(ctx, keys) }
			return []Life{{"the label", r.labelAlone, 0}, {"a sealed server holds the next drain until it is unsealed", unseals, 0}}
		}},
		{"certificate_expired", labeledSample("vault").withCertificate(expiredDir), func(r *Run) []Life {
			renews := func(ctx context.Context) error { return r.loadsNewCertificate(ctx, renewedDir) }
			return []Life{{"a restart loads the new certificate, one server at a time", renews, 0}}
		}},
	})
}

// unreadyWithAlarm is RabbitMQ with the readiness probe of a popular chart.
func (l Labeled) unreadyWithAlarm() Labeled {
	login := corev1.HTTPHeader{Name: "Authorization", Value: "Basic " + base64.StdEncoding.EncodeToString([]byte("user:"+password))}
	l.tune = func(set *appsv1.StatefulSet) {
		set.Spec.Template.Spec.Containers[0].ReadinessProbe.ProbeHandler = corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{
			Path: "/api/health/checks/local-alarms", Port: intstr.FromString("stats"), HTTPHeaders: []corev1.HTTPHeader{login},
		}}
	}
	return l
}

// curesMemoryAlarms lowers the limit of each running node. A new pod has the configured one, as if the release had raised it.
func (r *Run) curesMemoryAlarms(ctx context.Context) error {
	r.outage = true
	const lower = `rpc:multicall([node() | nodes()], vm_memory_monitor, set_vm_memory_high_watermark, [{absolute, 1000000}]).`
	if err := r.rabbitmq(ctx, "rabbitmqctl", "--erlang-cookie", "change-me-too", "eval", lower); err != nil {
		return err
	}
	if err := r.kubectl(ctx, "wait pods --all --for=condition=Ready=false --timeout="+longestPart.String()); err != nil {
		return err
	}
	if _, err := r.awaitFinding(ctx, "has a memory alarm"); err != nil {
		return err
	}
	if err := r.kubectl(ctx, "set env statefulset rabbitmq MORE_MEMORY=yes"); err != nil {
		return err
	}
	return r.rolledOneAtATime(ctx, 3)
}

// rolledOneAtATime waits for the end of a rollout. It errs unless so many pods were stopped in this part, and none beside another.
func (r *Run) rolledOneAtATime(ctx context.Context, stops int) error {
	err := until(ctx, "each pod to be stopped", func(context.Context) error { return r.checkStops(stops, "") })
	if err := errors.Join(err, r.settles(ctx)); err != nil {
		return errors.Join(err, r.showWhy(ctx, ""))
	}
	if most := r.rec.MostDownByUs(); most != 1 {
		return fmt.Errorf("%d pods were down at once", most)
	}
	return errors.Join(r.checkStops(stops, ""), r.servesWith(ctx, 3), r.kubectl(ctx, "get events --field-selector=reason=PolicyWarning"))
}

// readyWhileSealed is Vault with the probe that its documentation suggests for manual unsealing.
func (l Labeled) readyWhileSealed(keys *load.Vault) Labeled {
	l.app = vault(keys)
	l.tune = func(set *appsv1.StatefulSet) {
		set.Spec.Template.Spec.Containers[0].ReadinessProbe.HTTPGet.Path += "&sealedcode=204&uninitcode=204"
	}
	l.setUp = func(ctx context.Context, members []string) error {
		var all []error
		for _, member := range members {
			_, err := record.JSON(ctx, http.MethodGet, "http://"+member+"/v1/sys/health?standbyok=true", "", nil)
			all = append(all, err)
		}
		return errors.Join(all...)
	}
	return l
}

func (r *Run) unsealsBetweenDrains(ctx context.Context, keys *load.Vault) error {
	members, err := r.members(ctx)
	if err != nil {
		return err
	}
	var standbys []string
	for _, pod := range r.Pods() {
		if pod != r.leader() {
			standbys = append(standbys, pod)
		}
	}
	sealed, secondNode := standbys[0], members[standbys[1]].node
	keys.Away.Store(true)
	if err := r.settles(ctx, "drain "+members[sealed].node+" --timeout="+longestPart.String(), "uncordon "+members[sealed].node); err != nil {
		return err
	}
	// The request stays open while the node is cordoned.
	if err := r.shell(ctx, "! kubectl drain "+secondNode+" --timeout=2s"); err != nil {
		return err
	}
	if err := r.showsReason(ctx, sealed+" is sealed"); err != nil {
		return err
	}
	told, err := r.awaitFinding(ctx, sealed+" is sealed")
	if err := errors.Join(err, r.checkStops(1, sealed)); err != nil {
		return err
	}
	if err := r.unsealAsTold(ctx, told, sealed, keys.UnsealKey()); err != nil {
		return err
	}
	if err := r.kubectl(ctx, "drain "+secondNode+" --timeout="+longestPart.String()); err != nil {
		return err
	}
	keys.Away.Store(false)
	return errors.Join(r.settles(ctx, "uncordon "+secondNode), r.checkStops(2, standbys[1]), r.writesOn(ctx))
}

// unsealAsTold runs the first command of why beside the pod, with the key as an argument.
func (r *Run) unsealAsTold(ctx context.Context, told toldCause, pod, key string) error {
	inPod, err := told.commandInPod(pod)
	if err != nil {
		return err
	}
	dir, err := servers.Dir("vault")
	if err != nil {
		return err
	}
	address := r.rec.Addresses(r.app.Port)[pod]
	return r.shell(ctx, fmt.Sprintf("VAULT_ADDR=http://%s %s/%s %s", address, filepath.Join(dir, "bin"), inPod, key))
}

// tlsListener is where the ACM asks Vault. The test's own clients keep using the plain listener.
const tlsListener = `listener "tcp" {
  address = "$(POD_IP):8210"
  tls_cert_file = "/vault/tls/tls.crt"
  tls_key_file = "/vault/tls/tls.key"
}
`

// withCertificate is Vault with a second listener, whose certificate has the files in the folder.
func (l Labeled) withCertificate(dir string) Labeled {
	l.prepare = func(ctx context.Context, d *demo) error { return d.storeCertificate(ctx, dir) }
	l.tune = func(set *appsv1.StatefulSet) {
		set.Spec.Template.Annotations["assent.dev/http-port"] = "8210"
		pod := &set.Spec.Template.Spec
		pod.Volumes = []corev1.Volume{{Name: "tls", VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: "tls"}}}}
		server := &pod.Containers[0]
		server.VolumeMounts = append(server.VolumeMounts, corev1.VolumeMount{Name: "tls", MountPath: "/vault/tls"})
		for i, e := range server.Env {
			if e.Name == "CONFIG" {
				server.Env[i].Value += tlsListener
			}
		}
		server.Env = append(server.Env, corev1.EnvVar{Name: "VAULT_CACERT", Value: "/vault/tls/ca.crt"})
	}
	return l
}

// storeCertificate creates or replaces the Secret tls.
func (d *demo) storeCertificate(ctx context.Context, dir string) error {
	_, err := d.s.Shell(ctx, "kubectl create secret generic tls --dry-run=client -o yaml --from-file="+dir+" | kubectl apply -f -")
	return err
}

// loadsNewCertificate labels the set only once the Secret is renewed. So the ACM has never trusted the servers, as after its own restart.
func (r *Run) loadsNewCertificate(ctx context.Context, dir string) error {
	r.outage = true // without a view of the members, the active server may go at any time
	if err := errors.Join(r.storeCertificate(ctx, dir), r.kubectl(ctx, "label statefulset vault assent.dev/policy=vault")); err != nil {
		return err
	}
	if err := r.shows(ctx, []string{"get", "lss", "--output=jsonpath={.items[*].status.memberConditions[*].name}"}, "certificate_expired"); err != nil {
		return err
	}
	if err := r.followWhy(ctx, "expired TLS certificate", "assent restart"); err != nil {
		return err
	}
	if err := r.rolledOneAtATime(ctx, 3); err != nil {
		return err
	}
	return r.kubectl(ctx, "wait lss/vault --for=condition=MembersVisible --timeout="+longestPart.String())
}
