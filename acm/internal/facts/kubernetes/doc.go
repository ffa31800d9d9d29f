// Package kubernetes delivers pods and nodes as facts, from one pair of informers that all applications share. A pod
// belongs to the application that its label assent.dev/application names.
//
// A quiet watch looks the same as a stuck watch. So the API server is asked to end each watch after a few seconds, and
// the next watch continues from there. A watch that ends on time has delivered every change, and the age of the facts
// counts from that end. A watch that does not end is abandoned and proves nothing. The highest delivered
// resourceVersion shows the progress of the watch of pods.
package kubernetes
