# Runs all steps of .ci/run every night, also those that take too long for every change.
name: all steps
on:
  schedule:
    - cron: "0 1 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  all:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    # Debian, as root, because the steps install Chromium and Mosquitto with apt-get. The drills need
    # the privileges for FUSE and network namespaces.
    container:
      image: golang:1.26-bookworm
      options: --init --privileged
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the test of upgrades builds earlier releases
      - run: git config --global --add safe.directory "$PWD"
      - uses: actions/setup-node@v6
        with:
          node-version: 22
      - run: apt-get update -q && apt-get install -qy bzip2 fuse3 iproute2 python3
      - uses: mamba-org/setup-micromamba@v2 # for RabbitMQ
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: bash .ci/run --all
