package transport

import (
	"context"

	"google.golang.org/grpc/metadata"
)

// lookupHeader is a header and not a field of the request, because an ACM may ignore it: the answer to a full preview has the same
// information.
const lookupHeader = "assent-policy-lookup"

// AsPolicyLookup marks a Preview whose caller only wants to know whether the ACM can use the policy.
func AsPolicyLookup(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, lookupHeader, "true")
}

// IsPolicyLookup reports whether the incoming Preview was marked with AsPolicyLookup. The ACM then need not evaluate the application.
// If the policy can be used, it may answer without decisions. Otherwise it may fail with a message that begins with "bundle.missing: "
// or "bundle.invalid: ".
func IsPolicyLookup(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, lookupHeader)) > 0
}
