package drill

import (
	"context"
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/tools/drill/machine"
)

// aimTimeout is how long a drill waits for a confirmation that may never come.
const aimTimeout = 500 * time.Millisecond

// aim returns at the moment at which a fault can do the most harm. For a kill or power failure, that is
// right after a confirmation, while the rest of its burst is in flight.
func (d *drill) aim(ctx context.Context, s step) error {
	w := d.work
	defer w.focus.Store(noFocus)
	switch s.kind {
	case kill:
		w.focus.Store(bothQueues)
	case power:
		// A broker may lose only its very last message. That must not be one that the live consumer already has.
		w.focus.Store(onlyBacklog)
	}
	for range 2 { // so that there is a backlog, even on the disk of a broker that confirms before it writes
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

// stallDisks begins a power failure. A broker that confirms first and then syncs is unsafe for only
// a millisecond, which no signal hits reliably. So the disks stop first, like very slow ones. A safe broker
// then confirms nothing that depends on them, and an unsafe one confirms messages that it will lose.
func (d *drill) stallDisks(ctx context.Context, s step) error {
	targets, _ := d.cluster.split(s)
	if _, err := order(targets, machine.Stall); err != nil {
		return err
	}
	confirmed := d.work.awaitConfirmation(ctx, isBacklog)
	if !confirmed { // The broker may still deliver what it has not synced.
		d.work.focus.Store(bothQueues)
		d.work.awaitConfirmation(ctx, isBacklog)
	}
	return nil
}

func isBacklog(m *message) bool { return m.Key == backlogQueue }

// awaitBacklog waits until the backlog has a new confirmed message.
func (d *drill) awaitBacklog(ctx context.Context) error {
	since := d.work.now()
	return d.await(ctx, func() string {
		if d.work.confirmedSince(since, isBacklog) {
			return ""
		}
		return "there is no new one in " + backlogQueue
	})
}

// awaitConfirmation returns as soon as a new matching message is confirmed, or with false after aimTimeout.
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
