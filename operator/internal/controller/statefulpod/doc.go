// Package statefulpod changes the Pod and the PVCs to what is approved, and to nothing else.
//
// One request is one StatefulPod. The controller reads it, its Revision, its Pod and its PVCs. It creates, changes
// and deletes the Pod and the PVCs, and writes StatefulPod.status, but never the spec. In a rebuild it also patches PVs.
// A routine step of a grant relies on the
// preconditions of its write; every other action is decided on live reads.
// Only the leadership term that received an approval acts on it, and only before it expires. A missing Pod
// that should run is created again without an approval.
package statefulpod
