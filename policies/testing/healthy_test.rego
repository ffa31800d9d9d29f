package acm.testing

# METADATA
# title: A policy's verdict on a spec
# description: |
#   Evaluates the spec's `policy` on `world(spec)`, and returns the result of `decide`. In a Policy's tests, the verdict includes the
#   Policy's own rules.
# custom:
#   usage: ask(spec)
ask(spec) := d if {
	w := world(spec)
	d := decision_of(w.input.application.policy) with input as w.input with data.facts as w.facts
}

# A policy's verdict on the input. The policy is the name of a package below data.apps.
decision_of(policy) := failed if {
	failed := failure_of(policy)
} else := shown(data.acm.verdict.of_policy(policy, {"bundle": input.application.policy, "costs_data": {code | some code in data.apps[policy]._costs_data}}))

# METADATA
# title: A healthy application
# description: |
#   Returns the spec of a healthy application of a shipped bundle, with `changes` merged over it. `changes` is a spec with at least the operation:
#
#   ```rego
#   spec := testing.healthy("rabbitmq", {"operation": {"type": "deployment", "pod": "mq-1"}})
#   test_a_member_may_restart if testing.expect(testing.ask(spec), "approve", set())
#   ```
#
#   The operation's pod names the set. The set has three pods, or more if that pod or one in `pods` has an index above 2.
#   Pod 0 leads, if the system has a leader.
#   The spec has the members, the one shard `data`, and the raw facts that the bundle needs for an approval. Add the raw facts that your own rules read.
#   For `default` and for a bundle of your own, the spec has only pods.
# custom:
#   usage: healthy(bundle, changes)
healthy(bundle, changes) := object.union_n([
	{"application": target.set, "policy": bundle, "pods": for_pods(pods, {})},
	object.union_n(object.get(healthy_parts(pods), bundle, [])),
	changes,
]) if {
	target := name_parts(changes.operation.pod)
	last := {true: max([0, target.index - 1]), false: max([2, target.index])}[changes.operation.type == "scale-out"]
	listed := {parts.index | some pod, _ in object.get(changes, "pods", {}); parts := name_parts(pod); parts.set == target.set}
	pods := [sprintf("%s-%d", [target.set, i]) | some i in numbers.range(0, max({last} | listed))]
}

# What the collectors report of a healthy application. Parts of a spec, by bundle.
healthy_parts(pods) := {
	"cloudnative_pg": [
		peers, no_votes,
		{"pods": {leader: {"groups": {"role": "primary"}}}, "raw": {"prometheus": for_pods(pods, {"in_recovery": 1})}},
		{"raw": {"prometheus": {leader: {"in_recovery": 0, "standbys": standbys}}}},
	],
	"consul": [with_leader],
	"elasticsearch": [with_leader, copies, {"raw": {"elasticsearch": {"health": {"status": "green"}}}}],
	"etcd": [with_leader, {"raw": {"etcd": {"registered": registered}}}],
	"galera": [peers, {"raw": {"galera": {"primary": pods}}}],
	"kafka": [with_leader, copies, most_copies],
	"mongodb": [with_leader, copies, most_copies, {"raw": {"mongodb": {"hosts": {pod: pod | some pod in pods}}}}],
	"mysql": [with_leader],
	"mysql_replication": [with_leader, no_votes, copies, {"raw": {"mysql-replication": replication}}],
	"nats": [with_leader, no_votes, copies, most_copies, {"raw": {"http": for_pods(pods, {"jetstream": true})}}],
	"patroni": [with_leader, no_votes, copies, {"raw": {"patroni": {"paused": false, "candidates": followers}}}],
	"postgresql": [with_leader, no_votes, copies, {"raw": {"postgresql": replication}}],
	"prometheus": [peers, no_votes],
	"rabbitmq": [peers, copies, most_copies, {"raw": {"rabbitmq": {"critical": for_pods(pods, false)}}}],
	"redis": [with_leader, copies],
	"redis_cluster": [with_leader, no_votes, copies, {"raw": {"redis-cluster": {"not_ok": [], "moving": []}}}],
	"redis_replication": [with_leader, no_votes, copies, {"raw": {"redis-replication": replication}}],
	"vault": [with_leader, {"raw": {"http": for_pods(pods, {"committed": 1})}}],
	"zookeeper": [with_leader],
} if {
	leader := pods[0]
	followers := array.slice(pods, 1, count(pods))
	peers := {"members": voters(pods, "")}
	with_leader := {"members": voters(pods, leader)}
	no_votes := {"members": for_pods(pods, {"voter": false})}
	copies := {"shards": {"data": {"replicas": pods, "leader": leader}}}
	most_copies := {"shards": {"data": {"min_in_sync": floor(count(pods) / 2) + 1}}}
	replication := {"primary": leader, "primaries": [leader], "acknowledging": [], "needed": 0, "falls_back": false}
	standbys := [{"labels": {"application_name": pod}, "value": 0} | some pod in followers]
	registered := [{"id": pod, "name": pod, "pod": pod, "learner": false, "peer_urls": []} | some pod in pods]
}

# The same value for each pod. An object by pod name.
for_pods(pods, value) := {pod: value | some pod in pods}
