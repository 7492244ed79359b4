package seeded

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/shard"
)

func partOf(number, shards int) Part {
	return Part{Plan: []string{"test", "raft"}, Arguments: []string{"-big"}, Shard: number, Shards: shards}
}

// save writes the shard's results file, including its report if there is one.
func (p Part) save(path string) error {
	file, err := p.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	if p.Report == nil {
		return file.journal.Begin()
	}
	if err := file.begin(p.Report.Tests); err != nil {
		return err
	}
	return file.append(p.Report)
}

// saveParts writes a shard results file for each report, and returns their paths.
func saveParts(t *testing.T, shards int, reports ...*Report) (paths []string) {
	dir := t.TempDir()
	for i, r := range reports {
		path := filepath.Join(dir, fmt.Sprintf("raft-%d.jsonl", i+1))
		part := partOf(i+1, shards)
		part.Report = r
		require.NoError(t, part.save(path))
		paths = append(paths, path)
	}
	return paths
}

func passed(source string) *Report {
	return &Report{Tests: []*Result{{Test: "TestAgree", Source: source, Seeds: 5}}}
}

func TestMergedShardsMatchUnshardedRun(t *testing.T) {
	o := options(t, "flaky")
	o.Run, o.Seeds = "TwoLocks|LockOrder|RandomTimeouts", 30
	whole, err := Test(t.Context(), o)
	require.NoError(t, err)
	require.Equal(t, VerdictViolation, whole.Verdict)
	var reports []*Report
	for number := 1; number <= 3; number++ {
		o.Shard = shard.Shard{Number: number, Count: 3}
		t.Setenv("XDG_CACHE_HOME", t.TempDir()) // simulate a separate machine
		part, err := Test(t.Context(), o)
		require.NoError(t, err)
		reports = append(reports, part)
	}
	paths := saveParts(t, 3, reports...)
	merged, err := Merge([]string{paths[2], paths[0], paths[1], paths[0]})
	require.NoError(t, err)
	assert.JSONEq(t, asJSON(t, whole), asJSON(t, merged))
}

func TestMergeReportsMissingShards(t *testing.T) {
	interrupted := passed("a")
	interrupted.Interrupted = true
	paths := saveParts(t, 4, passed("a"), nil, interrupted)
	merged, err := Merge(paths)
	require.NoError(t, err)
	assert.Equal(t, VerdictUnknown, merged.Verdict)
	assert.Equal(t, 10, merged.Tests[0].Seeds)
	require.Len(t, merged.Missing, 3)
	for i, part := range merged.Missing {
		assert.Regexp(t, fmt.Sprintf(`test raft --shard %d/4 --results .*raft-%[1]d.jsonl'? -- -big$`, i+2), part.Command)
	}

	merged, err = Merge(saveParts(t, 2, passed("a"), passed("a")))
	require.NoError(t, err)
	assert.Equal(t, VerdictOK, merged.Verdict)
}

func TestMergeRejectsMismatchedShards(t *testing.T) {
	paths := saveParts(t, 2, passed("a"), passed("b"))
	_, err := Merge(paths)
	assert.ErrorContains(t, err, "raft-2.jsonl: this shard tested different code")
	_, err = Merge(append(saveParts(t, 3, passed("a")), paths[1]))
	assert.ErrorContains(t, err, "raft-2.jsonl: the file belongs to a different command")
}

// If two files contain the same shard, the worse result must win regardless of their order.
func TestMergeKeepsWorseResultOfDuplicateShard(t *testing.T) {
	unknown := passed("a")
	unknown.Tests[0].Unknown = 1
	unknown.Tests[0].Verdict = VerdictUnknown
	good := passed("a")
	good.Tests[0].Verdict = VerdictOK
	first, second := saveParts(t, 1, good)[0], saveParts(t, 1, unknown)[0]
	for _, paths := range [][]string{{first, second}, {second, first}} {
		merged, err := Merge(paths)
		require.NoError(t, err)
		assert.Equal(t, VerdictUnknown, merged.Verdict)
	}
	_, err := Merge([]string{saveParts(t, 1, passed("b"))[0], first})
	assert.ErrorContains(t, err, "this shard tested different code")
}

func TestTruncatedShardIsReportedMissing(t *testing.T) {
	paths := saveParts(t, 2, passed("a"), passed("a"))
	text, err := os.ReadFile(paths[1])
	require.NoError(t, err)
	for _, length := range []int{0, 5, 40, len(text) - 5} {
		require.NoError(t, os.WriteFile(paths[1], text[:length], 0o644))
		merged, err := Merge(paths)
		require.NoError(t, err)
		require.Len(t, merged.Missing, 1)
		assert.NoError(t, partOf(2, 2).save(paths[1]), "a truncated shard must be able to run again")
	}
}

func TestMergeConcatenatedShardFiles(t *testing.T) {
	var joined []byte
	paths := saveParts(t, 2, passed("a"), passed("a"))
	for _, path := range paths {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		joined = append(joined, text...)
	}
	require.NoError(t, os.WriteFile(paths[0], joined, 0o644))
	merged, err := Merge(paths[:1])
	require.NoError(t, err)
	assert.Equal(t, VerdictOK, merged.Verdict)
	assert.ErrorContains(t, Part{Shard: 1, Shards: 2}.save(paths[0]), "multiple shards")
}

func TestSaveDoesNotOverwriteUnrelatedFiles(t *testing.T) {
	path := saveParts(t, 2, passed("a"))[0]
	assert.ErrorContains(t, Part{Shard: 2, Shards: 2}.save(path), "belongs to shard 1")
	require.NoError(t, os.WriteFile(path, []byte("package raft\n"), 0o644))
	assert.ErrorContains(t, Part{Shard: 1, Shards: 2}.save(path), "choose a new file")
	require.NoError(t, os.WriteFile(path, []byte("notes without an end"), 0o644))
	assert.ErrorContains(t, partOf(1, 2).save(path), "not a results file")
}

func FuzzParsePart(f *testing.F) {
	const head = `{"format":"quorumlab test","version":1,"shard":1,"shards":2}` + "\n"
	f.Add(head + `{"tests":[{"seeds":2,"failed":1,"causes":[{"seeds":[1],"goroutines":[{"calls":["a"]}],"shrunk":{"left":1}}]}]}`)
	f.Add(head + `{"tests":[{"verdict":"much longer than violation","causes":[{"seeds":[]},null]},null]}`)
	f.Add(head + `{"tests":[{"test":"TestAgree"}]}` + "\n" + `{"run":{"test":0,"seed":1,"verdict":"violation","message":"no leader"}}`)
	f.Fuzz(func(t *testing.T, text string) {
		part, err := parsePart([]byte(text))
		if err != nil || part.Report == nil {
			return
		}
		var all Report
		all.add(part.Report)
		require.NoError(t, all.Print(new(strings.Builder), strings.Clone))
	})
}

func asJSON(t *testing.T, r *Report) string {
	text, err := json.Marshal(r)
	require.NoError(t, err)
	return string(text)
}
