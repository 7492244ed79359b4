package amqp

import (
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

// settle handles ack, nack and reject.
func (ch *channel) settle(tag uint64, multiple bool, how settlement) *exception {
	if ch.tx != nil {
		ch.tx.settlements = append(ch.tx.settlements, settleRequest{tag, multiple, how})
		return nil
	}
	c := ch.connection
	c.mu.Lock()
	taken, ok := ch.unsettled.take(tag, multiple)
	relieved := ch.relieve(taken)
	c.mu.Unlock()
	if !ok {
		return refuse(preconditionFailed, "unknown delivery tag %d", tag)
	}
	settleAll(taken, how)
	resume(relieved)
	return nil
}

// relieve counts settled messages and returns the consumers that can take more because of
// it. The caller has locked the connection's mutex.
func (ch *channel) relieve(taken []delivery) []*consumer {
	for _, d := range taken {
		if d.consumer != nil {
			d.consumer.outstanding--
			ch.outstanding--
		}
	}
	if len(taken) == 1 && ch.limit == 0 { // the usual case
		if x := taken[0].consumer; x != nil && x.waits && !x.full() {
			x.waits = false
			return []*consumer{x}
		}
		return nil
	}
	return ch.relieved(nil)
}

// recover returns all unsettled messages to their queues.
func (ch *channel) recover(requeue, async bool) *exception {
	if !requeue {
		return refuse(notImplemented, "requeue=false")
	}
	if e := ch.settle(0, true, returned); e != nil || async {
		return e
	}
	return answer(ch, false, basicRecoverOk{})
}

// settleAll settles messages of any queues.
func settleAll(list []delivery, how settlement) {
	var leases []mq.Lease
	for i, d := range list {
		if !d.settled {
			leases = append(leases, d.lease)
		}
		if i == len(list)-1 || list[i+1].feed != d.feed {
			d.feed.settle(how, leases...)
			leases = leases[:0]
		}
	}
}

// settle settles messages of the queue, now or with the next command.
func (f *feed) settle(how settlement, leases ...mq.Lease) {
	if len(leases) == 0 {
		return
	}
	f.mu.Lock()
	f.waiting[how] = append(f.waiting[how], leases...)
	if f.settling {
		f.mu.Unlock()
		return
	}
	f.settling = true
	f.mu.Unlock()
	f.settleNext()
}

// settleNext sends the next command, if leases are waiting.
func (f *feed) settleNext() {
	f.mu.Lock()
	how := acknowledged
	for how < rejected && len(f.waiting[how]) == 0 {
		how++
	}
	leases := f.waiting[how]
	n := min(len(leases), mq.MaxBatch)
	f.waiting[how] = leases[n:]
	f.settling = n > 0
	f.mu.Unlock()
	if n == 0 {
		return
	}
	leases = leases[:n:n]
	f.gateway.Submit(f.settlement(how, leases), func(answer []byte, err error) {
		if err == nil && answer[0] != 0 && n > 1 {
			// One lease has ended, perhaps because the queue was deleted and declared again.
			for i := range leases {
				f.gateway.Submit(f.settlement(how, leases[i:i+1]), nil)
			}
		}
		f.settleNext()
	})
}

func (f *feed) settlement(how settlement, leases []mq.Lease) mq.Command {
	switch how {
	case acknowledged:
		return mq.Acknowledge{Queue: f.queue, Consumer: f.gateway.holder(), Leases: leases}
	case returned:
		return mq.Return{Queue: f.queue, Consumer: f.gateway.holder(), Leases: leases}
	}
	return mq.Reject{Queue: f.queue, Consumer: f.gateway.holder(), Leases: leases}
}
