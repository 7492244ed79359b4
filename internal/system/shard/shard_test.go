package shard_test

import (
	"net/url"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/shard"
)

func TestShardFromScheduler(t *testing.T) {
	for _, c := range []struct{ text, environment, want string }{
		{"2/4", "SLURM_ARRAY_TASK_ID=3", "2/4"},
		{"auto/4", "SLURM_ARRAY_TASK_ID=3&SLURM_ARRAY_TASK_COUNT=1", "3/4"},
		{"auto/4", "SLURM_ARRAY_TASK_ID=0", "4/4"},
		{"auto/4", "SLURM_ARRAY_TASK_ID=1&CI_NODE_INDEX=2&CI_NODE_TOTAL=2", "1/4"},
		{"auto/4", "JOB_COMPLETION_INDEX=0", "1/4"},
		{"auto", "CI_NODE_INDEX=2&CI_NODE_TOTAL=5", "2/5"},
		{"auto/4", "SLURM_ARRAY_TASK_ID=5", "start the job with --array=1-4"},
		{"auto/4", "JOB_COMPLETION_INDEX=4", "start the job with completions: 4"},
		{"auto", "JOB_COMPLETION_INDEX=0", "auto/8"},
		{"auto/4", "", "requires a Slurm job array"},
		{"0/4", "", "I between 1 and N"},
		{"3", "", "I between 1 and N"},
		{"auto/0", "CI_NODE_INDEX=1", "N between 1 and"},
	} {
		environment, err := url.ParseQuery(c.environment)
		require.NoError(t, err)
		s, err := shard.Parse(c.text, environment.Get)
		if err != nil {
			assert.ErrorContains(t, err, c.want, "%+v", c)
		} else {
			assert.Equal(t, c.want, s.String(), "%+v", c)
		}
	}
}

func TestChooseFileNameForMissingShard(t *testing.T) {
	for _, c := range []struct {
		known map[int]string
		taken string
		want  string // expected file name for shard 2
	}{
		{known: map[int]string{2: "a.jsonl"}, want: "a.jsonl"},
		{known: map[int]string{3: "run7/sweep-3.jsonl"}, want: "run7/sweep-2.jsonl"},
		{known: map[int]string{3: "sweep-2.jsonl"}, want: "sweep-1.jsonl"},
		{known: map[int]string{1: "sweep-1.jsonl", 4: "sweep-0.jsonl"}, want: "sweep-2.jsonl"},
		{known: map[int]string{1: "sweep-001.jsonl"}, want: "sweep-002.jsonl"},
		{known: map[int]string{1: "anna.jsonl"}, want: "anna-part-2.jsonl"},
		{known: map[int]string{1: "s1.jsonl"}, taken: "./s2.jsonl", want: "s1-part-2.jsonl"},
		{taken: "part-2.jsonl", want: "part-2-new.jsonl"},
	} {
		files := shard.NewFiles()
		files.Take(c.taken)
		for number, path := range c.known {
			files.Set(number, path)
		}
		assert.Equal(t, c.want, files.Choose(2), "%+v", c)
	}
}

func TestTwoJobsGetDifferentFiles(t *testing.T) {
	files := shard.NewFiles()
	assert.NotEqual(t, files.ForAnotherJob().Choose(1), files.ForAnotherJob().Choose(1))
}

// If two result files are concatenated, the second must be recovered intact wherever the first was truncated.
func FuzzSplitResults(f *testing.F) {
	const file = `{"format":"x","shard":1}` + "\n" + `{"output":"{\"format\":\"x\""}` + "\n"
	for length := range len(file) + 1 {
		f.Add(file[:length])
	}
	f.Fuzz(func(t *testing.T, first string) {
		pieces := shard.Split([]byte(first+"\ufeff"+file), "x")
		require.NotEmpty(t, pieces)
		assert.Equal(t, file, string(pieces[len(pieces)-1]))
	})
}
