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
  ASSENT_CACHE: /tmp/assent
  GOCACHE: /tmp/go-build

jobs:
  test:
    if: github.event_name == 'pull_request' || github.event_name == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 95
    # The tests install Debian's databases, and make network namespaces.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init
      volumes: [/tmp]
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests of upgrades build the last release.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: .ci/run
        env:
          ASSENT_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}

  nightly:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        part:
          - ci
          - labeled
          - seeds
          - one-of-each
          - race
          - oldest-tour
          - servers
          - scenarios
          - sick
          - rebuild
          - faults
          - operators
          - race-integration
          - packaging
          - versions
          - histories
          - limits
          - tools
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: golang:1.27-bookworm
      options: --privileged --init
      volumes: [/tmp]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
        with:
          part: ${{ matrix.part }}
      - run: make test-all SUITE=${{ matrix.part }}

  # Real nodes need cgroups v1, which GitHub's own runners lack. The job runs only if the variable RUNNER names another runner.
  nightly-real-nodes:
    if: vars.RUNNER != '' && (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch')
    runs-on: ${{ vars.RUNNER }}
    timeout-minutes: 180
    # The nodes' overlay file systems cannot lie on the container's own: hence the volume.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init
      volumes: [/tmp]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare
        with:
          part: nodes
      - run: make test-all SUITE=nodes
