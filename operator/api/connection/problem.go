package connection

import "strings"

// TimedOut reports whether the ACM's problem with a member is only that no answer came in time. Any other problem is more specific.
func TimedOut(problem string) bool { return strings.Contains(problem, "no answer within") }
