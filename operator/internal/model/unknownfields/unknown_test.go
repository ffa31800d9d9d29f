package unknownfields

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
)

func decode(t *testing.T, spec string) Fields {
	t.Helper()
	f, err := Decode([]byte(`{"spec":`+spec+`}`), &corev1.PodTemplateSpec{})
	require.NoError(t, err)
	return f
}

func TestNamesAreCaseSensitiveAsInTheAPIServer(t *testing.T) {
	require.Equal(t, []string{"spec.containers[0].Image"}, decode(t, `{"containers":[{"name":"a","Image":"a"}]}`).Paths)
	require.True(t, decode(t, `{"hostNetwork":false,"containers":[{"name":"a","image":"a"}]}`).None())
}

func TestDifferenceNamesTheFirstUnknownFieldThatDiffers(t *testing.T) {
	for _, c := range [][3]string{
		{`{"new":1,"hostname":"a"}`, `{"new":1,"hostname":"b"}`, ""},
		{`{"new":1}`, `{"new":2}`, "spec.new"},
		{`{}`, `{"new":{}}`, "spec.new"},
		{`{"new":{"a":{}}}`, `{"new":{"b":{}}}`, "spec.new"},
		{`{"containers":[{"new":false}]}`, `{"containers":[{}]}`, "spec.containers[0].new"},
	} {
		require.Equal(t, c[2], Difference(decode(t, c[0]), decode(t, c[1])), c)
	}
}
