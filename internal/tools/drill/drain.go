package drill

import (
	"context"
	"sync/atomic"
	"time"
)

// minRedeliveryPatience is the minimum time to wait for the broker to redeliver a message that we
// deliberately left unacknowledged. The patience value in the broker's description file may be long
// enough for recovery from faults, but not for a redelivery timeout. It is a variable so that tests
// can shorten it.
var minRedeliveryPatience = defaultPatience

// drain stops recording new messages in the history, and waits for all confirmed messages to be
// delivered.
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

// returnMessages receives some new messages and then closes the connection without acknowledging
// them, so that the broker must redeliver them. No fault is injected afterwards, so any loss is due
// to the missing redelivery.
func (d *drill) returnMessages(ctx context.Context) error {
	var returning atomic.Bool
	stop := d.work.subscribe(ctx, liveQueue, 0, func(body string, offset int64) bool {
		isNew := d.work.markReturned(liveQueue, body)
		if isNew {
			returning.Store(true)
		} else {
			d.work.deliver(liveQueue, body, offset)
		}
		return !returning.Load() // MQTT requires acknowledgements to be sent in order, without gaps.
	})
	defer stop()
	return d.await(ctx, func() string {
		if returning.Load() {
			return ""
		}
		return "no new message was delivered from " + liveQueue
	})
}

// patience returns how long newer messages must keep arriving before the missing messages are
// considered lost.
func (d *drill) patience() time.Duration {
	if _, returned := d.work.missing(); returned > 0 {
		return max(d.Broker.Patience, minRedeliveryPatience)
	}
	return d.Broker.Patience
}

// awaitMissing waits for the messages that the broker has confirmed but not yet delivered. It gives
// up only after newer messages have kept arriving for the duration returned by patience, so that a
// slow broker or machine is not mistaken for message loss.
func (d *drill) awaitMissing(ctx context.Context) error {
	const (
		pollInterval = 250 * time.Millisecond
		// maxRound caps how much of each polling round counts towards the time limit for missing
		// messages. A longer round means that the broker or this process was stalled.
		maxRound = time.Second
	)
	began := time.Now()
	var overtaken time.Duration
	before := 0
	for {
		round := time.Now()
		// Wait until a new message from every publisher has been delivered. By then, each publisher
		// has also received all of its outstanding confirms.
		if err := d.awaitPassage(ctx); err != nil {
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
