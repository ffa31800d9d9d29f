# METADATA
# title: NATS with JetStream
# description: >
#   One server at a time, the next once /healthz is ok, and the meta leader last.
#   Thresholds are in data.json; what the checks do is in docs/reference/checks.md.
# related_resources:
#   - ref: https://docs.nats.io/learn/deployment/rolling-upgrades
package apps.nats

import data.acm

deny contains r if some r in acm.deny

defer contains with_command(r) if some r in acm.defer

# A swap waits for a person to move a stream. JetStream adds a new server to the meta group by itself, but to no stream. Removing the only
# peer of a stream would lose it.
# https://docs.nats.io/reference/jetstream/api/stream/remove-peer
with_command(r) := object.union(r, {"ends": "decision", "message": message}) if {
	contains(r.message, "has no copy of shard") # in guard.not_copied
	not contains(r.message, "shard meta;")
	min({size | some size in data.acm.pod.shard_sizes}) > 1
	message := sprintf("%s; for each of its streams: nats stream cluster peer-remove STREAM %s", [r.message, input.operation.pod])
} else := r

# Public helpers. JetStream has shut down, and the server keeps its PVC. It reports the disk error until it restarts, also after the volume
# has been enlarged (handleOutOfSpace in the server's jetstream.go).
restart_loses_nothing if data.acm.storage.restarts_with_closed_files

ends_with_restart(r) if {
	r.code == "guard.disk_fails"
	restart_loses_nothing
}

approve if acm.clear

# METADATA
# title: A stream in memory with one replica waits for a consent
# description: A restart empties it, and so does a stop of all servers.
# custom:
#   codes: [guard.not_on_disk]
# related_resources:
#   - ref: https://docs.nats.io/nats-concepts/jetstream/streams
deny contains r if {
	stream := min({name | some name in streams_at_risk; never_copied(name)})
	r := {
		"code": "guard.not_on_disk",
		"subject": input.operation.pod,
		"ends": "decision",
		"cost": "data",
		"setting": {"guard": {"accept_data_loss": true}},
		"message": sprintf(
			"stream %s is only in the memory of %s; give it more replicas, or if its messages may go, set checks.guard.accept_data_loss",
			[stream, input.operation.pod],
		),
		"retry_after": 30,
	}
}

# METADATA
# title: A stream in memory waits for another current replica
# description: The restarted server gets its messages from there.
# custom:
#   codes: [guard.not_on_disk]
# related_resources:
#   - ref: https://docs.nats.io/nats-concepts/jetstream/streams
defer contains r if {
	stream := min({name | some name in streams_at_risk; not never_copied(name)})
	r := {
		"code": "guard.not_on_disk",
		"subject": input.operation.pod,
		"ends": "repair",
		"cost": "data",
		"message": sprintf("stream %s is in the memory of %s, and no healthy server has a current replica", [stream, input.operation.pod]),
	}
}

# METADATA
# title: A server that runs lists its streams in memory first
# description: No other server knows of a stream with one replica.
# custom:
#   codes: [guard.data_unknown]
# related_resources:
#   - ref: https://docs.nats.io/nats-concepts/jetstream/streams
defer contains r if {
	empties_memory
	hides_memory_streams
	r := {
		"code": "guard.data_unknown",
		"subject": input.operation.pod,
		"ends": "repair",
		"cost": "data",
		"setting": {"guard": {"accept_data_loss": true}},
		"message": sprintf(
			"%s may have streams in memory, which a restart empties; let it answer again, or if they may go, set checks.guard.accept_data_loss",
			[input.operation.pod],
		),
	}
}

empties_memory if {
	input.operation.takes_down == true
	not data.acm.storage.gone
	not data.acm.storage.accepted
}

streams_at_risk contains name if {
	empties_memory
	some name in data.facts.raw.http.memory_streams[input.operation.pod]["0"]
	not is_copied(name)
}

is_copied(stream) if {
	not data.acm.checks.stop.whole
	some pod in data.facts.shards[stream].in_sync
	pod in data.acm.storage.keepers
}

never_copied(_) if data.acm.checks.stop.whole

never_copied(stream) if count(data.facts.shards[stream].replicas) == 1

hides_memory_streams if {
	data.facts.raw.http[input.operation.pod].in_memory == true
	not data.facts.raw.http.memory_streams[input.operation.pod]["0"]
}

hides_memory_streams if {
	is_silent
	not runs_without_jetstream
}

is_silent if input.target.member.unknown.healthy

is_silent if {
	input.target.exists == true
	not data.facts.raw.http[input.operation.pod]
}

# All servers of a set have one configuration.
runs_without_jetstream if {
	some name in data.acm.storage.keepers
	data.facts.raw.http[name].disabled == true
}

warn contains r if some r in acm.warn

# METADATA
# title: A server that is scaled in stays in the meta group
# description: It counts for each majority until a person removes it.
# custom:
#   codes: [nats.stays_peer] # The scaled-in server counts as a peer that is down, until you remove it.
# related_resources:
#   - ref: https://docs.nats.io/learn/clustering/scaling-and-peers
warn contains r if {
	input.operation.type == "scale-in"
	input.operation.leaves == true
	not data.acm.checks.stop.whole
	"meta" in data.acm.pod.shard_names
	r := {
		"code": "nats.stays_peer",
		"message": sprintf("%s stays in the meta group; once its pod is gone: nats server cluster peer-remove %s", [input.operation.pod, input.operation.pod]),
	}
}

# METADATA
# title: A stream with one replica stays
# description: No other server has its messages, and JetStream does not move them by itself.
# custom:
#   codes: [nats.only_replica] # The server is scaled in, and has the only replica of a stream or of a durable consumer.
#   ends: decision
#   cost: data
# related_resources:
#   - ref: https://docs.nats.io/running-a-nats-service/configuration/clustering/jetstream_clustering/administration
defer contains r if {
	input.operation.type == "scale-in"
	stream := min({name | some name, size in data.acm.pod.shard_sizes; size == 1})
	r := {"code": "nats.only_replica", "message": sprintf("only %s has the stream or consumer %s; give it more replicas, or delete it", [input.operation.pod, stream])}
}

# METADATA
# title: A server whose streams are unknown is not scaled in
# description: Only the server itself lists a stream with one replica.
# custom:
#   codes: [shards.unknown]
# related_resources:
#   - ref: https://docs.nats.io/running-a-nats-service/nats_admin/monitoring
defer contains r if {
	input.operation.type == "scale-in"
	input.operation.leaves == true
	may_have_streams
	why := input.target.member.unknown.shards
	r := {"code": "shards.unknown", "message": sprintf("not known which streams %s holds: %s", [input.operation.pod, why])}
}

# METADATA
# title: A partial list of streams is no list
# description: The server that leads a stream says which of its copies are current, so every server's list counts.
# custom:
#   codes: [shards.unknown]
# related_resources:
#   - ref: https://docs.nats.io/running-a-nats-service/nats_admin/monitoring
defer contains r if {
	input.target.goes_down == true
	input.operation.type != "scale-in"
	pod := min({name | some name, _ in data.facts.pods; data.facts.raw.http[name].partial == true})
	r := {"code": "shards.unknown", "message": sprintf("%s does not list all the streams that it counts", [pod])}
}

# The server may have streams. It runs JetStream, or the meta group lists it. Neither is true of a pod that has never started.
may_have_streams if data.facts.raw.http[input.operation.pod].disabled == false

may_have_streams if input.target.shards.count > 0

# METADATA
# title: A silent server stays while JetStream's majority may need it
# description: Its pod is Ready, so it may well vote. That is so with two servers.
# custom:
#   codes: [quorum.unknown]
# related_resources:
#   - ref: https://docs.nats.io/running-a-nats-service/configuration/clustering/jetstream_clustering
defer contains r if {
	input.target.goes_down == true
	input.target.member.unknown.healthy
	some server in data.facts.raw.http
	server.jetstream == true
	votes := count({pod | some pod, member in data.facts.members; member.caught_up == true})
	votes == floor(count(data.facts.pods) / 2)
	r := {"code": "quorum.unknown", "message": sprintf("%s does not answer, and the others have no majority without it", [input.operation.pod])}
}
