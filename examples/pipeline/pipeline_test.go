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

// The orders are processed in two batches, each of which sends a Produce, a TxnOffsetCommit and an
// EndTxn request. The test crashes the program before each of these six requests.
func TestExactlyOnce(t *testing.T) {
	for request := range 6 {
		t.Run(fmt.Sprint("crash before request ", request+1), func(t *testing.T) {
			t.Parallel()
			assert.Equal(t, orders, crashAndRestart(t, pipeline.ExactlyOnce, request, kgo.TransactionalID("billing-1")))
		})
	}
}

// Each batch sends an OffsetCommit request and then a Produce request. A crash between the two
// loses the batch.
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

// crashAndRestart crashes the program after the given number of write requests and then restarts
// it. It returns the invoices that a read_committed consumer receives.
func crashAndRestart(t *testing.T, run program, requests int, options ...kgo.Opt) (invoices []string) {
	b := mqtest.Kafka(t)
	b.Declare("invoices")
	for _, order := range orders {
		b.Publish("orders", order)
	}
	// Static membership lets the restarted program rejoin the group without waiting for the old
	// session to expire.
	options = slices.Clip(append(options, kgo.SeedBrokers(b.Addr), kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("billing"), kgo.InstanceID("billing-1")))
	ctx, stop := context.WithTimeout(t.Context(), 3*time.Minute) // guards against a hung test
	defer stop()

	alive, crash := context.WithCancel(ctx)
	first := &process{alive: alive, crash: crash, requests: requests}
	var instances sync.WaitGroup
	instances.Go(func() { _ = run(alive, invoice, append(options, kgo.Dialer(first.dial), kgo.RequestRetries(0))...) })
	<-alive.Done()
	require.NoError(t, ctx.Err(), "the program did not crash")
	instances.Go(func() {
		err := run(ctx, invoice, options...)
		assert.Error(t, ctx.Err(), "the program exited unexpectedly: %v", err)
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

// process simulates a crash from the broker's point of view, by closing the program's connections
// and blocking any further requests.
type process struct {
	alive context.Context
	crash func()

	mu       sync.Mutex
	requests int // write requests remaining before the crash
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

// Write counts write requests and triggers the crash. It relies on franz-go sending one complete
// request per call.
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
