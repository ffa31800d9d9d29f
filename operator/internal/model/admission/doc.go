// Package admission decides what is refused at the door: what is wrong with a LiStatefulSet that CEL rules cannot see,
// and how an eviction is answered. It is pure; operator/internal/webhook asks it.
package admission
