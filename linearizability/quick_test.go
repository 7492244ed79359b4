package linearizability

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestQuickCheck compares QuickCheck with Check on tiny histories without repeated values.
// QuickCheck must accept exactly the linearizable histories that contain a write.
func TestQuickCheck(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	g := generator{
		name: "register", model: Register(),
		input: func(r *rand.Rand, i int) Input {
			if r.IntN(2) == 0 {
				return Read{}
			}
			return Write{int64(i)}
		},
		wrong: func(r *rand.Rand, h History, _ Operation) any {
			if v := int64(r.IntN(len(h) + 1)); v < int64(len(h)) {
				return v
			}
			return nil
		},
	}
	quick, slow := 0, 0
	for range count() {
		h := g.history(r)
		for i := range h {
			if _, isWrite := h[i].Input.(Write); isWrite {
				h[i].Output = nil
			}
			if i%3 == 0 {
				h[i].Key = "k"
			}
		}
		sorted := slices.Clone(h)
		sorted.sortByCall()
		writes := slices.ContainsFunc(sorted, func(o Operation) bool { _, isRead := o.Input.(Read); return !isRead })
		var file bytes.Buffer
		require.NoError(t, WriteHistory(&file, sorted))
		report, err := Check(Register(), sorted, time.Minute)
		require.NoError(t, err)
		got := QuickCheck(bytes.NewReader(file.Bytes()))
		require.Equal(t, report.Verdict == VerdictOK && writes, got.Linearizable, "%s", file.Bytes())
		if got.Linearizable {
			require.Equal(t, Quick{true, len(h), h.unknown(), got.Keyed}, got)
			quick++
		} else {
			slow++
		}
	}
	require.Greater(t, min(quick, slow), count()/5)
}

// QuickCheck must leave these histories, most of which are invalid, for Check to decide.
func TestQuickCheckDefersUnsupportedHistories(t *testing.T) {
	const write = `{"client":1,"op":"write","in":"a","call":1,"return":2,"outcome":"ok"}` + "\n"
	require.True(t, QuickCheck(bytes.NewReader([]byte(write))).Linearizable)
	for _, rest := range []string{
		`{"client":2,"op":"write","in":"a","call":3,"return":4,"outcome":"ok"}`,
		`{"client":2,"op":"write","in":1,"call":3,"return":4,"outcome":"ok"}` + "\n" + `{"client":2,"op":"write","in":"1","call":5,"return":6,"outcome":"ok"}`,
		`{"client":2,"op":"write","in":-0,"call":3,"return":4,"outcome":"ok"}`,
		`{"client":2,"op":"write","in":99999999999999999999,"call":3,"return":4,"outcome":"ok"}`,
		`{"client":2,"op":"write","in":null,"call":3,"return":4,"outcome":"ok"}`,
		`{"client":2,"op":"cas","in":["a","b"],"out":true,"call":3,"return":4,"outcome":"ok"}`,
		`{"client":1,"op":"read","out":"a","call":1,"return":4,"outcome":"ok"}`,
		`{"client":2,"op":"read","out":"a","call":0,"return":4,"outcome":"ok"}`,
		`{"client":2,"op":"read","out":"a","call":5,"return":4,"outcome":"ok"}`,
		`{"client":-2,"op":"read","out":"a","call":3,"return":4,"outcome":"ok"}`,
		`{"client":2,"op":"read","out":"a","call":3,"outcome":"ok"}`,
		`{"client":2,"op":"read","call":3,"return":4,"outcome":"ok"}`,
		`{"client":2,"op":"read","out":"a","call":3,"return":4,"outcome":"unknown"}`,
		`{"client":2,"op":"read","out":"a","call":3,"return":4}`,
		`{"client":2,"op":"read","out":"\u0061","call":3,"return":4,"outcome":"ok"}`,
	} {
		require.Equal(t, Quick{}, QuickCheck(bytes.NewReader([]byte(write+rest))), rest)
	}
}

// TestTextTable compares textTable with a map, using strings that multiple owners share.
func TestTextTable(t *testing.T) {
	type owned struct {
		owner int32
		text  string
	}
	r := rand.New(rand.NewPCG(1, 1))
	table, want := newTextTable(), make(map[owned]int32)
	for range 20_000 {
		o := owned{none + r.Int32N(5), strconv.Itoa(r.IntN(5000))[1:]}
		number, known := want[o]
		if !known {
			number = int32(len(want))
			want[o] = number
		}
		got, fresh := table.number(o.owner, []byte(o.text))
		require.Equal(t, []any{number, !known}, []any{got, fresh}, o)
		require.Equal(t, o.text, table.text(got))
	}
}
