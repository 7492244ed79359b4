package recording

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
)

func TestExcerptMatchesFullRecording(t *testing.T) {
	testflags.OnlySlow(t)
	s, err := lab.ByName("leader-crash")
	require.NoError(t, err)
	for _, p := range []lab.Protocol{lab.Raft, lab.Paxos} {
		r := lab.Run(s, p, 7)
		closeUp := Record(s, p, 7)
		times := r.Overview().Times
		require.Len(t, times, int(closeUp.Events))
		const first, last = 11_200, 13_200
		part := Part(r, times, first, last, times[12_000])
		details := part.Details()
		require.Len(t, details, 3, "the excerpt must be split into chunks")
		assert.Equal(t, uint64(first), details[0].First)
		assert.Equal(t, uint64(last), details[2].Last)
		for _, d := range details {
			want := closeUp.Detail(d.First, d.Last)
			assert.Equal(t, want.Events, d.Events)
			assert.Equal(t, want.Base, d.Base)
			// The last handler call may finish after the excerpt ends.
			assert.InDelta(t, len(want.States), len(d.States), 1)
			assert.Equal(t, want.States[:len(d.States)], d.States)
			assert.Equal(t, want.SentAt, d.SentAt)
		}
		assert.Equal(t, closeUp.Times, part.Times)
		var marks []Mark
		for _, m := range closeUp.Marks {
			if m.Event >= first && m.Event <= last {
				m.Name = "" // names contain a running count, which an excerpt cannot compute without the earlier marks
				marks = append(marks, m)
			}
		}
		require.NotEmpty(t, marks, "the excerpt must contain an election")
		assert.Equal(t, marks, part.Marks)

		outside := Part(r, times, uint64(len(times)+1), uint64(len(times)), r.Length)
		assert.Len(t, outside.Details()[0].Events, 1, "an excerpt must contain at least one event")
	}
}
