# The suites of the Makefile's test targets: `make test-systems SUITE=labeled` runs the rule test-systems.labeled.
# docs/contributing/tests.md describes the tiers.

# What a caller may set: make test PACKAGES=./operator/... TESTFLAGS='-race -run TestHardCap', make simulate SEED=17.
PACKAGES   ?=
TESTFLAGS  ?=
APP        ?= all
SEEDS      ?= 200
SEED       ?=
FIRST_SEED ?= 1
FUZZTIME   ?= 30s
SOAK       ?= 5m
TEAMS_SOAK ?= 10m
CHAOS      ?= 30m
CUTS       ?= 20
EXTENT     ?= 4:$(shell echo $$(($$(date +%s) / 86400 % 365 + 1)))/365
ONLY       ?=
CHARTS     ?=
# Least part of the Rego lines, in per cent, that the policy tests must reach.
POLICY_COVERAGE ?= 95

test.%: export GOGC ?= 400
test-integration.%: export GOGC ?= 400
test-systems.%: export GOGC ?= 400
test-nodes.%: export GOGC ?= 400

# go test begins packages in this order, and a slow one that began last would run alone. Many mostly wait: hence one more than cores.
SLOWEST      := ./test/simulation ./config/release/packaging ./operator/chain ./acm/internal/cli ./test/suites/forecast ./operator
SIDE_BY_SIDE := -p $$(($$(nproc) + 1))

list_packages = $(patsubst assent.dev/assent/%,./%,$(shell go list -find -e -tags integration $(1)))
# These packages test the product. The others test our own test tools.
PRODUCT_PACKAGES = $(SLOWEST) $(filter-out $(SLOWEST) %/collecttest,$(call list_packages,./acm/... ./operator/... ./proto/... ./config/...)) \
	./bundles ./policies ./test/suites/e2e ./test/suites/install ./test/suites/limits ./test/checks/manual ./test/suites/release ./test/harness/released ./test/checks/tiers ./test/demo/story
TOOL_PACKAGES = $(filter-out $(PRODUCT_PACKAGES) ./test/suites/realnode,$(call list_packages,./...))

# Runs a command beside one API server, which tests in namespaces of their own share: see controlplane.Shared.
GOTEST_SHARING := $(OFFLINE) go run ./test/harness/controlplane/cmd/controlplane share go run ./test/harness/cmd/gotest

# Only a SUITE without a rule of its own gets here.
test.%:
	$(call check_suite,test,$*)
test-integration.%:
	$(call check_suite,test-integration,$*)
test-systems.%:
	$(call check_suite,test-systems,$*)
test-nodes.%:
	$(call check_suite,test-nodes,$*)

# The suites of make test. None starts Kubernetes.

test.default: $(if $(PACKAGES),,test.rego) modules
	$(call say,Go tests)
	@$(if $(PACKAGES),,$(OFFLINE) go test -C config/release/images -vet=off -count=1 -timeout 2m ./...)
	@$(GOTEST) $(or $(PACKAGES),$(PRODUCT_PACKAGES)) -- $(SIDE_BY_SIDE) -timeout 20m $(TESTFLAGS)

# The commands of bundles/README.md. The one that tests the library and every bundle also measures the coverage.
test.rego:
	$(call say,Rego tests)
	@opa() { echo "opa $$*"; $(OPA) "$$@"; }; commands=$$(grep '^opa test policies bundles/' bundles/README.md); eval "$$commands"
	@mkdir -p $(SCRATCH)
	@$(OPA) test policies bundles --timeout 1m --fail-on-empty --coverage --coverage-runs= --threshold $(POLICY_COVERAGE) > $(SCRATCH)/policy-coverage.json || \
		{ $(OPA) test policies bundles --timeout 1m; echo 'policy coverage is below $(POLICY_COVERAGE) %: see $(SCRATCH)/policy-coverage.json'; exit 1; }
	@$(OPA) eval --format raw --input $(SCRATCH)/policy-coverage.json 'sprintf("policy coverage: %.1f %% of the lines", [input.coverage])'

# The property tests and the simulator on new seeds. A failure prints its seed.
test.seeds: export RAPID_SEED = 0
test.seeds: export RAPID_CHECKS ?= 300
test.seeds: export ASSENT_SEEDS = $(SEEDS)
test.seeds: export ASSENT_FIRST_SEED := $(shell date +%s)
test.seeds: modules
	$(call say,property tests on new cases and the simulator on $(SEEDS) seeds from $(ASSENT_FIRST_SEED) on)
	@$(OFFLINE) go test -vet=off -count=1 -timeout 120m $(TESTFLAGS) ./test/simulation \
		$$(git grep -lE 'property\.Check\(|ASSENT_SEEDS' -- '*_test.go' ':!test/simulation' | xargs dirname | sort -u | sed 's|^|./|')

# The histories of four steps for disks and their copies: each day another part. EXTENT=4:1/1 plays all.
test.histories: modules
	$(call say,every history: $(EXTENT))
	@ASSENT_EXTENT='$(EXTENT)' $(OFFLINE) go test -vet=off -count=1 -v -timeout 0 -run '^TestEveryHistory$$' $(TESTFLAGS) ./test/simulation

# These packages share memory between goroutines. The others are pure functions, commands, or Rego's evaluation.
CONCURRENT := ./proto/... $(addprefix ./operator/internal/,acm/... controller/... event kube metrics session traces webhook/... wouldhold) \
	$(addprefix ./acm/internal/,deciding/... facts/... model/... process/... serving/access serving/peers serving/server systems/common/...)

test.race: export CGO_ENABLED = 1
test.race: integration-tools modules
	$(call say,the concurrent packages under the race detector)
	@$(GOTEST) $(or $(PACKAGES),$(CONCURRENT)) -- -race -p 2 -timeout 30m $(TESTFLAGS)

# 50 applications, reloads every second and failing collectors under the race detector: memory and goroutines stay flat.
test.soak: export CGO_ENABLED = 1
test.soak: integration-tools modules
	$(call say,soaking the ACM for $(SOAK))
	@ASSENT_SOAK='$(SOAK)' $(OFFLINE) go test -race -tags integration -count=1 -v -timeout 120m -run Flat ./acm/internal/serving/endtoend

# The suites of make test-integration.

# These packages need no server, so Go may keep their results.
COMPUTING  := ./acm/internal/policies/exhaustive ./test/simulation ./policies ./operator/internal/diagnose/cause
# These run alone. Beside others they take longer, and their writers, timers and polls use the CPU for all that time.
UNDER_LOAD := ./test/suites/e2e
CLUSTERS   := ./test/suites/install

# These tests check what Assent prints, charts and renders, and that the manual's commands run. None decides whether a pod may go.
OF_THE_MANUAL := TestEveryCommandOfTheGuidesWorksInOrder TestKubectlAssent$$/^stuck TestTrial TestScanBeforeAssentIsInstalled \
	TestViewsAgreeWithTheAPIServer TestEachAlertFiresForItsCauseAndEachPanelShowsSomething \
	TestOneTraceFollowsAPodFromTheEditToReadyThroughRestartsOfBothPrograms TestValues TestConventionalValues TestLiStatefulSetPages TestOwnACMPage \
	TestOneCommandInstallsFromAGitAddressAndFromOneFile TestAnOverlayOfAGitAddressChangesNamespacePrefixAndImages
MANUAL_PATTERN  := '$(subst $() ,|,$(OF_THE_MANUAL:%=^%$$))'
MANUAL_PACKAGES := $(CLUSTERS) $(UNDER_LOAD) ./bundles ./config/release/packaging

# Without this, each wakeup preempts a running process (SCHED_BATCH in sched(7)), and a cluster has thousands of wakeups a second.
IN_BATCHES := chrt --batch 0

test-integration.default: integration-tools controlplane
	$(call say,integration tests)
ifdef PACKAGES
	@$(GOTEST_SHARING) -tier integration $(PACKAGES) -- $(SIDE_BY_SIDE) -timeout 60m $(TESTFLAGS)
else
	@$(GOTEST) -tier integration -cached $(COMPUTING) -- -timeout 30m $(TESTFLAGS)
	@$(GOTEST) -tier integration $(UNDER_LOAD) -- -timeout 30m -skip $(MANUAL_PATTERN) $(TESTFLAGS)
	@$(IN_BATCHES) $(GOTEST_SHARING) -tier integration $(filter-out $(COMPUTING) $(UNDER_LOAD) $(CLUSTERS),$(PRODUCT_PACKAGES)) -- $(SIDE_BY_SIDE) -timeout 30m -skip $(MANUAL_PATTERN) $(TESTFLAGS)
	@$(IN_BATCHES) $(GOTEST) -tier integration $(CLUSTERS) -- -timeout 60m -skip $(MANUAL_PATTERN) $(TESTFLAGS)
endif

# The guides' commands, stuck changes with the words of why, the trial's report, alerts, traces, and the chart's values.
test-integration.manual: integration-tools controlplane
	$(call say,what the manual shows)
	@$(GOTEST) -tier integration $(MANUAL_PACKAGES) -- -p 1 -timeout 30m -run $(MANUAL_PATTERN) $(TESTFLAGS)

# An installation of the last release is upgraded, with sets in every state.
test-integration.upgrade: released-modules controlplane
	$(call say,the upgrade from the last release)
	@$(GOTEST) -tier released ./test/suites/e2e -- -timeout 30m -run '^TestReleased(Installation|Bundles)' $(TESTFLAGS)

# The stored objects of all earlier commits, after each write. Each binary of the last release with today's other one, on a real etcd.
# Then the move from each size to the next.
test-integration.released: released-modules controlplane
	$(call say,the released binaries with those of today)
	@ASSENT_MISFORTUNES=all $(GOTEST) -tier integration ./test/simulation -- -timeout 30m -run '^TestTodaysOperatorFinishes' $(TESTFLAGS)
	@$(OFFLINE) go test -tags released -parallel 2 -count=1 -timeout 45m -run '^TestReleased' $(TESTFLAGS) ./test/suites/e2e
	@$(OFFLINE) go test -tags integration,released -count=1 -timeout 15m -run '^TestResize$$' $(TESTFLAGS) ./test/suites/install

# All tests of the operator and the ACM, and then some scenarios. A test that is built with -race starts binaries that are: see test/harness/binaries.
test-integration.race: export CGO_ENABLED = 1
test-integration.race: integration-tools controlplane
	$(call say,the operator and the ACM under the race detector)
	@$(GOTEST_SHARING) $(or $(PACKAGES),./operator/... ./acm/...) -- -tags integration -race -p 2 -timeout 60m $(TESTFLAGS)
	@$(if $(PACKAGES),,$(GOTEST) -tier integration ./test/suites/install ./test/suites/e2e ./test/harness/binaries -- -race -p 1 -timeout 45m \
		-run '^Test(LabeledStories|Actions|Members|ALabeledStatefulSetOfEtcdUnderLoad|Dir)$$' $(TESTFLAGS))

# The same seeded histories for a plain StatefulSet and a labeled one, on the real controllers.
test-integration.twins: integration-tools controlplane
	$(call say,twins: $(SEEDS) histories)
	@ASSENT_HISTORIES='$(SEEDS)' ASSENT_FIRST_SEED='$(FIRST_SEED)' $(OFFLINE) go test -tags integration -count=1 -v -timeout 120m \
		-run '^TestLabeledStories$$/^full$$/^twins$$' $(TESTFLAGS) ./test/suites/install

# Each limit of docs/reference/limits.md at its value and just past it, under a cap on memory and time.
test-integration.limits: controlplane
	$(call say,the limits)
	@$(OFFLINE) go test -tags limits -count=1 -v -timeout 60m $(TESTFLAGS) ./test/suites/limits

# One team sends bad input of every kind while another rolls and drains: no restart, bounded memory, no slowdown.
test-integration.teams: controlplane
	$(call say,two teams for $(TEAMS_SOAK))
	@$(OFFLINE) go test -tags integration,soak -count=1 -v -timeout 0 -run '^TestTeams$$' ./test/suites/install $(TESTFLAGS) -soak='$(TEAMS_SOAK)'

# Karpenter, cluster-autoscaler and the descheduler empty nodes. Helm and Argo CD meet a held scale-in.
test-integration.neighbors: integration-tools controlplane
	$(call say,real neighbors)
	@.ci/modules $(PINNED)/neighbors $(PINNED)/gitops
	@$(OFFLINE) go test -tags integration,neighbors -count=1 -v -timeout 60m -run '^TestNeighbors' $(TESTFLAGS) ./test/suites/install

# The scenarios and every operation of a real etcd, on the oldest Kubernetes that the operator starts on, or on one that is
# newer than its libraries.
test-integration.oldest: export ASSENT_KUBERNETES = oldest
test-integration.next: export ASSENT_KUBERNETES = next
test-integration.oldest test-integration.next: controlplane
	$(call say,tests on the $(ASSENT_KUBERNETES) Kubernetes)
	@ASSENT_APP=etcd $(OFFLINE) go test -tags integration,systems -count=1 -timeout 30m -run 'TheMainJob|Labeled|^TestWholeLife' $(TESTFLAGS) ./test/suites/e2e
	@$(OFFLINE) go test -tags integration -count=1 -timeout 30m -run '^(TestModel|TestALabelGuardsAStatefulSet|TestLabeledStories)$$' $(TESTFLAGS) ./test/simulation/kubernetes ./test/suites/install

# OLM's validators check the bundle, which is then installed. A tiny release is pushed, signed and verified. Then go install in both ways with the main job, and make release twice,
# which compiles everything for three systems and two architectures.
test-integration.packaging: controlplane
	@.ci/install release
	$(call say,the OLM bundle)
	@.ci/modules config/release/olm
	@$(OFFLINE) go test -tags integration,release -count=1 -timeout 20m -run '^TestOLM' $(TESTFLAGS) ./config/release/packaging
	$(call say,a signed release in a local registry)
	@$(OFFLINE) go test -C config/release/images -tags integration -count=1 -timeout 10m -run '^TestPublishedRelease$$' $(TESTFLAGS) .
	$(call say,binaries from go install)
	@go test -tags release -count=1 -timeout 60m $(TESTFLAGS) ./test/suites/release
	$(call say,the same release twice)
	@go test -C config/release/images -tags release -count=1 -timeout 90m $(TESTFLAGS) .

# make tour with kustomize and with Helm.
test-integration.tour: integration-tools controlplane
	$(call say,the quick start)
	@$(GOTEST) -tier systems ./test/suites/e2e -- -timeout 45m -run '^TestTour' $(TESTFLAGS)

# The tests of our own test tools, and the benchmarks at their smallest size.
test-integration.tools: integration-tools controlplane
	$(call say,tests of the test tools)
	@$(GOTEST) $(or $(PACKAGES),$(TOOL_PACKAGES)) -- -tags integration -count=1 $(SIDE_BY_SIDE) -timeout 30m $(TESTFLAGS)
	@$(if $(PACKAGES),,$(GOTEST) -tier integration ./test/suites/realnode -- -run '^TestLeastCopies$$')

# The suites of make test-systems. .ci/systems installs the servers.

test-systems.default: test-systems.servers test-systems.labeled

# A system's collector and agents on its real servers.
test-systems.servers: controlplane
	$(call say,collectors and agents on real servers: $(APP))
	@.ci/systems servers '$(APP)' $(TESTFLAGS)

# Each database as a plain StatefulSet with a password gets only the label, and is rolled and drained under load.
test-systems.labeled: controlplane
	$(call say,a labeled rollout and drain: $(APP))
	@.ci/systems scenarios '$(APP)' -run '^TestLabelAlone$$' $(TESTFLAGS)

# A LiStatefulSet through its system's whole scenario under load. Kafka and NATS also roll a zone at a time, and pods are swapped, added, given back and drained alone.
test-systems.scenarios: controlplane
	$(call say,the whole scenario: $(APP))
	@.ci/systems scenarios '$(APP)' -run '^Test(WholeLife|Zones|OwnSets|OnlyPod)$$' $(TESTFLAGS)

# One pod, two pods, a hung member, and a new password, port or CA.
test-systems.untidy: controlplane
	$(call say,untidy sets: $(APP))
	@.ci/systems scenarios '$(APP)' -run '^TestUntidy' $(TESTFLAGS)

# OpenSearch with TLS and a login, laid out as its operator does it, is guarded and drained.
test-systems.operated: controlplane
	$(call say,pods as an operator lays them out)
	@.ci/systems scenarios opensearch -run '^TestOperatedOpenSearch$$' $(TESTFLAGS)

# kubectl assent maintain upgrades a pool that etcd, Patroni and Redis share, under writes. Each hands over once.
test-systems.pool: controlplane
	$(call say,an upgrade of a shared pool)
	@.ci/systems scenarios 'etcd patroni redis' -run '^TestPoolUpgrade$$' $(TESTFLAGS)

# A full disk, no connection left, a crash loop and a replica that never catches up, each with a rollout and a drain, plain and labeled.
# The disks are mounts, which end with their namespace. Changes that have gone wrong are repaired by the first command of why.
test-systems.sick: controlplane
	$(call say,sick servers: $(APP))
	@unshare --mount .ci/systems scenarios '$(APP)' -run '^Test(SickServers|Advice|Conditions)$$' $(TESTFLAGS)

# All three nodes are retired in turn, a set moves to another storage class, and an etcd that does not rejoin gets its old disk back.
# A retired disk holds its node once the other Redis servers are empty. A PostgreSQL standby gets a kept PV back.
# Sick members are rebuilt too. Their disks are mounts, which end with their namespace.
test-systems.rebuild: controlplane
	$(call say,members get new disks: $(APP))
	@unshare --mount .ci/systems scenarios '$(APP)' -run '^TestRebuild' $(TESTFLAGS)

# Each call of a built-in action is refused, is late, and is the ACM's last. A team's rule holds such actions.
# Assent is suspended and uninstalled under etcd.
test-systems.faults: controlplane
	$(call say,actions under faults: $(APP))
	@.ci/systems scenarios '$(APP)' -run '^Test(ActionsUnderFaults|TeamRule|SwitchOff)$$' $(TESTFLAGS)

test-systems.race: export CGO_ENABLED = 1
test-systems.race: integration-tools controlplane
	$(call say,collectors and agents under the race detector: $(APP))
	@.ci/systems servers '$(APP)' -race $(TESTFLAGS)

# RabbitMQ's and Zalando's operators roll real servers that a Policy guards. CloudNativePG's queries run on a real PostgreSQL.
test-systems.operators: servers controlplane
	$(call say,real operators)
	@.ci/modules $(PINNED)/rabbitmq $(PINNED)/zalando $(PINNED)/cloudnative-pg
	@$(OFFLINE) go test -tags operators -count=1 -v -timeout 60m $(TESTFLAGS) ./test/suites/operators ./acm/internal/facts/prometheus

# The suites of make test-nodes.

test-nodes.default: node-tools controlplane
	$(call say,real nodes)
	@$(GOTEST) -tier integration ./test/suites/realnode -- -v -timeout 30m $(TESTFLAGS)

# A labeled etcd meets power cuts, partitions and kills beside drains, rollouts and scaling.
test-nodes.chaos: node-tools controlplane
	$(call say,chaos on real nodes for $(CHAOS))
	@$(OFFLINE) go test -tags integration -count=1 -v -timeout 0 ./test/suites/realnode $(TESTFLAGS) -chaos='$(CHAOS)' -chaos-seed='$(FIRST_SEED)'

# The operator's node loses power again and again. No eviction of a labeled etcd may pass.
test-nodes.power-cuts: node-tools controlplane
	$(call say,$(CUTS) power cuts on real nodes)
	@$(OFFLINE) go test -tags integration -count=1 -v -timeout 0 ./test/suites/realnode $(TESTFLAGS) -power-cuts='$(CUTS)'

# kubectl assent maintain reboots all nodes under two databases and is killed once. Then a drainer that forces meets a closed window.
test-nodes.maintain: node-tools controlplane
	$(call say,an upgrade of real nodes)
	@$(OFFLINE) go test -tags integration -count=1 -v -timeout 30m ./test/suites/realnode $(TESTFLAGS) -maintain

# kube-router enforces NetworkPolicies that deny by default. Assent is installed without open-egress and with it, and guards with the commands that scan prints.
test-nodes.firewall: node-tools controlplane
	$(call say,real nodes that deny by default)
	@.ci/install node-firewall
	@.ci/modules $(PINNED)/kube-router
	@$(OFFLINE) go test -tags integration -count=1 -v -timeout 30m ./test/suites/realnode $(TESTFLAGS) -firewall

# maintain upgrades all nodes under Clusters of CloudNativePG with one to three instances, guarded and not.
# Then a guarded Cluster and its twin go through a rollout, a switchover, hibernation, drains and a scale-in.
# Single instances get a second one for a drain, and lose it again after each end.
test-nodes.cloudnative-pg: node-tools controlplane
	$(call say,CloudNativePG on real nodes)
	@.ci/install node-images
	@.ci/modules $(PINNED)/cloudnative-pg
	@$(OFFLINE) go test -tags integration -count=1 -v -timeout 60m ./test/suites/realnode $(TESTFLAGS) -cloudnative-pg

# The parts of make test-all. Without SUITE it runs RELEASE_PARTS, which the release workflow requires. The workflow test runs every part at night.

RELEASE_PARTS := ci labeled seeds one-of-each race oldest-tour

# With the commit itself as the base, .ci/run adds no system for the last change. The next part has them all.
test-all.ci: generate-proto lint-workflows test-integration.manual
	@ASSENT_BASE=HEAD .ci/run
test-all.labeled:
	@$(MAKE) test-systems.labeled APP="$$(.ci/systems others)"
test-all.seeds: test.seeds
test-all.one-of-each:
	@$(MAKE) test-systems.sick APP=redis-replication
	@$(MAKE) test-systems.untidy APP=etcd
	@$(MAKE) test-systems.rebuild APP=nats
test-all.race: test.race
test-all.oldest-tour: export ASSENT_KUBERNETES = oldest
test-all.oldest-tour: images
	@$(MAKE) test-integration.tour TESTFLAGS='-run ^TestTourWholeLife/helm'

# These parts run only at night. Those whose name begins with nodes need cgroups v1.

test-all.servers: test-systems.servers
test-all.scenarios: test-systems.scenarios test-systems.pool
test-all.sick: test-systems.sick
	@$(MAKE) test-integration.default PACKAGES=./operator/internal/diagnose/cause TESTFLAGS='-run TestEveryHold -bundles=. -troubles=1'
test-all.rebuild: test-systems.rebuild
test-all.faults: test-systems.untidy test-systems.faults simulate
test-all.operators: test-systems.operators test-systems.operated test-integration.neighbors
	@ASSENT_SEEDS=100 $(MAKE) test-integration.default PACKAGES=./test/suites/forecast TESTFLAGS=-v
test-all.nodes: test-nodes.default test-nodes.firewall test-nodes.power-cuts test-nodes.maintain test-nodes.cloudnative-pg test-nodes.chaos
test-all.race-integration: test-integration.race test-systems.race
test-all.packaging: test-integration.packaging test-integration.tour demo
test-all.versions: test-integration.released test-integration.oldest test-integration.next
test-all.histories: test.histories
test-all.limits: test-integration.limits test-integration.teams test.soak test-integration.twins
test-all.tools: test-integration.tools fuzz mutate
