package transactions

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/cputime"
	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
)

// simulate returns a long history from a database that provides serializability or snapshot
// isolation. As in Elle's generator, clients run transactions of up to four steps on ten active
// keys, and each key is retired after a number of writes.
func simulate(r *rand.Rand, n, clients int, lists, isolated bool) History {
	h := make(History, 0, n)
	values := map[string][]string{}
	changed := map[string]int64{}
	type running struct {
		t        Transaction
		snapshot map[string][]string
		start    int64
	}
	open := make([]*running, clients)
	keys := make([]int, 10)
	writes := make([]int, 10)
	for i := range keys {
		keys[i] = i
	}
	next, now, value := 10, int64(0), 0
	for len(h) < n {
		now++
		c := r.IntN(clients)
		if open[c] == nil {
			t := Transaction{Client: c, Call: now, Outcome: linearizability.OutcomeOK}
			for range 1 + r.IntN(4) {
				i := r.IntN(10)
				s := Step{Kind: Read, Key: strconv.Itoa(keys[i])}
				if r.IntN(2) == 0 {
					value++
					s.Kind, s.Value = Write, strconv.Itoa(value)
					if writes[i]++; writes[i] > 60 {
						keys[i], writes[i] = next, 0
						next++
					}
				}
				if lists {
					s.Kind += ReadList - Read
				}
				t.Steps = append(t.Steps, s)
			}
			open[c] = &running{t: t, start: now, snapshot: map[string][]string{}}
			for _, s := range t.Steps {
				open[c].snapshot[s.Key] = values[s.Key]
			}
			continue
		}
		o := open[c]
		open[c] = nil
		o.t.Return = now
		conflict := isolated && slices.ContainsFunc(o.t.Steps, func(s Step) bool { return s.Kind.writes() && changed[s.Key] > o.start })
		if conflict {
			o.t.Outcome = linearizability.OutcomeFailed
			h = append(h, o.t)
			continue
		}
		own := map[string][]string{}
		for i := range o.t.Steps {
			s := &o.t.Steps[i]
			if _, known := own[s.Key]; !known {
				own[s.Key] = values[s.Key]
				if isolated {
					own[s.Key] = o.snapshot[s.Key]
				}
			}
			switch s.Kind {
			case Write:
				own[s.Key] = []string{s.Value}
			case Append:
				own[s.Key] = append(own[s.Key], s.Value)
			default:
				s.Seen = own[s.Key]
			}
		}
		for _, s := range o.t.Steps {
			if s.Kind.writes() {
				values[s.Key], changed[s.Key] = own[s.Key], now
			}
		}
		if r.IntN(200) == 0 {
			o.t.Outcome = linearizability.OutcomeUnknown
			for i := range o.t.Steps {
				o.t.Steps[i].Seen = nil
			}
		}
		h = append(h, o.t)
	}
	return h
}

// Long serializable and snapshot-isolated histories must be decided quickly, even though the
// order of some versions is unknown.
func TestLongHistories(t *testing.T) {
	testflags.OnlySlow(t)
	for _, lists := range []bool{true, false} {
		for _, isolated := range []bool{false, true} {
			h := simulate(rand.New(rand.NewPCG(1, 2)), 1000, 20, lists, isolated)
			for name, want := range map[string]bool{"strong-snapshot-isolation": true, "serializable": !isolated, "strict-serializable": !isolated} {
				level, err := ParseLevel(name)
				require.NoError(t, err)
				report, err := Check(h, level, time.Minute)
				require.NoError(t, err)
				assert.Equal(t, want, report.Verdict == linearizability.VerdictOK, "%v %v %v", lists, isolated, report)
				assert.NotEqual(t, linearizability.VerdictUnknown, report.Verdict)
			}
		}
	}
}

func BenchmarkCheck(b *testing.B) {
	for _, lists := range []bool{true, false} {
		h := simulate(rand.New(rand.NewPCG(1, 2)), 100_000, 20, lists, false)
		level, err := ParseLevel("strict-serializable")
		require.NoError(b, err)
		b.Run(fmt.Sprintf("lists=%v", lists), func(b *testing.B) {
			b.ReportAllocs()
			start, _ := cputime.Used()
			for b.Loop() {
				report, err := Check(h, level, time.Minute)
				require.NoError(b, err)
				require.Equal(b, linearizability.VerdictOK, report.Verdict)
			}
			end, _ := cputime.Used()
			b.ReportMetric((end-start).Seconds()/float64(len(h)*b.N)*1e6, "cpu-s/million")
		})
	}
}

func TestZeroTimeoutMeansNoLimit(t *testing.T) {
	// The stale read rules out the real-time order, so the history requires a search.
	h := parse("wx1 | wx2 | rx1" + strings.Repeat(" | rx2", 1500))
	for i := range h {
		h[i].Call, h[i].Return = int64(2*i), int64(2*i+1)
	}
	level, err := ParseLevel("serializable")
	require.NoError(t, err)
	report, err := Check(h, level, 0)
	require.NoError(t, err)
	assert.Equal(t, linearizability.VerdictOK, report.Verdict)
}
