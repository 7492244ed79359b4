# Runs a sweep as four parallel jobs, and merges their results.
default:
  image: golang:1.27

sweep:
  parallel: 4
  timeout: 3 hours # GitLab keeps no file of a job that exceeds it
  script:
    - go run ./cmd/quorumlab run swarm --protocol raft --seeds 100000 --shard auto --results sweep-$CI_NODE_INDEX.jsonl
  allow_failure: true # the merge says what failed
  artifacts:
    when: always
    paths: [sweep-*.jsonl]

merge:
  needs: [sweep] # all four jobs, and their files
  script:
    - go run ./cmd/quorumlab merge sweep-*.jsonl
