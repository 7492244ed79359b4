package drill

import (
	"context"
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/tools/drill/machine"
)

// aimTimeout is how long aim waits for a publisher confirm, which may never arrive.
const aimTimeout = 500 * time.Millisecond

// aim blocks until the point at which the fault is most likely to lose data. For a kill or power
// failure, that is immediately after a publisher confirm, while the rest of the same burst is still
// in flight.
func (d *drill) aim(ctx context.Context, s step) error {
	w := d.work
	defer w.focus.Store(noFocus)
	switch s.kind {
	case kill:
		w.focus.Store(bothQueues)
	case power:
		// A broker may lose only its most recent message. Publish only to the backlog queue, so
		// that the live consumer cannot already have received that message.
		w.focus.Store(onlyBacklog)
	}
	// Wait for two confirms, so that a backlog exists on disk even if the broker confirms messages
	// before writing them.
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
	if !confirmed { // Even so, the broker may deliver messages that it has not synced.
		d.work.focus.Store(bothQueues)
		d.work.awaitConfirmation(ctx, isBacklog)
	}
	return nil
}

func isBacklog(m *message) bool { return m.Key == backlogQueue }

// awaitBacklog waits until the broker confirms a new message in the backlog queue.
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
