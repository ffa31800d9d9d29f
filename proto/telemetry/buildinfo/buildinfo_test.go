package buildinfo

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEachWayToBuildGivesAVersion(t *testing.T) {
	built := func(module string, settings ...debug.BuildSetting) *debug.BuildInfo {
		return &debug.BuildInfo{Main: debug.Module{Version: module}, Settings: settings}
	}
	commit := debug.BuildSetting{Key: "vcs.revision", Value: "0a1b2c"}
	for name, c := range map[string]struct {
		release string
		info    *debug.BuildInfo
		want    string
	}{
		"make release":          {"1.2.3", built("v0.9.0", commit), "1.2.3"},
		"go install of a tag":   {"", built("v1.2.3", commit), "1.2.3"},
		"an edited clone":       {"", built("v1.2.3+dirty", commit), "1.2.3+dirty"},
		"only the commit":       {"", built("(devel)", commit), "0a1b2c"},
		"source without git":    {"", built("(devel)"), "devel"},
		"built without modules": {"", nil, "unknown"},
	} {
		require.Equal(t, c.want, chooseVersion(c.release, c.info), name)
	}
}
