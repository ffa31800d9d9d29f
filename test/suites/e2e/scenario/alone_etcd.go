package scenario

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

func init() {
	addLabeledSample(func() Labeled {
		return Labeled{Name: "etcd", app: Etcd().with(asksAsRoot.Etcd, writesAsRoot.Etcd), setUp: enableAuthentication}
	})
	systems = append(systems, System{"etcd", Etcd, TwoInOneZone, (*Run).Lives})
}

// enableAuthentication does what etcdctl does in the sample's Job.
func enableAuthentication(ctx context.Context, members []string) error {
	etcd, err := clientv3.New(clientv3.Config{Endpoints: members, Username: "root", Password: password, DialTimeout: 5 * time.Second, Logger: zap.NewNop()})
	if err != nil {
		return err
	}
	defer func() { _ = etcd.Close() }() // it did its work, or not
	if _, err := etcd.UserAdd(ctx, "root", password); err != nil && !errors.Is(err, rpctypes.ErrUserAlreadyExist) {
		return err
	}
	if _, err := etcd.UserGrantRole(ctx, "root", "root"); err != nil {
		return err
	}
	_, err = etcd.AuthEnable(ctx)
	return err
}

// appointEtcdLeader moves leadership to the pod, as an administrator would. Which member wins the first election is chance.
func (r *Run) appointEtcdLeader(ctx context.Context, pod string) error {
	return until(ctx, pod+" to lead", func(ctx context.Context) error {
		leader := r.leader()
		if leader == pod {
			return nil
		}
		addresses := r.rec.Addresses(r.app.Port)
		// Only the leader takes the request.
		etcd, err := clientv3.New(clientv3.Config{Endpoints: []string{addresses[leader]}, Username: "root", Password: password, DialTimeout: 5 * time.Second, Logger: zap.NewNop()})
		if err != nil {
			return err
		}
		defer func() { _ = etcd.Close() }() // it did its work, or not
		successor, err := etcd.Status(ctx, addresses[pod])
		if err != nil {
			return err
		}
		_, err = etcd.MoveLeader(ctx, successor.Header.MemberId)
		return errors.Join(fmt.Errorf("%s leads", leader), err)
	})
}
