package httpjson

import (
	"testing"

	"go.uber.org/goleak"

	"assent.dev/assent/acm/internal/process/sandbox"
)

func TestMain(m *testing.M) {
	sandbox.Serve(map[string]sandbox.Handler{MappingHandler: ServeMapping})
	// A sandbox waits for its next job, and so does the goroutine that reads its stderr.
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("os/exec.(*Cmd).Start.func2"))
}
