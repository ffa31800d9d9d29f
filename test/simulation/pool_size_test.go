package simulation

import (
	"fmt"
	"testing"
	"time"
)

// BenchmarkPool upgrades a whole pool with local disks, at two sizes. Its own time is mostly the models', which search all objects at
// each step. make bench SUITE=planning takes the planners' share from its profile.
func BenchmarkPool(b *testing.B) {
	for _, times := range []int{1, 10} {
		b.Run(fmt.Sprint("times=", times), func(b *testing.B) {
			for b.Loop() {
				p := beginPool(b, 1, "default", 3*times, func(w *World) {
					w.localDisks, w.careless, w.maxStep = true, &careless{w: w, last: map[string]string{}}, 10*time.Millisecond/time.Duration(times)
					for n := machines; n < machines*times; n++ {
						w.addMachine(b.Context(), fmt.Sprintf("n%d", n), "a")
					}
				})
				p.upgrade(machines*times, 0, func() bool { return false })
				p.end()
			}
		})
	}
}
