package v1alpha1

import (
	"slices"
	"strings"
)

// settingSuffixes end the annotations under assent.dev/ that users write into a pod template. They are settings of the
// ACM's collectors, such as assent.dev/kafka-port. The operator passes them on, and never reads or writes one.
var settingSuffixes = []string{"-port", "-security", "-first-id", "-arbitrator"}

// IsSetting reports whether an annotation is such a setting.
func IsSetting(key string) bool {
	hasSuffix := func(suffix string) bool { return strings.HasSuffix(key, suffix) }
	return strings.HasPrefix(key, AnnotationParameterPrefix) && slices.ContainsFunc(settingSuffixes, hasSuffix)
}
