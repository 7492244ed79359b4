package kafka_test

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/budget"
	"quorumlab/internal/queue/topics"
	"quorumlab/mq/broker"
	"quorumlab/mq/kafka"
)

func TestFetchWaitsForMemory(t *testing.T) {
	const memory = 16 << 20
	b, s := budget.New(memory), &kafka.Server{Queue: broker.NewMemory()}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	go s.Serve(b.Attach(l))
	defer s.Close()
	createTopic(t, connect(t, l.Addr().String()), "t", 1)
	c := dial(t, l.Addr().String())
	long := topics.NewBatch(topics.NoProducer, -1, false, 1000, topics.Record{Value: make([]byte, 500_000)})
	require.Zero(t, c.produce(long).ErrorCode)
	require.Zero(t, c.produce(oneRecord()).ErrorCode)
	fetch := func(offset int64) (bytes int) {
		from := []kmsg.FetchRequestTopicPartition{{FetchOffset: offset, PartitionMaxBytes: 1 << 20}}
		q := &kmsg.FetchRequest{Version: 4, MaxBytes: 1 << 20, Topics: []kmsg.FetchRequestTopic{{Topic: "t", Partitions: from}}}
		return len(c.ask(q).(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches)
	}

	exempt, other := b.Connect(nil, nil), b.Connect(nil, nil)
	defer exempt.Close()
	exempt.Out.Add(memory / 4)
	other.Out.Add(memory / 4)
	require.Equal(t, len(oneRecord()), fetch(1), "short answers have a reserve")
	release := time.AfterFunc(300*time.Millisecond, other.Close)
	require.Equal(t, len(long)+len(oneRecord()), fetch(0))
	require.False(t, release.Stop(), "the answer came before there was memory for it")
}
