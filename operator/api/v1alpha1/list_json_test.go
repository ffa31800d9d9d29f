package v1alpha1_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestLists(t *testing.T) {
	list := func(field string) []byte {
		const item = `{"metadata":{"name":%q},"spec":{%q:[{"name":"data","spec":{"resources":{"requests":{"storage":%q}}}}]}}`
		return fmt.Appendf(nil, `{"items":[`+item+`,`+item+`,`+item+`]}`, "huge", field, "1e999999999", "good", field, "1e99", "tiny", field, "1e-999999999")
	}
	t.Run("sets with huge quantities", func(t *testing.T) {
		var sets v1alpha1.LiStatefulSetList
		require.NoError(t, json.Unmarshal(list("volumeClaimTemplates"), &sets))
		require.Len(t, sets.Items, 1)
		require.Equal(t, "good", sets.Items[0].Name)
		require.Len(t, sets.Unreadable, 2)
	})
	t.Run("their StatefulPods", func(t *testing.T) {
		var pods v1alpha1.StatefulPodList
		require.NoError(t, json.Unmarshal(list("claims"), &pods))
		require.Len(t, pods.Items, 1)
	})
}
