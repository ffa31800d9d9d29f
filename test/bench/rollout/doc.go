// Package rollout measures how fast, with which requests and at what cost a LiStatefulSet and its peers reach the same desired
// state. Nodes are fake, so that only the control plane works.
//
//	go run ./test/bench/cmd/rollout --pods 200 --rounds 1 --peers listatefulset --jobs roll --profile
//
// # Peers
//
// The peers take turns, each on a new control plane with ten nodes and no effective rate limit. All have the same pod template,
// a headless Service, a PDB and parallel pod management.
//
//   - statefulset is kube-controller-manager with only its StatefulSet controller. Since Kubernetes 1.36 it backs off while its
//     cache is behind, so its times have long tails on a busy machine.
//   - labeled is that StatefulSet with the label assent.dev/policy=default. Its controller is three processes: the StatefulSet
//     controller, the operator and the ACM.
//   - listatefulset is the operator, with the ACM and the policy default.
//   - floor repeats the operator's writes for each pod, with as many pods under way. It reads nothing, and writes no Event,
//     Operation or status of a set. Its CPU is in the row "benchmark".
//   - floor-no-status also leaves out the StatefulPod's status. It bounds what folding that write into another could gain.
//   - kruise is OpenKruise's Advanced StatefulSet controller, which the first run builds. Its webhooks do not run, so the benchmark
//     writes their defaults and their readiness gate.
//
// # Method
//
// The jobs are create, roll and in-place (a twentieth at a time), and one-by-one (a set of a tenth of the size).
// The job zones has its own peers: see package zones.
// Time runs from the user's write until the last pod is Ready with the new image. On a busy machine, only its ratio to a peer's
// time in the same round is meaningful. A fake node keeps a pod Ready while its image changes.
//
// Requests come from the audit log, and CPU and memory from /proc. They count until the controller has written nothing for two seconds.
// Sums include failed requests, but no Events, dry runs, watches or Leases. A dry run under a running Pod's name gets 409, as it should.
//
// The run fails if a LiStatefulSet takes more than 5 writes and dry runs a pod plus 8 for the job, not counting statuses and failures.
// It also fails if the operator has too many pods down, or if a peer replaces a pod that it should keep, or the reverse.
// Times never fail it.
package rollout
