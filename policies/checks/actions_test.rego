package acm.checks.actions_test

import data.acm.checks.actions

need(action) := {"code": "x", "need": {"action": action}}

plain := {
	"now": 100, "application": {"runs_actions": true}, "options": {"actions": {}},
	"target": {"exists": true, "is_leader": true}, "operation": {},
}

marked(action, change) := r.need if r := actions.by_acm(need(action)) with input as object.union(plain, change)

test_a_need_goes_to_the_acm if {
	marked("leader.transfer", {}) == {"action": "leader.transfer", "by_acm": true, "undo": false}
	marked("allocation.exclude", {}).undo == true
}

test_an_agent_comes_first if {
	not marked("member.remove", {"target": {"custom": {"agent": {}}}}).by_acm
	marked("member.remove", {"target": {"exists": false}}) == {"action": "member.remove"} with data.facts.index.groups.agent as {"etcd": {}}
	actions.hands_over with input as {"target": {"custom": {"agent": {}}}}
}

test_it_can_be_turned_off if {
	marked("member.remove", {"options": {"actions": {"remove_members": false}}}) == {"action": "member.remove"}
	marked("leader.transfer", {"options": {"actions": {"remove_members": false}}}).by_acm
	not actions.hands_over with input as json.remove(plain, ["options/actions"])
	not actions.hands_over with input as json.remove(plain, ["application/runs_actions"])
}

asked(since) := object.union(plain, {"operation": {"needs": {"leader.transfer": {"since": since}}}})

test_a_handover_is_given_up_with_a_warning if {
	actions.hands_over with input as asked(41)
	count(actions.warn) == 0 with input as asked(41)
	not actions.hands_over with input as asked(40)
	{r.code | some r in actions.warn} == {"actions.given_up"} with input as asked(40)
}
