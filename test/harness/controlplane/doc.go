// Package controlplane runs a real Kubernetes control plane on one machine, without containers: etcd,
// kube-apiserver, kube-controller-manager, kube-scheduler and kwok as local processes on free loopback ports.
//
//	func TestMain(m *testing.M) { controlplane.Main(m) } // stops what ForTest started
//
//	cp := controlplane.ForTest(t)                     // shared by all tests of the process; never skips
//	cp = controlplane.ForTest(t, controlplane.Shared) // a bare API server, shared with other packages
//	cp.Config()                                       // an administrator
//	cp.ServiceAccountConfig(ctx, namespace, name)     // exactly that account's rights, by RBAC
//
// To run one by hand until Ctrl-C, and print its kubeconfig:
//
//	go run ./test/harness/controlplane/cmd/controlplane up
//
// A Node with the annotation kwok.x-k8s.io/node: fake stays Ready. Its pods become Ready at once, and go when they are deleted.
// Nothing can connect to such a pod, or to a cluster IP: their addresses are in 239.0.0.0/8, for which the kernel refuses TCP.
//
// Ports come from 20000 to 29999, under a lock that all tests of this user respect. The data is temporary, and etcd does not sync it.
// The processes die with the test. The next start kills any survivors and removes their data.
//
// # Binaries
//
// Kubernetes and etcd are downloaded as their projects release them, and checked by the published SHA-256. If that fails and
// micromamba exists, conda-forge's Kubernetes runs instead, and the cache keeps that choice. Whatever is still missing is built
// from the Go modules under binaries/; kwok always is. A binary in the active conda environment is used if it has the exact version.
//
// To change a version, edit it in its module and in programs.go or neighbors.go, then run go mod tidy in the module.
//
// The other modules under binaries/ pin OpenKruise, Argo CD's engine, two database operators, Karpenter, cluster-autoscaler and
// the descheduler. Only the targets that need them build them. The last three share their dependencies' versions with
// binaries/kubernetes, so that those compile once.
// Karpenter runs without node overlays or leader election. cluster-autoscaler uses the random expander, and does not sort its
// scale-down candidates.
//
// # Environment
//
//   - ASSENT_KUBERNETES selects another Kubernetes: oldest, next or conda.
//   - ASSENT_CACHE is the cache that all clones share. The default is the folder assent in the user's cache folder.
//   - ASSENT_DOWNLOADS=off builds everything. A URL names a mirror that has each file below its host's name.
//   - KUBEBUILDER_ASSETS is a folder of binaries to use. Only the others are fetched.
//   - ASSENT_KUBECONFIG selects an existing cluster. Nothing is started or stopped.
package controlplane
