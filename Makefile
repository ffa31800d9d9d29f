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
GOVULNCHECK := go tool -modfile=$(CURDIR)/test/tools/govulncheck/go.mod govulncheck
# Tests and benchmarks run in a network that has only loopback. What they download, they must name as a prerequisite.
OFFLINE  := go run ./test/harness/cmd/offline
# go test, but it knows the tiers and fails a test that hangs.
GOTEST   := $(OFFLINE) go run ./test/harness/cmd/gotest
PINNED   := test/harness/controlplane/binaries
comma    := ,
SCRATCH  := $(CURDIR)/.tmp

# Tests are compiled as the images are. So Go's build cache holds each package once, for both and for every clone.
# Only the race detector needs cgo.
export GOFLAGS := $(filter-out -trimpath,$(shell go env GOFLAGS)) -trimpath
export CGO_ENABLED = $(if $(filter -race,$(TESTFLAGS)),1,0)

# Compilers, tests and Kubernetes all make much garbage. Collecting it less often, as config/ does, saves time. Benchmarks keep Go's default.
demo tour verify: export GOGC ?= 400

# What a caller may set, as in make images TAG=1.0.
KEEP       ?=
REPOSITORY ?= assent
VERSION    ?= 0.0.0
TAG        ?= $(or $(GIVEN_VERSION),dev)
ARCHITECTURES ?=
INSTALL    ?= kustomize
PUSH       ?=
SIGN       ?=
COSIGN_FLAGS ?=
DOWNLOAD_URL ?=
# SUITE selects one kind of a target's tests, from the files that are included below. The environment does not set it.
SUITE      :=

BUNDLES      := $(sort $(dir $(wildcard bundles/*/.manifest)))
POLICY_TREES := policies $(BUNDLES)

say = @printf '\n== %s\n' '$(1)'

# The demo and the tests use Linux's namespaces, and do not compile elsewhere.
ifneq ($(filter demo tour test test-% verify simulate bench,$(MAKECMDGOALS)),)
ifneq ($(shell uname -s),Linux)
$(error make $(MAKECMDGOALS) needs Linux, so run it in a Linux VM; make build and make images work here too)
endif
endif

# $(call suites,TARGET) lists the values of SUITE that a target takes.
suites = $(shell sed -n 's/^$(1)\.\([a-z-]*\):.*/\1/p' $(MAKEFILE_LIST) | awk '!seen[$$0]++')
# $(call check_suite,TARGET,NAME) stops make if the target has no such suite.
check_suite = $(if $(filter $(2),$(call suites,$(1))),,$(error make $(1) $(if $(2),has no suite "$(2)",needs a suite); set SUITE to one of: $(strip $(call suites,$(1)))))

# Without a VERSION, Go names a program after its commit.
GIVEN_VERSION = $(filter-out 0.0.0,$(VERSION))
stamp = -X assent.dev/assent/proto/telemetry/buildinfo.release=$(1)

# $(call build_for,SYSTEM,FOLDER,ARCHITECTURES,VERSION,PACKAGES) builds into FOLDER/SYSTEM-ARCHITECTURE. The instruction sets are
# Go's defaults, named so that the caller's settings do not make programs that some nodes cannot run.
build_for = for architecture in $(3); do echo "building $(2)/$(1)-$$architecture"; \
	CGO_ENABLED=0 GOOS=$(1) GOARCH=$$architecture GOAMD64=v1 GOARM64=v8.0 \
	go build -trimpath -ldflags='-w $(call stamp,$(4))' -o $(2)/$(1)-$$architecture/ $(5); done
COMMAND_LINE_TOOLS    := ./acm ./operator/cmd/kubectl-assent
RELEASE_ARCHITECTURES  = $(or $(ARCHITECTURES),amd64 arm64)
PACK     = go run -C config/release/images . --repository='$(REPOSITORY)' --tag='$(TAG)' $(if $(PUSH),--push)
PACKAGING = go run ./config/release/packaging --version='$(VERSION)' --repository='$(REPOSITORY)' --tag='$(TAG)'

include test/suites.mk test/bench/suites.mk

##@ Start here

.PHONY: help
help: ## Show these targets
	@awk -f test/help.awk $(MAKEFILE_LIST)

# On a fresh machine most of the demo's time is the compiler's. So it compiles no other database's client and no loader of Go plugins,
# optimizes nothing, and collects garbage late.
.PHONY: demo
demo: ## A real etcd: a drain without and with Assent, a rule in Rego, canaries and a swap (KEEP=1: leave it running)
	@echo 'Compiling the demo. On a fresh machine that takes about three minutes.'
	@GOGC=off GOMEMLIMIT=1536MiB go build -tags etcdonly,kustomize_disable_go_plugin_support -gcflags='all=-N -l -dwarf=false' -ldflags=-w \
		-o bin/demo/ ./test/demo/cmd/demo ./operator ./operator/cmd/kubectl-assent
	@exec bin/demo/demo $(if $(KEEP),--keep)

.PHONY: tour
tour: controlplane ## Time the first five minutes, step by step, on a local Kubernetes; INSTALL=helm: by Helm
	$(call say,the first five minutes)
	@$(OFFLINE) go run ./test/demo/cmd/tour --install='$(INSTALL)'

.PHONY: build
build: ## Build the operator, the ACM and the kubectl plugin into bin/
	$(call say,building bin/operator and bin/acm and bin/kubectl-assent)
	@CGO_ENABLED=0 go build -trimpath -ldflags='$(call stamp,$(GIVEN_VERSION))' -o bin/ ./operator ./acm ./operator/cmd/kubectl-assent
	@ln -sf kubectl-assent bin/kubectl_complete-assent

.PHONY: images
images: ## Pack both binaries as container images, without a container engine (REPOSITORY=registry.example.com/assent TAG=1.0 PUSH=1: send them there; ARCHITECTURES='amd64 arm64')
	$(call say,images of the operator and the ACM)
	@rm -rf bin/linux-*
	@$(call build_for,linux,bin,$(or $(ARCHITECTURES),$$(go env GOARCH)),$(GIVEN_VERSION),./operator ./acm)
	@$(PACK) --dir='$(CURDIR)/bin' --version='$(GIVEN_VERSION)' operator acm
	@echo '$(if $(PUSH),To install them,Load them onto the nodes. To install them): kubectl apply --server-side -k bin/install'

.PHONY: packages
packages: ## Write the manifests of each size, the Helm chart and the OLM bundle into bin/packages, from config/ (VERSION=1.2.3 REPOSITORY=registry.example.com/assent)
	$(call say,the manifests and the Helm chart and the OLM bundle)
	@rm -rf bin/packages
	@$(PACKAGING) --out=bin/packages

# The bytes must not depend on the caller's flags, or on whether the source lies in a git repository.
.PHONY: release
release: export GOFLAGS = -buildvcs=false
release: ## Write binaries for Linux, macOS and Windows, images, packages and checksums into bin/release (VERSION=1.2.3 REPOSITORY=registry.example.com/assent PUSH=1 SIGN=1)
	$(call say,release $(VERSION))
	@[[ '$(VERSION)' =~ ^[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?$$ ]] || { echo 'VERSION=$(VERSION): write it as 1.2.3 or 1.2.3-rc.1' >&2; exit 1; }
	@[[ -z '$(SIGN)' || -n '$(PUSH)' ]] || { echo 'SIGN=1 signs what is in the registry: add PUSH=1' >&2; exit 1; }
	@[[ -z '$(SIGN)' ]] || command -v cosign >/dev/null || { echo 'SIGN=1 needs cosign 3 on the PATH' >&2; exit 1; }
	@rm -rf bin/release
	@$(PACKAGING) --out=bin/release
	@cp LICENSE bin/release/
	@$(call build_for,linux,bin/release,$(RELEASE_ARCHITECTURES),$(VERSION),./operator $(COMMAND_LINE_TOOLS))
	@$(call build_for,darwin,bin/release,$(RELEASE_ARCHITECTURES),$(VERSION),$(COMMAND_LINE_TOOLS))
	@$(call build_for,windows,bin/release,$(RELEASE_ARCHITECTURES),$(VERSION),$(COMMAND_LINE_TOOLS))
	@$(PACK) --dir='$(CURDIR)/bin/release' --version='$(VERSION)' --download-url='$(DOWNLOAD_URL)' --release operator acm
	@$(if $(SIGN),config/release/sign bin/release $(COSIGN_FLAGS))

##@ Test

.PHONY: test
test: test.$(or $(SUITE),default) ## Unit, property and Rego tests, and the simulator; no Kubernetes, no root (PACKAGES=./operator/... TESTFLAGS='-run TestHardCap')

.PHONY: test-integration
test-integration: test-integration.$(or $(SUITE),default) ## What needs an API server: controllers, installation, the plugin, a guarded etcd (PACKAGES and TESTFLAGS as above)

.PHONY: test-systems
test-systems: test-systems.$(or $(SUITE),default) ## Real databases: their collectors and agents, and a labeled rollout and drain under load (APP='etcd redis': only these)

.PHONY: test-nodes
test-nodes: test-nodes.$(or $(SUITE),default) ## Assent's own images on three real nodes (needs root and cgroups v1)

.PHONY: test-all
test-all: ## The check before a release, in two hours; SUITE selects one of its steps, or one of the parts that run at night
	$(if $(SUITE),$(call check_suite,test-all,$(SUITE)))
	@status=0; summary="commit $$(git describe --always --dirty --abbrev=8 --exclude='*')\n"; \
	for part in $(or $(SUITE),$(RELEASE_PARTS)); do \
		begun=$$SECONDS; outcome=passed; \
		$(MAKE) --keep-going test-all.$$part SUITE= PACKAGES= || { outcome=FAILED; status=1; }; \
		summary+="$$part: $$outcome after $$((SECONDS - begun)) s\n"; \
	done; \
	printf "\n$$summary%d s in all\n" $$SECONDS; exit $$status

##@ Look for faults, and measure

.PHONY: test-stuck
test-stuck: controlplane ## Stuck changes, each with the first command of kubectl assent why, and the number of reason codes whose first command is safe
	@mkdir -p $(SCRATCH)
	@$(OFFLINE) go test -tags integration -count=1 -v -parallel 4 -run '^TestKubectlAssent$$/^stuck$$' ./test/suites/install > $(SCRATCH)/stuck.log || { cat $(SCRATCH)/stuck.log; exit 1; }
	@printf '| situation | ended with | by |\n|---|---|---|\n'; sed -n 's/.*_test.go:[0-9]*: |/|/p' $(SCRATCH)/stuck.log | sort
	@$(OFFLINE) go test -count=1 -v -run '^TestFirstCommandIsSafe$$' ./operator/internal/diagnose/cause | sed -n 's/.*_test.go:[0-9]*: //p'

.PHONY: simulate
simulate: modules ## Random faults, stale reads and answers against the whole chain in memory (SEEDS=1000, or SEED=17 for one)
	$(call say,the simulator: $(if $(SEED),seed $(SEED),$(SEEDS) seeds from $(FIRST_SEED) on))
	@ASSENT_MISFORTUNES=all ASSENT_FIRST_SEED='$(FIRST_SEED)' ASSENT_SEEDS='$(SEEDS)' ASSENT_SEED='$(SEED)' $(OFFLINE) go test -tags integration -count=1 -timeout 180m $(TESTFLAGS) ./test/simulation ./operator/internal/plan/upgrade

.PHONY: fuzz
fuzz: modules ## Feed odd requests, bundles, manifests, facts and reasons to the ACM (FUZZTIME=30s for each)
	$(call say,fuzzing: $(FUZZTIME) for each target)
	@$(OFFLINE) .ci/fuzz '$(FUZZTIME)'

.PHONY: mutate
mutate: ## Change every condition of the policies in turn: some Rego test must fail (ONLY=policies/checks/budget: one file)
	$(call say,changing the policies)
	@go run ./test/checks/mutation -only '$(ONLY)' $(POLICY_TREES)

.PHONY: try-charts
try-charts: node-tools controlplane ## Roll and drain the rendered Helm charts in a folder, plain and labeled, on real nodes (needs root; CHARTS=folder)
	$(if $(CHARTS),,$(error make try-charts needs CHARTS, a folder of rendered charts: see docs/contributing/tests.md))
	$(call say,the charts in $(CHARTS))
	@$(OFFLINE) go test -tags integration -count=1 -v -timeout 0 -parallel 4 ./test/suites/realnode $(TESTFLAGS) -charts='$(abspath $(CHARTS))'
	@ASSENT_CHARTS='$(abspath $(CHARTS))' $(OFFLINE) go test -tags integration,charts -count=1 -v -run '^TestRenderedCharts' ./test/suites/install

.PHONY: bench
bench: bench.$(SUITE) ## Run one benchmark (FULL=1: at the size of docs/reference/performance.md)

##@ Check

.PHONY: verify
verify: generate lint clean-tree ## What a change must pass: generated files are current, the linters pass, and the tree is clean

.PHONY: generate
generate: generate-proto generate-api generate-shipped generate-reference ## Write all generated files: protocol, deep copies, CRDs, roles, the tested bundles, the reference

# Lint the protocol and write its Go code.
.PHONY: generate-proto
generate-proto:
	$(call say,generating the protocol)
	@cd proto && $(BUF) lint && $(BUF) generate

# Write deep copies and CRDs from the Go types, and the roles and their page from config/rbac/rights.yaml.
.PHONY: generate-api
generate-api:
	$(call say,generating deep copies plus CRDs plus roles)
	@$(TOOL) controller-gen object paths=./operator/api/...
	@$(TOOL) controller-gen crd paths=./operator/api/... output:crd:dir=config/crd/bases
	@go run ./config/crd/narrow config/crd/bases/*.yaml
	@go run ./config/rbac/generate

# Write docs/reference from the CRDs, help texts, doc comments, schemas and Rego.
.PHONY: generate-reference
generate-reference:
	$(call say,generating the reference)
	@go build -ldflags=-w -o $(SCRATCH)/reference/ ./operator ./acm ./operator/cmd/kubectl-assent
	@go run ./test/checks/manual/cmd/reference $(SCRATCH)/reference
	@go run ./test/checks/manual/cmd/library
	@go test -vet=off ./acm/conformance -run '^TestReferencePage$$' -update
	@go test -vet=off ./acm/internal/serving/endtoend -run '^TestNothingThatGoesWrongApproves$$' -update

# List the shipped bundles for kustomize. Test them and note their revisions in the ACM, which then starts without testing them again.
.PHONY: generate-shipped
generate-shipped:
	$(call say,listing and testing the shipped bundles)
	@go run ./config/acm/listbundles
	@mkdir -p $(SCRATCH)
	@go build -ldflags=-w -o $(SCRATCH)/reference/ ./acm
	@printf '%s\n' $(BUNDLES) | xargs -n 5 -P $$(nproc) $(SCRATCH)/reference/acm check | tee $(SCRATCH)/shipped.txt
	@! grep -q warning $(SCRATCH)/shipped.txt || { echo 'a shipped bundle is an example for teams, so it may have no warning' >&2; exit 1; }
	@awk '$$2 == "ok," {print $$NF, $$3}' $(SCRATCH)/shipped.txt | LC_ALL=C sort > acm/internal/cli/shipped.txt

.PHONY: lint
lint: policy-check lint-workflows ## Lint the Rego, the Go code of all tiers (imports, clocks, errors, words in names), and the GitHub workflow
	$(call say,linting Go (the first run builds the linter and takes minutes))
	@$(GOLANGCI) run
	@$(OFFLINE) go test -vet=off ./test/checks/names
	@go build -tags etcdonly ./acm/internal/cli ./test/demo/cmd/demo

.PHONY: lint-workflows
lint-workflows:
	$(call say,linting the GitHub workflows)
	@$(ACTIONLINT)

# Check all Rego strictly against the schemas and the allowed built-ins, its format, and that each bundle builds alone.
.PHONY: policy-check
policy-check:
	$(call say,checking policies)
	@version() { go list "$$@" -m -f '{{.Version}}' github.com/open-policy-agent/opa; }; \
		ours=$$(version); tool=$$(version -modfile=test/tools/go.mod); \
		[[ "$$ours" == "$$tool" ]] || { echo "the ACM decides with OPA $$ours, but test/tools pins $$tool: make them one"; exit 1; }
	@$(OPA) check --strict --schema policies/schema --capabilities policies/capabilities/v1.json $(POLICY_TREES)
	@$(OPA) fmt --diff --fail $(POLICY_TREES)
	@mkdir -p $(SCRATCH)
	@for bundle in $(BUNDLES); do $(OPA) build -b $$bundle --ignore '*_test.rego' -o $(SCRATCH)/bundle.tar.gz; done

.PHONY: vulnerabilities
vulnerabilities: ## Fail if a binary can reach code with a known vulnerability (asks Go's vulnerability database)
	$(call say,looking for known vulnerabilities)
	@$(GOVULNCHECK) ./operator $(COMMAND_LINE_TOOLS)

# Fail if anything differs from the last commit.
.PHONY: clean-tree
clean-tree:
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
	$(call say,control plane binaries (fetched once and then cached))
	@go run ./test/harness/controlplane/cmd/controlplane build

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

.PHONY: servers
servers: ## Install all real databases and tools that tests run, by apt-get, micromamba and Maven; else say which are missing
	@.ci/install all

.PHONY: pictures
pictures: controlplane ## Make the README's pictures of the console and of kubectl assent again, from the demo's cluster (needs chromium)
	$(call say,pictures of an update that waits for a member that hangs)
	@$(OFFLINE) go run ./test/demo/cmd/pictures

.PHONY: clean
clean: ## Remove what builds and tests left in the tree (the caches outside it stay)
	rm -rf bin .tmp .demo
