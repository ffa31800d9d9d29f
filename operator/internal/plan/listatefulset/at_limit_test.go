package listatefulset

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestAtLimit(t *testing.T) {
	t.Run("message", func(t *testing.T) {
		stored := func(message string) string {
			v := &view{in: Input{Set: &v1alpha1.LiStatefulSet{}}}
			all := v.allConditions(nil, []metav1.Condition{{Type: v1alpha1.ConditionStalled, Message: message}}, "")
			return all[len(all)-1].Message
		}
		longest := strings.Repeat("x", maxMessage)
		require.Equal(t, longest, stored(longest))
		require.Equal(t, longest[3:]+"...", stored(longest+"x"))
	})
}
