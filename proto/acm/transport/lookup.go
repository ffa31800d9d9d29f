package transport

import (
	"context"

	"google.golang.org/grpc/metadata"
)

// lookupHeader is no field of the request, because an ACM may ignore it: the answer to the whole preview says the same.
const lookupHeader = "assent-policy-lookup"

// AsPolicyLookup marks a Preview whose caller only wants to know whether the ACM can use the policy.
func AsPolicyLookup(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, lookupHeader, "true")
}

// IsPolicyLookup tells an ACM that it need not look at the application. If the policy can be used, it may answer without
// decisions. Otherwise it may fail with a message that begins with "bundle.missing: " or "bundle.invalid: ".
func IsPolicyLookup(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, lookupHeader)) > 0
}
