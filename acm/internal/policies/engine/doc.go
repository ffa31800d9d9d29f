// Package engine evaluates policies: the only place that runs Rego while deciding.
//
// A Policy is one bundle, compiled with the library and prepared once. An input becomes terms directly, without
// JSON. Facts are read lazily from an immutable snapshot. So an evaluation's cost does not grow with the
// cluster, unless a rule scans the facts. Every failure becomes decision.Outcome.Err, which ends in a defer.
//
// Library rules that read only commonInputs are cached between pods, so a check should put such conditions into helper rules.
// Partial evaluation is not used: OPA 1.22.3 fails on object.union with a partly known operand.
// To profile: go test -run xxx -bench Decision/etcd -cpuprofile cpu.out ./test/bench/decisions.
package engine
