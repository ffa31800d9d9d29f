package acm

import (
	"context"
	"testing"

	"github.com/go-logr/logr/testr"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"k8s.io/utils/clock"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/proto/acm/transport"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// previewing answers with one reason after another, and with an approval in place of an empty one.
type previewing struct {
	scripted
	codes []string
	// err is given in place of any answer.
	err   error
	asked []*acmv1.PreviewRequest
}

func (p *previewing) Preview(ctx context.Context, r *acmv1.PreviewRequest) (*acmv1.PreviewResponse, error) {
	if !transport.IsPolicyLookup(ctx) {
		return nil, status.Error(codes.Internal, "a whole preview would start the application's collectors")
	}
	if p.err != nil {
		return nil, p.err
	}
	code := p.codes[len(p.asked)]
	p.asked = append(p.asked, r)
	d := &acmv1.Decision{Verdict: acmv1.Verdict_VERDICT_APPROVE}
	if code != "" {
		d = &acmv1.Decision{Verdict: acmv1.Verdict_VERDICT_DEFER, Reasons: []*acmv1.Reason{{Code: code, Message: "why"}}}
	}
	return &acmv1.PreviewResponse{Decisions: []*acmv1.Decision{d}}, nil
}

func TestAPolicyIsAtFaultOnlyWhenTheReplicaThatDecidesSaysSo(t *testing.T) {
	for name, c := range map[string]struct {
		codes []string
		calls int
		want  string
	}{
		"there is none":         {[]string{"bundle.missing"}, 1, "bundle.missing: why"},
		"another replica knows": {[]string{"acm.not_deciding", "bundle.invalid"}, 2, "bundle.invalid: why"},
		"it defers":             {[]string{"quorum.majority"}, 1, ""},
		"it approves":           {[]string{""}, 1, ""},
		"nobody decides":        {[]string{"acm.not_deciding", "acm.not_deciding", "acm.not_deciding"}, 3, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := &previewing{codes: c.codes}
			connections, closeAll, err := Dial(map[string]string{"default": serve(t, s)}, Security{}, clock.RealClock{}, testr.New(t))
			require.NoError(t, err)
			defer func() { require.NoError(t, closeAll()) }()
			p := Policies{Cluster: "c", Connections: connections}
			require.Equal(t, c.want, p.Fault(t.Context(), "default", etcd, "ectd", "etcd-0"))
			require.Len(t, s.asked, c.calls)
			require.Equal(t, "ectd", s.asked[0].GetApplication().GetPolicy())
			require.Empty(t, p.Fault(t.Context(), "unknown", etcd, "ectd", "etcd-0"))
		})
	}
}

// A missing policy frees a guarded set's pods, so nothing else may pass for one.
func TestAPolicyIsMissingOnlyWhenAnACMSaysSo(t *testing.T) {
	found, missing := acmrequest.PolicyLookup{Found: true}, acmrequest.PolicyLookup{Missing: "why"}
	for name, c := range map[string]struct {
		acm  *previewing
		want acmrequest.PolicyLookup
	}{
		"there is none":             {&previewing{codes: []string{"bundle.missing"}}, missing},
		"none, and the pod unknown": {&previewing{err: status.Error(codes.Unavailable, "bundle.missing: why")}, missing},
		"it is broken":              {&previewing{codes: []string{"bundle.invalid"}}, found},
		"the ACM has no previews":   {&previewing{err: status.Error(codes.Unimplemented, "")}, found},
		"the ACM still loads":       {&previewing{err: status.Error(codes.Unavailable, "bundles and caches are not loaded yet")}, acmrequest.PolicyLookup{}},
	} {
		connections, closeAll, err := Dial(map[string]string{"default": serve(t, c.acm)}, Security{}, clock.RealClock{}, testr.New(t))
		require.NoError(t, err)
		require.Equal(t, c.want, Policies{Connections: connections}.Find(t.Context(), &v1alpha1.LiStatefulSet{}), name)
		require.NoError(t, closeAll())
	}
}
