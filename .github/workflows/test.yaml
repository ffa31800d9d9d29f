name: test

on:
  pull_request:
  push:
    branches: [main]
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  # The image forbids other toolchains, and `make test-next` needs a newer one.
  GOTOOLCHAIN: auto
  ASSENT_CACHE: /tmp/assent
  GOCACHE: /tmp/go-build

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && 360 || 95 }}
    # The tests install Debian's databases, and make network namespaces.
    container:
      image: golang:1.26-bookworm
      options: --privileged --init
      volumes: [/tmp]
    env:
      REAL_NODES: "off"
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests of upgrades build the released commits.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - if: github.event_name == 'pull_request' || github.event_name == 'push'
        run: .ci/run
        env:
          ASSENT_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
      - if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
        run: make test-all

  # Real nodes need cgroups v1, which GitHub's own runners lack. The job runs only if the variable RUNNER names another runner.
  real-nodes:
    if: vars.RUNNER != ''
    runs-on: ${{ vars.RUNNER }}
    timeout-minutes: 120
    # The nodes' overlay file systems cannot lie on the container's own: hence the volume.
    container:
      image: golang:1.26-bookworm
      options: --privileged --init
      volumes: [/tmp]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: make test-nodes
      - if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
        run: make --keep-going chaos test-power-cuts test-maintain test-cloudnative-pg
