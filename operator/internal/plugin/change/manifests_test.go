package change

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestManifests(t *testing.T) {
	for name, c := range map[string]struct{ file, want string }{
		"YAML list": {"- kind: StatefulSet\n", "document 1 is a list, not a Kubernetes object"},
		"JSON list": {`[{"kind": "StatefulSet"}]`, "document 1 is a list, not a Kubernetes object"},
		"text":      {"# empty\n---\nError: no such chart\n---\nhello\n", "document 3 is not a Kubernetes object"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Manifests(strings.NewReader(c.file), SetKinds)
			require.ErrorContains(t, err, c.want)
		})
	}
}
