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

jobs:
  test:
    # Real nodes need cgroups v1, and fail on a runner that has only v2, as GitHub's own do. Name another in the variable RUNNER.
    runs-on: ${{ vars.RUNNER || 'ubuntu-24.04' }}
    timeout-minutes: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && 360 || 95 }}
    # The tests install Debian's databases. Real nodes make namespaces and cgroups, and their overlay file systems
    # cannot lie on the container's own: hence the volume.
    container:
      image: golang:1.26-bookworm
      options: --privileged --init
      volumes: [/tmp]
    env:
      # The image forbids other toolchains, and `make test-next` needs a newer one.
      GOTOOLCHAIN: auto
      ASSENT_CACHE: /tmp/assent
      GOCACHE: /tmp/go-build
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests of upgrades build the released commits.
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          generate-run-shell: false
      - uses: actions/cache@v4
        with:
          path: |
            /go/pkg/mod
            /tmp/go-build
            /tmp/assent
          key: test-${{ hashFiles('**/go.sum', '.ci/install*') }}
          restore-keys: test-
      - if: github.event_name == 'pull_request' || github.event_name == 'push'
        run: .ci/run
      - if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
        run: make test-all
