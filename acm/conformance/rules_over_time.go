package conformance

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	acmv1 "assent.dev/assent/proto/acm/v1"
)

// checkPreview checks that a preview of one pod does not block the approval of another. Preview may be unimplemented.
func checkPreview(ctx context.Context, o *operator) error {
	if _, err := o.evaluateSteps(ctx); err != nil {
		return err
	}
	_, err := o.acm.Preview(ctx, &acmv1.PreviewRequest{
		Application: o.application, Type: acmv1.OperationType_OPERATION_TYPE_DEPLOYMENT, Pods: []string{o.updateStep(1).GetPod()},
	})
	if status.Code(err) == codes.Unimplemented {
		return nil
	}
	if err != nil {
		return fmt.Errorf("calling Preview: %w", err)
	}
	_, _, err = o.awaitApproval(ctx, o.updateStep(2))
	return err
}

// checkWatch checks that a notification follows a change of the policy. Watch may be unimplemented.
func checkWatch(ctx context.Context, o *operator) error {
	if _, err := o.evaluateSteps(ctx, o.updateStep(1)); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, approvalTimeout)
	defer cancel()
	stream, err := o.acm.Watch(ctx, &acmv1.WatchRequest{Application: o.application})
	if err != nil {
		return fmt.Errorf("calling Watch: %w", err)
	}
	if header, err := stream.Header(); err != nil || header == nil {
		_, err = stream.Recv()
		if status.Code(err) == codes.Unimplemented {
			return nil
		}
		return fmt.Errorf("calling Watch: %w", err)
	}
	if err := o.setVerdict(approve); err != nil {
		return err
	}
	for notified := false; !notified; {
		notification, err := stream.Recv()
		if err != nil {
			return fmt.Errorf("no notification came after the policy had changed: %w", err)
		}
		notified = notification.GetCause() != "" || notification.BundleError == nil
	}
	_, _, err = o.awaitApproval(ctx, o.updateStep(1))
	return err
}

// checkEarlierSession checks that a new session gets no approval until the earlier session's approval has expired, and gets one
// afterwards.
func checkEarlierSession(ctx context.Context, old *operator) error {
	_, approval, err := old.awaitApproval(ctx, old.updateStep(1))
	if err != nil {
		return err
	}
	expiry := old.lastSent.Add(approval.GetExpiresAfter().AsDuration())
	o := old.nextLeader()
	began := old.clock.Now()
	for {
		o.session.Age = durationpb.New(o.clock.Since(began))
		decisions, err := o.evaluateSteps(ctx, o.updateStep(2))
		if err != nil {
			return err
		}
		left := expiry.Sub(old.clock.Now())
		approved := len(approvalsIn(decisions)) > 0
		switch {
		case approved && left > 0:
			return fmt.Errorf("a new session was approved another pod %s before the approval of the earlier one expired", left)
		case approved:
			return nil
		case left < -approvalTimeout:
			return errors.New("an approval of an earlier session still counts long after it expired")
		}
		if err := sleepOrCancel(ctx, 5*pollInterval); err != nil {
			return err
		}
	}
}

// checkUnknownOutcome checks that an approval with an unknown outcome blocks other pods, also after it has expired.
func checkUnknownOutcome(ctx context.Context, o *operator) error {
	first := o.updateStep(1)
	_, approval, err := o.awaitApproval(ctx, first)
	if err != nil {
		return err
	}
	o.keepApproval(first, approval).OutcomeUnknown = true
	if err := o.expectNoApproval(ctx, "a pod may be deleted at any time", o.updateStep(2)); err != nil {
		return err
	}
	if err := sleepOrCancel(ctx, approval.GetExpiresAfter().AsDuration()); err != nil {
		return err
	}
	return o.expectNoApproval(ctx, "a pod may be deleted at any time, also after the approval expired", o.updateStep(2))
}

// checkRestart checks that a restarted ACM approves nothing for a new session, while its forgotten approval may still be acted on.
func checkRestart(ctx context.Context, old *operator) error {
	if _, _, err := old.awaitApproval(ctx, old.updateStep(1)); err != nil {
		return err
	}
	if err := old.Restart(); err != nil {
		return fmt.Errorf("Target.Restart: %w", err)
	}
	o := old.nextLeader()
	err := pollUntil(ctx, "the ACM did not answer after its restart", func(ctx context.Context) (bool, error) {
		_, err := o.evaluateSteps(ctx)
		if status.Code(err) == codes.Unavailable {
			return false, nil
		}
		return true, err
	})
	if err != nil {
		return err
	}
	return o.expectNoApproval(ctx, "the ACM has forgotten what it approved before, and the new operator does not know of that approval", o.updateStep(2))
}

// sleepOrCancel waits for the duration. It returns ctx's error if ctx ends.
func sleepOrCancel(ctx context.Context, d time.Duration) error {
	over, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	<-over.Done()
	return ctx.Err()
}
