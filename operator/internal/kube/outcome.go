package kube

import (
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/internal/session"
)

// OutcomeOf derives from a write's error whether it happened. A clear refusal by the API server is Refused; a broken
// connection, a passed deadline or a server error leaves it Lost, since the request may still be carried out.
func OutcomeOf(err error) session.Outcome {
	if err == nil {
		return session.Done
	}
	var status apierrors.APIStatus
	if errors.As(err, &status) {
		code := status.Status().Code
		if code >= http.StatusBadRequest && code < http.StatusInternalServerError && code != http.StatusRequestTimeout {
			return session.Refused
		}
	}
	return session.Lost
}

// IsNamespaceTerminating reports whether a create was refused because its namespace is being deleted.
func IsNamespaceTerminating(err error) bool {
	return apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause)
}

// ResultOf ends a reconcile after a failed write. It retries soon if somebody else wrote first, and never in a terminating namespace.
func ResultOf(err error, conflictRetry time.Duration) (reconcile.Result, error) {
	switch {
	case IsNamespaceTerminating(err):
		return reconcile.Result{}, nil
	case apierrors.IsConflict(err), apierrors.IsNotFound(err):
		return reconcile.Result{RequeueAfter: conflictRetry}, nil
	}
	return reconcile.Result{}, err
}

// IsRefused reports whether the API server has rejected an object as invalid or forbidden. An immediate retry does not help.
func IsRefused(err error) bool {
	return apierrors.IsInvalid(err) || apierrors.IsForbidden(err) || apierrors.IsBadRequest(err)
}

// IsOverQuota reports whether a ResourceQuota has rejected a request. Another form of the same object would not fit either. The API server
// shows that only in its text.
func IsOverQuota(err error) bool {
	return apierrors.IsForbidden(err) && strings.Contains(err.Error(), "exceeded quota")
}

// Older reports whether a was stored before b; both are versions of one object or of objects of one kind. The API server
// guarantees since Kubernetes 1.35 that resourceVersions of a kind compare as numbers. An unreadable version is older
// than every other.
func Older(a, b client.Object) bool { return versionOf(a) < versionOf(b) }

func versionOf(o client.Object) uint64 { return parseResourceVersion(o.GetResourceVersion()) }

// parseResourceVersion returns a resourceVersion as a number, or 0 if it is none.
func parseResourceVersion(resourceVersion string) uint64 {
	v, err := strconv.ParseUint(resourceVersion, 10, 64)
	if err != nil {
		return 0
	}
	return v
}
