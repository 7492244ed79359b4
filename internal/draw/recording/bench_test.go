package recording

import (
	"testing"

	"quorumlab/internal/system/cputime"
	"quorumlab/lab"
)

// BenchmarkRecord measures the recording that follows each user action. Recording a run takes a few times
// as long as executing it:
//
//	go test ./play -run '^$' -bench Record -benchmem
func BenchmarkRecord(b *testing.B) {
	for _, link := range []string{"playground/raft/1?v=8", "leader-crash/raft/7?v=8", "leader-crash/paxos/7?v=8"} {
		b.Run(link, func(b *testing.B) {
			l, err := ParseLink(link)
			if err != nil {
				b.Fatal(err)
			}
			s, p, err := l.Setting()
			if err != nil {
				b.Fatal(err)
			}
			began := cputime.Total()
			for range b.N {
				lab.Run(s, p, l.Seed)
			}
			alone := cputime.Total() - began
			b.ReportAllocs()
			b.ResetTimer()
			began = cputime.Total()
			for range b.N {
				r, err := l.Record()
				if err != nil {
					b.Fatal(err)
				}
				r.Detail(r.Events/2, r.Events/2+ChunkEvents)
			}
			took := cputime.Total() - began
			b.ReportMetric(took.Seconds()/alone.Seconds(), "x-run")
			b.ReportMetric(took.Seconds()*1000/float64(b.N), "cpu-ms/op")
		})
	}
}
