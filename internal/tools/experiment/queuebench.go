package experiment

import (
	"fmt"
	"time"

	"quorumlab/mq"
)

// bench drives a queue state machine directly, without a cluster, using a manually advanced clock.
type bench struct {
	machine *mq.Machine
	now     time.Duration
}

func newBench(o mq.QueueOptions, messages int) *bench {
	b := &bench{machine: mq.New()}
	b.apply(mq.DeclareQueue{Queue: "dead"})
	b.apply(mq.DeclareQueue{Queue: "work", Options: o})
	for i := range messages {
		b.apply(mq.Publish{Key: "work", Messages: [][]byte{fmt.Appendf(nil, "message %d", i+1)}})
	}
	return b
}

func (b *bench) apply(c mq.Command) []byte {
	return b.machine.Apply(b.machine.Stamp(mq.Encode(c), 1, b.now))
}

// receive leases up to maxMessages messages from the queue. A zero timeout selects the queue's
// default lease.
func (b *bench) receive(maxMessages int, timeout time.Duration) []mq.Delivery {
	c := mq.Receive{Queue: "work", Consumer: 1, Max: maxMessages, Lease: timeout}
	received, _ := c.Result(b.apply(c)) // an error results in no deliveries
	return received.Deliveries
}

func (b *bench) returnMessage(d mq.Delivery) {
	b.apply(mq.Return{Queue: "work", Consumer: 1, Leases: []mq.Lease{d.Lease}})
}

func (b *bench) statistics(queue string) (mq.QueueStatistics, error) {
	c := mq.Statistics{Queue: queue}
	return c.Result(b.apply(c))
}

// visible advances the clock until a message can be received again, and returns the elapsed time in
// seconds. It returns -1 if no message appears within 13 hours.
func (b *bench) visible() float64 {
	for began := b.now; b.now < began+13*time.Hour; b.now += time.Second {
		if len(b.receive(1, 0)) > 0 {
			return (b.now - began).Seconds()
		}
	}
	return -1
}
