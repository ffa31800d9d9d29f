package apps.etcd_test.members

import data.acm.testing
import data.apps.etcd as policy

# Clusters whose pods have an agent, and what etcd says of its members.

judge(w) := d if {
	d := testing.decide(testing.outputs(policy.deny, policy.defer, {x | x := policy.approve})) with input as w.input with data.facts as w.facts
}

names(n) := [sprintf("etcd-%d", [i]) | some i in numbers.range(0, n - 1)]

url(pod) := sprintf("http://%s.etcd.default.svc:2380", [pod])

row(pod) := {"id": sprintf("a%s", [trim_prefix(pod, "etcd-")]), "name": pod, "pod": pod, "peer_urls": [url(pod)], "learner": false, "started": true}

announced(pod) := {"id": "f0", "name": "", "peer_urls": [url(pod)], "learner": true, "started": false}

listing(rows) := {"raw": {"etcd": {"registered": rows}}}

# The thresholds of data.json, but for what every user may set as their cluster needs it.
options := object.union(testing.options_for("etcd", {}), {"own": {
	"prepare": ["member.add", "member.remove", "leader.transfer"],
	"peer_url": "http://{pod}.{set}.{namespace}.svc:2380",
}})

# n members, the first of which leads, all registered.
cluster(n) := object.union(
	{
		"application": "etcd",
		"options": options,
		"pods": {pod: {"groups": {"agent": "etcd"}} | some pod in names(n)},
		"members": testing.voters(names(n), "etcd-0"),
	},
	listing([row(pod) | some pod in names(n)]),
)

ask(n, spec) := judge(testing.world(object.union(cluster(n), spec)))

# The only reason's need; undefined when there is none.
need(d) := r.need if some r in d.reasons

told(spec) := p if {
	w := testing.world(spec)
	p := policy.parameters with input as w.input with data.facts as w.facts
}

notes(n, spec) := codes if {
	w := testing.world(object.union(cluster(n), spec))
	said := policy.warn with input as w.input with data.facts as w.facts
	codes := {r.code | some r in said}
}

out(pod) := {"operation": {"type": "scale-out", "pod": pod}}

leave(pod) := {"operation": {"type": "scale-in", "pod": pod}}

# Out of service before it leaves.
quiet(pod) := {"operation": {"type": "scale-in", "stage": "drain", "pod": pod}}

drain(pod) := {"operation": {"type": "disruption", "pod": pod, "cause": "maintenance"}}

switched_off(action) := {"options": object.union(options, {"own": {"prepare": [a | some a in options.own.prepare; a != action]}})}

# Coming

test_a_new_member_is_announced_before_its_pod_is_made if {
	d := ask(3, out("etcd-3"))
	testing.expect(d, "defer", {"etcd.not_member"})
	need(d) == {"action": "member.add", "subject": "etcd-3", "parameters": {"name": "etcd-3", "peer_url": url("etcd-3")}}
	some r in d.reasons
	contains(r.message, "by hand: etcdctl member add etcd-3 --learner --peer-urls=http://etcd-3.etcd.default.svc:2380")
}

test_once_it_is_announced_its_pod_is_made_and_told_of_the_others if {
	spec := object.union_n([cluster(3), listing([row("etcd-0"), row("etcd-1"), row("etcd-2"), announced("etcd-3")]), out("etcd-3")])
	testing.expect(judge(testing.world(spec)), "approve", set())
	told(spec) == {
		"initial-cluster-state": "existing",
		"initial-cluster": concat(",", [sprintf("%s=%s", [pod, url(pod)]) | some pod in names(4)]),
	}
}

test_its_approval_says_that_it_is_still_to_become_a_voter if {
	w := testing.world(object.union_n([cluster(3), listing([row("etcd-0"), row("etcd-1"), row("etcd-2"), announced("etcd-3")]), out("etcd-3")]))
	notes := policy.warn with input as w.input with data.facts as w.facts
	{r.need | some r in notes} == {{"action": "member.add", "subject": "etcd-3", "parameters": {"name": "etcd-3", "peer_url": url("etcd-3")}}}
}

test_only_a_learner_that_comes_and_has_an_agent_is_still_to_become_a_voter if {
	learner := listing([row("etcd-0"), row("etcd-1"), row("etcd-2"), announced("etcd-3")])
	notes(3, object.union(out("etcd-3"), learner)) == {"etcd.joins"}
	notes(3, object.union_n([out("etcd-3"), learner, switched_off("member.add")])) == set()
	notes(3, object.union(out("etcd-3"), listing([row(pod) | some pod in names(4)]))) == set()
	notes(4, object.union(leave("etcd-3"), learner)) == set()
}

test_nobody_is_announced_who_may_not_come_yet if {
	testing.expect(ask(3, object.union(out("etcd-3"), {"members": {"etcd-2": {"healthy": false}}})), "defer", {"quorum.join"})
	testing.expect(ask(3, object.union(out("etcd-3"), {"election": {"in_progress": true}})), "defer", {"leader.election"})
}

test_members_come_one_at_a_time if {
	testing.expect(ask(3, object.union(out("etcd-4"), {"waiting": ["etcd-3"]})), "defer", {"etcd.one_at_a_time"})
	testing.expect(ask(3, object.union(out("etcd-3"), {"waiting": ["etcd-4"]})), "defer", {"etcd.not_member"})
	testing.expect(ask(3, object.union(out("etcd-4"), {"in_flight": {"etcd-3": {"type": "scale-out"}}})), "defer", {"etcd.one_at_a_time"})
	learning := object.union(row("etcd-3"), {"learner": true})
	testing.expect(
		ask(4, object.union(out("etcd-4"), listing([row("etcd-0"), row("etcd-1"), row("etcd-2"), learning]))),
		"defer", {"etcd.one_at_a_time"},
	)
}

test_nobody_goes_last_because_another_is_only_announced if {
	spec := object.union(leave("etcd-3"), listing(array.concat([row(pod) | some pod in names(4)], [announced("etcd-0-i1")])))
	testing.expect(ask(4, spec), "defer", {"etcd.still_registered"})
}

test_a_new_member_waits_for_no_step_that_leaves_the_members_as_they_are if testing.expect(
	ask(5, object.union(out("etcd-5"), {"in_flight": {"etcd-1": {"type": "deployment"}}})),
	"defer", {"etcd.not_member"},
)

test_only_steps_that_change_who_is_a_member_go_one_at_a_time if {
	drain := {"operation": {"type": "disruption", "pod": "etcd-4"}, "in_flight": {"etcd-5": {"type": "scale-out"}}}
	testing.expect(ask(5, drain), "approve", set())
	testing.expect(ask(5, object.union(drain, listing([row(pod) | some pod in names(4)]))), "approve", set())
	second := object.union(out("etcd-4"), {"waiting": ["etcd-3"]})
	testing.expect(ask(3, object.union(second, switched_off("member.add"))), "approve", set())
	testing.expect(ask(3, object.union(second, listing([row("etcd-0"), row("etcd-1"), row("etcd-2"), announced("etcd-4")]))), "approve", set())
	last := object.union(leave("etcd-3"), {"waiting": ["etcd-4"]})
	testing.expect(ask(5, object.union(last, switched_off("member.remove"))), "approve", set())
	testing.expect(ask(5, object.union(last, listing([row("etcd-0"), row("etcd-1"), row("etcd-2"), row("etcd-4")]))), "approve", set())
}

test_nobody_joins_a_cluster_that_is_not_known if {
	unlisted := object.remove(cluster(3), ["raw"])
	testing.expect(judge(testing.world(object.union(unlisted, out("etcd-3")))), "defer", {"etcd.members_unknown"})
	testing.expect(judge(testing.world(object.union_n([unlisted, out("etcd-4"), {"waiting": ["etcd-3"]}]))), "defer", {"etcd.members_unknown"})
	testing.expect(judge(testing.world(object.union(unlisted, {"operation": {"type": "disruption", "pod": "etcd-1"}}))), "approve", set())
}

test_a_member_that_is_down_is_repaired_though_nobody_gives_a_list if {
	blind := object.union(object.remove(cluster(3), ["raw"]), {"pods": {"etcd-2": {"ready": false}}, "members": {"etcd-2": {"healthy": false}}})
	testing.expect(judge(testing.world(object.union(blind, drain("etcd-2")))), "approve", set())
	missing := object.union(blind, {"pods": {"etcd-2": {"phase": "Missing"}}})
	testing.expect(judge(testing.world(object.union(missing, out("etcd-2")))), "approve", set())
}

test_without_an_agent_or_switched_off_it_is_as_before if {
	bare := object.union(cluster(3), {"pods": {pod: {"groups": {"agent": "x"}} | some pod in names(3)}})
	none := object.union(object.remove(bare, ["pods"]), {"pods": {pod: {} | some pod in names(3)}})
	testing.expect(judge(testing.world(object.union(none, out("etcd-3")))), "approve", set())
	testing.expect(judge(testing.world(object.union(none, leave("etcd-2")))), "approve", set())
	testing.expect(judge(testing.world(object.union(none, drain("etcd-0")))), "approve", set())
	testing.expect(ask(3, object.union(out("etcd-3"), switched_off("member.add"))), "approve", set())
	testing.expect(ask(3, object.union(leave("etcd-2"), switched_off("member.remove"))), "approve", set())
	testing.expect(ask(3, object.union(drain("etcd-0"), switched_off("leader.transfer"))), "approve", set())
}

test_nobody_else_takes_a_member_out_whose_own_pod_has_no_agent if {
	pods := {"etcd-0": {"groups": {"agent": "etcd"}}, "etcd-1": {"groups": {"agent": "etcd"}}, "etcd-2": {}}
	testing.expect(judge(testing.world(object.union_n([object.remove(cluster(3), ["pods"]), {"pods": pods}, leave("etcd-2")]))), "approve", set())
}

test_a_pod_whose_member_was_removed_comes_back_as_a_new_one if {
	removed := {
		"pods": {"etcd-3": {"ready": false}}, "members": {"etcd-3": {"voter": false, "healthy": false, "caught_up": false}},
		"operation": {"type": "disruption", "cause": "eviction", "pod": "etcd-3"},
	}
	gone := listing([row(pod) | some pod in names(3)])
	testing.expect(ask(4, object.union(removed, gone)), "defer", {"etcd.not_member"})
	back := object.union_n([cluster(4), removed, listing([row("etcd-0"), row("etcd-1"), row("etcd-2"), announced("etcd-3")])])
	testing.expect(judge(testing.world(back)), "approve", set())
	told(back)["initial-cluster-state"] == "existing"
}

test_a_pod_that_does_not_come_back_is_not_announced if {
	every stage in ["drain", "remove", "release"] {
		gone := {"pods": {"etcd-3": {"ready": false, "groups": {"agent": "etcd"}}}}
		testing.expect(ask(3, object.union(gone, {"operation": {"type": "scale-in", "stage": stage, "pod": "etcd-3"}})), "approve", set())
	}
}

test_a_member_that_has_run_is_told_nothing if {
	told(object.union(cluster(3), {"operation": {"type": "deployment", "pod": "etcd-1"}})) == {}
	told(object.union(object.remove(cluster(3), ["raw"]), out("etcd-3"))) == {}
}

test_another_learner_has_a_name_of_its_own if {
	strange := object.union(announced("x"), {"id": "f1"})
	told(object.union_n([cluster(1), listing([row("etcd-0"), strange, announced("etcd-1")]), out("etcd-1")]))["initial-cluster"] == concat(",", [
		sprintf("etcd-0=%s", [url("etcd-0")]), sprintf("etcd-1=%s", [url("etcd-1")]), sprintf("member-f1=%s", [url("x")]),
	])
}

# The first members

first(pod, total) := {
	"application": "etcd", "options": options, "bootstrapping": true, "sets": {"etcd": {"replicas": 3, "max_unavailable": 1}},
	"operation": {"type": "scale-out", "pod": pod, "id": "out-1", "progress": {"total": total, "done": 0, "running": 0, "waiting": total, "denied": 0}},
}

test_the_first_members_are_told_of_each_other if {
	want := {"initial-cluster-state": "new", "initial-cluster": concat(",", [sprintf("%s=%s", [pod, url(pod)]) | some pod in names(3)])}
	every pod in names(3) {
		told(object.union(first(pod, 3), {"waiting": names(3)})) == want
		told(object.union(first(pod, 3), {"waiting": array.concat(names(5), ["proxy-0"])})) == want
	}
}

test_the_first_members_are_told_of_each_other_also_when_one_gives_a_list if {
	early := listing([row("etcd-0"), announced("etcd-1")])
	told(object.union_n([first("etcd-1", 3), {"waiting": names(3)}, early]))["initial-cluster-state"] == "new"
}

test_a_single_member_is_told_of_itself if told(first("etcd-0", 1)) == {
	"initial-cluster-state": "new", "initial-cluster": sprintf("etcd-0=%s", [url("etcd-0")]),
}

test_nobody_is_told_of_a_cluster_without_members if told(first("etcd-0-i1", 1)) == {}

test_the_first_members_are_not_announced if {
	others := {
		"pods": {pod: {"ready": false, "groups": {"agent": "etcd"}} | some pod in names(2)},
		"in_flight": {"etcd-0": {"type": "scale-out", "operation": "out-1"}},
	}
	again := {"operation": {"type": "disruption"}}
	every list in [{}, listing([row("etcd-0")])] {
		testing.expect(judge(testing.world(object.union_n([first("etcd-2", 3), others, list]))), "approve", set())
		testing.expect(judge(testing.world(object.union_n([first("etcd-1", 3), again, others, list]))), "approve", set())
	}
}

test_indices_that_are_left_out_are_no_members if {
	told(object.union(first("etcd-4", 2), {"waiting": ["etcd-0", "etcd-4"]}))["initial-cluster"] == concat(",", [
		sprintf("etcd-0=%s", [url("etcd-0")]), sprintf("etcd-4=%s", [url("etcd-4")]),
	])
}

test_who_is_ordered_later_joins_later if {
	later := object.union(first("etcd-1", 2), {"operation": {"id": "out-2"}, "waiting": names(3), "in_flight": {"etcd-0": {"type": "scale-out", "operation": "out-1"}}})
	testing.expect(judge(testing.world(later)), "defer", {"etcd.founding"})
	testing.expect(judge(testing.world(object.union(first("etcd-3", 2), {"waiting": names(5)}))), "defer", {"etcd.founding"})
}

test_the_first_members_wait_only_for_members_of_their_set_that_come if {
	others := {"etcd-0": {"type": "deployment"}, "proxy-0": {"type": "scale-out"}}
	testing.expect(judge(testing.world(object.union(first("etcd-1", 2), {"waiting": names(2), "in_flight": others}))), "approve", set())
	again := {"operation": {"type": "disruption"}, "pods": {"etcd-1": {"ready": false}}, "in_flight": {"etcd-2": {"type": "scale-out"}}}
	testing.expect(judge(testing.world(object.union(first("etcd-1", 3), again))), "approve", set())
}

test_a_first_member_with_a_bad_image_is_made_again_as_a_first_member if {
	spec := object.union(first("etcd-1", 3), {
		"operation": {"type": "deployment", "progress": {"total": 1}},
		"pods": {pod: {"ready": false} | some pod in names(3)},
	})
	told(spec)["initial-cluster"] == concat(",", [sprintf("%s=%s", [pod, url(pod)]) | some pod in names(3)])
}

# Going

test_a_member_leaves_before_its_pod_is_stopped if {
	d := ask(5, leave("etcd-4"))
	testing.expect(d, "defer", {"etcd.still_registered"})
	need(d) == {"action": "member.remove", "subject": "etcd-4", "parameters": {"id": "a4"}}
	some r in d.reasons
	r.message == "etcd-4 leaves the cluster before its pod is stopped, 4 of 5 voters stay up, 3 needed; by hand: etcdctl member remove a4"
	left := {"pods": {"etcd-4": {"ready": false}}, "members": {"etcd-4": {"voter": false, "healthy": false, "caught_up": false}}}
	testing.expect(ask(5, object.union_n([leave("etcd-4"), left, listing([row(pod) | some pod in names(4)])])), "approve", set())
}

test_nobody_leaves_below_the_majority_of_the_present_voters if {
	d := ask(3, object.union(leave("etcd-2"), {"members": {"etcd-1": {"healthy": false}}}))
	testing.expect(d, "deny", {"quorum.scale_in"})
	not need(d)
	some r in d.reasons
	contains(r.message, "1 of 3 registered voters up, 2 needed")
}

test_one_of_two_leaves_the_cluster_while_both_can_agree if {
	d := ask(2, leave("etcd-1"))
	testing.expect(d, "defer", {"etcd.still_registered"})
	need(d) == {"action": "member.remove", "subject": "etcd-1", "parameters": {"id": "a1"}}
	some r in d.reasons
	contains(r.message, "1 of 2 voters stay up, 1 needed")
	left := {"pods": {"etcd-1": {"ready": false}}, "members": {"etcd-1": {"voter": false, "healthy": false, "caught_up": false}}}
	testing.expect(ask(2, object.union_n([leave("etcd-1"), left, listing([row("etcd-0")])])), "approve", set())
}

test_one_of_two_stays_while_the_other_is_down_or_nobody_can_remove_it if {
	sick := {"members": {"etcd-0": {"healthy": false}}}
	testing.expect(ask(2, object.union(leave("etcd-1"), sick)), "deny", {"quorum.scale_in"})
	testing.expect(ask(2, object.union(leave("etcd-1"), switched_off("member.remove"))), "deny", {"quorum.scale_in"})
}

test_one_of_two_stays_as_long_as_it_could_not_leave_the_cluster if {
	every stage in ["drain", "remove"] {
		unlisted := object.union(object.remove(cluster(2), ["raw"]), {"operation": {"type": "scale-in", "stage": stage, "pod": "etcd-1"}})
		testing.expect(judge(testing.world(unlisted)), "deny", {"quorum.scale_in"})
	}
}

# With spec.trafficDrain a pod is out of service first, as a step of its own.
test_one_of_two_is_taken_out_of_service_before_it_leaves_the_cluster if {
	drained := {"operation": {"out_of_service": true}, "pods": {"etcd-1": {"ready": false}}}
	testing.expect(ask(2, quiet("etcd-1")), "approve", set())
	d := ask(2, object.union(leave("etcd-1"), drained))
	testing.expect(d, "defer", {"etcd.still_registered"})
	need(d) == {"action": "member.remove", "subject": "etcd-1", "parameters": {"id": "a1"}}
	left := {"members": {"etcd-1": {"voter": false, "healthy": false, "caught_up": false}}}
	testing.expect(ask(2, object.union_n([leave("etcd-1"), drained, left, listing([row("etcd-0")])])), "approve", set())
}

test_one_of_two_stays_while_it_is_not_clear_who_else_is_a_member if testing.expect(
	ask(2, object.union(leave("etcd-1"), listing([row("etcd-1")]))),
	"defer", {"policy.no_approval"},
)

test_nobody_is_taken_out_of_service_blind if {
	w := testing.world(object.union(cluster(2), quiet("etcd-1")))
	judge({"input": object.remove(w.input, ["application"]), "facts": w.facts}).verdict != "approve"
}

test_a_single_member_leaves_once_its_replacement_votes if {
	every stage in ["drain", "remove"] {
		old := {"operation": {"type": "swap", "stage": stage, "pod": "etcd-0", "counterpart": "etcd-1"}}
		testing.expect(ask(2, old), "defer", {"leader.transfer_first"})
		moved := object.union(old, {"election": {"leader": "etcd-1"}})
		testing.expect(ask(2, object.union(moved, {"members": {"etcd-1": {"healthy": false}}})), "defer", {"caught_up.lagging", "quorum.lost", "quorum.majority"})
		testing.expect(ask(2, object.union(moved, switched_off("member.remove"))), "defer", {"quorum.majority"})
	}
	led := {"election": {"leader": "etcd-1"}}
	old := {"operation": {"type": "swap", "stage": "remove", "pod": "etcd-0", "counterpart": "etcd-1"}}
	testing.expect(ask(2, object.union_n([old, led, {"operation": {"stage": "drain"}}])), "approve", set())
	d := ask(2, object.union(old, led))
	testing.expect(d, "defer", {"etcd.still_registered"})
	need(d) == {"action": "member.remove", "subject": "etcd-0", "parameters": {"id": "a0"}}
}

test_one_of_two_that_comes_back_never_goes if {
	led := {"election": {"leader": "etcd-0"}}
	testing.expect(ask(2, object.union(led, {"operation": {"type": "disruption", "pod": "etcd-1"}})), "defer", {"quorum.majority"})
}

test_one_of_two_stays_in_service_when_it_could_not_leave_afterwards if {
	testing.expect(ask(2, object.union(quiet("etcd-1"), {"members": {"etcd-0": {"healthy": false}}})), "deny", {"quorum.scale_in"})
	testing.expect(ask(2, object.union(quiet("etcd-1"), switched_off("member.remove"))), "deny", {"quorum.scale_in"})
	testing.expect(ask(2, object.union(quiet("etcd-1"), {"election": {"in_progress": true}})), "defer", {"leader.election"})
	testing.expect(ask(2, quiet("etcd-0")), "defer", {"leader.transfer_first"})
}

test_the_last_member_goes_without_leaving_the_cluster if {
	allowed := {"options": object.union(options, {"quorum": {"single_member": "allow"}})}
	testing.expect(ask(1, object.union(leave("etcd-0"), allowed)), "approve", set())
	testing.expect(ask(1, object.union_n([leave("etcd-0"), allowed, switched_off("leader.transfer")])), "approve", set())
}

test_a_learner_leaves_the_cluster_also_when_a_single_member_votes if {
	learner := {"members": {"etcd-1": {"role": "learner", "voter": false}}, "pods": {"etcd-1": {"groups": {"agent": "etcd"}}}}
	listed := listing([row("etcd-0"), object.union(row("etcd-1"), {"learner": true})])
	testing.expect(ask(1, object.union_n([leave("etcd-1"), learner, listed])), "defer", {"etcd.still_registered"})
}

test_what_else_forbids_that_one_of_two_leaves_still_does if {
	zones := {"pods": {"etcd-0": {"zone": "a"}, "etcd-1": {"zone": "b"}}, "options": object.union(options, {"zones": {"min_left": 2}})}
	testing.expect(ask(2, object.union(leave("etcd-1"), zones)), "deny", {"zones.left"})
}

test_one_of_two_waits_for_what_any_other_would if {
	d := ask(2, object.union(leave("etcd-1"), {"election": {"in_progress": true}}))
	testing.expect(d, "defer", {"leader.election"})
}

test_one_leaves_at_a_time_the_highest_first if {
	testing.expect(ask(5, object.union(leave("etcd-3"), {"waiting": ["etcd-4"]})), "defer", {"etcd.one_at_a_time"})
	testing.expect(ask(5, object.union(leave("etcd-4"), {"waiting": ["etcd-3"]})), "defer", {"etcd.still_registered"})
	testing.expect(ask(5, object.union(leave("etcd-4"), {"in_flight": {"etcd-5": {"type": "scale-out"}}})), "defer", {"etcd.one_at_a_time"})
}

test_one_that_is_down_or_follows_does_not_wait_for_the_leader if {
	leads := {"election": {"leader": "etcd-4"}}
	testing.expect(ask(5, object.union_n([leave("etcd-3"), leads, {"waiting": ["etcd-4"]}])), "defer", {"etcd.still_registered"})
	down := {"pods": {"etcd-3": {"ready": false}}, "members": {"etcd-3": {"healthy": false, "caught_up": false}}}
	testing.expect(ask(5, object.union_n([leave("etcd-3"), down, {"waiting": ["etcd-4"]}])), "defer", {"etcd.still_registered"})
}

test_a_leader_hands_over_before_it_leaves if {
	d := ask(5, object.union(leave("etcd-4"), {"election": {"leader": "etcd-4"}}))
	testing.expect(d, "defer", {"leader.transfer_first"})
	need(d).action == "leader.transfer"
	testing.expect(ask(2, leave("etcd-0")), "defer", {"leader.transfer_first"})
}

test_a_leader_whose_pod_is_down_leaves_at_once if testing.expect(
	ask(5, object.union(leave("etcd-4"), {"election": {"leader": "etcd-4"}, "pods": {"etcd-4": {"ready": false}}})),
	"defer", {"etcd.still_registered"},
)

test_a_member_without_a_known_pod_is_found_by_its_name if {
	moved := object.union(object.remove(row("etcd-4"), ["pod"]), {"peer_urls": ["http://10.0.0.4:2380"]})
	testing.expect(ask(5, object.union(leave("etcd-4"), listing(array.concat([row(pod) | some pod in names(4)], [moved])))), "defer", {"etcd.still_registered"})
}

test_another_pods_member_is_never_removed if {
	every other in [{"name": "etcd-4"}, {"peer_urls": [url("etcd-4")]}] {
		rows := array.concat([row(pod) | some pod in names(4)], [object.union(row("etcd-4-i1"), other)])
		testing.expect(ask(5, object.union(leave("etcd-4"), listing(rows))), "approve", set())
	}
}

# Leadership

test_a_drain_that_hits_the_leader_waits_until_leadership_has_moved if {
	d := ask(3, drain("etcd-0"))
	testing.expect(d, "defer", {"leader.transfer_first"})
	need(d) == {"action": "leader.transfer", "subject": "etcd-0"}
	some r in d.reasons
	r.message == "etcd-0 leads; leadership must move first; by hand: etcdctl move-leader"
	testing.expect(ask(3, object.union(drain("etcd-0"), {"election": {"leader": "etcd-1"}})), "approve", set())
}

test_leadership_stays_while_something_else_speaks_against_the_step if {
	d := ask(3, object.union(drain("etcd-0"), {"in_flight": {"etcd-2": {"type": "disruption"}}}))
	testing.expect(d, "defer", {"budget.application", "quorum.majority", "leader.last"})
	not need(d)
	other := ask(3, object.union(drain("etcd-0"), {"in_flight": {"etcd-2": {"type": "deployment"}}}))
	testing.expect(other, "defer", {"budget.application", "quorum.majority"})
}

# Replacing

test_the_dead_member_is_removed_before_its_replacement_joins if {
	swap := {"operation": {"type": "swap", "pod": "etcd-2-i1", "counterpart": "etcd-2", "cause": "node-lost"}}
	dead := {"pods": {"etcd-2": {"ready": false}}, "members": {"etcd-2": {"healthy": false, "caught_up": false}}}
	d := ask(3, object.union(swap, dead))
	testing.expect(d, "defer", {"etcd.old_member", "quorum.join"})
	some r in d.reasons
	r.need == {"action": "member.remove", "subject": "etcd-2", "parameters": {"id": "a2"}}
	contains(r.message, "etcd-2 does not run and is still a member; it is removed before etcd-2-i1 joins")
	removed := object.union_n([cluster(2), swap, {"pods": {"etcd-2": {"ready": false, "groups": {"agent": "etcd"}}}}])
	testing.expect(judge(testing.world(removed)), "defer", {"etcd.not_member"})
}

test_a_replacement_at_the_same_address_waits_for_the_old_member if {
	swap := {"operation": {"type": "swap", "pod": "etcd-2-i1", "counterpart": "etcd-2", "cause": "node-lost"}}
	same := {"options": object.union(options, {"own": {"peer_url": "http://{set}-{index}.etcd.default.svc:2380"}})}
	gone := {"pods": {"etcd-2": {"phase": "Missing"}}, "members": {"etcd-2": {"healthy": false, "caught_up": false}}}
	left := object.remove(row("etcd-2"), ["pod"])
	d := ask(3, object.union_n([swap, same, gone, listing([row("etcd-0"), row("etcd-1"), left])]))
	"etcd.old_member" in d.codes
	free := object.union_n([cluster(2), swap, same, {"pods": {"etcd-2": {"phase": "Missing"}}}])
	need(judge(testing.world(free))).parameters == {"name": "etcd-2-i1", "peer_url": url("etcd-2")}
}

test_only_a_replacement_waits_for_the_dead_member_and_only_if_somebody_can_remove_it if {
	counterpart := {"operation": {"type": "swap", "pod": "etcd-2-i1", "counterpart": "etcd-2", "cause": "node-lost"}}
	dead := {"pods": {"etcd-2": {"ready": false}}, "members": {"etcd-2": {"healthy": false, "caught_up": false}}}
	not "etcd.old_member" in ask(3, object.union_n([counterpart, dead, switched_off("member.remove")])).codes
	lost := object.union(dead, {"pods": {"etcd-1": {"ready": false}}, "members": {"etcd-1": {"healthy": false}}})
	not "etcd.old_member" in ask(3, object.union(counterpart, lost)).codes
	answers := object.union(dead, {"raw": {"etcd": {"members": {"etcd-2": {"version": "3.6.0"}}}}})
	not "etcd.old_member" in ask(3, object.union(counterpart, answers)).codes
	afterwards := {"operation": {"type": "swap", "stage": "remove", "pod": "etcd-2-i1", "counterpart": "etcd-2"}}
	not "etcd.old_member" in ask(3, object.union(afterwards, dead)).codes
}

test_a_member_that_runs_stays_until_its_replacement_is_there if testing.expect(
	ask(3, {"operation": {"type": "swap", "pod": "etcd-2-i1", "counterpart": "etcd-2"}}),
	"defer", {"etcd.not_member"},
)

# Addresses

test_addresses_follow_the_template if {
	own := {"own": {"peer_url": "https://{pod}/{set}/{namespace}/{index}/{number}/{incarnation}"}}
	d := ask(3, object.union(out("etcd-3"), {"options": object.union(options, own)}))
	need(d).parameters.peer_url == "https://etcd-3/etcd/default/3/4/0"
	moved := ask(3, {"operation": {"type": "swap", "pod": "etcd-2-i1", "counterpart": "etcd-2"}, "options": object.union(options, own)})
	need(moved).parameters.peer_url == "https://etcd-2-i1/etcd/default/2/3/1"
}

test_the_agent_is_asked_to_remove_a_voter_that_is_down if {
	down := {"pods": {"etcd-2": {"ready": false}}, "members": {"etcd-2": {"healthy": false, "caught_up": false}}}
	testing.expect(ask(3, object.union(leave("etcd-2"), down)), "defer", {"etcd.still_registered"})
}
