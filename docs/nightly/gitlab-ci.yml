# Runs new seeds every night on several machines and keeps a list of open failures, with one line each.
# docs/reference/sweeps.md explains it. Include this file from .gitlab-ci.yml and add a schedule under Build,
# Pipeline schedules.
.nightly:
  image: golang:1.27
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"

sweep:
  extends: .nightly
  stage: test
  parallel:
    matrix:
      - PROTOCOL: [raft, paxos]
        SHARD: [1, 2, 3, 4]
  script:
    - go run ./cmd/quorumlab run swarm --protocol $PROTOCOL --seed ${CI_PIPELINE_IID}00000 --seeds 100000 --shard $SHARD/4 --results sweep-$PROTOCOL-$SHARD.jsonl
  allow_failure: true # the merge says what failed
  artifacts:
    when: always
    paths: [sweep-*.jsonl]

merge:
  extends: .nightly
  stage: deploy
  when: always
  script:
    - go run ./cmd/quorumlab merge sweep-raft-*.jsonl sweep-paxos-*.jsonl --open open-failures.jsonl
  cache:
    key: open-failures
    when: always
    paths: [open-failures.jsonl]
