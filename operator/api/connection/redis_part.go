package connection

import (
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// RedisPart says which of Redis' two binaries a pod's containers run.
type RedisPart string

// The parts. The empty one is for a pod that has both, or neither.
const (
	OnlyServer   RedisPart = "server"
	OnlySentinel RedisPart = "sentinel"
)

// RedisPartOf goes by the containers' images, names and commands, since a pod need not declare its ports. Those of OT's redis-operator
// declare none (generateContainerDef in its source).
func RedisPartOf(spec *corev1.PodSpec) RedisPart {
	hasServer := false
	hasSentinel := false
	for _, c := range containersOf(spec)[:len(spec.Containers)] {
		words := append(wordsOf(imageName(c.Image)), c.lastWord())
		if len(c.Command) > 0 {
			words = append(words, wordsOf(path.Base(c.Command[0]))...)
		}
		switch {
		case !containsAny(words, []string{"redis", "valkey", "sentinel"}), c.isHelper():
		case slices.Contains(words, "sentinel"), slices.Contains(slices.Concat(c.Command, c.Args), "--sentinel"):
			hasSentinel = true
		default:
			hasServer = true
		}
	}
	switch {
	case hasServer && !hasSentinel:
		return OnlyServer
	case hasSentinel && !hasServer:
		return OnlySentinel
	}
	return ""
}

// DeclaresPorts reports whether a container declares a port. Those of helpers, such as an exporter, say nothing about the database.
func DeclaresPorts(spec *corev1.PodSpec) bool {
	return slices.ContainsFunc(containersOf(spec)[:len(spec.Containers)], func(c container) bool { return len(c.Ports) > 0 && !c.isHelper() })
}
