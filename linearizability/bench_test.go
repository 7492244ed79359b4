package linearizability

// Including certificate checks, the monitors take 0.2 to 0.9 seconds of CPU time per million
// operations and allocate 65 to 120 bytes per operation. This holds for 8 and 64 clients,
// and for 0%, 1% and 5% unknown outcomes. The time grows as n log n between a thousand
// and ten million operations:
//
//	go test ./linearizability -run '^$' -bench 'Check/.*/clients=8/unknown=1$' -operations 10000000
//
// On a queue history of 1,000 operations by two clients, the monitor is more than ten
// thousand times faster than Porcupine if the queue grows long, because Porcupine then
// runs out of time or memory. If the consumers keep up, the monitor is only five times
// faster, because Porcupine detects a wrong guess immediately. See BenchmarkQueueOfThousand.

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/cputime"
)

// longHistory returns a linearizable history of overlapping operations by many clients.
// Each operation takes effect between its call and its return.
func longHistory(m Model, operations, clients int, unknown float64, input func(r *rand.Rand, i int) (key string, in Input)) History {
	r := rand.New(rand.NewPCG(1, 2))
	type client struct {
		number int
		open   int32 // index of the client's pending operation, or none
		done   bool  // whether the pending operation has taken effect
	}
	at := make([]client, clients)
	for i := range at {
		at[i] = client{i, none, false}
	}
	machines := make(map[string]func(Input) any)
	h := make(History, 0, operations)
	names, clock := clients, int64(0)
	for {
		c := &at[r.IntN(clients)]
		clock++
		if c.open == none {
			if len(h) == operations {
				break
			}
			key, in := input(r, len(h))
			h = append(h, Operation{Client: c.number, Key: key, Input: in, Call: clock, Outcome: OutcomeUnknown})
			c.open, c.done = int32(len(h)-1), false
			continue
		}
		op := &h[c.open]
		if !c.done {
			if machines[op.Key] == nil {
				machines[op.Key] = m.start()
			}
			op.Output, c.done = machines[op.Key](op.Input), true
			continue
		}
		if r.Float64() < unknown {
			op.Output = nil
			c.number = names
			names++
		} else {
			op.Outcome, op.Return = OutcomeOK, clock
		}
		c.open = none
	}
	for i := range h {
		if h[i].Outcome == OutcomeUnknown {
			h[i].Output = nil
		}
	}
	return h
}

type load struct {
	name  string
	model Model
	input func(r *rand.Rand, i int) (string, Input)
}

func loads() []load {
	write := func(r *rand.Rand, i int) Input {
		if r.IntN(2) == 0 {
			return Read{}
		}
		return Write{fmt.Sprint("v", i)}
	}
	return []load{
		{"queue", Queue(), func(r *rand.Rand, i int) (string, Input) {
			if r.IntN(2) == 0 {
				return "", Dequeue{}
			}
			return "", Enqueue{fmt.Sprint("v", i)}
		}},
		{"register", Register(), func(r *rand.Rand, i int) (string, Input) { return "", write(r, i) }},
		{"log", Log(), func(r *rand.Rand, i int) (string, Input) {
			if r.IntN(2) == 0 {
				return "", Poll{r.Int64N(int64(i/2 + 1))}
			}
			return "", Send{fmt.Sprint("v", i)}
		}},
		{"counter", Counter(), func(r *rand.Rand, i int) (string, Input) {
			if r.IntN(4) == 0 {
				return "", Read{}
			}
			return "", Add{1}
		}},
		{"key-value", KeyValue(), func(r *rand.Rand, i int) (string, Input) {
			return []string{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l", "m", "n", "o", "p"}[r.IntN(16)], write(r, i)
		}},
	}
}

var benchmarkOperations = flag.Int("operations", 1_000_000, "number of operations in the longest benchmark history, such as 10000000")

// userTime returns the user-mode CPU time that the process has consumed so far.
func userTime() time.Duration {
	user, _ := cputime.Used()
	return user
}

// BenchmarkQueueOfThousand compares the monitor with Porcupine on 1,000 operations by two
// clients. Porcupine's running time depends on the queue length: it detects that it has
// misordered two enqueues only when the second value is dequeued, and until then each
// wrong guess doubles the work. The cases vary the number of dequeues per ten operations,
// except for the last, which enqueues all values first. The "times-faster" metric is a
// ratio of CPU times from the same run. It is a lower bound if Porcupine reaches its
// twenty-second timeout.
func BenchmarkQueueOfThousand(b *testing.B) {
	m := Queue()
	mixed := func(dequeues int) func(r *rand.Rand, i int) (string, Input) {
		return func(r *rand.Rand, i int) (string, Input) {
			if r.IntN(10) < dequeues {
				return "", Dequeue{}
			}
			return "", Enqueue{fmt.Sprint("v", i)}
		}
	}
	filled := func(r *rand.Rand, i int) (string, Input) {
		if i >= 500 {
			return "", Dequeue{}
		}
		return "", Enqueue{fmt.Sprint("v", i)}
	}
	for _, shape := range []struct {
		name  string
		input func(r *rand.Rand, i int) (string, Input)
	}{
		{"dequeues=6", mixed(6)}, {"dequeues=5", mixed(5)}, {"dequeues=4", mixed(4)}, {"filled-first", filled},
	} {
		b.Run(shape.name, func(b *testing.B) {
			h := longHistory(m, 1000, 2, 0, shape.input)
			benchmarkAgainstPorcupine(b, m, h, 100, 20*time.Second)
		})
	}
}

// benchmarkAgainstPorcupine times the monitor and Porcupine on the same history. The
// monitor is so fast that its check has to be repeated.
func benchmarkAgainstPorcupine(b *testing.B, m Model, h History, repeats int, limit time.Duration) {
	normal := m.normalize(h)
	var monitor, search time.Duration
	for b.Loop() {
		start := userTime()
		for range repeats {
			report, err := Check(m, h, 0)
			require.NoError(b, err)
			require.Equal(b, VerdictOK, report.Verdict)
		}
		between := userTime()
		if m.decide(normal, limit) != VerdictOK {
			b.Log("Porcupine reached no verdict")
		}
		monitor += between - start
		search += userTime() - between
	}
	b.ReportMetric(float64(monitor.Microseconds())/float64(b.N*repeats), "monitor-µs")
	b.ReportMetric(float64(search.Microseconds())/float64(b.N), "porcupine-µs")
	b.ReportMetric(float64(repeats)*float64(search)/float64(monitor), "times-faster")
}

// BenchmarkBesidePorcupine compares each monitor with Porcupine on 1,000 operations by 8
// clients, 1% of which receive no response. Porcupine times out after ten seconds.
func BenchmarkBesidePorcupine(b *testing.B) {
	for _, l := range loads() {
		if l.name == "key-value" {
			continue // skip the key-value model, which is equivalent to one register per key
		}
		b.Run(l.name, func(b *testing.B) {
			benchmarkAgainstPorcupine(b, l.model, longHistory(l.model, 1000, 8, 0.01, l.input), 20, 10*time.Second)
		})
	}
}

// BenchmarkCheck measures the monitors, including their certificates. The reported
// allocations exclude the history itself.
func BenchmarkCheck(b *testing.B) {
	for _, l := range loads() {
		for n := 1000; n <= *benchmarkOperations; n *= 10 {
			for _, clients := range []int{8, 64} {
				for _, percent := range []int{0, 1, 5} {
					b.Run(fmt.Sprintf("%s/ops=%d/clients=%d/unknown=%d", l.name, n, clients, percent), func(b *testing.B) {
						h := longHistory(l.model, n, clients, float64(percent)/100, l.input)
						b.ReportAllocs()
						start := userTime()
						for b.Loop() {
							report, err := Check(l.model, h, 0)
							require.NoError(b, err)
							require.Equal(b, JudgeMonitor, report.Judge)
							require.Equal(b, VerdictOK, report.Verdict)
						}
						b.ReportMetric((userTime()-start).Seconds()/float64(b.N*n)*1e6, "cpu-s/million")
					})
				}
			}
		}
	}
}

// BenchmarkFile measures how many operations per CPU second can be read from a file and
// checked. It compares QuickCheck, which streams long files without storing the
// operations, the compact representation, and ReadHistory followed by Check.
//
//	go test ./linearizability -run '^$' -bench File
func BenchmarkFile(b *testing.B) {
	const operations = 200_000
	keys := loads()[4]
	var file bytes.Buffer
	require.NoError(b, WriteHistory(&file, longHistory(keys.model, operations, 10, 0, keys.input)))
	for name, check := range map[string]func(r io.Reader) bool{
		"quick": func(r io.Reader) bool { return QuickCheck(r).Linearizable },
		"compact": func(r io.Reader) bool {
			report, err := ReadCompact(r).Check(keys.model, 0)
			require.NoError(b, err)
			return report.Verdict == VerdictOK
		},
		"whole": func(r io.Reader) bool {
			h, err := ReadHistory(r)
			require.NoError(b, err)
			report, err := Check(keys.model, h, 0)
			require.NoError(b, err)
			return report.Verdict == VerdictOK
		},
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			began := cputime.Total()
			for b.Loop() {
				require.True(b, check(bytes.NewReader(file.Bytes())))
			}
			b.ReportMetric(operations*float64(b.N)/(cputime.Total()-began).Seconds(), "operations/cpu-s")
		})
	}
}
