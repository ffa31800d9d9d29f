# The suites of make bench. docs/reference/performance.md has their results.

# The default sizes are meant to end within ten minutes. FULL=1 takes those of docs/reference/performance.md.
FULL       ?=
size = $(if $(FULL),$(2),$(1))
PODS       ?= $(call size,100,1000)
ROUNDS     ?= $(call size,1,3)
ZONE_PODS  ?= $(call size,9,60)
FLEET_PODS ?= $(call size,300,10000)
FLEET_SETS ?= $(call size,30,1000)
UPGRADE_NODES ?= $(call size,6,30)
UPGRADE_APPS  ?= $(call size,12,100)
WAYS       ?= $(if $(FULL),,pdb-node$(comma)label-node$(comma)maintain)
FLEETS     ?= $(call size,ready,)
BENCH      ?= .
BENCHFLAGS ?=

bench.:
	$(call check_suite,bench,)
bench.%:
	$(call check_suite,bench,$*)

# The ACM beside a plain gRPC call and the stock OPA server, on the same policy and facts: one table.
bench.acm: modules
	$(call say,decisions a second)
	@$(OFFLINE) go run ./test/bench/cmd/decisions
	@GOGC=200 $(OFFLINE) go test -run '^$$' -bench Batch -benchtime 3s ./acm/internal/policies/engine | awk -F '[ \t=-]+' ' \
		/wanted\/s/ { printf "| evaluation alone in batches, %d checks | at least %d a second | %d | %s |\n", \
			$$2, $$(NF-1), $$(NF-3), ($$(NF-3) >= $$(NF-1) ? "yes" : "**no**"); next } \
		!/^(goos|goarch|pkg|cpu|PASS|ok)/'

# How long one policy evaluation takes at 10, 1,000 and 10,000 pods (BENCH=regexp).
bench.evaluation: modules
	$(call say,benchmarks of the evaluation)
	@$(OFFLINE) go test -run '^$$' -bench '$(BENCH)' -benchmem ./acm/internal/policies/engine/...

# The largest size of each sharded bundle within the ACM's shipped memory, the cost of a request there, and what a changed fact costs.
bench.facts: modules
	$(call say,databases of production size)
	@.ci/install rabbitmq nats redis
	@GOMEMLIMIT=750MiB GOGC=200 $(OFFLINE) go test -C acm/internal/serving/sizes -tags systems -count=1 -timeout 30m -run '^Test(Sizes|Real|.*Like)' $(TESTFLAGS)
	$(call say,benchmarks of the fact store)
	@$(OFFLINE) go test -run '^$$' -bench '$(BENCH)' -benchmem ./acm/internal/model/facts/...

# Labeled StatefulSet and LiStatefulSet beside StatefulSet, OpenKruise and a bare loop: time, requests, CPU, memory (FULL=1: PODS=1000 ROUNDS=3; BENCHFLAGS='--peers=statefulset,labeled --jobs=roll').
bench.rollout: controlplane
	$(call say,$(ROUNDS) rounds with $(PODS) pods)
	@.ci/modules $(PINNED)/kruise
	@$(OFFLINE) go run ./test/bench/cmd/rollout --pods='$(PODS)' --zone-pods='$(ZONE_PODS)' --rounds='$(ROUNDS)' $(BENCHFLAGS)

# Drain every node of a pool, with PDBs alone and with Assent: time, and applications left short (FULL=1: UPGRADE_NODES=30 UPGRADE_APPS=100 ROUNDS=3 WAYS=pdb-node,pdb-zone,label-node,label-zone,recommended,maintain FLEETS=ready,lagging,zonal,local).
bench.upgrade: controlplane
	$(call say,upgrading $(UPGRADE_NODES) nodes with $(UPGRADE_APPS) applications)
	@$(OFFLINE) go run ./test/bench/cmd/upgrade --nodes='$(UPGRADE_NODES)' --applications='$(UPGRADE_APPS)' --rounds='$(ROUNDS)' --ways='$(WAYS)' --fleets='$(FLEETS)' $(BENCHFLAGS)

# Labeled sets at rest, each with a Policy, and what they cost the deletion of another pod (FULL=1: ROUNDS=3 BENCHFLAGS='--sets=1000 --beside=200').
bench.labeled: controlplane
	$(call say,labeled sets at rest)
	@$(OFFLINE) go run ./test/bench/cmd/labeled --sets=$(call size,50,1000) --beside=$(call size,20,200) --rounds='$(ROUNDS)' $(BENCHFLAGS)

# One large set, and many sets of 10 pods: time, writes, CPU, memory (FULL=1: FLEET_PODS=10000 FLEET_SETS=1000).
bench.fleet: controlplane
	$(call say,building and starting the fleets: each row comes when its job is done)
	@$(OFFLINE) go run ./test/bench/cmd/fleet --pods='$(FLEET_PODS)' --sets='$(FLEET_SETS)' $(BENCHFLAGS)

# From SIGKILL of the operator's leader to the next approved step, with two operators (FULL=1: ROUNDS=3).
bench.failover: controlplane
	$(call say,$(ROUNDS) failovers)
	@$(OFFLINE) go run ./test/bench/cmd/failover --rounds='$(ROUNDS)'

# What one changed pod costs the controllers at 10 to 10,000 pods, and the planners' CPU for a pool upgrade at two sizes.
bench.planning: modules
	$(call say,one changed pod in sets of four sizes)
	@$(OFFLINE) go test -run '^$$' -bench OnePod -benchmem ./operator/chain
	$(call say,planning an upgrade of 8 nodes with 3 sets ten times over and of 80 nodes with 30 sets once)
	@mkdir -p $(SCRATCH); for times in 1 10; do \
		$(OFFLINE) go test -run '^$$' -bench "Pool/times=$$times$$" -benchtime $$((10 / times))x -o $(SCRATCH)/pool.test -cpuprofile $(SCRATCH)/pool.cpu ./test/simulation > $(SCRATCH)/pool.log || { cat $(SCRATCH)/pool.log; exit 1; }; \
		go tool pprof -top -nodefraction=0 -focus 'operator/internal/(plan|model|diagnose)/' $(SCRATCH)/pool.cpu 2>&1 | sed -n "s/^Showing nodes accounting for \([^,]*\),.*/times=$$times: \1 in planners/p"; done
