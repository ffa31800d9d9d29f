# Everything a developer or a build machine runs. Only Go, git and make have to be there: tools and Kubernetes itself are downloaded
# or built from Go modules, and cached; and the upper tiers of tests install what else they run, or say what is missing.

SHELL := /usr/bin/env bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
MAKEFLAGS += --no-print-directory --no-builtin-rules
.NOTPARALLEL:

# Tools are pinned in modules of their own; `go tool` builds each once and caches it.
TOOL     := go tool -modfile=$(CURDIR)/test/tools/go.mod
BUF      := go tool -modfile=$(CURDIR)/test/tools/buf/go.mod buf
GOLANGCI := go tool -modfile=$(CURDIR)/test/tools/golangci/go.mod golangci-lint
OPA      := $(TOOL) opa
ACTIONLINT := go tool -modfile=$(CURDIR)/test/tools/actionlint/go.mod actionlint
# Tests and benchmarks run in a network that has only loopback. What they download, they must name as a prerequisite.
OFFLINE  := go run ./test/cmd/offline
# go test, but it knows the tiers and fails a test that hangs.
GOTEST   := $(OFFLINE) go run ./test/cmd/gotest
PINNED   := test/controlplane/binaries
comma    := ,
SCRATCH  := $(CURDIR)/.tmp

# Tests are compiled as the images are. So Go's build cache holds each package once, for both and for every clone.
# Only the race detector needs cgo.
export GOFLAGS := $(filter-out -trimpath,$(shell go env GOFLAGS)) -trimpath
export CGO_ENABLED = $(if $(filter -race,$(TESTFLAGS)),1,0)
test-race race soak: export CGO_ENABLED = 1

# Compilers, tests and Kubernetes all make much garbage. Collecting it less often, as config/ does, saves time. Benchmarks keep Go's default.
demo tour test verify e2e soak-teams: export GOGC ?= 400
test-%: export GOGC ?= 400

# What a caller may set: make test-unit TESTFLAGS='-race -run TestHardCap', make simulate SEED=17.
TESTFLAGS ?=
SEEDS     ?= 200
SEED      ?=
FIRST_SEED ?= 1
FUZZTIME  ?= 30s
SOAK      ?= 5m
TEAMS_SOAK ?= 10m
CHAOS     ?= 30m
CUTS      ?= 20
KEEP      ?=
BENCH     ?= .
# The default sizes are meant to end within ten minutes. FULL=1 takes those of docs/performance.md.
FULL      ?=
size = $(if $(FULL),$(2),$(1))
PODS      ?= $(call size,100,1000)
ROUNDS    ?= $(call size,1,3)
FLEET_PODS ?= $(call size,300,10000)
FLEET_SETS ?= $(call size,30,1000)
UPGRADE_NODES ?= $(call size,6,30)
UPGRADE_APPS ?= $(call size,12,100)
WAYS      ?= $(if $(FULL),,pdb-node$(comma)label-node$(comma)maintain)
FLEETS    ?= $(call size,ready,)
BENCHFLAGS ?=
REPOSITORY ?= assent
VERSION   ?= 0.0.0
TAG       ?= $(or $(GIVEN_VERSION),dev)
ARCHITECTURES ?=
CLUSTER   ?=
INSTALL   ?= kustomize
PUSH      ?=
APP       ?= all
SYSTEMS   ?=
ONLY      ?=
CHARTS    ?=
PACKAGES  ?=
# Least part of the Rego lines, in per cent, that the policy tests must reach.
POLICY_COVERAGE ?= 95

POLICY_TREES := policies $(sort $(dir $(wildcard bundles/*/.manifest)))

# go test begins packages in this order, and a slow one that began last would run alone. Many mostly wait: hence one more than cores.
SLOWEST      := ./test/install ./operator/chain ./test/e2e ./test/simulation ./acm/internal/cli ./operator ./test/controlplane
slowest_first = $(if $(1),$(filter $(1),$(SLOWEST)) $(1),$(SLOWEST) ./...)
SIDE_BY_SIDE := -p $$(($$(nproc) + 1))

# What test-all runs: the tiers, and every long target that a document cites as proof.
ALL = test verify test-integration test-systems e2e test-label-alone test-untidy test-faults race soak soak-teams test-limits fuzz mutate simulate test-twins test-neighbors test-operators $(call unless_off,chaos test-power-cuts test-maintain test-cloudnative-pg) test-seeds test-released test-release test-oldest test-next \
	demo tour bench-acm bench-rest bench-evaluation bench-facts bench-planning bench-rollout bench-upgrade bench-labeled bench-fleet bench-failover $(if $(CHARTS),try-charts)
# REAL_NODES=off is for a machine without cgroups v1.
unless_off = $(if $(filter off,$(REAL_NODES)),,$(1))

say = @printf '\n== %s\n' '$(1)'

# Without a VERSION, Go names a program after its commit.
GIVEN_VERSION = $(filter-out 0.0.0,$(VERSION))
stamp = -X assent.dev/assent/proto/telemetry/buildinfo.release=$(1)

# $(call for_linux,FOLDER,ARCHITECTURES,VERSION,PACKAGES) builds into FOLDER/linux-ARCHITECTURE. The instruction sets are
# Go's defaults, named so that the caller's settings do not make programs that some nodes cannot run.
for_linux = for architecture in $(2); do echo "building $(1)/linux-$$architecture"; \
	CGO_ENABLED=0 GOOS=linux GOARCH=$$architecture GOAMD64=v1 GOARM64=v8.0 \
	go build -trimpath -ldflags='-w $(call stamp,$(3))' -o $(1)/linux-$$architecture/ $(4); done
# $(call demo,PACKAGES) builds the demo with these, and runs it. On a fresh machine most of its time is the compiler's.
# So it compiles no other database's client and no loader of Go plugins, optimizes nothing, and collects garbage late.
demo = GOGC=off GOMEMLIMIT=1536MiB go build -tags etcdonly,kustomize_disable_go_plugin_support -gcflags='all=-N -l -dwarf=false' -ldflags=-w -o bin/demo/ ./test/e2e/cmd/demo $(1) && \
	exec bin/demo/demo
PACK     = go run -C config/release/images . --repository='$(REPOSITORY)' --tag='$(TAG)' $(if $(PUSH),--push)
PACKAGING = go run ./config/release/packaging --version='$(VERSION)' --repository='$(REPOSITORY)' --tag='$(TAG)'

##@ Start here

.PHONY: help
help: ## Show these targets
	@awk 'BEGIN {FS = ":.*## "} /^##@ / {printf "\n%s\n", substr($$0, 5)} /^[a-z0-9-]+:.*## / {printf "  %-18s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

.PHONY: demo
demo: ## A real etcd as a labeled StatefulSet, then as a LiStatefulSet: updates, a drain, outages (KEEP=1: leave it running; CLUSTER=current: on your cluster)
ifeq ($(CLUSTER),)
	$(call say,running the demo on a local Kubernetes with three real etcd members)
	@$(call demo,./operator) $(if $(KEEP),--keep)
else ifeq ($(CLUSTER),current)
	$(call say,running the demo on the cluster of the current kubeconfig)
	@$(call demo) --cluster=current --repository='$(REPOSITORY)' --tag='$(TAG)' $(if $(KEEP),--keep)
else
	$(error CLUSTER=$(CLUSTER): write CLUSTER=current for the cluster of your kubeconfig, or leave it out for a local one)
endif

.PHONY: tour
tour: controlplane ## Time the first five minutes, step by step, on a local Kubernetes; INSTALL=helm: by Helm
	$(call say,the first five minutes)
	@$(OFFLINE) go run ./test/e2e/cmd/tour --install='$(INSTALL)'

.PHONY: build
build: ## Build the operator, the ACM and the kubectl plugin into bin/
	$(call say,building bin/operator and bin/acm and bin/kubectl-assent)
	@CGO_ENABLED=0 go build -trimpath -ldflags='$(call stamp,$(GIVEN_VERSION))' -o bin/ ./operator ./acm ./operator/cmd/kubectl-assent
	@ln -sf kubectl-assent bin/kubectl_complete-assent

.PHONY: images
images: ## Pack both binaries as container images, without a container engine (REPOSITORY=registry.example.com/assent TAG=1.0 PUSH=1: send them there; ARCHITECTURES='amd64 arm64')
	$(call say,images of the operator and the ACM)
	@rm -rf bin/linux-*
	@$(call for_linux,bin,$(or $(ARCHITECTURES),$$(go env GOARCH)),$(GIVEN_VERSION),./operator ./acm)
	@$(PACK) --dir='$(CURDIR)/bin' --version='$(GIVEN_VERSION)' operator acm

.PHONY: packages
packages: ## Write install.yaml, the Helm chart and the OLM bundle into bin/packages, from config/ (VERSION=1.2.3 REPOSITORY=registry.example.com/assent)
	$(call say,the manifests and the Helm chart and the OLM bundle)
	@rm -rf bin/packages
	@$(PACKAGING) --out=bin/packages

# The bytes must not depend on the caller's flags, or on whether the source lies in a git repository.
.PHONY: release
release: export GOFLAGS = -buildvcs=false
release: ## Write binaries, images, packages, a bill of materials and checksums into bin/release (VERSION=1.2.3 REPOSITORY=registry.example.com/assent PUSH=1)
	$(call say,release $(VERSION))
	@[[ '$(VERSION)' =~ ^[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?$$ ]] || { echo 'VERSION=$(VERSION): write it as 1.2.3 or 1.2.3-rc.1' >&2; exit 1; }
	@rm -rf bin/release
	@$(PACKAGING) --out=bin/release
	@cp LICENSE bin/release/
	@$(call for_linux,bin/release,$(or $(ARCHITECTURES),amd64 arm64),$(VERSION),./operator ./acm ./operator/cmd/kubectl-assent)
	@$(PACK) --dir='$(CURDIR)/bin/release' --version='$(VERSION)' --release operator acm

##@ Test

.PHONY: test
test: kubernetes-version test-rego ## The quick tier, without root or system packages; it runs only what a change touches: unit and property tests, the simulator, Rego, controllers, a labeled etcd
	$(call say,Go tests)
	@$(GOTEST) $(call slowest_first) -- $(SIDE_BY_SIDE) -timeout 20m $(TESTFLAGS)
	@$(OFFLINE) go test -C config/release/images -vet=off -count=1 -timeout 2m ./...

.PHONY: test-integration
test-integration: $(call unless_off,test-nodes) test-tagged test-race ## Installation, packages, the console, upgrades from released commits, real nodes (as root), and the race detector

.PHONY: test-systems
test-systems: test-servers test-scenario ## Real databases: their answers against the recordings, their agents, and a short scenario under load (APP as for e2e)

.PHONY: test-all
test-all: ## The three tiers, and every long target and benchmark that the documents cite: hours (CHARTS=folder adds try-charts; FULL=1: benchmarks at full size; REAL_NODES=off)
	@failed=; for target in $(ALL); do $(MAKE) --keep-going $$target || failed+=" $$target"; done; \
		[[ -z $$failed ]] || { echo "FAILED:$$failed" >&2; exit 1; }

##@ Parts of the tiers, and long targets

.PHONY: test-servers
test-servers: controlplane ## A system's collector and agents on its real servers (APP as for e2e)
	$(call say,real servers: $(APP))
	@.ci/systems servers '$(APP)' $(TESTFLAGS)

.PHONY: test-scenario
test-scenario: controlplane ## The whole product on a system's real servers: an update, a drain and a lost node under load (APP as for e2e)
	$(call say,a short scenario: $(APP))
	@.ci/systems short '$(APP)' $(TESTFLAGS)

.PHONY: test-nodes
test-nodes: node-tools controlplane ## Assent's own images on three real nodes, with etcd under write load and a table at the end (needs root)
	$(call say,real nodes)
	@$(GOTEST) -tier integration ./test/realnode -- -v -timeout 30m $(TESTFLAGS)

.PHONY: chaos
chaos: node-tools controlplane ## A labeled etcd on real nodes meets power cuts, partitions and kills beside drains, rollouts and scaling (needs root; CHAOS=30m FIRST_SEED=1)
	$(call say,chaos on real nodes for $(CHAOS))
	@$(OFFLINE) go test -tags integration -count=1 -v -timeout 0 ./test/realnode $(TESTFLAGS) -chaos='$(CHAOS)' -chaos-seed='$(FIRST_SEED)'

.PHONY: test-power-cuts
test-power-cuts: node-tools controlplane ## Cut the power of the operator's node again and again: no eviction of a labeled etcd may pass (needs root; CUTS=20)
	$(call say,$(CUTS) power cuts on real nodes)
	@$(OFFLINE) go test -tags integration -count=1 -v -timeout 0 ./test/realnode $(TESTFLAGS) -power-cuts='$(CUTS)'

.PHONY: test-maintain
test-maintain: node-tools controlplane ## kubectl assent maintain reboots three real nodes under two databases and is killed once; then a drainer that forces meets a closed window (needs root)
	$(call say,an upgrade of real nodes)
	@$(OFFLINE) go test -tags integration -count=1 -v -timeout 30m ./test/realnode $(TESTFLAGS) -maintain

.PHONY: test-cloudnative-pg
test-cloudnative-pg: node-tools servers controlplane ## CloudNativePG runs a guarded Cluster and its twin on real nodes: rollout, switchover, hibernation, drains and a scale-in (needs root; it builds the operator first)
	$(call say,CloudNativePG on real nodes)
	@.ci/modules $(PINNED)/cloudnative-pg
	@$(OFFLINE) go test -tags integration -count=1 -v -timeout 60m ./test/realnode $(TESTFLAGS) -cloudnative-pg

.PHONY: test-tagged
test-tagged: integration-tools released-modules controlplane ## The other tests with the build tag integration (PACKAGES=./test/install: only these)
	$(call say,integration tests)
	@$(GOTEST) -tier integration $(call slowest_first,$(PACKAGES)) -- -skip '^TestRealNodes$$' $(SIDE_BY_SIDE) -timeout 60m $(TESTFLAGS)

.PHONY: test-race
test-race: integration-tools controlplane ## The quick tests of the operator and the ACM under the race detector, but for the two slowest packages (PACKAGES as above)
	$(call say,the operator and the ACM under the race detector)
	@$(GOTEST) $(or $(PACKAGES),$$(.ci/packages race)) -- -race -p 2 -timeout 30m $(TESTFLAGS)

.PHONY: test-unit
test-unit: modules ## Unit and property tests, and the simulator: no API server
	$(call say,unit and property tests)
	@$(GOTEST) $$(.ci/packages unit) -- $(SIDE_BY_SIDE) -timeout 20m $(TESTFLAGS)

.PHONY: test-seeds
test-seeds: export RAPID_SEED = 0
test-seeds: export RAPID_CHECKS ?= 1000
test-seeds: modules ## The property tests and the simulator on new seeds; a failure prints its seed
	$(call say,property tests on new cases)
	@$(OFFLINE) go test -vet=off -count=1 -timeout 120m $(TESTFLAGS) $$(git grep -l 'property\.Check(' -- '*_test.go' | xargs dirname | sort -u | sed 's|^|./|')
	@$(MAKE) simulate FIRST_SEED=$$(date +%s)

.PHONY: race
race: servers controlplane ## The operator's chain and controllers, and all of the ACM with the real databases, under the race detector
	$(call say,the chain and the whole ACM under the race detector)
	@$(OFFLINE) go test -race -tags integration -count=1 -p 2 -timeout 60m ./operator/chain ./operator/internal/controller/...
	@$(OFFLINE) go test -race -tags integration,systems -count=1 -p 1 -timeout 30m ./acm/...

.PHONY: fuzz
fuzz: modules ## Feed odd requests, bundles, manifests, facts and reasons to the ACM (FUZZTIME=30s for each)
	$(call say,fuzzing: $(FUZZTIME) for each target)
	@$(OFFLINE) .ci/fuzz '$(FUZZTIME)'

.PHONY: soak
soak: modules ## 50 applications, reloads every second and failing collectors under the race detector: memory and goroutines stay flat (SOAK=5m)
	$(call say,soaking the ACM for $(SOAK))
	@ASSENT_SOAK='$(SOAK)' $(OFFLINE) go test -race -tags integration -count=1 -v -timeout 120m -run Flat ./acm/internal/serving/endtoend

.PHONY: soak-teams
soak-teams: controlplane ## One team sends bad input of every kind while another rolls and drains: no restart, bounded memory, no slowdown (TEAMS_SOAK=10m)
	$(call say,two teams for $(TEAMS_SOAK))
	@$(OFFLINE) go test -tags soak -count=1 -v -timeout 0 -run '^TestTeams$$' ./test/install $(TESTFLAGS) -soak='$(TEAMS_SOAK)'

.PHONY: test-limits
test-limits: controlplane ## Each limit of docs/reference/limits.md at its value and just past it, under a cap on memory and time: a line for each
	$(call say,the limits)
	@$(OFFLINE) go test -tags limits -count=1 -v -timeout 60m $(TESTFLAGS) ./test/limits

.PHONY: test-rego
test-rego: ## The Rego tests of the library and of every bundle, with coverage
	$(call say,policy tests: $(POLICY_TREES))
	@mkdir -p $(SCRATCH)
	@$(OPA) test $(POLICY_TREES) --timeout 1m --fail-on-empty --coverage --coverage-runs= --threshold $(POLICY_COVERAGE) > $(SCRATCH)/policy-coverage.json || \
		{ $(OPA) test $(POLICY_TREES) --timeout 1m; echo 'policy coverage is below $(POLICY_COVERAGE) %: see $(SCRATCH)/policy-coverage.json'; exit 1; }
	@$(OPA) eval --format raw --input $(SCRATCH)/policy-coverage.json 'sprintf("policy coverage: %.1f %% of the lines", [input.coverage])'

.PHONY: test-policy
test-policy: test-rego ## The same, and whether the tests notice ten changes of each policy
	@go run ./test/mutation -sample 10 $(POLICY_TREES)

.PHONY: mutate
mutate: ## Change every condition of the policies in turn: some Rego test must fail (ONLY=policies/checks/budget: one file)
	$(call say,changing the policies)
	@go run ./test/mutation -only '$(ONLY)' $(POLICY_TREES)

.PHONY: test-controllers
test-controllers: controlplane ## Controllers, collectors, node agent, CRD rules and manifests on the real API server
	$(call say,tests on the real API server)
	@$(GOTEST) $$(.ci/packages apiserver) -- -p 2 -timeout 20m $(TESTFLAGS)

.PHONY: test-oldest test-next
test-oldest: export ASSENT_KUBERNETES = oldest
test-next: export ASSENT_KUBERNETES = next
test-oldest: ## The demo and every operation of a real etcd on the oldest Kubernetes that the operator starts on (not part of test: it builds that first)
test-next: ## The same on a Kubernetes that is newer than the operator's libraries (building it takes Go 1.27)
test-oldest test-next: controlplane
	$(call say,tests on the $(ASSENT_KUBERNETES) Kubernetes)
	@ASSENT_APP=etcd $(OFFLINE) go test -tags integration,systems -count=1 -timeout 30m -run 'TheMainJob|Labeled|^TestWholeLife' $(TESTFLAGS) ./test/e2e
	@$(OFFLINE) go test -tags integration -count=1 -timeout 30m -run '^(TestModel|TestALabelGuardsAStatefulSet|TestLabeledStories)$$' $(TESTFLAGS) ./test/simulation/kubernetes ./test/install

.PHONY: test-released
test-released: released-modules controlplane ## Upgrades from all released commits, and each released binary with today's other one on a real etcd
	$(call say,the released binaries with those of today)
	@$(OFFLINE) go test -tags integration,released -parallel 2 -count=1 -timeout 45m -run '^TestReleased' $(TESTFLAGS) ./test/e2e

.PHONY: test-release
test-release: controlplane ## go install in both ways with the main job, and make release twice (not part of test: it compiles everything for two architectures)
	$(call say,programs from go install)
	@go test -tags release -count=1 -timeout 60m $(TESTFLAGS) ./test/release
	$(call say,the same release twice)
	@go test -C config/release/images -tags release -count=1 -timeout 60m $(TESTFLAGS) .

.PHONY: try-charts
try-charts: node-tools controlplane ## Roll and drain the rendered Helm charts in a folder, plain and labeled, with their own scripts on real nodes (needs root; CHARTS=folder)
	$(call say,the charts in $(CHARTS))
	@$(OFFLINE) go test -tags integration -count=1 -v -timeout 0 -parallel 4 ./test/realnode $(TESTFLAGS) -charts='$(abspath $(CHARTS))'
	@ASSENT_CHARTS='$(abspath $(CHARTS))' $(OFFLINE) go test -tags charts -count=1 -v -run '^TestRenderedCharts' ./test/install

.PHONY: test-config
test-config: integration-tools controlplane ## Only the manifests: kustomize, CRD rules, and what the granted roles allow
	$(call say,manifests on the real API server)
	@$(OFFLINE) go test -tags integration -count=1 -timeout 60m $(TESTFLAGS) ./test/install/... ./config/release/packaging/...

.PHONY: test-e2e
test-e2e: servers released-modules controlplane ## The demo's scenarios and a short scenario of each real system: real Kubernetes, operator and ACM under their own accounts
	$(call say,end-to-end tests)
	@$(OFFLINE) go test -tags integration,systems -parallel 2 -count=1 -timeout 60m -skip 'WholeLife|^TestReleased|^TestLabelAlone|^TestUntidy|UnderFaults' $(TESTFLAGS) ./test/e2e

.PHONY: e2e
e2e: test-servers ## One real system through its whole scenario under load, told as it happens, with a table at the end (APP=consul, nats, prometheus, vault, etcd, galera, kafka, mongodb, mysql, mysql-replication, opensearch, patroni, postgresql, rabbitmq, redis, redis-cluster, redis-replication, zookeeper or all)
	$(call say,end to end: $(APP))
	@.ci/systems whole '$(APP)' $(TESTFLAGS)

.PHONY: test-label-alone
test-label-alone: servers controlplane ## Each database as a plain StatefulSet with a password gets only the label, and is rolled and drained under load (SYSTEMS='etcd redis': only these)
	$(call say,the label alone: $(or $(SYSTEMS),all systems))
	@ASSENT_APP='$(SYSTEMS)' $(GOTEST) -tier systems ./test/e2e -- -v -timeout 120m -run '^TestLabelAlone$$' $(TESTFLAGS)

.PHONY: test-untidy
test-untidy: servers controlplane ## Real databases with one pod, two pods, a hung member, and a new password, port or CA; recordings for the other cases (SYSTEMS as above)
	$(call say,untidy sets: $(or $(SYSTEMS),all systems))
	@$(OFFLINE) go test -vet=off -v -run '^TestUntidySets$$' ./bundles
	@ASSENT_APP='$(SYSTEMS)' $(GOTEST) -tier systems ./test/e2e -- -v -timeout 60m -run '^TestUntidy' $(TESTFLAGS)

.PHONY: test-faults
test-faults: servers controlplane ## Each call of a built-in action is refused, is late, and is the ACM's last, on real servers under load (SYSTEMS as above)
	$(call say,actions under faults: $(or $(SYSTEMS),all systems))
	@ASSENT_APP='$(SYSTEMS)' $(GOTEST) -tier systems ./test/e2e -- -v -timeout 60m -run '^TestActionsUnderFaults$$' $(TESTFLAGS)

.PHONY: test-stuck
test-stuck: controlplane ## Stuck situations, each ended by the first command that kubectl assent why offers: a line for each
	@mkdir -p $(SCRATCH)
	@$(OFFLINE) go test -tags integration -count=1 -v -parallel 4 -run '^TestKubectlAssent$$/^stuck$$' ./test/install > $(SCRATCH)/stuck.log || { cat $(SCRATCH)/stuck.log; exit 1; }
	@printf '| situation | lines | first command |\n|---|---|---|\n'; sed -n 's/.*_test.go:[0-9]*: |/|/p' $(SCRATCH)/stuck.log | sort

.PHONY: test-twins
test-twins: controlplane ## The same seeded histories for a plain StatefulSet and a labeled one, on the real controllers (SEEDS=200 FIRST_SEED=1)
	$(call say,twins: $(SEEDS) histories)
	@ASSENT_HISTORIES='$(SEEDS)' ASSENT_FIRST_SEED='$(FIRST_SEED)' $(OFFLINE) go test -tags integration -count=1 -v -timeout 120m \
		-run '^TestLabeledStories$$/^twins$$' $(TESTFLAGS) ./test/install

.PHONY: test-neighbors
test-neighbors: integration-tools controlplane ## Karpenter, cluster-autoscaler and the descheduler empty nodes; Helm and Argo CD meet a held scale-in (it builds them first)
	$(call say,real neighbors)
	@.ci/modules $(PINNED)/neighbors $(PINNED)/gitops
	@$(OFFLINE) go test -tags neighbors -count=1 -v -timeout 60m -run '^TestNeighbors' $(TESTFLAGS) ./test/install

.PHONY: test-operators
test-operators: servers controlplane ## RabbitMQ's and Zalando's operators roll real servers that a Policy guards (it builds them first)
	$(call say,real operators)
	@.ci/modules $(PINNED)/rabbitmq $(PINNED)/zalando
	@$(OFFLINE) go test -tags operators -count=1 -v -timeout 60m $(TESTFLAGS) ./test/operators

.PHONY: simulate
simulate: modules ## Random faults, stale reads and answers against the whole chain in memory (SEEDS=1000, or SEED=17 for one)
	$(call say,simulated world: $(if $(SEED),seed $(SEED),$(SEEDS) seeds))
	@ASSENT_MISFORTUNES=all ASSENT_FIRST_SEED='$(FIRST_SEED)' ASSENT_SEEDS='$(SEEDS)' ASSENT_SEED='$(SEED)' $(OFFLINE) go test -tags integration -count=1 -timeout 180m $(TESTFLAGS) ./test/simulation/...

.PHONY: bench-acm
bench-acm: modules ## The ACM beside a plain gRPC call and the stock OPA server, on the same policy and facts: one table
	$(call say,decisions a second)
	@$(OFFLINE) go run ./test/bench/cmd/decisions
	@GOGC=200 $(OFFLINE) go test -run '^$$' -bench Batch -benchtime 3s ./acm/internal/policies/engine | awk -F '[ \t=-]+' ' \
		/wanted\/s/ { printf "| evaluation alone in batches, %d checks | at least %d a second | %d | %s |\n", \
			$$2, $$(NF-1), $$(NF-3), ($$(NF-3) >= $$(NF-1) ? "yes" : "**no**"); next } \
		!/^(goos|goarch|pkg|cpu|PASS|ok)/'

.PHONY: bench-rest
bench-rest: released-modules controlplane ## Writes to the API server a minute with applications at rest: the released ACM and today's (FULL=1: 1,000 of them)
	$(call say,writes of the ACM at rest)
	@$(OFFLINE) go run ./test/bench/cmd/rest --applications=$(call size,100,1000)

.PHONY: bench-evaluation
bench-evaluation: modules ## How long one policy evaluation takes at 10, 1,000 and 10,000 pods (BENCH=regexp)
	$(call say,benchmarks of the evaluation)
	@$(OFFLINE) go test -run '^$$' -bench '$(BENCH)' -benchmem ./acm/internal/policies/engine/...

.PHONY: bench-facts
bench-facts: modules ## What a changed fact costs
	$(call say,benchmarks of the fact store)
	@$(OFFLINE) go test -run '^$$' -bench '$(BENCH)' -benchmem ./acm/internal/model/facts/...

.PHONY: bench-rollout
bench-rollout: controlplane ## Labeled StatefulSet and LiStatefulSet beside StatefulSet, OpenKruise and a bare loop: time, requests, CPU, memory (FULL=1: PODS=1000 ROUNDS=3; BENCHFLAGS='--peers=statefulset,labeled --jobs=roll')
	$(call say,$(ROUNDS) rounds with $(PODS) pods)
	@.ci/modules $(PINNED)/kruise
	@$(OFFLINE) go run ./test/bench/cmd/rollout --pods='$(PODS)' --rounds='$(ROUNDS)' $(BENCHFLAGS)

.PHONY: bench-upgrade
bench-upgrade: controlplane ## Drain every node of a pool, with PDBs alone and with Assent: time, and applications left short (FULL=1: UPGRADE_NODES=30 UPGRADE_APPS=100 ROUNDS=3 WAYS=pdb-node,pdb-zone,label-node,label-zone,recommended,maintain FLEETS=ready,lagging,zonal,local)
	$(call say,upgrading $(UPGRADE_NODES) nodes with $(UPGRADE_APPS) applications)
	@$(OFFLINE) go run ./test/bench/cmd/upgrade --nodes='$(UPGRADE_NODES)' --applications='$(UPGRADE_APPS)' --rounds='$(ROUNDS)' --ways='$(WAYS)' --fleets='$(FLEETS)' $(BENCHFLAGS)

.PHONY: bench-labeled
bench-labeled: controlplane ## Labeled sets at rest, each with a Policy, and what they cost the deletion of another pod (FULL=1: ROUNDS=3 BENCHFLAGS='--sets=1000 --beside=200')
	$(call say,labeled sets at rest)
	@$(OFFLINE) go run ./test/bench/cmd/labeled --sets=$(call size,50,1000) --beside=$(call size,20,200) --rounds='$(ROUNDS)' $(BENCHFLAGS)

.PHONY: bench-fleet
bench-fleet: controlplane ## One large set, and many sets of 10 pods: time, writes, CPU, memory (FULL=1: FLEET_PODS=10000 FLEET_SETS=1000)
	$(call say,building and starting the fleets: each row comes when its job is done)
	@$(OFFLINE) go run ./test/bench/cmd/fleet --pods='$(FLEET_PODS)' --sets='$(FLEET_SETS)' $(BENCHFLAGS)

.PHONY: bench-failover
bench-failover: controlplane ## From SIGKILL of the operator's leader to the next approved step, with two operators (FULL=1: ROUNDS=3)
	$(call say,$(ROUNDS) failovers)
	@$(OFFLINE) go run ./test/bench/cmd/failover --rounds='$(ROUNDS)'

.PHONY: bench-planning
bench-planning: modules ## What one changed pod costs the controllers at 10 to 10,000 pods, and the planners' CPU for a pool upgrade at two sizes
	$(call say,one changed pod in sets of four sizes)
	@$(OFFLINE) go test -run '^$$' -bench OnePod -benchmem ./operator/chain
	$(call say,planning an upgrade of 8 nodes with 3 sets ten times over and of 80 nodes with 30 sets once)
	@mkdir -p $(SCRATCH); for times in 1 10; do \
		$(OFFLINE) go test -run '^$$' -bench "Pool/times=$$times$$" -benchtime $$((10 / times))x -o $(SCRATCH)/pool.test -cpuprofile $(SCRATCH)/pool.cpu ./test/simulation > $(SCRATCH)/pool.log || { cat $(SCRATCH)/pool.log; exit 1; }; \
		go tool pprof -top -nodefraction=0 -focus 'operator/internal/plan/' $(SCRATCH)/pool.cpu 2>&1 | sed -n "s/^Showing nodes accounting for \([^,]*\),.*/times=$$times: \1 in planners/p"; done

##@ Check

.PHONY: verify
verify: generate lint policy-check clean-tree ## What a change must pass: generated files current, lint, strict policy check, clean tree

.PHONY: generate
generate: generate-proto generate-api generate-shipped generate-reference ## Write all generated files: protocol, deep copies, CRDs, roles, the tested bundles, the reference

.PHONY: generate-proto
generate-proto: ## Lint the protocol and write its Go code
	$(call say,generating the protocol)
	@cd proto && $(BUF) lint && $(BUF) generate

.PHONY: generate-api
generate-api: ## Write deep copies, CRDs and the two roles from the Go types and markers
	$(call say,generating deep copies plus CRDs plus roles)
	@$(TOOL) controller-gen object paths=./operator/api/...
	@$(TOOL) controller-gen crd paths=./operator/api/... output:crd:dir=config/crd/bases
	@go run ./config/crd/narrow config/crd/bases/*.yaml
	@$(TOOL) controller-gen rbac:roleName=assent-operator paths=./operator/... output:rbac:dir=config/rbac/operator
	@$(TOOL) controller-gen rbac:roleName=assent-acm paths=./acm/... output:rbac:dir=config/rbac/acm

.PHONY: generate-reference
generate-reference: ## Write docs/reference from the CRDs, help texts, doc comments, schemas and Rego
	$(call say,generating the reference)
	@go build -ldflags=-w -o $(SCRATCH)/reference/ ./operator ./acm ./operator/cmd/kubectl-assent
	@go run ./test/manual/cmd/reference $(SCRATCH)/reference
	@go run ./test/manual/cmd/library
	@go test ./acm/conformance -run '^TestReferencePage$$' -update
	@go test ./acm/internal/serving/endtoend -run '^TestNothingThatGoesWrongApproves$$' -update

.PHONY: generate-shipped
generate-shipped: ## Test the shipped bundles and note their revisions in the ACM, which then starts without testing them again
	$(call say,noting the shipped bundles that pass their tests)
	@mkdir -p $(SCRATCH)
	@go run ./acm test --quiet bundles | tee $(SCRATCH)/shipped.txt
	@awk '$$2 == "ok," {print $$NF, $$3}' $(SCRATCH)/shipped.txt > acm/internal/cli/shipped.txt

.PHONY: lint
lint: ## Lint the Go code of all tiers (import rules, clocks and randomness, errors, documentation, words in names), and the GitHub workflow
	$(call say,linting Go (the first run builds the linter and takes minutes))
	@$(GOLANGCI) run
	@$(OFFLINE) go test ./test/names
	@go build -tags etcdonly ./acm/internal/cli ./test/e2e/scenario
	@$(ACTIONLINT)

.PHONY: policy-check
policy-check: ## Check all Rego strictly against the schemas and the allowed built-ins, its format, and that each bundle builds alone
	$(call say,checking policies)
	@version() { go list "$$@" -m -f '{{.Version}}' github.com/open-policy-agent/opa; }; \
		ours=$$(version); tool=$$(version -modfile=test/tools/go.mod); \
		[[ "$$ours" == "$$tool" ]] || { echo "the ACM decides with OPA $$ours, but test/tools pins $$tool: make them one"; exit 1; }
	@$(OPA) check --strict --schema policies/schema --capabilities policies/capabilities/v1.json $(POLICY_TREES)
	@$(OPA) fmt --diff --fail $(POLICY_TREES)
	@mkdir -p $(SCRATCH)
	@for bundle in $(filter-out policies,$(POLICY_TREES)); do $(OPA) build -b $$bundle --ignore '*_test.rego' -o $(SCRATCH)/bundle.tar.gz; done

.PHONY: clean-tree
clean-tree: ## Fail if anything differs from the last commit
	$(call say,looking for uncommitted or generated changes)
	@changes=$$(git status --porcelain); if [[ -n "$$changes" ]]; then \
		echo 'the tree differs from the last commit; commit these files, or generate them anew and commit:'; \
		echo "$$changes"; git --no-pager diff --stat; exit 1; fi

.PHONY: format
format: ## Format Go, Rego and the protocol in place
	$(call say,formatting)
	@$(GOLANGCI) fmt
	@$(OPA) fmt --write $(POLICY_TREES)
	@cd proto && $(BUF) format --write

##@ Surroundings

.PHONY: controlplane
controlplane: modules ## Get etcd, Kubernetes and kwok once, and cache them outside the tree: downloaded, else from conda-forge, else built
	$(call say,control plane programs (fetched once and then cached))
	@go run ./test/controlplane/cmd/controlplane build

.PHONY: kubernetes-version
kubernetes-version: controlplane
	@go run ./test/controlplane/cmd/controlplane version

.PHONY: modules released-modules node-tools
modules:
	@.ci/modules . config/release/images test/tools
released-modules:
	@.ci/modules released
node-tools:
	@.ci/install-nodes

.PHONY: integration-tools
integration-tools:
	@.ci/install integration
	@.ci/modules config/release/olm

.PHONY: servers
servers: ## Install all real databases and tools that tests run, by apt-get, micromamba and Maven; else say which are missing
	@.ci/install all

.PHONY: pictures
pictures: controlplane ## Make the README's pictures of the console and of kubectl assent again, from the demo's cluster (needs chromium)
	$(call say,pictures of an update that waits for a member that hangs)
	@$(OFFLINE) go run ./test/e2e/cmd/pictures

.PHONY: clean
clean: ## Remove what builds and tests left in the tree (the caches outside it stay)
	rm -rf bin .tmp .demo
