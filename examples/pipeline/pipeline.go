// Package pipeline reads records from one Kafka topic and writes a result for each record to
// another topic. It uses franz-go and does not depend on Quorumlab. [ExactlyOnce] handles crashes
// correctly, whereas [CommitFirst] makes a common mistake and loses records.
package pipeline

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// batch is the maximum number of records to process at a time.
const batch = 5

// ExactlyOnce writes the results and commits the offsets in a single transaction, so that after a
// crash either both take effect or neither does. It runs until ctx is done or an error occurs, in
// which case the caller should restart it.
//
// The options must include kgo.ConsumeTopics, kgo.ConsumerGroup and kgo.TransactionalID.
func ExactlyOnce(ctx context.Context, process func(*kgo.Record) *kgo.Record, options ...kgo.Opt) error {
	// Use an eager balancer, so that members reload the committed offsets after every rebalance.
	// With the default cooperative balancer, franz-go 1.22 keeps its old positions if it misses a
	// rebalance and is then reassigned the same partitions. It would then reprocess records that
	// another member had already committed.
	eager := []kgo.Opt{kgo.Balancers(kgo.StickyBalancer())}
	committed := []kgo.Opt{kgo.FetchIsolationLevel(kgo.ReadCommitted())}
	s, err := kgo.NewGroupTransactSession(slices.Concat(eager, options, committed)...)
	if err != nil {
		return err
	}
	defer closeWith(ctx, s.Close)()
	// Fence the previous instance of the program and abort its open transaction. Otherwise, its
	// pending offsets would block the group until the transaction timed out.
	if _, _, err := s.Client().ProducerID(ctx); err != nil {
		return err
	}
	for {
		fetches := s.PollRecords(ctx, batch)
		if err := fetches.Err(); err != nil {
			return err
		}
		if err := s.Begin(); err != nil {
			return err
		}
		written := s.ProduceSync(ctx, results(fetches, process)...).FirstErr()
		// If the group has rebalanced in the meantime, End aborts the transaction and rewinds to
		// the committed offsets.
		if _, err := s.End(ctx, written == nil); err != nil || written != nil {
			return errors.Join(written, err)
		}
	}
}

// CommitFirst commits the offsets before it writes the results. If it crashes between these steps,
// the group skips records whose results were never written. Auto-commit has the same effect in a
// program that hands records to other goroutines and then polls again.
//
// The options must include kgo.ConsumeTopics and kgo.ConsumerGroup.
func CommitFirst(ctx context.Context, process func(*kgo.Record) *kgo.Record, options ...kgo.Opt) error {
	c, err := kgo.NewClient(append(options, kgo.DisableAutoCommit())...)
	if err != nil {
		return err
	}
	defer closeWith(ctx, c.Close)()
	for {
		fetches := c.PollRecords(ctx, batch)
		if err := fetches.Err(); err != nil {
			return err
		}
		if err := c.CommitUncommittedOffsets(ctx); err != nil { // bug: the results have not been written yet
			return err
		}
		if err := c.ProduceSync(ctx, results(fetches, process)...).FirstErr(); err != nil {
			return err
		}
	}
}

func results(fetches kgo.Fetches, process func(*kgo.Record) *kgo.Record) (all []*kgo.Record) {
	for r := range fetches.RecordsAll() {
		all = append(all, process(r))
	}
	return all
}

// closeWith closes the client when ctx is done or the returned function is called, whichever
// happens first. Cancelling the context alone does not interrupt the wait for records that are
// already in flight.
func closeWith(ctx context.Context, closeClient func()) func() {
	once := sync.OnceFunc(closeClient)
	stop := context.AfterFunc(ctx, once)
	return func() {
		stop()
		once()
	}
}
