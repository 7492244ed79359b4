# Runs the release checks and new seeds every night. The sweep and merge jobs keep a list of open
# failures, as docs/reference/sweeps.md explains.
name: nightly
on:
  schedule:
    - cron: "0 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  release-checks:
    uses: ./.github/workflows/linux.yml
    with:
      arguments: --release
  other-systems:
    uses: ./.github/workflows/linux.yml
    with:
      arguments: other-systems
  swarms: # unlike the sweep, this job covers the queues too
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7 # caches modules and builds
        with:
          go-version-file: go.mod
      - run: bash .ci/swarms 20000
  sweep:
    strategy:
      fail-fast: false
      matrix:
        protocol: [raft, paxos]
        shard: [1, 2, 3, 4]
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
      - name: Run a quarter of the seeds of this night
        run: >
          go run ./cmd/quorumlab run swarm --protocol ${{ matrix.protocol }}
          --seed ${{ github.run_number }}00000 --seeds 100000
          --shard ${{ matrix.shard }}/4 --results sweep-${{ matrix.protocol }}-${{ matrix.shard }}.jsonl
      - uses: actions/upload-artifact@v7
        if: always() # the step above fails if a seed fails
        with:
          name: sweep-${{ matrix.protocol }}-${{ matrix.shard }}
          path: sweep-*.jsonl
          overwrite: true # when the job is run again
  merge:
    needs: sweep
    if: always()
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
      - uses: actions/download-artifact@v8
        with:
          merge-multiple: true
      - uses: actions/cache/restore@v5
        with:
          path: open-failures.jsonl
          key: open-failures-${{ github.run_number }}-${{ github.run_attempt }}
          restore-keys: open-failures-
      - name: Merge the results
        run: |
          go run ./cmd/quorumlab merge sweep-raft-*.jsonl sweep-paxos-*.jsonl --open open-failures.jsonl >merged.txt || failed=yes
          { echo '```'; cat merged.txt; echo '```'; } >>"$GITHUB_STEP_SUMMARY"
          [ -z "$failed" ]
      - uses: actions/cache/save@v5
        if: always()
        with:
          path: open-failures.jsonl
          key: open-failures-${{ github.run_number }}-${{ github.run_attempt }}
