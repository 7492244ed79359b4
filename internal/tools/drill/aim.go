package drill

import (
	"context"
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/tools/drill/machine"
)

// aimTimeout is how long we wait for a publisher confirm when choosing the instant at which to
// inject a fault. The confirm may never arrive.
const aimTimeout = 500 * time.Millisecond

// aim blocks until the instant at which the fault s is most likely to make the broker lose data.
// For a kill or power failure, that is immediately after a publisher confirm, while the other
// messages that the publisher sent with it are still in flight.
func (d *drill) aim(ctx context.Context, s step) error {
	w := d.work
	defer w.focus.Store(noFocus)
	switch s.kind {
	case kill:
		w.focus.Store(bothQueues)
	case power:
		// A power failure may lose only the broker's most recent message. Publish only to the queue
		// that has no consumer, so that this message cannot already have been delivered.
		w.focus.Store(onlyBacklog)
	}
	// Wait for two publisher confirms, so that some undelivered messages are on disk even if the
	// broker confirms messages before writing them.
	for range 2 {
		if err := d.awaitBacklog(ctx); err != nil {
			return fmt.Errorf("the broker stopped confirming messages: %w", err)
		}
	}
	if s.kind != kill && s.kind != power {
		return nil
	}
	w.awaitConfirmation(ctx, func(m *message) bool { return isBacklog(m) && slices.Contains(s.servers, m.server()) })
	if s.kind == power {
		return d.stallDisks(ctx, s)
	}
	return nil
}

// stallDisks performs the first phase of a power failure. A broker that confirms before it syncs is
// vulnerable for only about a millisecond, which is too short to hit reliably with a signal. We
// therefore stall the disks first, as if they had become very slow. A safe broker then stops
// confirming messages that depend on those disks, whereas an unsafe broker confirms messages that
// it is about to lose.
func (d *drill) stallDisks(ctx context.Context, s step) error {
	targets, _ := d.cluster.split(s)
	if _, err := order(targets, machine.Stall); err != nil {
		return err
	}
	confirmed := d.work.awaitConfirmation(ctx, isBacklog)
	// A broker that withholds confirms may still deliver unsynced messages, so also publish to the
	// queue that has a consumer.
	if !confirmed {
		d.work.focus.Store(bothQueues)
		d.work.awaitConfirmation(ctx, isBacklog)
	}
	return nil
}

func isBacklog(m *message) bool { return m.Key == backlogQueue }

// awaitBacklog waits until the broker confirms a new message in the backlog queue, which is
// consumed only after each fault.
func (d *drill) awaitBacklog(ctx context.Context) error {
	since := d.work.now()
	return d.await(ctx, func() string {
		if d.work.confirmedSince(since, isBacklog) {
			return ""
		}
		return "no new message was confirmed in " + backlogQueue
	})
}

// awaitConfirmation waits until the broker confirms a new message that satisfies matches. It
// returns false if none is confirmed within aimTimeout.
func (l *ledger) awaitConfirmation(ctx context.Context, matches func(*message) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, aimTimeout)
	defer cancel()
	since := l.now()
	for !l.confirmedSince(since, matches) {
		select {
		case <-l.confirmations:
		case <-ctx.Done():
			return false
		}
	}
	return true
}
