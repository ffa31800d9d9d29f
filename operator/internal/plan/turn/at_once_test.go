package turn

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWavesWithAtOnce(t *testing.T) {
	for name, c := range map[string]struct{ set, nodes, want string }{
		"a zone is one wave":             {"local Zone a1 a2 a3 b1 b2 b3", "a1 a2 a3 b1 b2 b3", "[[a1 a2 a3] [b1 b2 b3]]"},
		"two zones are never in one":     {"local Zone a1 a2 a3 b1 b2 b3", "a1 b1", "[[a1] [b1]]"},
		"a lopsided zone leaves half":    {"local Zone a1 a2 a3 b1", "a1 a2 a3", "[[a1 a2] [a3]]"},
		"the only zone goes pod by pod":  {"local Zone a1 a2 a3 a4", "a1 a2", "[[a1] [a2]]"},
		"nodes without the label do too": {"local example.com/rack a1 a2 b1 b2", "a1 a2", "[[a1] [a2]]"},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, c.want, fmt.Sprint(pickerOf(c.set).Waves(strings.Fields(c.nodes), 4)))
		})
	}
}
