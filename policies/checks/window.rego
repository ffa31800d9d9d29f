# METADATA
# title: window
# description: |
#   Pods that are up go only in a maintenance window, and never during a freeze. A pod that is down or already out of service does not wait.
#
#   A window such as `{"days": ["fri"], "from": "22:00", "to": "06:00", "timezone": "Europe/Berlin"}` follows daylight saving time. The ACM has
#   its own time zone database.
package acm.checks.window

# At least one of the two is needed.
options := {
	"allow": {
		"type": "list",
		"one_of": true,
		"description": "windows; pods go while any of them is open",
		"items": {
			"days": {"type": "days", "description": "days on which the window begins; all if not given"},
			"from": {"type": "time of day", "required": true, "description": "when it opens"},
			"to": {"type": "time of day", "required": true, "description": "when it closes; past midnight if that is not later than from"},
			"timezone": {"type": "time zone", "description": "whose clocks are meant; UTC if not given"},
		},
	},
	"freeze": {
		"type": "list",
		"one_of": true,
		"description": "periods in which nothing goes, whatever window is open",
		"items": {
			"from": {"type": "time", "required": true, "description": "when it begins"},
			"to": {"type": "time", "required": true, "description": "when it ends"},
			"reason": {"type": "text", "required": true, "description": "why, for people"},
		},
	},
}

# METADATA
# title: No window is open
# description: Looked at again when the next one opens.
# custom:
#   codes: [window.closed] # No maintenance window is open.
#   ends: planned
#   cost: nothing
#   setting: {window: false}
# related_resources:
#   - ref: https://cloud.google.com/kubernetes-engine/docs/concepts/maintenance-windows-and-exclusions
#     description: the same for the upgrades of a cluster
defer contains r if {
	input.target.goes_down == true
	not input.operation.out_of_service == true
	input.options.window.allow
	not open
	r := object.union({"code": "window.closed", "message": "no maintenance window is open"}, opening)
}

# METADATA
# title: Nothing goes during a freeze
# description: Looked at again when it ends.
# custom:
#   codes: [window.freeze] # A change freeze is in force.
#   ends: planned
#   cost: nothing
#   setting: {window: false}
# related_resources:
#   - ref: https://cloud.google.com/kubernetes-engine/docs/concepts/maintenance-windows-and-exclusions
defer contains r if {
	input.target.goes_down == true
	not input.operation.out_of_service == true
	some freeze in input.options.window.freeze
	input.now >= time.parse_rfc3339_ns(freeze.from) / second
	wait := (time.parse_rfc3339_ns(freeze.to) / second) - input.now
	wait > 0
	r := {
		"code": "window.freeze",
		"message": sprintf("changes are frozen until %s: %s", [freeze.to, freeze.reason]),
		"retry_after": min([86400, wait]),
	}
}

# METADATA
# title: An unknown hour is in no window
# description: The question does not say what time it is, or the options name neither windows nor freezes.
# custom:
#   codes: [window.unknown] # The time is unknown, or the check has neither windows nor freezes.
#   ends: repair
#   cost: nothing
# related_resources:
#   - ref: docs/reference/checks.md
defer contains r if {
	not input.target.goes_down == false
	not judged
	r := {"code": "window.unknown", "message": "not known what time it is, or which windows there are"}
}

# METADATA
# title: The time for steps is running out
# description: The operator looks again then, and closes the PDB before an autoscaler picks a node.
# custom:
#   codes: [window.closing] # The window closes, or a freeze begins, within six minutes. A step that begins now may outlast that.
# related_resources:
#   - ref: docs/nodes/autoscalers.md
warn contains r if {
	input.target.goes_down == true
	left := min(ends_in)
	left <= notice_seconds
	r := {"code": "window.closing", "message": "the window closes, or a freeze begins, in a few minutes", "retry_after": left}
}

# The operator previews a drain every five minutes, so one of its previews gets the warning.
notice_seconds := 360

# The seconds until a window that is open closes, unless another is open then.
ends_in contains left if {
	some w in input.options.window.allow
	left := seconds_left(w, input.now)
	not open_at(input.now + left)
}

# The seconds until a freeze begins.
ends_in contains left if {
	some freeze in input.options.window.freeze
	left := (time.parse_rfc3339_ns(freeze.from) / second) - input.now
	left > 0
}

# There is a time and something to compare it with. Either windows or freezes.
judged if {
	is_number(input.now)
	some key in ["allow", "freeze"]
	is_array(input.options.window[key])
}

# Nanoseconds in a second. The built-ins count these.
second := 1000000000

# Some window is open now.
open if open_at(input.now)

# Some window is open at that time.
open_at(seconds) if {
	some w in input.options.window.allow
	seconds_left(w, seconds) > 0
}

# How long the window stays open from that time on. Undefined while it is closed. The day is the one on which it began.
seconds_left(w, seconds) := left if {
	began := last_start(w, seconds)
	day_of(began) in days(w)
	left := (began + length(w)) - local(floor(seconds), zone(w))
	left > 0
}

# When the next window opens. Empty when that cannot be told.
default opening := {}

opening := {
	"retry_after": min([86400, at - input.now]),
	"message": sprintf("no maintenance window is open; the next one opens at %s", [time.format([at * second, tz, "Mon 2006-01-02 15:04 -07:00"])]),
} if {
	[at, tz] := min({next |
		some w in input.options.window.allow
		next := [instant(next_start(w), zone(w)), zone(w)]
	})
}

# When the clocks last showed the window's from. In local seconds, as all times of windows here.
last_start(w, seconds) := clock - ((clock - time_of_day(w.from)) % 86400) if clock := local(floor(seconds), zone(w))

# When the window begins next. On the first of its days after the last start.
next_start(w) := min({start |
	some day in numbers.range(1, 7)
	start := last_start(w, input.now) + (day * 86400)
	day_of(start) in days(w)
})

# How long the window is open. At least a second, at most a day; a whole day when it closes at the time at which it opens.
length(w) := 1 + (((time_of_day(w.to) - time_of_day(w.from)) + 86399) % 86400)

# The day of a local time. As options name it.
day_of(clock) := ["thu", "fri", "sat", "sun", "mon", "tue", "wed"][floor(clock / 86400) % 7]

# The days of a window. All when it names none.
days(w) := object.get(w, "days", ["mon", "tue", "wed", "thu", "fri", "sat", "sun"])

# The zone of a window. UTC when it names none.
zone(w) := object.get(w, "timezone", "UTC")

# Seconds since midnight. Of a text such as 08:30. With a 1 before it, a number may begin with zero.
time_of_day(text) := ((to_number(concat("", ["1", hour])) - 100) * 3600) + ((to_number(concat("", ["1", minute])) - 100) * 60) if {
	[hour, minute] := split(text, ":")
}

# What the clocks of a zone show. As seconds, as if they showed UTC, so that days and hours are plain arithmetic.
local(seconds, tz) := time.parse_ns(layout, time.format([seconds * second, tz, layout])) / second if {
	layout := "2006-01-02 15:04:05"
}

# When the clocks of a zone show a time. Unix seconds. Of an hour that comes twice the first; in an hour that is skipped, the time that it
# would have been had the clocks not changed.
instant(clock, tz) := clock - min({ahead, local(clock - ahead, tz) - (clock - ahead)}) if {
	near := clock - (local(floor(input.now), tz) - floor(input.now))
	ahead := local(near, tz) - near
}
