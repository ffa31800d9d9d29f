// Package sizes has only tests. They run collectors, shipped bundles and the evaluator together, on databases of production size.
// With the build tag systems, TestSizes prints the table of `make bench SUITE=facts`.
package sizes
