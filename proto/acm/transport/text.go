package transport

import (
	"context"
	"reflect"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	acmv1 "assent.dev/assent/proto/acm/v1"
)

// cleanTexts is a grpc.UnaryClientInterceptor that applies acmv1.PlainText to a response and to an error. Any ACM may quote a team or a
// database in any field, and clients put those into events, conditions and terminals.
func cleanTexts(ctx context.Context, method string, in, out any, conn *grpc.ClientConn, call grpc.UnaryInvoker, options ...grpc.CallOption) error {
	err := call(ctx, method, in, out, conn, options...)
	if s, isStatus := status.FromError(err); isStatus && s.Message() != acmv1.PlainText(s.Message()) {
		return status.Error(s.Code(), acmv1.PlainText(s.Message()))
	}
	if err == nil {
		cleanValue(reflect.ValueOf(out))
	}
	return err
}

// cleanValue leaves maps and the denial's token as they are. Those are data: parameters, facts, and what goes back to the ACM.
// It walks the Go structs, since protoreflect would double the time of a call with many decisions.
func cleanValue(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(acmv1.PlainText(v.String()))
	case reflect.Pointer, reflect.Interface:
		cleanValue(v.Elem())
	case reflect.Slice:
		if v.Len() == 0 || v.Index(0).Kind() == reflect.Uint8 {
			return
		}
		for i := range v.Len() {
			cleanValue(v.Index(i))
		}
	case reflect.Struct:
		cleanFields(v)
	}
}

func cleanFields(message reflect.Value) {
	if d, isDecision := reflect.TypeAssert[*acmv1.Decision](message.Addr()); isDecision {
		defer func(token string) { d.DenialToken = token }(d.GetDenialToken())
	}
	for i := range message.NumField() {
		if field := message.Field(i); field.CanSet() {
			cleanValue(field)
		}
	}
}
