package memory

import (
	"math"
	"runtime/debug"
)

// shippedLimit is the ACM's GOMEMLIMIT in config/acm, for which the limits on replies are made.
const shippedLimit = 750 << 20

// howToRaise names the setting behind those limits.
const howToRaise = "that limit grows with the ACM's GOMEMLIMIT, which the platform team can raise together with its memory limit"

// processLimit is the largest int64 if GOMEMLIMIT is not set.
var processLimit = debug.SetMemoryLimit(-1)

// Scaled returns a limit on replies for this process: as it is, or larger in proportion to a GOMEMLIMIT above the shipped one.
func Scaled(bytes int) int { return scaledTo(processLimit, bytes) }

func scaledTo(limit int64, bytes int) int {
	if limit <= shippedLimit || limit == math.MaxInt64 {
		return bytes
	}
	mebibytes := float64(bytes>>20) * float64(limit) / shippedLimit
	return int(mebibytes) << 20
}
