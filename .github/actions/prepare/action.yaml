name: prepare
description: Installs micromamba, and restores the caches of Go and of the tests.

inputs:
  part:
    description: The part of make test-all. Each compiles other binaries, and so has a cache of its own.
    default: checks

runs:
  using: composite
  steps:
    - run: git config --global --add safe.directory "$PWD"
      shell: bash
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
        generate-run-shell: false
    - uses: actions/cache@v4
      with:
        path: |
          /go/pkg/mod
          /tmp/go-build
          /tmp/assent/controlplane
          /tmp/assent/servers
        key: ${{ inputs.part }}-${{ hashFiles('**/go.sum', '.ci/install*', 'test/tools/kafka/pom.xml') }}
        restore-keys: |
          ${{ inputs.part }}-
          checks-
