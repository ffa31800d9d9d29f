package server

import (
	"strings"
	"unicode"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"k8s.io/apimachinery/pkg/api/validate/content"

	acmv1 "assent.dev/assent/proto/acm/v1"
)

// maxCluster is the longest name of a cluster, in bytes. It is free text, such as a cloud's name for the cluster.
const maxCluster = 253

// checkNames returns InvalidArgument if a name of the application is missing or invalid. Namespace and name become parts of paths,
// hosts, URLs and queries, where even a dot has a meaning: "{application}.{namespace}.svc" must stay in the namespace for which the
// client was allowed.
func checkNames(a *acmv1.Application) error {
	if a.GetName() == "" || a.GetNamespace() == "" {
		return status.Error(codes.InvalidArgument, "application.namespace and application.name are needed")
	}
	for _, f := range [...]struct{ field, name string }{{"namespace", a.GetNamespace()}, {"name", a.GetName()}} {
		if len(content.IsDNS1123Label(f.name)) > 0 {
			return status.Errorf(codes.InvalidArgument, "application.%s: %.80q is not a valid Kubernetes name; write at most 63 lower-case letters, digits and '-'", f.field, f.name)
		}
	}
	// A workload's label may name the policy. A value that no bundle can have is bundle.missing, like any misspelling.
	if len(content.IsLabelValue(a.GetPolicy())) > 0 {
		return status.Errorf(codes.InvalidArgument, "application.policy: %.80q is not a valid policy name; write at most 63 lower-case letters, digits and '_'", a.GetPolicy())
	}
	if len(a.GetCluster()) > maxCluster || strings.ContainsFunc(a.GetCluster(), unicode.IsControl) {
		return status.Errorf(codes.InvalidArgument, "application.cluster: %.80q is not a valid cluster name; write at most %d bytes, without control characters", a.GetCluster(), maxCluster)
	}
	return nil
}
