package linearizability

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// An explanation must state the incorrect response, the correct response and the evidence.
func TestExplain(t *testing.T) {
	const (
		writes = `{"client":0,"op":"write","in":"a","call":1,"return":2,"outcome":"ok"}
{"client":0,"op":"write","in":"b","call":3,"return":4,"outcome":"ok"}
`
		enqueues = `{"client":0,"op":"enqueue","in":"a","call":1,"return":2,"outcome":"ok"}
{"client":0,"op":"enqueue","in":"b","call":3,"return":4,"outcome":"ok"}
`
	)
	for _, c := range []struct {
		model         Model
		history, want string
	}{
		{
			Register(), writes + `{"client":1,"op":"read","out":"a","call":5,"return":6,"outcome":"ok"}`,
			`The read() by client 1, called at 5, returned "a". It should have returned "b", because the write("b") by client 0 had returned ok at 4.`,
		},
		{
			Register(), `{"client":1,"op":"read","out":"4","call":5,"return":6,"outcome":"ok"}`,
			`The read() by client 1, called at 5, returned "4". No operation wrote that value. It should have returned null.`,
		},
		{
			Register(), `{"client":0,"op":"cas","in":[null,1],"out":true,"call":1,"return":2,"outcome":"ok"}
{"client":1,"op":"cas","in":[null,2],"out":true,"call":5,"return":6,"outcome":"ok"}`,
			`The cas(null, 2) by client 1, called at 5, returned true. It should have returned false, because the cas(null, 1) by client 0 had returned true at 2.`,
		},
		{
			Queue(), enqueues + `{"client":1,"op":"dequeue","out":"b","call":5,"return":6,"outcome":"ok"}`,
			`The dequeue() by client 1, called at 5, returned "b". It should have returned "a", because the enqueue("a") by client 0 had returned ok at 2.`,
		},
		{
			Queue(), enqueues + `{"client":1,"op":"dequeue","out":null,"call":5,"return":6,"outcome":"ok"}`,
			`returned null. It should have returned "`,
		},
		{
			Counter(), `{"client":0,"op":"add","in":2,"call":1,"return":2,"outcome":"ok"}
{"client":1,"op":"read","out":0,"call":5,"return":6,"outcome":"ok"}`,
			`The read() by client 1, called at 5, returned 0. It should have returned 2, because the add(2) by client 0 had returned ok at 2.`,
		},
		{
			Lock(), `{"client":0,"op":"acquire","in":"x","out":true,"call":1,"return":2,"outcome":"ok"}
{"client":1,"op":"acquire","in":"y","out":true,"call":5,"return":6,"outcome":"ok"}`,
			`The acquire("y") by client 1, called at 5, returned true. It should have returned false, because the acquire("x") by client 0 had returned true at 2.`,
		},
		{
			Text(), `{"client":0,"op":"append","in":"a","call":1,"return":2,"outcome":"ok"}
{"client":0,"op":"append","in":"b","call":3,"return":4,"outcome":"ok"}
{"client":1,"op":"read","out":"a","call":5,"return":6,"outcome":"ok"}`,
			`The read() by client 1, called at 5, returned "a". It should have returned "ab", because the append("b") by client 0 had returned ok at 4.`,
		},
	} {
		h, err := ReadHistory(strings.NewReader(c.history))
		require.NoError(t, err)
		report, err := Check(c.model, h, 0)
		require.NoError(t, err)
		require.Equal(t, VerdictViolation, report.Verdict)
		assert.Contains(t, report.Explain().String(), c.want)
	}
	assert.Empty(t, (&Report{Verdict: VerdictOK}).Explain().String())
}

// For a large core, the explanation must blame the last response.
func TestExplainLargeCore(t *testing.T) {
	var h History
	for at := range int64(2 * largeCore) {
		h = append(h, done(0, 2*at, 2*at+1, []Input{Acquire{"x"}, Release{"x"}}[at%2], true))
	}
	h = append(h, done(0, 1000, 1001, Acquire{"x"}, true), done(1, 1002, 1003, Acquire{"y"}, true))
	report, err := Check(Lock(), h, 0)
	require.NoError(t, err)
	require.Greater(t, len(report.Core), largeCore)
	assert.Equal(t, `The acquire("y") by client 1, called at 1002, returned true. It should have returned false, because the acquire("x") by client 0 had returned true at 1001.`,
		report.Explain().String())
}

// A core renumbers log offsets, but the explanation must use the offsets from the original
// history. In these cases, the sends return the correct offsets and only the poll is wrong.
func TestExplainLog(t *testing.T) {
	for _, c := range []struct {
		found Record
		want  string
	}{
		{Record{2, "a"}, `The poll(2) by client 1, called at 7, returned "a". It should have returned "c", because the send("c") by client 0 had returned 2 at 6.`},
		{Record{0, "c"}, `The poll(0) by client 1, called at 7, returned "c". It should have returned "a", because the send("a") by client 0 had returned 0 at 2.`},
	} {
		h := History{
			done(0, 1, 2, Send{"a"}, int64(0)), done(0, 3, 4, Send{"b"}, int64(1)), done(0, 5, 6, Send{"c"}, int64(2)),
			done(1, 7, 8, Consume{}, NewRecords(c.found)),
		}
		report, err := Check(Log(), h, 0)
		require.NoError(t, err)
		assert.Equal(t, c.want, report.Explain().InLog(h).String())
	}
}

func TestSuggestedResponseIsOnlyAnExampleIfAppendsOverlap(t *testing.T) {
	for secondCall, isConcurrent := range map[int64]bool{0: true, 10: true, 11: false} {
		report, err := Check(Text(), History{
			{Client: 1, Input: Append{"a"}, Call: 0, Return: 10, Outcome: OutcomeOK},
			{Client: 2, Input: Append{"b"}, Call: secondCall, Return: 20, Outcome: OutcomeOK},
			{Client: 3, Input: Read{}, Output: "b", Call: 30, Return: 40, Outcome: OutcomeOK},
		}, 0)
		require.NoError(t, err)
		text := report.Explain().String()
		assert.Contains(t, text, "It should have returned")
		assert.Equal(t, isConcurrent, strings.Contains(text, "for example"), text)
	}
}
