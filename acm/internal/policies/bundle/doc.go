// Package bundle turns a folder or tarball of Rego and data into a policy that may decide, or into the reason why it may not.
//
// A bundle directory has one folder for each bundle. The folder is a plain OPA bundle: .manifest, *.rego, and
// data.json at any depth. A tarball from `opa build` may replace the folder, or be the folder's only content. A
// ConfigMap or projected volume may be mounted as the directory or as one folder. "..data" is resolved once per read,
// so a read never mixes two versions. A ConfigMap's keys are the file names; manifest.json may replace .manifest.
// Keys cannot hold a slash, so nested folders need a projected volume with items[].path.
//
// A bundle becomes active only after the whole gate: signature, manifest, roots, strict compilation with restricted
// capabilities and schemas, the linter, thresholds, one probe decision, and the bundle's tests. If a bundle fails,
// the last good bundle of that name stays in force.
//
// Thresholds come before tests, so that a misspelled one is reported by name and not as many failing tests. A bundle without tests
// only gets a warning, because a ConfigMap often carries none. A repeated key is refused, because parsers silently drop one value.
package bundle
