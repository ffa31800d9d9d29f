# The rules that reviews would otherwise have to remember. `make lint` runs them with the pinned linter.
version: "2"

run:
  relative-path-mode: cfg
  timeout: 20m
  build-tags: [integration, systems, released, release, charts, neighbors, operators, soak, limits]

linters:
  default: none
  enable:
    - depguard
    - errcheck
    - errorlint
    - forbidigo
    - funlen
    - gocognit
    - govet
    - ineffassign
    - misspell
    - nolintlint
    - predeclared
    - revive
    - staticcheck
    - testifylint
    - unconvert
    - unused

  settings:
    depguard:
      rules:
        # The protocol is what other teams build against: nothing of ours may hide behind it.
        protocol:
          list-mode: strict
          files: ["${base-path}/proto/acm/**", "!$test"]
          allow: [$gostd, google.golang.org/grpc, google.golang.org/protobuf, assent.dev/assent/proto/acm/v1]
        # Both binaries share how they name their version and their traces, and their quotas. That code knows neither binary.
        telemetry:
          list-mode: lax
          files: ["${base-path}/proto/telemetry/**", "${base-path}/proto/quota/**"]
          deny:
            - {pkg: assent.dev/assent/operator, desc: "the ACM imports this"}
            - {pkg: assent.dev/assent/acm, desc: "the operator imports this"}
        policies:
          list-mode: strict
          files: ["${base-path}/policies/**", "${base-path}/bundles/**", "!$test"]
          allow: [$gostd, assent.dev/assent/policies]

        # The five kinds are imported by users: types and nothing that pulls in a client.
        api:
          list-mode: strict
          files: ["${base-path}/operator/api/**", "!$test"]
          allow:
            - $gostd
            - k8s.io/api
            - k8s.io/apimachinery
            - assent.dev/assent/operator/api/v1alpha1 # in package probe
            - mvdan.cc/sh/v3/syntax # a parser, in package connection

        # Planners are functions of what was observed: a client, a context, a logger or a clock in
        # one of them is a decision made while doing.
        planners:
          list-mode: strict
          files: ["${base-path}/operator/internal/{plan,model,diagnose}/**", "!$test"]
          allow:
            - $gostd
            - assent.dev/assent/operator/api
            - assent.dev/assent/operator/internal/diagnose
            - assent.dev/assent/operator/internal/model
            - assent.dev/assent/operator/internal/plan
            - assent.dev/assent/proto/acm/v1 # the question is made in the protocol's own types
            - google.golang.org/protobuf/types/known
            - github.com/go-logr/logr # for logr.Discard, which Kubernetes' own matching of taints asks for
            - gopkg.in/evanphx/json-patch.v4
            - k8s.io/api
            - k8s.io/apimachinery
            - k8s.io/client-go/util/jsonpath # for an owner's status; it only walks a value
            - k8s.io/component-helpers
            - k8s.io/utils/ptr
            - sigs.k8s.io/json
            - sigs.k8s.io/yaml
          deny: &impure
            - {pkg: context, desc: "a planner is pure: pass what was observed, not a context"}
            - {pkg: log, desc: "a planner is pure: put the reason into the plan"}
            - {pkg: net, desc: a planner is pure}
            - {pkg: os, desc: a planner is pure}
            - {pkg: math/rand, desc: "a planner is pure: pass randomness in"}
            - {pkg: crypto/rand, desc: "a planner is pure: pass randomness in"}
            - {pkg: sync, desc: "a planner is pure: it shares nothing"}

        # diagnose builds on plan, and plan on model. No import runs upward.
        operator-plan-folder:
          list-mode: lax
          files: ["${base-path}/operator/internal/plan/**"]
          deny:
            - {pkg: assent.dev/assent/operator/internal/diagnose, desc: "no import runs upward: move the code down, or let the controller pass it in"}
        # Planners stand side by side: one imports another only to run it. What several of them read belongs into model.
        # A test may run another planner to build its input.
        planners-side-by-side:
          list-mode: lax
          files:
            - "${base-path}/operator/internal/plan/**"
            - "!${base-path}/operator/internal/plan/lifecycle/**"
            - "!${base-path}/operator/internal/plan/maintenance/**"
            - "!$test"
          deny: &other-planners
            - {pkg: assent.dev/assent/operator/internal/plan, desc: "a planner imports another only to run it: move the shared fact to model"}
        planner-lifecycle:
          list-mode: lax
          files: ["${base-path}/operator/internal/plan/lifecycle/**", "!$test"]
          allow:
            - assent.dev/assent/operator/internal/plan/guard # runs Successor for the next Pod, and DoesAsGranted and the vetoes before a delete
            - assent.dev/assent/operator/internal/plan/statefulpod # runs Make or MakeDeletes for the next write, and ToPod for the next Pod
          deny: *other-planners
        planner-maintenance:
          list-mode: lax
          files: ["${base-path}/operator/internal/plan/maintenance/**", "!$test"]
          allow:
            - assent.dev/assent/operator/internal/plan/statefulpod # runs ToPod, for the tolerations of a Pod that does not exist
          deny: *other-planners
        operator-model-folder:
          list-mode: lax
          files: ["${base-path}/operator/internal/model/**"]
          deny:
            - {pkg: assent.dev/assent/operator/internal/diagnose, desc: "no import runs upward: model knows no diagnosis"}
            - {pkg: assent.dev/assent/operator/internal/plan, desc: "no import runs upward: code that needs a planner belongs into plan"}

        # The operator knows the protocol; never the ACM, never Rego.
        operator:
          list-mode: lax
          files: ["${base-path}/operator/**", "!${base-path}/operator/internal/plugin/scan/systems.go"]
          deny: &not-in-operator
            - {pkg: assent.dev/assent/acm, desc: "the operator knows the protocol, not our ACM"}
            - {pkg: assent.dev/assent/policies, desc: "policy is the ACM's business"}
            - {pkg: assent.dev/assent/bundles, desc: "policy is the ACM's business"}
            - {pkg: github.com/open-policy-agent, desc: "policy is the ACM's business"}
        # kubectl assent scan recognizes systems by the shipped bundles, so that there is no second table of them.
        plugin-systems:
          list-mode: strict
          files: ["${base-path}/operator/internal/plugin/scan/systems.go"]
          allow: [$gostd, assent.dev/assent/bundles, assent.dev/assent/operator/api, k8s.io/api]
        operator-wire:
          list-mode: lax
          # The chain passes the wire form on to whoever stands in for an ACM, such as the simulated world.
          files:
            - "${base-path}/operator/**"
            - "!${base-path}/operator/internal/acm/**"
            - "!${base-path}/operator/internal/plan/operation/**"
            - "!${base-path}/operator/internal/model/acmrequest/**"
            - "!${base-path}/operator/chain/**"
            - "!$test"
          deny:
            - {pkg: assent.dev/assent/proto/acm, desc: "only who makes or sends the question knows the protocol"}
            - {pkg: google.golang.org/grpc, desc: "only operator/internal/acm knows gRPC"}
            - {pkg: google.golang.org/protobuf, desc: "only who makes or sends the question knows the protocol"}

        # One controller per link of the chain: each hands over through the API server.
        controller-listatefulset:
          list-mode: lax
          files: ["${base-path}/operator/internal/controller/listatefulset/**"]
          allow: [assent.dev/assent/operator/internal/controller/listatefulset]
          deny: &other-controllers
            - {pkg: assent.dev/assent/operator/internal/controller, desc: "controllers meet at the API server; share a planner or a read instead"}
        controller-podindex:
          list-mode: lax
          files: ["${base-path}/operator/internal/controller/podindex/**"]
          allow: [assent.dev/assent/operator/internal/controller/podindex]
          deny: *other-controllers
        controller-operation:
          list-mode: lax
          files: ["${base-path}/operator/internal/controller/operation/**"]
          allow: [assent.dev/assent/operator/internal/controller/operation]
          deny: *other-controllers
        controller-action:
          list-mode: lax
          files: ["${base-path}/operator/internal/controller/action/**"]
          allow: [assent.dev/assent/operator/internal/controller/action]
          deny: *other-controllers
        controller-statefulpod:
          list-mode: lax
          files: ["${base-path}/operator/internal/controller/statefulpod/**"]
          allow: [assent.dev/assent/operator/internal/controller/statefulpod]
          deny: *other-controllers
        controller-guard:
          list-mode: lax
          files: ["${base-path}/operator/internal/controller/guard/**"]
          allow: [assent.dev/assent/operator/internal/controller/guard]
          deny: *other-controllers
        controller-maintenance:
          list-mode: lax
          files: ["${base-path}/operator/internal/controller/maintenance/**"]
          allow: [assent.dev/assent/operator/internal/controller/maintenance]
          deny: *other-controllers
        controller-drainable:
          list-mode: lax
          files: ["${base-path}/operator/internal/controller/drainable/**"]
          allow: [assent.dev/assent/operator/internal/controller/drainable]
          deny: *other-controllers
        controller-policy:
          list-mode: lax
          files: ["${base-path}/operator/internal/controller/policy/**"]
          allow: [assent.dev/assent/operator/internal/controller/policy]
          deny: *other-controllers
        controller-reclaim:
          list-mode: lax
          files: ["${base-path}/operator/internal/controller/reclaim/**"]
          allow: [assent.dev/assent/operator/internal/controller/reclaim]
          deny: *other-controllers
        controller-surge:
          list-mode: lax
          files: ["${base-path}/operator/internal/controller/surge/**"]
          allow: [assent.dev/assent/operator/internal/controller/surge]
          deny: *other-controllers
        controller-copies:
          list-mode: lax
          files: ["${base-path}/operator/internal/controller/copies/**"]
          allow: [assent.dev/assent/operator/internal/controller/copies]
          deny: *other-controllers
        controller-turn:
          list-mode: lax
          files: ["${base-path}/operator/internal/controller/turn/**"]
          allow: [assent.dev/assent/operator/internal/controller/turn]
          deny: *other-controllers
        controller-upgrade:
          list-mode: lax
          files: ["${base-path}/operator/internal/controller/upgrade/**"]
          allow: [assent.dev/assent/operator/internal/controller/upgrade]
          deny: *other-controllers

        # Any team may run an ACM of its own, so ours may lean on nothing of the operator but the public types of the CRDs.
        acm:
          list-mode: lax
          files: ["${base-path}/acm/**"]
          allow: [assent.dev/assent/operator/api]
          deny:
            - {pkg: assent.dev/assent/operator, desc: "the ACM knows the protocol, not the operator"}
        # The ACM's folders are in the order of a request. No import runs upward. Tests may put a package into the whole ACM.
        acm-serving-folder:
          list-mode: lax
          files: ["${base-path}/acm/internal/serving/**", "!$test", "!**/*test/*.go"]
          deny:
            - {pkg: assent.dev/assent/acm/internal/cli, desc: &upward "no import runs upward: put the type into model"}
        acm-deciding-folder:
          list-mode: lax
          files: ["${base-path}/acm/internal/deciding/**", "!$test", "!**/*test/*.go"]
          deny:
            - {pkg: assent.dev/assent/acm/internal/cli, desc: *upward}
            - {pkg: assent.dev/assent/acm/internal/serving, desc: *upward}
        acm-policies-folder:
          list-mode: lax
          files: ["${base-path}/acm/internal/policies/**", "!$test", "!**/*test/*.go"]
          deny:
            - {pkg: assent.dev/assent/acm/internal/cli, desc: *upward}
            - {pkg: assent.dev/assent/acm/internal/serving, desc: *upward}
            - {pkg: assent.dev/assent/acm/internal/deciding, desc: *upward}
        acm-facts-folder:
          list-mode: lax
          files: ["${base-path}/acm/internal/facts/**", "!$test", "!**/*test/*.go"]
          deny:
            - {pkg: assent.dev/assent/acm/internal/cli, desc: *upward}
            - {pkg: assent.dev/assent/acm/internal/serving, desc: *upward}
            - {pkg: assent.dev/assent/acm/internal/deciding, desc: *upward}
            - {pkg: assent.dev/assent/acm/internal/policies, desc: *upward}
        acm-systems-folder:
          list-mode: lax
          files: ["${base-path}/acm/internal/systems/**", "!$test", "!**/*test/*.go"]
          deny:
            - {pkg: assent.dev/assent/acm/internal/cli, desc: *upward}
            - {pkg: assent.dev/assent/acm/internal/serving, desc: *upward}
            - {pkg: assent.dev/assent/acm/internal/deciding, desc: *upward}
            - {pkg: assent.dev/assent/acm/internal/policies, desc: *upward}
            - {pkg: assent.dev/assent/acm/internal/facts, desc: *upward}
        acm-model-folder:
          list-mode: lax
          files: ["${base-path}/acm/internal/model/**", "!$test", "!**/*test/*.go"]
          deny:
            - {pkg: assent.dev/assent/acm/internal/cli, desc: *upward}
            - {pkg: assent.dev/assent/acm/internal/serving, desc: *upward}
            - {pkg: assent.dev/assent/acm/internal/deciding, desc: *upward}
            - {pkg: assent.dev/assent/acm/internal/policies, desc: *upward}
            - {pkg: assent.dev/assent/acm/internal/facts, desc: *upward}
            - {pkg: assent.dev/assent/acm/internal/systems, desc: *upward}
        acm-process-folder:
          list-mode: lax
          files: ["${base-path}/acm/internal/process/**", "!$test", "!**/*test/*.go"]
          deny:
            - {pkg: assent.dev/assent/acm/internal/cli, desc: *upward}
            - {pkg: assent.dev/assent/acm/internal/serving, desc: *upward}
            - {pkg: assent.dev/assent/acm/internal/deciding, desc: *upward}
            - {pkg: assent.dev/assent/acm/internal/policies, desc: *upward}
            - {pkg: assent.dev/assent/acm/internal/facts, desc: *upward}
            - {pkg: assent.dev/assent/acm/internal/systems, desc: *upward}
            - {pkg: assent.dev/assent/acm/internal/model, desc: *upward}
        acm-evaluator:
          list-mode: lax
          files:
            - "${base-path}/acm/**"
            - "!${base-path}/acm/internal/policies/engine/**"
            - "!${base-path}/acm/internal/policies/bundle/**"
            - "!${base-path}/acm/internal/policies/regoast/**"
            - "!${base-path}/acm/internal/policies/compile/**"
            - "!${base-path}/acm/internal/policies/lint/**"
            - "!${base-path}/acm/internal/policies/testcheck/**"
            - "!${base-path}/acm/internal/policies/gate/**"
            - "!${base-path}/acm/internal/policies/teamfolder/**"
            # This test stands in for opa test.
            - "!${base-path}/acm/internal/policies/exhaustive/same_verdict_test.go"
          deny:
            - {pkg: github.com/open-policy-agent, desc: "only engine and the packages that load a bundle know OPA"}
        # The packages that load a bundle import each other in one direction. The compiler refuses most other imports as cycles.
        acm-lint:
          list-mode: lax
          files: ["${base-path}/acm/internal/policies/lint/**", "!$test"]
          deny:
            - {pkg: assent.dev/assent/acm/internal/policies/testcheck, desc: "the linter runs in every load, and evaluates nothing"}
        acm-mounted:
          list-mode: lax
          files: ["${base-path}/acm/internal/policies/mounted/**", "!$test"]
          deny:
            - {pkg: assent.dev/assent/acm/internal/policies/teamfolder, desc: "a running ACM reads no team's repository"}
        # What is decided is a function of the question and the facts.
        acm-decision:
          list-mode: strict
          files: ["${base-path}/acm/internal/model/decision/**", "!$test"]
          allow:
            - $gostd
            - assent.dev/assent/acm/internal/model/decision
            - assent.dev/assent/acm/internal/model/facts
            - assent.dev/assent/proto/acm/v1
          deny:
            - {pkg: context, desc: "decisions are pure: the evaluator has the context"}
            - {pkg: log, desc: "decisions are pure: decisionlog records them"}
            - {pkg: net, desc: decisions are pure}
            - {pkg: os, desc: decisions are pure}
            - {pkg: math/rand, desc: "decisions are pure: pass randomness in"}
            - {pkg: crypto/rand, desc: "decisions are pure: pass randomness in"}
        acm-wire:
          list-mode: lax
          files:
            - "${base-path}/acm/internal/model/decision/**"
            - "${base-path}/acm/internal/deciding/evaluator/**"
            - "${base-path}/acm/internal/model/facts/**"
            - "${base-path}/acm/internal/model/contract/**"
            - "${base-path}/acm/internal/policies/judge/**"
            - "${base-path}/acm/internal/policies/engine/**"
            - "${base-path}/acm/internal/policies/bundle/**"
            - "${base-path}/acm/internal/policies/regoast/**"
            - "${base-path}/acm/internal/policies/compile/**"
            - "${base-path}/acm/internal/policies/lint/**"
            - "${base-path}/acm/internal/policies/testcheck/**"
            - "${base-path}/acm/internal/policies/gate/**"
            - "${base-path}/acm/internal/policies/mounted/**"
            - "${base-path}/acm/internal/policies/teamfolder/**"
            - "!$test"
          deny:
            - {pkg: google.golang.org/grpc, desc: "only server speaks gRPC"}

        # What ships never leans on what proves it.
        product:
          list-mode: lax
          files:
            - "${base-path}/operator/**"
            - "${base-path}/acm/**"
            - "${base-path}/proto/**"
            - "${base-path}/policies/**"
            - "!$test"
            # Helpers of several packages' tests, in packages of their own, and the suite for other teams' ACMs.
            - "!**/*test/*.go"
            - "!${base-path}/acm/conformance/**"
          deny:
            - {pkg: assent.dev/assent/test, desc: "product code never imports test code"}
            - {pkg: github.com/stretchr/testify, desc: for tests only}
            - {pkg: pgregory.net/rapid, desc: for tests only}
            - {pkg: go.uber.org/goleak, desc: for tests only}
            - {pkg: testing$, desc: for tests only}
            - {pkg: sigs.k8s.io/controller-runtime/pkg/client/fake, desc: for tests only}
            - {pkg: sigs.k8s.io/controller-runtime/pkg/envtest, desc: for tests only}
        # Suites, benchmarks and the demo build on the harness, which knows none of them.
        harness:
          list-mode: lax
          files: ["${base-path}/test/harness/**"]
          deny:
            - {pkg: assent.dev/assent/test/suites, desc: &harness-below "the harness knows none of its users"}
            - {pkg: assent.dev/assent/test/bench, desc: *harness-below}
            - {pkg: assent.dev/assent/test/demo, desc: *harness-below}
            - {pkg: assent.dev/assent/test/simulation, desc: *harness-below}
        # One way to do each thing.
        everywhere:
          list-mode: lax
          files: [$all]
          deny:
            - {pkg: github.com/pkg/errors, desc: "wrap with fmt.Errorf and %w"}
            - {pkg: github.com/stretchr/testify/assert, desc: "use require: the first failure is the one to read"}
            - {pkg: github.com/stretchr/testify/suite, desc: use plain test functions}
            - {pkg: math/rand$, desc: use math/rand/v2 where chance is allowed at all}
            - {pkg: gopkg.in/yaml, desc: use sigs.k8s.io/yaml}

    forbidigo:
      analyze-types: true
      forbid:
        - {pattern: '^time\.(Now|Since|Until|After|AfterFunc|Tick|NewTimer|NewTicker)$', msg: "inject a clock (k8s.io/utils/clock)"}
        - {pattern: '^time\.Sleep$', msg: "wait for an event, or poll with a deadline"}
        - {pattern: '^require\.(Eventually|Never)', msg: "wait through test/harness/wait"}
        - {pattern: '^wait\.Poll', pkg: '^k8s\.io/', msg: "wait through test/harness/wait"}
        - {pattern: '^rapid\.(Make)?Check$', msg: "use property.Check, which is seeded"}
        - {pattern: '^rand\.', pkg: '^(math|crypto)/rand(/v2)?$', msg: "inject randomness"}
        - {pattern: '^uuid\.New', msg: "inject randomness"}
        - {pattern: '^(testing\.)?(T|B|TB|F|common|t|b|tb)\.Skip(f|Now)?$', msg: "a test that cannot run fails"}
        - {pattern: '^(fmt\.Print(|f|ln)|print|println)$', msg: "write to an injected io.Writer"}
        - {pattern: '^v1alpha1\.(LiStatefulSet\.StandsIn|LiStatefulSetSpec\.Guards|StatefulPodSpec\.Guarded)$', msg: "ask a workload.Kind"}
        - {pattern: '^(core)?v1\.(PersistentVolumeSpec\.NodeAffinity|VolumeNodeAffinity\.Required)$', msg: "ask package model/storage"}
        - {pattern: '^volume\.CheckNodeAffinity$', msg: "ask package model/storage"}
        - {pattern: '^(policy)?v1\.PodDisruptionBudgetStatus\.(DisruptionsAllowed|CurrentHealthy|DesiredHealthy|DisruptedPods)$', msg: "ask package model/pdb"}
        - {pattern: '^os\.Exit$', msg: "return an error; only main exits"}

    funlen:
      lines: 80
      statements: -1
      ignore-comments: true
    gocognit:
      min-complexity: 25
    predeclared:
      # Nobody computes with complex numbers here.
      ignore: [real, imag]
    misspell:
      locale: US
      ignore-rules: [cancelled] # a method of OPA's topdown.Cancel
    nolintlint:
      require-explanation: true
      require-specific: true
      allow-unused: false
    errcheck:
      check-blank: true
      check-type-assertions: false
    errorlint:
      errorf-multi: true
    testifylint:
      # Texts and numbers that must come back exactly as they were are compared exactly.
      disable: [encoded-compare, float-compare, require-error]
    govet:
      enable: [nilness, unusedwrite]
    staticcheck:
      checks: [all, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -QF1001, -QF1008]
    revive:
      enable-all-rules: false
      rules:
        - {name: exported, arguments: [checkPrivateReceivers, disableStutteringCheck]}
        - {name: package-comments}
        - {name: context-as-argument}
        - {name: context-keys-type}
        - {name: error-naming}
        - {name: error-strings}
        - {name: errorf}
        - {name: if-return}
        - {name: increment-decrement}
        - {name: indent-error-flow}
        - {name: receiver-naming}
        - {name: superfluous-else}
        - {name: unreachable-code}
        - {name: unused-parameter}
        - {name: blank-imports}
        - {name: dot-imports}
        - {name: file-length-limit, arguments: [{max: 600, skip-comments: true, skip-blank-lines: true}]}
        - {name: argument-limit, arguments: [8]}

  exclusions:
    generated: strict
    presets: [std-error-handling]
    rules:
      # Tests may ask the time and draw lots, but they still may not sleep, skip or print.
      - path: (_test\.go$|^test/|test/[a-z]+\.go$)
        linters: [forbidigo]
        text: (inject a clock|inject randomness)
      # Product code never imports test/harness/wait.
      - path-except: (_test\.go$|^test/|test/[a-z_]+\.go$)
        linters: [forbidigo]
        text: wait through test/harness/wait
      # The chain knows the two kinds of set through one interface. That is built on model/spodstate and plan/statefulpod, which tell whose a Pod or a PVC is.
      - path-except: ^operator/internal/(plan|model|diagnose|controller)/
        linters: [forbidigo]
        text: ask a workload\.Kind
      - path: (/(guard|workload|lifecycle)/|/model/spodstate/identity\.go$|/plan/statefulpod/to_pvc\.go$|_test\.go$)
        linters: [forbidigo]
        text: ask a workload\.Kind
      # One package says whether a volume is lost with its node. Tests build such volumes, and their oracles must not ask the product.
      - path: (^operator/internal/model/storage/|_test\.go$|^test/)
        linters: [forbidigo]
        text: ask package model/storage
      # One package says whether a PDB lets a pod go.
      - path: (^operator/internal/model/pdb/|_test\.go$|^test/)
        linters: [forbidigo]
        text: ask package model/pdb
      # Chance and time enter at the top.
      - path: ^(operator|operator/cmd/kubectl-assent|acm|config/release/packaging)/main\.go$
        linters: [forbidigo]
        text: (inject a clock|inject randomness|only main exits)
      # The protocol's package comment is in the generated file.
      - path: ^proto/
        linters: [revive]
        text: package-comments
      # Programs that people and scripts run, and those that tests start from their own binary.
      - path: (^test/.*/cmd/.*\.go$|_test\.go$)
        linters: [forbidigo]
        text: injected io\.Writer
      # A TestMain reports its result by exiting.
      - path: (_test\.go$|^test/|test/[a-z]+\.go$)
        linters: [forbidigo]
        text: only main exits
      # A method that an interface of another library prescribes is described there.
      - path: ^test/
        linters: [revive]
        text: exported method
      # A table of cases is as long as the cases are many.
      - path: _test\.go$
        linters: [funlen, gocognit]
      - path: _test\.go$
        linters: [revive]
        text: (exported|file-length-limit|unused-parameter|package-comments)

formatters:
  enable: [gofmt, goimports]
  settings:
    goimports:
      local-prefixes: [assent.dev/assent]
  exclusions:
    generated: strict

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
  uniq-by-line: false
