package podindex

import (
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestMaxScaleIns(t *testing.T) {
	w := block("db", 0).present("r1", 0).absent(1, 2, 3).pods("r1", 0, 1, 2, 3)
	w.store(Make(w.Input)).end("db-0-in-1", v1alpha1.Waiting)
	first := &w.Operations[0].Status.Instances[0]
	first.NeedsSince = map[string]metav1.Time{"drain": {Time: noon}}
	require.Empty(t, Make(w.Input).Reserved)
	first.MaxPreparing = 2
	p := Make(w.Input)
	require.Equal(t, []string{"db-0-in-2 edit  [db-2]"}, told(p.Reserved))
	require.Empty(t, Make(w.store(p).Input).Reserved)
}
