package kafka_test

import (
	"context"
	"encoding/binary"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/server/budget"
	"quorumlab/internal/server/memnet"
	"quorumlab/internal/testing/testflags"
	"quorumlab/mq/broker"
	"quorumlab/mq/kafka"
)

// The server must reject an oversized request from its header, before it allocates memory for the rest.
func TestRequestSizeLimit(t *testing.T) {
	const (
		raiseMemory = "send smaller requests, or raise --memory to 500MiB"
		checkTLS    = "send smaller requests, or check that the client and server agree on whether to use TLS"
	)
	for _, x := range []struct {
		memory int64
		key    kmsg.Key
		limit  uint32
		advice string
	}{
		{budget.DefaultMemory, kmsg.Produce, 100 << 20, checkTLS},
		{500 << 20, kmsg.Produce, 100 << 20, checkTLS},
		{250 << 20, kmsg.Produce, 50 << 20, raiseMemory},
		{128 << 20, kmsg.Produce, 32 << 20, raiseMemory},
		{budget.DefaultMemory, kmsg.Metadata, 4 << 20, "Metadata request of 4194305 bytes exceeds the limit"},
	} {
		assert.Empty(t, announceRequest(t, x.memory, x.key, x.limit), "%v", x)
		assert.Contains(t, announceRequest(t, x.memory, x.key, x.limit+1), x.advice, "%v", x)
	}
}

// announceRequest sends only the length and API key of a request, and returns the server's log.
func announceRequest(t *testing.T, memory int64, key kmsg.Key, length uint32) (logged string) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		l := memnet.Listen(&net.TCPAddr{})
		s := &kafka.Server{Queue: broker.NewMemory(), Log: slog.New(slog.NewTextHandler(&log, nil)), Advertise: "localhost:9092"}
		go s.Serve(budget.New(memory).Attach(l))
		defer s.Shutdown(context.Background())
		conn, err := l.Dial()
		require.NoError(t, err)
		defer conn.Close()
		_, err = conn.Write(binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint32(nil, length), uint16(key)))
		require.NoError(t, err)
		synctest.Wait()
		logged = log.String()
	})
	return logged
}

// With its default settings, franz-go sends a batch of up to 1 MB for every partition in one request.
func TestProduceRequestWithFullBatchForEachPartition(t *testing.T) {
	testflags.OnlySlow(t)
	const partitions = 100
	c := dial(t, startWithin(t, budget.New(budget.DefaultMemory), partitions))
	batch := topics.NewBatch(topics.NoProducer, -1, false, 1000, topics.Record{Value: make([]byte, 1_000_000)})
	q := produceRequest(batch)
	for i := int32(1); i < partitions; i++ {
		q.Topics[0].Partitions = append(q.Topics[0].Partitions, kmsg.ProduceRequestTopicPartition{Partition: i, Records: batch})
	}
	response, ok := c.roundTrip(q).(*kmsg.ProduceResponse)
	require.True(t, ok, "the server closed the connection")
	require.Len(t, response.Topics[0].Partitions, partitions)
	for _, p := range response.Topics[0].Partitions {
		assert.Zero(t, p.ErrorCode, "partition %d", p.Partition)
	}
}
