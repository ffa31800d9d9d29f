// Package endtoend holds the tests of the ACM as a whole: bundles on disk, the load gate, the evaluator and the server behind gRPC,
// all of them the product's own. Only the cluster is faked.
package endtoend
