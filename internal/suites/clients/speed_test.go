package clients

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

const records = 2_000_000

// BenchmarkSpeed produces 100-byte records with franz-go's defaults, and then consumes them.
// The records are random and therefore incompressible. The kfake baseline runs in this
// process, and neither replicates nor syncs.
func BenchmarkSpeed(b *testing.B) {
	fake, err := kfake.NewCluster()
	require.NoError(b, err)
	defer fake.Close()
	c := newCluster(b)
	b.Run("quorumlab", func(b *testing.B) {
		measure(b, c.addresses, c.processes[0].Process.Pid, c.processes[1].Process.Pid, c.processes[2].Process.Pid)
	})
	b.Run("kfake", func(b *testing.B) { measure(b, fake.ListenAddrs()) })
}

// cpuSeconds returns the CPU time of this process and the servers. It works only on Linux.
func cpuSeconds(b *testing.B, servers []int) (seconds float64) {
	for _, pid := range append(servers, os.Getpid()) {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		require.NoError(b, err)
		for _, field := range strings.Fields(string(stat))[13:15] {
			ticks, _ := strconv.ParseFloat(field, 64)
			seconds += ticks / 100
		}
	}
	return seconds
}

func measure(b *testing.B, addresses []string, servers ...int) {
	noise := make([]byte, 16<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	var producing, consuming time.Duration
	var producingCPU, consumingCPU float64
	for b.Loop() {
		topic := fmt.Sprint("speed-", rand.Uint32())
		p := connect(b, addresses, kgo.DefaultProduceTopic(topic))
		_, err := kadm.NewClient(p).CreateTopic(b.Context(), 3, 3, nil, topic)
		require.NoError(b, err)
		var failed atomic.Int64
		began, before := time.Now(), cpuSeconds(b, servers)
		for i := range records {
			p.Produce(b.Context(), kgo.SliceRecord(noise[i*100%(len(noise)-100):][:100]), func(_ *kgo.Record, err error) {
				if err != nil {
					failed.Add(1)
				}
			})
		}
		require.NoError(b, p.Flush(b.Context()))
		producing, producingCPU = producing+time.Since(began), producingCPU+cpuSeconds(b, servers)-before
		require.Zero(b, failed.Load())

		began, before = time.Now(), cpuSeconds(b, servers)
		consumer := connect(b, addresses, kgo.ConsumeTopics(topic))
		for n := 0; n < records; {
			fetches := consumer.PollFetches(b.Context())
			require.NoError(b, fetches.Err())
			n += fetches.NumRecords()
		}
		consuming, consumingCPU = consuming+time.Since(began), consumingCPU+cpuSeconds(b, servers)-before
		consumer.Close()
		_, err = kadm.NewClient(p).DeleteTopic(b.Context(), topic)
		require.NoError(b, err)
	}
	b.ReportMetric(float64(b.N)*records/producing.Seconds(), "produced/s")
	b.ReportMetric(float64(b.N)*records/consuming.Seconds(), "consumed/s")
	b.ReportMetric(float64(b.N)*records/producingCPU, "produced/cpu-s")
	b.ReportMetric(float64(b.N)*records/consumingCPU, "consumed/cpu-s")
}
