package decisionlog

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
)

// text is a fact that encodes to itself.
type text string

func (v text) JSON(most int) ([]byte, bool) { return []byte(v), len(v) <= most }

func TestARecordHoldsWhatThePolicyReadOnce(t *testing.T) {
	large := text(`"` + strings.Repeat("x", MaxFacts) + `"`)
	e := contract.Entry{
		Question: &decision.Question{},
		Manifest: contract.Manifest{Collectors: map[string]contract.CollectorSpec{"kubernetes": {}, "etcd": {}}, Groups: map[string][]string{"tier": {"a", "b"}}},
		Reads: &contract.Reads{Lost: 2, List: []contract.Read{
			{Path: []string{"pods", "a/0", "node"}, Value: text(`"n"`)},
			{Path: []string{"pods", "a/0", "node"}, Value: text(`"n"`)},
			{Path: []string{"members"}},
			{Path: []string{"raw", "etcd", "null"}, Value: text(`null`)},
			{Path: []string{"raw", "etcd", "token"}, Value: text(`"secret"`)},
			{Path: []string{"pods"}, Value: large},
			{Path: []string{"version"}, Value: text(`"f-1"`)},
		}},
	}
	line, err := json.Marshal(RecordOf(e, MaskOf([]string{"/raw/*/token"}), MaxFacts))
	require.NoError(t, err)
	var got Record
	require.NoError(t, json.Unmarshal(line, &got))
	require.Equal(t, []Fact{
		{Path: "/pods/a~10/node", Value: json.RawMessage(`"n"`)},
		{Path: "/members"},
		{Path: "/raw/etcd/null", Value: json.RawMessage(`null`)},
		{Path: "/raw/etcd/token", Omitted: OmittedMask},
		{Path: "/pods", Omitted: OmittedSize},
		{Path: "/version", Value: json.RawMessage(`"f-1"`)},
	}, got.Facts)
	require.Equal(t, 2, got.FactsLost)
	require.Equal(t, &Collected{Collectors: []string{"etcd", "kubernetes"}, Groups: map[string][]string{"tier": {"a", "b"}}}, got.Collected)
	require.Equal(t, []string{"pods", "a/0", "node"}, contract.PathOf(got.Facts[0].Path))
}
