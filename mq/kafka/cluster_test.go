package kafka_test

import (
	"encoding/binary"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"path/filepath"
	"reflect"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/testing/testport"
	"quorumlab/mq/broker"
	"quorumlab/mq/kafka"
	"quorumlab/node"
)

// cluster is a group of three servers in this process, each with a Kafka listener.
type cluster struct {
	queues    []*broker.Server
	addresses []string
}

func startCluster(t testing.TB, protocol, dir string) (c cluster) {
	peers, listeners := map[node.ID]string{}, map[node.ID]net.Listener{}
	for id := node.ID(1); id <= 3; id++ {
		l := testport.Listen(t)
		listeners[id], peers[id] = l, l.Addr().String()
	}
	for id := node.ID(1); id <= 3; id++ {
		q, err := broker.Start(broker.Config{
			ID: id, Dir: filepath.Join(dir, fmt.Sprint(id)), Listener: listeners[id], Peers: peers, Protocol: protocol,
			Memory: 64 << 20, Log: slog.New(slog.DiscardHandler),
		})
		require.NoError(t, err)
		t.Cleanup(func() { assert.NoError(t, q.Stop()) })
		c.queues, c.addresses = append(c.queues, q), append(c.addresses, listen(t, &kafka.Server{Queue: q}, nil))
	}
	return c
}

// errorCodes sends an empty request of each advertised type in its newest version, and returns the
// top-level error codes of the responses that have one, keyed by request name.
func errorCodes(t *testing.T, address string) map[string]int64 {
	codes := make(map[string]int64)
	requests := listedRequests(dial(t, address))
	for i, q := range requests {
		if i+1 < len(requests) && requests[i+1].Key() == q.Key() {
			continue // a newer version follows
		}
		name, response := kmsg.NameForKey(q.Key()), dial(t, address).roundTrip(q)
		require.NotNil(t, response, "the server must respond to %s", name)
		if code := reflect.ValueOf(response).Elem().FieldByName("ErrorCode"); code.IsValid() {
			codes[name] = code.Int()
		}
	}
	return codes
}

// Every server stores and serves records, reports the current leader, and responds to an empty
// request of each type with the same error code as a standalone server.
func TestEveryServerAcceptsEveryRequest(t *testing.T) {
	testflags.OnlySlow(t)
	standalone := errorCodes(t, start(t))
	for _, protocol := range broker.Protocols() {
		c := startCluster(t, protocol, t.TempDir())
		createTopic(t, connect(t, c.addresses[0]), "t", 1)
		for i, address := range c.addresses {
			require.EqualValues(t, i, dial(t, address).produce(oneRecord()).BaseOffset)
			for _, other := range c.addresses {
				q := kmsg.NewPtrFetchRequest()
				q.Version, q.Topics = 12, []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{{FetchOffset: int64(i)}}}}
				assert.Len(t, dial(t, other).roundTrip(q).(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches, len(oneRecord()))
			}
			assert.Equal(t, standalone, errorCodes(t, address), "%s, server %d", protocol, i+1)
		}
		assert.Eventually(t, func() bool {
			for _, address := range c.addresses {
				a := dial(t, address).roundTrip(new(kmsg.MetadataRequest)).(*kmsg.MetadataResponse)
				if len(a.Brokers) != 3 || !c.queues[a.Topics[0].Partitions[0].Leader-1].Leads() {
					return false
				}
			}
			return true
		}, time.Minute, 10*time.Millisecond, "every server must report the current leader")
	}
}

// fill produces numbered, incompressible records.
func fill(t testing.TB, c *kgo.Client, count, bytes int) {
	random := rand.NewChaCha8([32]byte{})
	for i := range count {
		value := make([]byte, bytes)
		_, _ = random.Read(value)
		binary.BigEndian.PutUint64(value, uint64(i))
		c.Produce(t.Context(), kgo.SliceRecord(value), func(_ *kgo.Record, err error) { assert.NoError(t, err) })
	}
	require.NoError(t, c.Flush(testContext(t)))
}

func TestLogsAreStoredOnDisk(t *testing.T) {
	testflags.OnlySlow(t)
	const count, bytes = 15_000, 10_000
	dir := t.TempDir()
	t.Run("write", func(t *testing.T) {
		c := startCluster(t, "raft", dir)
		fill(t, connect(t, c.addresses[0], kgo.MaxBufferedRecords(500)), count, bytes)
		assert.Eventually(t, func() bool {
			var memory runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&memory)
			return memory.HeapAlloc < count*bytes
		}, time.Minute, time.Second, "all three servers together must use less memory than one copy of the log")
	})
	t.Run("read after a restart", func(t *testing.T) {
		c := connect(t, startCluster(t, "raft", dir).addresses[0], kgo.ConsumeTopics("t"))
		for i := range uint64(count) {
			require.Equal(t, i, binary.BigEndian.Uint64(poll(t, c, 1)[0].Value))
		}
	})
}

// BenchmarkCluster is intended for profiling. The benchmark in internal/suites/clients measures three
// separate processes.
func BenchmarkCluster(b *testing.B) {
	c := connect(b, startCluster(b, "raft", b.TempDir()).addresses[0])
	fill(b, c, b.N, 100)
	c.AddConsumeTopics("t")
	for n := 0; n < b.N; {
		n += c.PollFetches(b.Context()).NumRecords()
	}
}
