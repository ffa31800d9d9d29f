package scenario

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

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
	etcd, err := clientv3.New(clientv3.Config{Endpoints: r.memberAddresses(), Username: "root", Password: password, DialTimeout: 5 * time.Second, Logger: zap.NewNop()})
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
	told, err := r.awaitFinding(ctx, "have room again")
	if err != nil {
		return err
	}
	if len(told.WaysOut) == 0 || !strings.HasSuffix(told.WaysOut[0].Command, " -- etcdctl alarm disarm --user=root") {
		return fmt.Errorf("the ways out are %+v, want etcdctl alarm disarm first", told.WaysOut)
	}
	// Local nodes offer no terminal, so this does what etcdctl would.
	disarm := func(ctx context.Context) error {
		_, err := etcd.AlarmDisarm(ctx, &clientv3.AlarmMember{})
		return err
	}
	if err := until(ctx, "the alarm to be disarmed", disarm); err != nil {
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
