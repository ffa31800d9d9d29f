package evaluator

import "runtime"

// growStack grows the stack at once to the 256 KiB that Rego's recursion needs. Each request has a new goroutine, and
// growing its stack step by step costs half as much as the evaluation. The size of this frame is enough, so no caller
// sets fill. Growing copies every frame, so the call comes early in a request.
//
//go:noinline
func growStack(fill bool) {
	if fill {
		var half, other [72 << 10]byte // one of more than 128 KiB would be on the heap
		runtime.KeepAlive(&half)
		runtime.KeepAlive(&other)
	}
}
