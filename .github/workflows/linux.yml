# Runs .ci/run on Linux. The "test", "nightly" and "release" workflows call this workflow. To run a
# long search, start it manually with arguments such as "--all stress".
name: linux
on:
  workflow_call:
    inputs:
      arguments:
        description: the arguments of .ci/run
        type: string
        default: ""
  workflow_dispatch:
    inputs:
      arguments:
        description: the arguments of .ci/run
        type: string
        default: --release
permissions:
  contents: read
jobs:
  run:
    runs-on: ubuntu-latest
    timeout-minutes: 240
    # Debian, as root, because the steps install Chromium and Mosquitto with apt-get. The drills need
    # the privileges for FUSE and network namespaces.
    container:
      image: golang:1.27-bookworm
      options: --init --privileged
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the test of upgrades builds earlier releases
      - run: git config --global --add safe.directory "$PWD"
      - uses: actions/cache@v5
        with:
          path: |
            /go/pkg/mod
            ~/.cache/go-build
          key: go-${{ inputs.arguments }}-${{ github.workflow }}-${{ hashFiles('**/go.sum') }}
          restore-keys: go-${{ inputs.arguments }}-${{ github.workflow }}-
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: apt-get update -q && apt-get install -qy bzip2 fuse3 iproute2 python3
      - uses: mamba-org/setup-micromamba@v2 # for actionlint, RabbitMQ and the Kafka clients
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: echo "$ARGUMENTS" | xargs bash .ci/run
        env:
          ARGUMENTS: ${{ inputs.arguments }}
