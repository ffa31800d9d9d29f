// Package buildinfo reports the version of the running binary.
//
// It serves this project's binaries, and is no public API.
package buildinfo

import (
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// release is set by the Makefile, through the linker's -X.
var release string

// Version returns the release, the module's version, or the commit that the binary was built from.
func Version() string {
	info, _ := debug.ReadBuildInfo()
	return chooseVersion(release, info)
}

func chooseVersion(release string, info *debug.BuildInfo) string {
	if release != "" {
		return release
	}
	if info == nil {
		return "unknown"
	}
	if v := info.Main.Version; v != "" && v != "(devel)" {
		// Go writes v1.2.3. The images, the chart and the label of the same release say 1.2.3.
		return strings.TrimPrefix(v, "v")
	}
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" {
			return strings.ToLower(s.Value)
		}
	}
	return "devel"
}

// Metric returns the gauge assent_<binary>_build_info.
func Metric(binary string) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Namespace: "assent", Subsystem: binary, Name: "build_info", Help: "Always 1. The labels say which version runs.",
		ConstLabels: prometheus.Labels{"version": Version(), "goversion": runtime.Version()},
	}, func() float64 { return 1 })
}
