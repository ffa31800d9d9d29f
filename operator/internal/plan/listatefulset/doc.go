// Package listatefulset plans a LiStatefulSet's Revisions, PodIndexes, Services, PDB and status. It is pure: Input
// has everything that it reads, including the time. The order of the slices does not change the plan.
package listatefulset
