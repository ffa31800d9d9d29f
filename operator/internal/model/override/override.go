// Package override reads the break-glass annotations of a LiStatefulSet, for admission, status and planning alike.
package override

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// Longest is how long an override may last. A longer exception belongs in the bundle.
const Longest = 24 * time.Hour

// checkPattern matches a check's name or a reason code.
var checkPattern = regexp.MustCompile(`^[a-z][a-z0-9_]*(\.[a-z0-9_]+)*$`)

// unskippablePrefixes are the first segments of the system's reason codes. No policy gives them, so no override skips them.
var unskippablePrefixes = []string{"policy", "facts", "bundle", "acm", "cap", "pod", "node", "set", "grant", "state", "session", "application"}

// annotationJSON is the annotation's JSON.
type annotationJSON struct {
	Checks  []string `json:"checks"`
	Force   string   `json:"force"`
	Indices []int32  `json:"indices"`
	Reason  string   `json:"reason"`
	Until   string   `json:"until"`
}

// Read returns the override in a set's annotations, expired or not; nil when there is none. An invalid override has no
// effect, and the error tells its author why.
func Read(annotations map[string]string) (*v1alpha1.Override, error) {
	text, there := annotations[v1alpha1.AnnotationBreakGlass]
	if !there {
		return nil, nil
	}
	o, err := Parse(text)
	if err != nil {
		return nil, err
	}
	o.By = annotations[v1alpha1.AnnotationBreakGlassBy]
	if o.By == "" {
		return nil, fmt.Errorf("metadata.annotations[%s]: missing, so the override has no author; "+
			"the operator's webhook sets it; if the webhook is down, write your own user name", v1alpha1.AnnotationBreakGlassBy)
	}
	return o, nil
}

// Parse reads the text of the annotation. It leaves By empty.
func Parse(text string) (*v1alpha1.Override, error) {
	b := annotationJSON{}
	d := json.NewDecoder(bytes.NewReader([]byte(text)))
	d.DisallowUnknownFields()
	if err := d.Decode(&b); err != nil {
		return nil, annotationError("%v; want {\"checks\": [\"quorum\"], \"reason\": \"...\", \"until\": \"2026-01-31T22:00:00Z\"} or \"force\": \"<Operation>\" in place of checks", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, annotationError("more than one JSON value; write one object")
	}
	until, err := time.Parse(time.RFC3339, b.Until)
	hasChecks := len(b.Checks) > 0
	hasForce := b.Force != ""
	switch {
	case err != nil:
		return nil, annotationError("until: %q is not an RFC 3339 time; write one such as 2026-01-31T22:00:00Z", b.Until)
	case strings.TrimSpace(b.Reason) == "":
		return nil, annotationError("reason: is required; write why the override is needed, for the log")
	case hasChecks == hasForce:
		return nil, annotationError("want either checks (names or reason codes to skip) or force (the name of one Operation)")
	}
	for _, c := range b.Checks {
		if !checkPattern.MatchString(c) {
			return nil, annotationError("checks: %q is neither a check such as quorum nor a reason code such as quorum.majority", c)
		}
		if slices.Contains(unskippablePrefixes, checkOfCode(c)) {
			return nil, annotationError("checks: %q cannot be skipped, since it comes from the operator or the ACM and not from a policy; force the Operation instead", c)
		}
	}
	for _, i := range b.Indices {
		if i < 0 {
			return nil, annotationError("indices: %d is negative; write the indices of pods", i)
		}
	}
	slices.Sort(b.Indices)
	return &v1alpha1.Override{
		Checks: b.Checks, Force: b.Force, Indices: slices.Compact(b.Indices), Reason: b.Reason, Until: metav1.NewTime(until),
	}, nil
}

// InForce reports whether the override applies now. One that ends more than Longest ahead does not.
func InForce(o *v1alpha1.Override, now time.Time) bool {
	return o != nil && now.Before(o.Until.Time) && TooLong(o, now) == nil
}

// TooLong returns an error if the override ends more than Longest ahead, and nil otherwise.
func TooLong(o *v1alpha1.Override, now time.Time) error {
	if o == nil || !o.Until.After(now.Add(Longest)) {
		return nil
	}
	return annotationError("until: %s is more than %.0f hours ahead; write a nearer time, or change the bundle if the exception is needed for longer",
		o.Until.UTC().Format(time.RFC3339), Longest.Hours())
}

// Covers reports whether the override applies to an index, whatever the time.
func Covers(o *v1alpha1.Override, index int32) bool {
	return o != nil && (len(o.Indices) == 0 || slices.Contains(o.Indices, index))
}

func annotationError(format string, args ...any) error {
	return fmt.Errorf("metadata.annotations[%s]: %w", v1alpha1.AnnotationBreakGlass, fmt.Errorf(format, args...))
}
