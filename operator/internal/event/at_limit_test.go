package event

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestAtLimit(t *testing.T) {
	t.Run("note", func(t *testing.T) {
		r, longest := &recorder{}, strings.Repeat("x", maxNote)
		Emit(r, &v1alpha1.LiStatefulSet{}, ReasonTemplateInvalid, longest)
		Emit(r, &v1alpha1.LiStatefulSet{}, ReasonTemplateInvalid, longest+"x")
		require.Equal(t, longest, r.list[0].note)
		require.Equal(t, longest[3:]+"...", r.list[1].note)
	})
}
