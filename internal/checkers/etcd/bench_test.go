package etcd

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/cputime"
	"quorumlab/linearizability"
)

var benchmarkOperations = flag.Int("operations", 1_000_000, "number of operations in the benchmark's report")

// longReport returns an etcd robustness report in which clients read and write a thousand
// keys. About 1% of the operations time out, and half of the writes that time out have no
// effect.
func longReport(n, clients int) []byte {
	type pending struct {
		call, key int
		writes    bool
	}
	r := rand.New(rand.NewPCG(1, 2))
	var text bytes.Buffer
	open := make([]*pending, clients)
	type state struct{ value, revision int }
	keys := make([]state, 1000)
	revision := 1
	for now, done := 1, 0; done < n; now++ {
		c := r.IntN(clients)
		o := open[c]
		if o == nil {
			open[c] = &pending{now, r.IntN(len(keys)), r.IntN(3) > 0}
			continue
		}
		open[c] = nil
		done++
		lost := r.IntN(100) == 0
		request, answer := fmt.Sprintf("get key%d", o.key), ""
		if o.writes {
			request = fmt.Sprintf("put key%d=%d", o.key, done)
			if !lost || r.IntN(2) == 0 {
				revision++
				keys[o.key] = state{done, revision}
			}
		} else if k := keys[o.key]; k.revision > 0 {
			answer = fmt.Sprintf("=%d@%d", k.value, k.revision)
		}
		operation := line(fmt.Sprintf("%d-%d", o.call, now), request+answer, fmt.Sprint(revision))
		if lost {
			operation = operation[:bytes.Index([]byte(operation), []byte(`"Output"`))] + `"Output":{"Error":"timeout"}}` + "\n"
		}
		text.WriteString(operation)
	}
	return text.Bytes()
}

// BenchmarkReport measures the time to parse and check a long report.
func BenchmarkReport(b *testing.B) {
	text := longReport(*benchmarkOperations, 20)
	b.ReportAllocs()
	start, _ := cputime.Used()
	for b.Loop() {
		var h History
		require.NoError(b, h.Add(bytes.NewReader(text), "operations.json"))
		require.Equal(b, linearizability.VerdictOK, h.Check().Verdict)
	}
	end, _ := cputime.Used()
	b.ReportMetric((end-start).Seconds()/float64(*benchmarkOperations*b.N)*1e6, "cpu-s/million")
}
