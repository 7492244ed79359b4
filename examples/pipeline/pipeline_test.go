package pipeline_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/examples/pipeline"
	"quorumlab/mq/mqtest"
)

var orders = []string{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"}

func invoice(order *kgo.Record) *kgo.Record {
	return &kgo.Record{Topic: "invoices", Value: order.Value}
}

// The orders need two batches, each with a Produce, a TxnOffsetCommit and an EndTxn.
func TestExactlyOnce(t *testing.T) {
	for request := range 6 {
		t.Run(fmt.Sprint("crash before request ", request+1), func(t *testing.T) {
			t.Parallel()
			assert.Equal(t, orders, crashAndRestart(t, pipeline.ExactlyOnce, request, kgo.TransactionalID("billing-1")))
		})
	}
}

// Each batch has an OffsetCommit and a Produce. A crash between them loses the batch.
func TestCommitFirstLosesRecords(t *testing.T) {
	for request, want := range [][]string{orders, orders[5:], orders, orders[:5]} {
		t.Run(fmt.Sprint("crash before request ", request+1), func(t *testing.T) {
			t.Parallel()
			invoices := crashAndRestart(t, pipeline.CommitFirst, request)
			t.Logf("orders %v, invoices %v", orders, invoices)
			assert.Equal(t, want, invoices)
		})
	}
}

type program func(context.Context, func(*kgo.Record) *kgo.Record, ...kgo.Opt) error

// crashAndRestart lets a program crash after some requests that write. Then it starts the program
// again, and returns the invoices that a consumer with read_committed gets.
func crashAndRestart(t *testing.T, run program, requests int, options ...kgo.Opt) (invoices []string) {
	b := mqtest.Kafka(t)
	b.Declare("invoices")
	for _, order := range orders {
		b.Publish("orders", order)
	}
	// With an instance ID, the group needn't wait until the session of the crashed program ends.
	options = slices.Clip(append(options, kgo.SeedBrokers(b.Addr), kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("billing"), kgo.InstanceID("billing-1")))
	ctx, stop := context.WithTimeout(t.Context(), 3*time.Minute) // only if the test hangs
	defer stop()

	alive, crash := context.WithCancel(ctx)
	first := &process{alive: alive, crash: crash, requests: requests}
	var instances sync.WaitGroup
	instances.Go(func() { _ = run(alive, invoice, append(options, kgo.Dialer(first.dial), kgo.RequestRetries(0))...) })
	<-alive.Done()
	require.NoError(t, ctx.Err(), "the program has not crashed")
	instances.Go(func() {
		err := run(ctx, invoice, options...)
		assert.Error(t, ctx.Err(), "the program has ended by itself: %v", err)
		stop()
	})
	defer instances.Wait()
	defer stop()

	b.Publish("orders", "last")
	reader, err := kgo.NewClient(kgo.SeedBrokers(b.Addr), kgo.ConsumeTopics("invoices"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	require.NoError(t, err)
	defer reader.Close()
	for !slices.Contains(invoices, "last") {
		fetches := reader.PollFetches(ctx)
		require.NoError(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { invoices = append(invoices, string(r.Value)) })
	}
	return invoices[:len(invoices)-1]
}

// process is a life of the program as the broker sees it: from its crash on, nothing arrives.
type process struct {
	alive context.Context
	crash func()

	mu       sync.Mutex
	requests int // that write, and may still be sent
}

func (p *process) dial(_ context.Context, network, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(p.alive, network, address)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(p.alive, func() { c.Close() })
	return connection{c, p}, nil
}

type connection struct {
	net.Conn
	*process
}

// Write gets one whole request from franz-go.
func (c connection) Write(request []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch kmsg.Key(binary.BigEndian.Uint16(request[4:])) {
	case kmsg.Produce, kmsg.OffsetCommit, kmsg.TxnOffsetCommit, kmsg.EndTxn:
		if c.requests--; c.requests < 0 {
			c.crash()
		}
	}
	if c.alive.Err() != nil {
		return 0, net.ErrClosed
	}
	return c.Conn.Write(request)
}
