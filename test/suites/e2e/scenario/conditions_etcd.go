package scenario

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

const quotaVariable = "ETCD_QUOTA_BACKEND_BYTES"

// unreadyAtSmallQuota is etcd with the probe /health, which fails with any alarm.
func (l Labeled) unreadyAtSmallQuota() Labeled {
	l.tune = func(set *appsv1.StatefulSet) {
		server := &set.Spec.Template.Spec.Containers[0]
		server.ReadinessProbe.HTTPGet.Path = "/health"
		server.Env = append(server.Env, corev1.EnvVar{Name: quotaVariable, Value: "16000000"})
	}
	return l
}

// raisesQuota fills the database, and releases a higher quota. No pod is Ready until the alarm is disarmed after that release.
func (r *Run) raisesQuota(ctx context.Context) error {
	r.outage = true
	r.stopped = true // each updated pod stays unready, and so counts as down. The voters that answer are counted instead.
	etcd, err := r.etcdAsRoot()
	if err != nil {
		return err
	}
	defer func() { _ = etcd.Close() }() // it did its work, or not
	for err == nil {
		_, err = etcd.Put(ctx, "filler", strings.Repeat("x", 500_000))
	}
	if !errors.Is(err, rpctypes.ErrNoSpace) {
		return fmt.Errorf("filling the database: %w", err)
	}
	if err := r.kubectl(ctx, "wait pods --all --for=condition=Ready=false --timeout="+longestPart.String()); err != nil {
		return err
	}
	if _, err := r.awaitFinding(ctx, "has reached its quota"); err != nil {
		return err
	}
	if err := r.kubectl(ctx, "set env statefulset etcd "+quotaVariable+"=100000000"); err != nil {
		return err
	}
	if err := until(ctx, "each pod to be stopped", func(context.Context) error { return r.checkStops(3, "") }); err != nil {
		return errors.Join(err, r.showWhy(ctx, ""))
	}
	if err := r.disarmsAsTold(ctx, etcd, "have room again"); err != nil {
		return err
	}
	if err := errors.Join(r.settles(ctx), r.servesWith(ctx, 3), r.checkStops(3, "")); err != nil {
		return err
	}
	if spare, _ := r.quorum.Spare(); spare < 0 {
		return errors.New("two members were down at once")
	}
	return nil
}

func (r *Run) etcdAsRoot() (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{Endpoints: r.memberAddresses(), Username: "root", Password: password, DialTimeout: 5 * time.Second, Logger: zap.NewNop()})
}

// disarmsAsTold waits for the finding, whose first command must be etcdctl alarm disarm.
func (r *Run) disarmsAsTold(ctx context.Context, etcd *clientv3.Client, finding string) error {
	told, err := r.awaitFinding(ctx, finding)
	if err != nil {
		return err
	}
	if len(told.WaysOut) == 0 || !strings.HasSuffix(told.WaysOut[0].Command, " -- etcdctl alarm disarm --user=root") {
		return fmt.Errorf("the ways out are %+v, want etcdctl alarm disarm first", told.WaysOut)
	}
	// Local nodes offer no terminal, so this does what etcdctl would.
	return until(ctx, "the alarm to be disarmed", func(ctx context.Context) error {
		_, err := etcd.AlarmDisarm(ctx, &clientv3.AlarmMember{})
		return err
	})
}

// removesCorruptMember raises NOSPACE, and CORRUPT for one member. To disarm the first would clear the second too.
func (r *Run) removesCorruptMember(ctx context.Context) error {
	const corrupt = "etcd-2"
	r.outage = true
	if err := r.appointEtcdLeader(ctx, "etcd-0"); err != nil {
		return err
	}
	etcd, err := r.etcdAsRoot()
	if err != nil {
		return err
	}
	defer func() { _ = etcd.Close() }() // it did its work, or not
	status, err := etcd.Status(ctx, r.rec.Addresses(r.app.Port)[corrupt])
	if err != nil {
		return err
	}
	// etcd's own checks send the same request.
	for _, alarm := range []pb.AlarmType{pb.AlarmType_NOSPACE, pb.AlarmType_CORRUPT} {
		request := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: status.Header.GetMemberId(), Alarm: alarm}
		if _, err := pb.NewMaintenanceClient(etcd.ActiveConnection()).Alarm(ctx, request); err != nil {
			return fmt.Errorf("raising %s: %w", alarm, err)
		}
	}
	if _, err := r.awaitFinding(ctx, "CORRUPT"); err != nil {
		return err
	}
	for _, subject := range []string{"etcd", "etcd-0", corrupt} {
		said, err := r.s.Shell(ctx, "kubectl assent why "+subject+" "+r.whyFlags+"; (($? != 1))")
		r.rec.Say("$ kubectl assent why %s\n%s", subject, indent(said))
		if err != nil || !strings.Contains(said, "CORRUPT") || strings.Contains(said, "etcdctl alarm disarm") {
			return errors.Join(err, fmt.Errorf("why %s must name the alarm CORRUPT, and must not offer to disarm it", subject))
		}
	}
	r.rec.Say("-- the user removes the member %s", corrupt)
	err = until(ctx, "the member to be removed", func(ctx context.Context) error {
		_, err := etcd.MemberRemove(ctx, status.Header.GetMemberId())
		return err
	})
	if err := errors.Join(err, r.kubectl(ctx, "scale statefulset etcd --replicas=2")); err != nil {
		return err
	}
	return errors.Join(r.disarmsAsTold(ctx, etcd, "that member has been removed"), r.servesWith(ctx, 2))
}
