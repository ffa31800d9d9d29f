package scenario

import (
	"context"
	"errors"
	"fmt"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/test/harness/load"
)

// dataMishaps are healthy applications whose data a restart would lose.
func dataMishaps() []Mishap {
	return []Mishap{
		{"in-memory", labeledSample("nats").withStreamInMemory(), func(r *Run) []Life {
			return []Life{{"a stream in memory holds its server until it has replicas", r.holdsStreamInMemory, 1}}
		}},
		{"snapshots", labeledSample("redis-replication").withSnapshots(), func(r *Run) []Life {
			return []Life{
				{"a primary that cannot save stays until it can", r.holdsUnsavedPrimary, 1},
				{"a primary with room rolls by itself", r.guardedRollout, 1},
			}
		}},
		{"empty-dir", labeledSample("postgresql").withDataInEmptyDir(), func(r *Run) []Life {
			return []Life{{"a primary with its files beside the PVC stays", r.holdsFilesBesidePVC, 0}}
		}},
	}
}

func (l Labeled) withStreamInMemory() Labeled {
	l.app.Store = load.Login{User: "app", Password: password}.NATSInMemory
	return l
}

// withSnapshots is a pair with the default persistence of Redis, on disks that can be resized.
func (l Labeled) withSnapshots() Labeled {
	l.prepare = func(_ context.Context, d *demo) error { return mountDisks(d) }
	l.tune = func(set *appsv1.StatefulSet) {
		set.Spec.Replicas = new(int32(2))
		server := &set.Spec.Template.Spec.Containers[0]
		server.Args[0] = strings.Replace(server.Args[0], "--appendonly yes", "", 1)
	}
	return l
}

// withDataInEmptyDir moves the files by a script, so that only the server knows where they are.
func (l Labeled) withDataInEmptyDir() Labeled {
	l.tune = func(set *appsv1.StatefulSet) {
		spec := &set.Spec.Template.Spec
		spec.Volumes = append(spec.Volumes, corev1.Volume{Name: "scratch", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}})
		server := &spec.Containers[0]
		server.VolumeMounts = append(server.VolumeMounts, corev1.VolumeMount{Name: "scratch", MountPath: "/scratch"})
		server.Args[0] = "export PGDATA=/scratch/pgdata\n" + server.Args[0]
	}
	return l
}

// announcesHold errs unless guard and the condition Drainable name the hold, with the command that accepts the loss.
func (r *Run) announcesHold(ctx context.Context, hold string) error {
	const consent = `"accept_data_loss":true`
	said, err := r.s.Shell(ctx, "kubectl assent guard "+r.app.Name)
	r.rec.Say("$ kubectl assent guard %s\n%s", r.app.Name, indent(said))
	if err != nil || !strings.Contains(strings.Join(strings.Fields(said), " "), hold) || !strings.Contains(said, consent) {
		return errors.Join(err, fmt.Errorf("guard does not say %q with %s", hold, consent))
	}
	drainable := []string{"get", "lss", r.app.Name, `--output=jsonpath={.status.conditions[?(@.type=="Drainable")].message}`}
	return errors.Join(r.shows(ctx, drainable, hold), r.shows(ctx, drainable, "to accept the loss: "))
}

func (r *Run) holdsStreamInMemory(ctx context.Context) error {
	const hold = "stream $G/writes is only in the memory"
	if err := errors.Join(r.announcesHold(ctx, hold), r.kubectl(ctx, "rollout restart statefulset nats")); err != nil {
		return err
	}
	if _, err := r.awaitFinding(ctx, hold); err != nil {
		return err
	}
	// The leader does not wait for a denied server, which may then lead when it is restarted last.
	r.extraElections = 1
	const replicated = `{"name": "writes", "subjects": ["writes"], "storage": "memory", "num_replicas": 3}`
	err := until(ctx, "the stream to get replicas", func(ctx context.Context) error {
		member := r.rec.Addresses(r.app.Port)["nats-0"]
		return load.Login{User: "app", Password: password}.AskNATS(ctx, member, "$JS.API.STREAM.UPDATE.writes", replicated, &struct{}{})
	})
	if err != nil {
		return err
	}
	return r.finishesRollout(ctx)
}

func (r *Run) finishesRollout(ctx context.Context) error {
	return errors.Join(r.settles(ctx, "rollout status statefulset "+r.app.Name+" --timeout="+longestPart.String()), r.writesOn(ctx))
}

func (r *Run) holdsUnsavedPrimary(ctx context.Context) error {
	primary, err := r.pod(ctx, r.leader())
	if err != nil {
		return err
	}
	err = until(ctx, "more keys than the disk will take", func(context.Context) error {
		if keys := r.writer.Acknowledged(); keys < 1000 {
			return fmt.Errorf("there are %d", keys)
		}
		return nil
	})
	if err := errors.Join(err, r.resizeDisk(primary.Spec.NodeName, "size=4k"), r.kubectl(ctx, "rollout restart statefulset "+r.app.Name)); err != nil {
		return err
	}
	if _, err := r.awaitFinding(ctx, "cannot write to its disk"); err != nil {
		return err
	}
	if err := errors.Join(r.checkStops(1, ""), r.resizeDisk(primary.Spec.NodeName, roomyDisk)); err != nil {
		return err
	}
	return r.finishesRollout(ctx)
}

func (r *Run) holdsFilesBesidePVC(ctx context.Context) error {
	const hold = "postgresql-0 writes its data to no PVC"
	if err := errors.Join(r.announcesHold(ctx, hold), r.kubectl(ctx, "rollout restart statefulset postgresql")); err != nil {
		return err
	}
	err := r.kubectl(ctx, "wait statefulset postgresql --for=jsonpath={.status.updatedReplicas}=2 --timeout="+longestPart.String())
	if err != nil {
		return err
	}
	if _, err := r.awaitFinding(ctx, hold); err != nil {
		return err
	}
	return errors.Join(r.kubectl(ctx, "rollout undo statefulset postgresql"), r.finishesRollout(ctx))
}
