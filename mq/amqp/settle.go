package amqp

import (
	"slices"
	"sync"

	"quorumlab/mq"
)

// settlement is what becomes of a delivered message.
type settlement int

const (
	acknowledged settlement = iota
	returned                // to its queue
	rejected                // becomes a dead letter, or is dropped
)

func returnOrReject(requeue bool) settlement {
	if requeue {
		return returned
	}
	return rejected
}

// settle handles ack, nack and reject. In a transaction, they take effect with the commit.
func (ch *channel) settle(tag uint64, multiple bool, how settlement) *exception {
	c := ch.connection
	c.mu.Lock()
	taken, ok := ch.unsettled.take(tag, multiple)
	if ch.tx != nil {
		ch.unsettled.postpone(taken, how)
		taken = nil
	}
	c.mu.Unlock()
	if !ok {
		return newException(preconditionFailed, "unknown delivery tag %d", tag)
	}
	ch.finish(taken, how)
	return nil
}

// recover returns all unsettled messages to their queues, at once even in a transaction.
func (ch *channel) recover(requeue, async bool) *exception {
	if !requeue {
		return newException(notImplemented, "requeue=false")
	}
	ch.connection.mu.Lock()
	taken, _ := ch.unsettled.take(0, true)
	ch.connection.mu.Unlock()
	ch.finish(taken, returned)
	return respond(ch, async, basicRecoverOk{})
}

// finish settles messages that have been taken from the unsettled ones. Only then may their
// consumers ask for more, so that returned messages come before those behind them.
func (ch *channel) finish(taken []delivery, how settlement) {
	c := ch.connection
	c.gateway.settleAll(taken, how)
	c.mu.Lock()
	resumable := ch.countSettled(taken)
	c.mu.Unlock()
	resume(resumable)
}

// countSettled counts settled messages and returns the consumers that can take more because of
// it. The caller has locked the connection's mutex.
func (ch *channel) countSettled(taken []delivery) []*consumer {
	for _, d := range taken {
		if d.consumer != nil {
			d.consumer.leases.EndTurn()
			d.consumer.outstanding--
			ch.outstanding--
		}
	}
	if len(taken) == 1 && ch.limit == 0 { // the usual case
		if cons := taken[0].consumer; cons != nil && cons.waiting && !cons.full() {
			cons.waiting = false
			return []*consumer{cons}
		}
		return nil
	}
	return ch.resumable(nil)
}

// settleAll settles messages of any queues.
func (g *gateway) settleAll(list []delivery, how settlement) {
	var leases []mq.Lease
	for i, d := range list {
		leases = append(leases, d.lease)
		if i == len(list)-1 || list[i+1].queue != d.queue {
			g.settle(d.queue, how, leases...)
			leases = nil
		}
	}
}

// acknowledgements wait while earlier ones are under way, and then share commands. Other
// settlements can't wait: the client's next method may depend on them, or delete the queue
// before a rejected message has become a dead letter.
type acknowledgements struct {
	mu      sync.Mutex
	sending bool
	leases  map[string][]mq.Lease // by queue
	flushes []chan struct{}       // to be closed when the leases are settled
}

// settle settles messages of a queue. It keeps the list of leases.
func (g *gateway) settle(queue string, how settlement, leases ...mq.Lease) {
	if how != acknowledged {
		g.send(queue, how, leases, nil)
	} else if len(leases) > 0 {
		g.acks.mu.Lock()
		if g.acks.leases == nil {
			g.acks.leases = map[string][]mq.Lease{}
		}
		g.acks.leases[queue] = append(g.acks.leases[queue], leases...)
		g.acknowledgeAndUnlock()
	}
}

// flush waits until all settlements and other commands so far have been applied. Then clients of
// other servers see their effects, and a crash can't undo them.
func (g *gateway) flush() {
	done := make(chan struct{})
	g.acks.mu.Lock()
	g.acks.flushes = append(g.acks.flushes, done)
	g.acknowledgeAndUnlock()
	<-done
}

// acknowledgeAndUnlock sends the acknowledgements that wait, unless others are under way.
func (g *gateway) acknowledgeAndUnlock() {
	a := &g.acks
	leases, flushes := a.leases, a.flushes
	if a.sending || len(leases)+len(flushes) == 0 {
		a.mu.Unlock()
		return
	}
	a.sending = true
	a.leases = nil
	a.flushes = nil
	a.mu.Unlock()
	next := func([]byte, error) {
		for _, done := range flushes {
			close(done)
		}
		a.mu.Lock()
		a.sending = false
		g.acknowledgeAndUnlock()
	}
	if len(leases) == 0 {
		g.Submit(mq.DescribeProducer{}, next) // has no effect, but is answered after the commands before it
	}
	left := len(leases)
	for queue, list := range leases {
		left--
		if left > 0 {
			g.send(queue, acknowledged, list, nil)
		} else {
			g.send(queue, acknowledged, list, next)
		}
	}
}

// send sends the commands for any number of leases. done, which may be nil, gets the last answer.
func (g *gateway) send(queue string, how settlement, leases []mq.Lease, done func(response []byte, err error)) {
	for part := range slices.Chunk(leases, mq.MaxBatch) {
		leases = leases[len(part):]
		last := len(leases) == 0
		g.Submit(g.settlement(queue, how, part), func(response []byte, err error) {
			if err == nil && response[0] != 0 && len(part) > 1 {
				// One lease has ended, perhaps because the queue was deleted and declared again.
				for i := range part {
					g.Submit(g.settlement(queue, how, part[i:i+1]), nil)
				}
			}
			if last && done != nil {
				done(response, err)
			}
		})
	}
}

func (g *gateway) settlement(queue string, how settlement, leases []mq.Lease) mq.Command {
	switch how {
	case acknowledged:
		return mq.Acknowledge{Queue: queue, Consumer: g.holder(), Leases: leases}
	case rejected:
		return mq.Reject{Queue: queue, Consumer: g.holder(), Leases: leases}
	}
	return mq.Return{Queue: queue, Consumer: g.holder(), Leases: leases}
}
