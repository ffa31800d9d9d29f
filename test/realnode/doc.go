// Package realnode tests Assent on three real nodes: kubelet, containerd, runc, CNI, kube-proxy and CoreDNS, in Linux namespaces
// without a route out. The tests have the build tag integration, and need root.
package realnode
