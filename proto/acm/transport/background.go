package transport

import (
	"context"

	"google.golang.org/grpc/metadata"
)

// backgroundHeader is a header and not a field of the request, because an ACM may ignore it: the answer is the same.
const backgroundHeader = "assent-background"

// AsBackground marks a Preview that the operator repeats every few minutes for an idle application.
func AsBackground(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, backgroundHeader, "true")
}

// IsBackground reports whether the incoming Preview was marked with AsBackground. No step follows such a preview, so an ACM
// need not log it, and may stop collecting facts a few seconds later.
func IsBackground(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, backgroundHeader)) > 0
}
