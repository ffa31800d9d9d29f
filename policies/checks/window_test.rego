package acm.window_test

import data.acm.checks.window
import data.acm.testing

nights := {"days": ["mon"], "from": "22:00", "to": "06:00", "timezone": "Europe/Berlin"}

ask(window, at, spec) := testing.library(object.union(
	{
		"now": time.parse_rfc3339_ns(at) / 1000000000,
		"pods": {"db-0": {}, "db-1": {}},
		"operation": {"type": "deployment", "pod": "db-1"},
		"options": {"operations": testing.every_type, "window": window},
	},
	spec,
))

message(d) := concat("|", sort({r.message | some r in d.reasons}))

allow(windows, at) := ask({"allow": windows}, at, {})

closed(d, wait) if {
	testing.expect(d, "defer", {"window.closed"})
	d.retry_after == wait
}

test_closed_until_the_next_window if {
	d := allow([nights], "2025-12-01T09:00:00+01:00")
	closed(d, 46800)
	message(d) == "no maintenance window is open; the next one opens at Mon 2025-12-01 22:00 +01:00"
	closed(allow([nights], "2025-12-01T21:59:59.5+01:00"), 0.5)
}

test_open_from_its_first_second_to_its_last if {
	testing.expect(allow([nights], "2025-12-01T22:00:00+01:00"), "approve", set())
	testing.expect(allow([nights], "2025-12-01T23:59:59+01:00"), "approve", set())
	testing.expect(allow([nights], "2025-12-02T05:59:59+01:00"), "approve", set())
}

test_past_midnight_the_day_is_the_one_it_began_on if {
	closed(allow([nights], "2025-12-01T05:00:00+01:00"), 61200)
	closed(allow([nights], "2025-12-02T23:00:00+01:00"), 86400)
}

test_closed_from_its_end_on if {
	d := allow([nights], "2025-12-02T06:00:00+01:00")
	closed(d, 86400)
	message(d) == "no maintenance window is open; the next one opens at Mon 2025-12-08 22:00 +01:00"
}

test_without_days_and_zone_it_is_every_day_in_utc if {
	noon := [{"from": "12:00", "to": "13:30"}]
	testing.expect(allow(noon, "2025-12-03T13:29:59Z"), "approve", set())
	closed(allow(noon, "2025-12-03T13:30:00Z"), 81000)
	closed(allow(noon, "2025-12-03T12:59:59+01:00"), 1)
}

test_a_whole_day if {
	every to in ["24:00", "00:00"] {
		sunday := [{"days": ["sun"], "from": "00:00", "to": to}]
		closed(allow(sunday, "2025-12-06T23:59:59Z"), 1)
		testing.expect(allow(sunday, "2025-12-07T00:00:00Z"), "approve", set())
		testing.expect(allow(sunday, "2025-12-07T23:59:59Z"), "approve", set())
		closed(allow(sunday, "2025-12-08T00:00:00Z"), 86400)
	}
}

test_every_day_has_its_name if {
	every i, day in ["mon", "tue", "wed", "thu", "fri", "sat", "sun"] {
		testing.expect(allow([{"days": [day], "from": "08:00", "to": "09:00"}], sprintf("2025-12-0%dT08:30:00Z", [i + 1])), "approve", set())
		closed(allow([{"days": [day], "from": "08:00", "to": "09:00"}], sprintf("2025-12-0%dT07:00:00Z", [i + 1])), 3600)
	}
}

test_the_nearest_of_several_windows if {
	two := [nights, {"from": "12:00", "to": "13:00", "timezone": "America/New_York"}]
	d := allow(two, "2025-12-01T09:00:00Z")
	closed(d, 28800)
	message(d) == "no maintenance window is open; the next one opens at Mon 2025-12-01 12:00 -05:00"
	testing.expect(allow(two, "2025-12-01T17:30:00Z"), "approve", set())
	testing.expect(allow(two, "2025-12-01T23:30:00Z"), "approve", set())
}

early(from, at) := allow([{"days": ["sun"], "from": from, "to": "05:00", "timezone": "Europe/Berlin"}], at)

# Berlin's clocks go from 02:00 to 03:00 on 2026-03-29, and from 03:00 to 02:00 on 2026-10-25.
test_a_window_moves_with_the_clocks if {
	closed(early("04:00", "2026-03-28T12:00:00Z"), 50400)
	closed(early("04:00", "2026-10-24T12:00:00Z"), 54000)
	closed(early("03:00", "2026-03-28T13:00:00Z"), 43200)
	testing.expect(early("04:00", "2026-03-29T02:00:00Z"), "approve", set())
	testing.expect(early("04:00", "2026-10-25T03:00:00Z"), "approve", set())
}

test_an_hour_that_comes_twice_or_never if {
	closed(early("02:30", "2026-10-24T13:00:00Z"), 41400)
	closed(early("02:30", "2026-03-28T13:00:00Z"), 45000)
	closed(early("02:30", "2026-03-29T00:45:00Z"), 2700)
}

holidays := {"freeze": [{"from": "2025-12-20T00:00:00+01:00", "to": "2025-12-20T12:00:00Z", "reason": "peak season"}]}

test_nothing_goes_during_a_freeze if {
	d := ask(holidays, "2025-12-20T00:00:00+01:00", {})
	testing.expect(d, "defer", {"window.freeze"})
	message(d) == "changes are frozen until 2025-12-20T12:00:00Z: peak season"
	d.retry_after == 46800
	ask(holidays, "2025-12-20T11:59:59.25Z", {}).retry_after == 0.75
}

test_a_long_freeze_is_looked_at_once_a_day if {
	long := {"freeze": [{"from": "2025-12-20T00:00:00Z", "to": "2026-01-06T00:00:00Z", "reason": "peak season"}]}
	ask(long, "2025-12-21T00:00:00Z", {}).retry_after == 86400
}

test_before_and_after_a_freeze_it_goes if {
	testing.expect(ask(holidays, "2025-12-19T22:59:59Z", {}), "approve", set())
	testing.expect(ask(holidays, "2025-12-20T12:00:00Z", {}), "approve", set())
}

test_a_freeze_closes_an_open_window if {
	both := object.union(holidays, {"allow": [{"from": "08:00", "to": "10:00"}]})
	testing.expect(ask(both, "2025-12-20T09:00:00Z", {}), "defer", {"window.freeze"})
	testing.expect(ask(both, "2025-12-20T11:00:00Z", {}), "defer", {"window.freeze", "window.closed"})
	testing.expect(ask(both, "2025-12-21T09:00:00Z", {}), "approve", set())
}

never := object.union(holidays, {"allow": [nights]})

test_what_is_down_is_repaired_at_any_hour if testing.expect(
	ask(never, "2025-12-20T09:00:00Z", {"pods": {"db-1": {"ready": false}}}),
	"approve", set(),
)

test_what_was_taken_out_of_service_in_time_is_finished if testing.expect(
	ask(never, "2025-12-20T09:00:00Z", {"pods": {"db-1": {"ready": false}}, "operation": {"out_of_service": true}}),
	"approve", set(),
)

test_pods_may_be_added_at_any_hour if testing.expect(
	ask(never, "2025-12-20T09:00:00Z", {"operation": {"type": "scale-out", "pod": "db-2"}}),
	"approve", set(),
)

test_an_unknown_hour_is_in_no_window if {
	w := testing.world({
		"pods": {"db-1": {}},
		"operation": {"type": "deployment", "pod": "db-1"},
		"options": {"window": {"allow": [{"from": "00:00", "to": "24:00"}]}},
	})
	window.defer == set() with input as w.input
	every blind in ["now", "options/window/allow"] {
		some r in window.defer with input as json.remove(w.input, [blind])
		r.code == "window.unknown"
	}
	down := object.union(w.input, {"target": {"down": true, "goes_down": false}})
	window.defer == set() with input as json.remove(down, ["now"])
}

noon := time.parse_rfc3339_ns("2025-12-01T12:00:00+01:00") / 1000000000

drained(seconds, spec) := ask({"allow": [nights]}, "2025-12-01T12:00:00+01:00", object.union({"operation": {"type": "disruption", "deadline": noon + seconds}}, spec))

test_gives_way_when_the_node_is_about_to_go if {
	testing.expect(drained(601, {}), "defer", {"window.closed"})
	testing.expect(drained(600, {}), "approve", set())
	testing.expect(drained(-5, {}), "approve", set())
}

test_pace_gives_way_too_and_the_quorum_does_not if {
	slow := {"options": {"pace": {"soak_seconds": 86400}}, "pods": {"db-0": {"since": noon}}}
	testing.expect(drained(601, slow), "defer", {"pace.soak", "window.closed"})
	testing.expect(drained(120, slow), "approve", set())
	testing.expect(drained(120, {"options": {"quorum": {}}}), "defer", {"quorum.unknown"})
}

notice(window, at, operation) := {r.retry_after | some r in said} if {
	w := testing.world({
		"now": time.parse_rfc3339_ns(at) / 1000000000,
		"pods": {"db-0": {}, "db-1": {}},
		"operation": operation,
		"options": {"operations": testing.every_type, "window": window},
	})
	said := data.acm.checks.window.warn with input as w.input with data.facts as w.facts
}

drain := {"type": "disruption", "pod": "db-1"}

test_notice_before_the_window_closes if {
	notice({"allow": [nights]}, "2025-12-02T05:53:59+01:00", drain) == set()
	notice({"allow": [nights]}, "2025-12-02T05:54:00+01:00", drain) == {360}
	notice({"allow": [nights]}, "2025-12-02T05:59:59+01:00", drain) == {1}
	notice({"allow": [nights]}, "2025-12-02T06:00:00+01:00", drain) == set()
	notice({"allow": [nights]}, "2025-12-02T05:59:00+01:00", {"type": "scale-out", "pod": "db-2"}) == set()
}

test_no_notice_if_another_window_follows if {
	mornings := {"from": "06:00", "to": "08:00", "timezone": "Europe/Berlin"}
	notice({"allow": [nights, mornings]}, "2025-12-02T05:59:00+01:00", drain) == set()
}

test_notice_before_a_freeze if {
	audit := {"freeze": [{"from": "2025-12-02T12:00:00Z", "to": "2025-12-03T12:00:00Z", "reason": "audit"}]}
	notice(audit, "2025-12-02T11:58:00Z", drain) == {120}
	notice(audit, "2025-12-02T12:00:00Z", drain) == set()
}
