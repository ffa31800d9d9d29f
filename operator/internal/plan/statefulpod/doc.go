// Package statefulpod plans for one StatefulPod. It compares the approved spec with the existing Pod and PVCs, and returns
// the next write and the status.
//
// It also defines, for all planners, the evidence that a grant was acted on, and when a pod is available.
package statefulpod
