# A workflow for GitHub Actions, in the format of GitHub Classroom. Copy it to
# .github/workflows/classroom.yml in the template repository, and set EXERCISE.
name: Autograding Tests
on: [push, workflow_dispatch]
permissions:
  checks: write
  actions: read
  contents: read
env:
  EXERCISE: raft
jobs:
  run-autograding-tests:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    if: github.actor != 'github-classroom[bot]'
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
      - id: grade
        run: |
          go run ./cmd/quorumlab grade "docs/exercises/$EXERCISE" --exercise "$EXERCISE" --gradescope results.json
          jq -r '.tests[] | "\(.name): \(.score) of \(.max_score)\n\(.output // "")"' results.json
          # The reporter reads a format of its own, in Base64.
          jq -r '{
            version: 1,
            max_score: 100,
            status: (if .score == 100 then "pass" else "fail" end),
            tests: [.tests[] | {name, score, line_no: 0, status: (.status | rtrimstr("ed"))}]
          } | "result=" + @base64' results.json >>"$GITHUB_OUTPUT"
      - uses: classroom-resources/autograding-grading-reporter@v1
        env:
          GRADE_RESULTS: ${{ steps.grade.outputs.result }}
        with:
          runners: grade
