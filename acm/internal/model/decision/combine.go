package decision

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	acmv1 "assent.dev/assent/proto/acm/v1"
)

// Reason is one validated reason or warning, from a policy or from the ACM itself.
type Reason struct {
	Code    string
	Message string
	// RetryAfter is 0 when the reason names none.
	RetryAfter time.Duration
	Details    map[string]any
	Need       *Need
	// Disabled is true if an override or an exemption has lifted the reason, so that it did not count.
	Disabled bool
	// ByPolicy is true if a rule gave the reason, whatever its code is.
	ByPolicy bool
	// UnknownFact is true if the reason has the kind "unknown". Subject is the pod that the reason names, if any.
	UnknownFact bool
	Subject     string
	// Final is true if waiting will not end the reason.
	Final bool
	// Postponed is true if the reason has lost its need, because another reason has to end first.
	Postponed bool
	Meaning   Meaning
}

// Need names an action that would make a deferred step safe.
type Need struct {
	Action     string
	Subject    string
	Parameters map[string]any
	// ByACM requests the ACM's own action. Undo requests that the action be undone after the step.
	ByACM, Undo bool
}

// needKey identifies a need within a judgement.
type needKey struct{ action, subject string }

func (n *Need) actionAndSubject() needKey { return needKey{n.Action, n.Subject} }

// Judgement is a verdict with its reasons. Reasons are never empty for defer and deny.
type Judgement struct {
	Verdict    Verdict
	Reasons    []Reason
	Warnings   []Reason
	Needs      []Need
	RetryAfter time.Duration
	// SickMembers is set for the approval of a rebuild that does without those members.
	SickMembers []string
}

// DefaultRetry is the answer's retry_after when no reason gives one.
const DefaultRetry = 5 * time.Second

const (
	maxQuoteBytes     = 200
	noApprovalMessage = "nothing objected and nothing approved; the usual line is `approve if acm.clear`"
	overrideFmt       = "%s (would have %s; disabled until %s by %s: %s)"
	ignoredFmt        = "%s (would have %s; does not count: %s)"
)

var codePattern = regexp.MustCompile(`^[a-z][a-z0-9_]*(\.[a-z0-9_]+)+$`)

// Combine decodes the library's verdict on a policy's answers. A system error gives a defer, and so does an outcome without a
// reason or an approval.
//
// A malformed reason never disappears and never denies. It becomes a defer of its own that quotes the value.
// Beside a well-formed deny it becomes a warning, and a malformed warning stays a warning.
func Combine(o Outcome) Judgement {
	if o.Err != nil {
		return Failed(o.Err)
	}
	deny, malformedDeny := o.parseReasons("deny", o.Deny)
	deferred, malformedDefer := o.parseReasons("defer", o.Defer)
	warn, malformedWarn := o.parseReasons("warn", o.Warn)
	malformedReasons := slices.Concat(malformedDeny, malformedDefer)
	j := Judgement{Warnings: slices.Concat(warn, malformedWarn)}
	switch {
	case len(deny) > 0:
		j.Verdict = Deny
		j.Reasons = deny
		j.Warnings = append(j.Warnings, malformedReasons...)
	case len(deferred)+len(malformedReasons) > 0:
		j.Verdict = Defer
		j.Reasons = append(deferred, malformedReasons...)
	case o.Approve == true:
		j.Verdict = Approve
	case o.Approve == nil || o.Approve == false:
		j.Verdict = Defer
		j.Reasons = []Reason{{Code: CodePolicyNoApproval, Message: noApprovalMessage}}
	default:
		j.Verdict = Defer
		j.Reasons = []Reason{malformedReason("approve", o.Approve, "it is not a boolean")}
	}
	return j.withNeedsAndRetry()
}

// Failed returns the defer for a failure of the system.
func Failed(err *SystemError) Judgement {
	return Judgement{Verdict: Defer, Reasons: []Reason{{Code: err.Code, Message: err.Message, Details: err.Details}}}.withNeedsAndRetry()
}

// Blocked returns the judgement with the system's reason added to those of the policy.
// An approval becomes a defer, and a deny stays a deny.
func (j Judgement) Blocked(err *SystemError) Judgement {
	j.Reasons, j.Warnings = slices.Clone(j.Reasons), slices.Clone(j.Warnings) // a log may be reading the original
	j.Reasons = append(j.Reasons, Reason{Code: err.Code, Message: err.Message, Details: err.Details})
	if j.Verdict == Deny {
		// Do not sort. People see the first reason, and the denial lasts longer than the system's reason.
		return j
	}
	j.Verdict = Defer
	return j.withNeedsAndRetry()
}

// withNeedsAndRetry sorts the reasons, derives Needs and RetryAfter from them, and applies the size limit.
// A refused step's needs come from its reasons. What an approved step still needs while it runs comes from its warnings.
func (j Judgement) withNeedsAndRetry() Judgement {
	sortReasons(j.Reasons)
	sortReasons(j.Warnings)
	seen := map[needKey]bool{}
	j.Needs = nil
	withNeeds := j.Reasons
	if j.Verdict == Approve {
		withNeeds = j.Warnings
	}
	for _, r := range withNeeds {
		if j.Verdict != Approve {
			j.RetryAfter = max(j.RetryAfter, r.RetryAfter)
		}
		if r.Need == nil || r.Disabled {
			continue
		}
		key := r.Need.actionAndSubject()
		if !seen[key] && len(j.Needs) < acmv1.MaxNeeds {
			seen[key] = true
			j.Needs = append(j.Needs, *r.Need)
		}
	}
	if j.RetryAfter == 0 && j.Verdict == Defer {
		j.RetryAfter = DefaultRetry
	}
	return j.withinSizeLimit()
}

// sortReasons sorts by code, then by message. Equal reasons keep the policy's order.
// Postponed reasons come last: people read the first reason, and must not do by hand what a rule holds.
func sortReasons(rs []Reason) {
	slices.SortStableFunc(rs, func(a, b Reason) int {
		switch {
		case a.Postponed && !b.Postponed:
			return 1
		case b.Postponed && !a.Postponed:
			return -1
		}
		return cmp.Or(strings.Compare(a.Code, b.Code), strings.Compare(a.Message, b.Message))
	})
}

// parseReasons decodes the reasons of one rule.
func (o *Outcome) parseReasons(rule string, raw []any) (reasons, malformed []Reason) {
	for _, value := range raw {
		r, fault := parseReason(value)
		fields, _ := value.(map[string]any)
		switch {
		case fault != "":
			malformed = append(malformed, malformedReason(rule, value, fault))
			continue
		case rule != "warn":
			r.Meaning = meaningOf(fields, o.Meanings[r.Code])
		case r.Disabled:
			r.Message = messageOfLifted(r.Message, fields)
		}
		reasons = append(reasons, r)
	}
	return reasons, malformed
}

// messageOfLifted adds to a lifted reason's message what it would have done, and who lifted it or why.
func messageOfLifted(message string, note map[string]any) string {
	excuse, isLifted := note["excuse"].(map[string]any)
	if !isLifted {
		return message
	}
	would := "deferred"
	if note["would"] == "deny" {
		would = "denied"
	}
	until, _ := asNumber(excuse["until"])
	if until == 0 {
		return fmt.Sprintf(ignoredFmt, message, would, excuse["why"])
	}
	return fmt.Sprintf(overrideFmt, message, would, time.Unix(int64(until), 0).UTC().Format(time.RFC3339), excuse["by"], excuse["why"])
}

// malformedReason returns the policy.malformed reason that quotes what a rule gave, and says what is wrong with it.
func malformedReason(rule string, value any, fault string) Reason {
	quoted, err := json.Marshal(value)
	if err != nil {
		quoted = []byte(fmt.Sprintf("%v", value))
	}
	text := string(quoted)
	if len(text) > maxQuoteBytes {
		// The protocol cannot carry half of a UTF-8 character.
		text = strings.ToValidUTF8(text[:maxQuoteBytes], "") + "..."
	}
	return Reason{Code: CodePolicyMalformed, Message: fmt.Sprintf("%s gave %s: %s", rule, text, fault)}
}

// parseReason returns the reason in a rule's value, or else what is wrong with the value.
func parseReason(value any) (Reason, string) {
	object, ok := value.(map[string]any)
	if !ok {
		return Reason{}, "a reason is an object with code and message"
	}
	r := Reason{ByPolicy: true}
	r.Code, ok = object["code"].(string)
	if !ok || !codePattern.MatchString(r.Code) {
		return Reason{}, "its code is not a text such as check.what_is_wrong"
	}
	if len(r.Code) > acmv1.MaxCode {
		return Reason{}, fmt.Sprintf("its code is longer than %d bytes", acmv1.MaxCode)
	}
	r.Message, ok = object["message"].(string)
	if !ok || r.Message == "" {
		return Reason{}, "it has no message"
	}
	for _, key := range slices.Sorted(maps.Keys(object)) {
		if fault := r.setOptionalKey(key, object[key]); fault != "" {
			return Reason{}, fault
		}
	}
	return r, ""
}

// detailsOfACM change how a reason is treated, so a rule may not set them.
var detailsOfACM = []string{acmv1.DetailAwaitsAction, acmv1.DetailAwaitsRemoval, floorDetail, missingDetail, silentDetail}

// setOptionalKey stores one optional key of a reason, and returns what is wrong with its value, or "". It ignores unknown keys.
func (r *Reason) setOptionalKey(key string, value any) string {
	switch key {
	case "code", "message":
		return ""
	case "retry_after":
		seconds, isNumber := asNumber(value)
		if !isNumber || seconds <= 0 || seconds > acmv1.MaxRetryAfter.Seconds() {
			return "its retry_after is not a number of seconds above 0 and at most 86400"
		}
		r.RetryAfter = time.Duration(math.Ceil(seconds * float64(time.Second)))
	case "details":
		details, isObject := value.(map[string]any)
		if !isObject {
			return "its details are not an object"
		}
		r.Details = maps.Clone(details)
		maps.DeleteFunc(r.Details, func(name string, _ any) bool { return slices.Contains(detailsOfACM, name) })
	case "disabled":
		r.Disabled = value == true
	case "postponed":
		r.Postponed = value == true
	case "kind": // other values of these two keys were always ignored
		r.UnknownFact = value == "unknown"
		r.Final = value == "final"
	case "subject":
		if subject, isText := value.(string); isText && acmv1.TextSize(subject) <= acmv1.MaxSubject {
			r.Subject = subject
		}
	case "need":
		need, fault := parseNeed(value)
		if fault != "" {
			return fault
		}
		r.Need = need
	}
	return ""
}

// parseNeed returns the need in a reason's key "need", or else what is wrong with the value.
func parseNeed(value any) (*Need, string) {
	const want = "its need is not an object with the texts action and subject"
	object, ok := value.(map[string]any)
	if !ok {
		return nil, want
	}
	n := &Need{ByACM: object["by_acm"] == true, Undo: object["undo"] == true}
	var okAction, okSubject bool
	n.Action, okAction = object["action"].(string)
	n.Subject, okSubject = object["subject"].(string)
	if !okAction || !okSubject || n.Action == "" {
		return nil, want
	}
	if p, given := object["parameters"]; given {
		n.Parameters, ok = p.(map[string]any)
		if !ok {
			return nil, "its need's parameters are not an object"
		}
	}
	if err := acmv1.CheckNeed(n.Action, n.Subject, n.Parameters); err != nil {
		return nil, "its " + err.Error()
	}
	return n, ""
}

// asNumber returns a decoded JSON number as a float64. It returns false for any other value.
func asNumber(value any) (float64, bool) {
	switch v := value.(type) {
	case float64:
		return v, true
	case int:
		return float64(v), true
	case json.Number:
		f, err := v.Float64()
		return f, err == nil
	}
	return 0, false
}
