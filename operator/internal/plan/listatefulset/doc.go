// Package listatefulset plans a LiStatefulSet's Revisions, PodIndexes, Services, PDB and status. It is pure: Input
// has everything that it reads, including the time. The order of the slices does not change the plan.
//
// The baseline is the Revision of all pods that belong to no canary. An index is wanted if the spec asks for a pod there.
// workload.Of(set).Creates() is false for a stand-in, whose pods another controller creates.
package listatefulset
