package linearizability

import (
	"bytes"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// readBoth encodes h and reads it back as both a History and a Compact.
func readBoth(t *testing.T, h History) (History, *Compact) {
	var file bytes.Buffer
	require.NoError(t, WriteHistory(&file, h))
	want, err := ReadHistory(bytes.NewReader(file.Bytes()))
	require.NoError(t, err)
	return want, ReadCompact(&file)
}

// A Compact must contain the same operations as the equivalent History, and produce the
// same report.
func TestCompactCheck(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for _, g := range generators() {
		for i := range 40 {
			h := g.history(r)
			for j := range h {
				if i%2 == 0 && j%3 == 0 {
					h[j].Key = "k"
				}
			}
			h.sortByCall()
			want, c := readBoth(t, h)
			require.NotNil(t, c)
			require.Equal(t, want, History(slices.Collect(c.All())))
			require.Equal(t, []int{len(h), h.unknown()}, []int{c.Len(), c.Unknown()})
			report, err := Check(g.model, want, time.Minute)
			require.NoError(t, err)
			got, err := c.Check(g.model, time.Minute)
			require.NoError(t, err)
			require.Equal(t, report.String(), got.String())
			require.Equal(t, report.Core, got.Core)
		}
	}
}

// TestCompactValues round-trips every kind of input and value through a Compact.
func TestCompactValues(t *testing.T) {
	var h History
	for _, op := range []Operation{
		{Input: Write{"a"}}, {Input: Write{int64(-1)}}, {Input: Write{nil}}, {Input: Write{""}},
		{Input: Write{int64(math.MaxInt32)}}, {Input: Write{int64(math.MaxInt64)}}, {Input: Write{int64(0)}},
		{Input: Read{}, Output: int64(math.MinInt64)}, {Input: Read{}, Output: "true"}, {Input: Read{}},
		{Input: CompareAndSwap{nil, "b"}, Output: true}, {Input: CompareAndSwap{"-7", "c"}, Output: false},
		{Input: Add{-3}, Output: int64(5)}, {Input: Add{1}}, {Input: Poll{1 << 40}, Output: "a"}, {Input: Send{"a"}, Output: int64(7)},
		{Input: Enqueue{"a"}}, {Input: Dequeue{}, Output: "a"}, {Input: Receive{}}, {Input: Acknowledge{"a"}, Output: true},
		{Input: Expire{"a"}, Output: false}, {Input: Insert{"a"}, Output: true}, {Input: Remove{"a"}, Output: true},
		{Input: Contains{"a"}, Output: false}, {Input: Acquire{"a"}, Output: true}, {Input: Release{"a"}, Output: true},
		{Input: Command{"a b"}, Output: "c"},
	} {
		op.Key, op.Outcome, op.Call, op.Return = "k", OutcomeOK, int64(2*len(h)), int64(2*len(h)+1)
		h = append(h, op)
	}
	_, c := readBoth(t, h)
	require.NotNil(t, c)
	require.Equal(t, h, History(slices.Collect(c.All())))

	_, err := c.Check(Register(), time.Minute)
	_, want := Check(Register(), h, time.Minute)
	require.EqualError(t, err, want.Error())
}

func TestReadCompactReturnsNilIfUnsupported(t *testing.T) {
	read := Operation{Input: Read{}, Call: 2, Return: 3, Outcome: OutcomeOK}
	early, consume := read, read
	early.Client, early.Call = 1, 1
	consume.Input, consume.Output, consume.Call, consume.Return = Consume{}, NewRecords(Record{1, "a"}), 4, 5
	for _, h := range []History{{read, early}, {read, consume}} {
		_, c := readBoth(t, h)
		require.Nil(t, c)
	}
	require.Nil(t, ReadCompact(bytes.NewReader(nil)))
}

// The fast path for common operations must accept and reject the same lines as
// ReadHistory, and decode them identically.
func TestReadCompactMatchesReadHistory(t *testing.T) {
	const times = `,"call":5,"return":6,"outcome":"ok"}`
	for _, line := range []string{
		`{"client":1,"op":"enqueue","in":"b","out":null` + times,
		`{"client":1,"op":"enqueue","in":"b"` + times,
		`{"client":1,"op":"enqueue","in":"b","out":"b"` + times,
		`{"client":1,"op":"enqueue","in":"b","out":"c"` + times,
		`{"client":1,"op":"enqueue","in":"","out":null` + times,
		`{"client":1,"op":"enqueue","in":"\u0062","out":null` + times,
		`{"client":1,"op":"enqueue","in":7,"out":null` + times,
		`{"client":1,"op":"enqueue","in":null,"out":null` + times,
		`{"client":1,"op":"enqueue","out":null` + times,
		`{"client":1,"key":"k","op":"write","in":"-7","out":null` + times,
		`{"client":1,"op":"Dequeue","in":null,"out":"a"` + times,
		`{"client":1,"op":"dequeue","in":null,"out":"a"` + times,
		`{"client":1,"op":"dequeue","in":"a","out":"a"` + times,
		`{"client":1,"op":"dequeue","in":null,"out":null` + times,
		`{"client":1,"op":"dequeue","in":null,"out":[]` + times,
		`{"client":1,"op":"dequeue","in":null` + times,
		`{"client":1,"op":"dequeue","in":null,"out":"7"` + times,
		`{"client":1,"op":"dequeue","in":null,"out":true` + times,
		`{"client":1,"op":"dequeue","in":null,"out":"a","call":5,"return":4,"outcome":"ok"}`,
		`{"client":1,"op":"dequeue","in":null,"out":"a","call":5,"outcome":"ok"}`,
		`{"client":1,"op":"dequeue","in":null,"out":"a","call":5,"outcome":"unknown"}`,
		`{"client":1,"op":"dequeue","in":null,"out":null,"call":5,"outcome":"unknown"}`,
		`{"client":-1,"op":"dequeue","in":null,"out":"a"` + times,
		`{"client":0,"op":"dequeue","in":null,"out":"a","call":2,"return":6,"outcome":"ok"}`,
		`{"op":"dequeue","in":null,"out":"a"` + times,
	} {
		file := `{"client":0,"op":"enqueue","in":"a","out":null,"call":0,"return":1,"outcome":"ok"}
{"client":0,"op":"dequeue","in":null,"out":"a","call":2,"return":3,"outcome":"ok"}
{"client":0,"op":"write","in":"a","out":null,"call":3,"return":4,"outcome":"ok"}
` + line
		want, err := ReadHistory(strings.NewReader(file))
		c := ReadCompact(strings.NewReader(file))
		require.Equal(t, err == nil, c != nil, "%s: %v", line, err)
		if c != nil {
			require.Equal(t, want, History(slices.Collect(c.All())), line)
		}
	}
}
