package override_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/override"
)

const until = "2026-01-31T22:00:00Z"

func annotations(text, by string) map[string]string {
	a := map[string]string{}
	if text != "" {
		a[v1alpha1.AnnotationBreakGlass] = text
	}
	if by != "" {
		a[v1alpha1.AnnotationBreakGlassBy] = by
	}
	return a
}

func TestAnOverrideIsReadWithWhoAndWhyAndUntilWhen(t *testing.T) {
	o, err := override.Read(annotations(`{"checks":["quorum","leader.last"],"indices":[3,1,3],"reason":"disk on fire","until":"`+until+`"}`, "ann"))
	require.NoError(t, err)
	require.Equal(t, []string{"quorum", "leader.last"}, o.Checks)
	require.Equal(t, []int32{1, 3}, o.Indices)
	require.Equal(t, "ann", o.By)
	require.Equal(t, "disk on fire", o.Reason)
	end := o.Until.Time
	require.True(t, override.InForce(o, end.Add(-time.Second)))
	require.False(t, override.InForce(o, end))
	require.True(t, override.Covers(o, 3))
	require.False(t, override.Covers(o, 2))
}

func TestWithoutAnAnnotationThereIsNoOverride(t *testing.T) {
	o, err := override.Read(annotations("", "ann"))
	require.NoError(t, err)
	require.Nil(t, o)
	require.False(t, override.InForce(o, time.Time{}))
	require.False(t, override.Covers(o, 0))
}

func TestAnOverrideThatCannotBeUsedSaysWhatToWrite(t *testing.T) {
	for name, c := range map[string]struct{ text, by, want string }{
		"nobody answers for it":       {`{"force":"db-0-dep-1","reason":"r","until":"` + until + `"}`, "", "break-glass-by"},
		"no JSON":                     {`quorum`, "ann", "want {"},
		"an unknown field":            {`{"check":["quorum"],"reason":"r","until":"` + until + `"}`, "ann", `unknown field "check"`},
		"two values":                  {`{"force":"o","reason":"r","until":"` + until + `"} {}`, "ann", "more than one JSON value"},
		"no time":                     {`{"force":"o","reason":"r","until":"tomorrow"}`, "ann", "until:"},
		"no reason":                   {`{"force":"o","reason":" ","until":"` + until + `"}`, "ann", "reason:"},
		"neither checks nor force":    {`{"reason":"r","until":"` + until + `"}`, "ann", "either checks"},
		"both":                        {`{"force":"o","checks":["quorum"],"reason":"r","until":"` + until + `"}`, "ann", "either checks"},
		"a check that is none":        {`{"checks":["Quorum!"],"reason":"r","until":"` + until + `"}`, "ann", "neither a check"},
		"the operator's own cap":      {`{"checks":["cap.full"],"reason":"r","until":"` + until + `"}`, "ann", "cannot be skipped"},
		"missing facts":               {`{"checks":["facts"],"reason":"r","until":"` + until + `"}`, "ann", "cannot be skipped"},
		"an index that cannot be one": {`{"checks":["quorum"],"indices":[-1],"reason":"r","until":"` + until + `"}`, "ann", "indices:"},
	} {
		t.Run(name, func(t *testing.T) {
			o, err := override.Read(annotations(c.text, c.by))
			require.ErrorContains(t, err, c.want)
			require.Nil(t, o)
		})
	}
}
