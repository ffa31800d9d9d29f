// Package realnode tests Assent on three real nodes: kubelet, containerd, runc, CNI, kube-proxy and CoreDNS, in Linux namespaces
// without a route out. The tests have the build tag integration, and need root.
//
// They also need cgroups v1, Debian or Ubuntu, and micromamba. .ci/install-nodes unpacks the nodes' binaries into the cache, and
// installs no package. Assent is installed from config/all, with the images of make images.
//
//	make test-nodes
//	make test-nodes TESTFLAGS='-run TestRealNodes/etcd'
//	make test-nodes SUITE=power-cuts # twenty power cuts of the operator's node: no eviction may pass
//	make test-nodes SUITE=chaos      # 30 minutes of faults, each beside a drain, a rollout or a scale-in
//	make test-nodes SUITE=firewall   # kube-router enforces NetworkPolicies that deny by default
//	make test-nodes SUITE=cloudnative-pg
//	make test-nodes SUITE=cloudnative-pg TESTFLAGS='-run TestRealNodes/upgrade'
//	make test-nodes SUITE=cloudnative-pg TESTFLAGS='-run TestServerLayer' # PostgreSQL starts in its image; needs no node
//	make try-charts CHARTS=folder
//
// No acknowledged write may be lost, and no member on a sound node may go while another is down. A member is down while its Pod is
// missing, terminating or not Ready. After a failure, the last line names the folder with all logs.
//
// # Isolation
//
//   - The test binary starts itself again as process 1 of new namespaces, the site. The control plane, DNS and all clients run there.
//     Each node has network, mount, pid, uts, ipc and cgroup namespaces below the site's.
//   - DNS forwards nowhere, and nothing is pulled. The machine's mounts, routes and sysctls stay as they are.
//   - The nodes' cgroups lie below the caller's, so the caller's limits hold.
//   - Everything ends with the test process. If that is killed, the next run removes its empty cgroups and its folder.
//
// # What is not real
//
//   - The disks are memory, and the nodes share one kernel. So a power cut kills every process and connection, but loses no unsynced write.
//   - The etcd image holds the control plane's etcd, under the name of the official image.
//   - CloudNativePG's images hold its manager, built from its Go module, and the machine's PostgreSQL.
//   - Only the suite firewall enforces NetworkPolicies. No process gets a negative OOM score.
//   - A silent node counts as unreachable after 20 s, not 50 s. DNS answers are good for 1 s, not 30 s.
package realnode
