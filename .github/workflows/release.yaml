# Users verify signatures against the path of this file, so it must keep its name: see docs/advanced/distribute.md.
name: release

on:
  push:
    tags: ["v*"]

permissions: {}

concurrency:
  group: release-${{ github.ref }}

jobs:
  test-all:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    permissions:
      contents: read
    # The tests install Debian's databases, and make network namespaces.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init
      volumes: [/tmp]
    env:
      ASSENT_CACHE: /tmp/assent
      GOCACHE: /tmp/go-build
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests of upgrades build the last release.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: make test-all

  vulnerabilities:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
          cache: false
      - run: make vulnerabilities

  publish:
    needs: [test-all, vulnerabilities]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: read
      packages: write
      # cosign signs as this workflow, so there is no key to keep.
      id-token: write
    env:
      ASSENT_CACHE: /tmp/assent
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # No cache: what another run has left must not get into a signed binary.
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
          cache: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          generate-run-shell: false
      - run: .ci/install release
      - run: .ci/release publish
        env:
          GH_TOKEN: ${{ github.token }}
      - uses: actions/upload-artifact@v4
        with:
          name: release
          # The files, without the folders that they were packed from.
          path: |
            bin/release/*.*
            bin/release/LICENSE
            bin/release/SHA256SUMS
          if-no-files-found: error
          retention-days: 7

  # The only job that may write to the repository compiles nothing.
  attach:
    needs: publish
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          name: release
          path: bin/release
      - run: .ci/release attach
        env:
          GH_TOKEN: ${{ github.token }}
