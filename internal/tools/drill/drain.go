package drill

import (
	"context"
	"sync/atomic"
	"time"
)

// minRedeliveryPatience is the least patience for a message that the drill itself has returned. A description's
// own patience may allow only for its faults. Tests shorten it.
var minRedeliveryPatience = defaultPatience

// drain ends the history, and waits for its confirmed messages.
func (d *drill) drain(ctx context.Context) error {
	w := d.work
	d.stopLive()
	if !w.protocol.IsLog {
		if err := d.returnMessages(ctx); err != nil {
			return err
		}
	}
	w.close(w.protocol.IsLog)
	d.stopLive = w.consume(ctx, liveQueue, 1)
	defer w.consume(ctx, backlogQueue, 0)()
	return d.awaitMissing(ctx)
}

// returnMessages receives some new messages, and closes the connection instead of acknowledging them.
// The broker has to deliver them again. No fault follows, so none can be blamed if they are lost.
func (d *drill) returnMessages(ctx context.Context) error {
	var returning atomic.Bool
	stop := d.work.subscribe(ctx, liveQueue, 0, func(body string, offset int64) bool {
		isNew := d.work.markReturned(liveQueue, body)
		if isNew {
			returning.Store(true)
		} else {
			d.work.deliver(liveQueue, body, offset)
		}
		return !returning.Load() // MQTT allows no gap in the acknowledgements.
	})
	defer stop()
	return d.await(ctx, func() string {
		if returning.Load() {
			return ""
		}
		return "no new message has arrived in " + liveQueue
	})
}

// patience returns how long newer messages have to overtake those that are missing now.
func (d *drill) patience() time.Duration {
	if _, returned := d.work.missing(); returned > 0 {
		return max(d.Broker.Patience, minRedeliveryPatience)
	}
	return d.Broker.Patience
}

// awaitMissing gives up on messages only after newer ones have overtaken them for the whole patience,
// which a slow broker or machine doesn't cause.
func (d *drill) awaitMissing(ctx context.Context) error {
	const (
		pollInterval = 250 * time.Millisecond
		maxRound     = time.Second // The rest of a round doesn't count, because the broker or the drill stood still.
	)
	began := time.Now()
	var overtaken time.Duration
	before := 0
	for {
		round := time.Now()
		if err := d.awaitPassage(ctx); err != nil { // Each publisher then also has all its answers.
			return err
		}
		missing, _ := d.work.missing()
		if missing == 0 {
			return nil
		}
		if missing == before && overtaken >= d.patience() {
			d.result.Waited = time.Since(began).Seconds()
			return nil
		}
		if err := sleep(ctx, pollInterval); err != nil {
			return err
		}
		overtaken += min(time.Since(round), maxRound)
		if missing != before {
			overtaken = 0
			before = missing
		}
	}
}
