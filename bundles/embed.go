// Package bundles has the shipped bundles, so that a Policy that extends one can be tried without a cluster.
package bundles

import (
	"embed"
	"io/fs"
)

//go:embed */.manifest */*.rego */data.json
var files embed.FS

// Files has a folder for each bundle, without the data of its tests.
func Files() fs.FS { return files }
