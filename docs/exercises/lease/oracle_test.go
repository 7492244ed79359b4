package lease

import (
	"errors"
	"fmt"
	"time"

	"quorumlab/mq"
)

// oracle adapts the queue in package mq to the exercise's interface, for use as the reference
// implementation.
type oracle struct {
	machine *mq.Machine
	bodies  []string // cached result of the latest call to dead
}

func newOracle(lease time.Duration, limit uint32) *oracle {
	o := &oracle{machine: mq.New()}
	o.do(0, mq.DeclareQueue{Queue: "dead"})
	o.do(0, mq.DeclareQueue{Queue: "work", Options: mq.QueueOptions{Lease: lease, DeliveryLimit: limit, DeadLetters: "dead"}})
	return o
}

func (o *oracle) do(now time.Duration, c mq.Command) []byte {
	return o.machine.Apply(o.machine.Stamp(mq.Encode(c), 1, now))
}

func (o *oracle) Publish(now time.Duration, body string) {
	o.do(now, mq.Publish{Key: "work", Messages: [][]byte{[]byte(body)}})
}

func (o *oracle) Receive(now time.Duration, consumer Consumer) (Delivery, bool) {
	ask := mq.Receive{Queue: "work", Consumer: mq.ConsumerID(consumer), Max: 1}
	received, err := ask.Result(o.do(now, ask))
	if err != nil || len(received.Deliveries) == 0 {
		return Delivery{}, false
	}
	d := received.Deliveries[0]
	return Delivery{Number: d.Message, Attempt: d.Attempt, Body: string(d.Body)}, true
}

func (o *oracle) Acknowledge(now time.Duration, consumer Consumer, number uint64, attempt uint32) error {
	ask := mq.Acknowledge{Queue: "work", Consumer: mq.ConsumerID(consumer), Leases: []mq.Lease{{Message: number, Attempt: attempt}}}
	return ask.Result(o.do(now, ask))
}

// twin returns an independent copy of o, on which operations can be tried without affecting o.
func (o *oracle) twin() *oracle {
	twin := &oracle{machine: mq.New()}
	if err := twin.machine.Restore(o.machine.Snapshot()); err != nil {
		panic(err)
	}
	return twin
}

// dead returns the bodies of the dead-lettered messages. It reads them from a copy of the queue,
// because receiving a message changes the queue's state.
func (o *oracle) dead() []string {
	count := mq.Statistics{Queue: "dead"}
	if s, _ := count.Result(o.machine.Read(mq.Encode(count))); s.Ready == uint64(len(o.bodies)) {
		return o.bodies
	}
	ask := mq.Receive{Queue: "dead", Consumer: 1, Max: mq.MaxBatch}
	received, _ := ask.Result(o.twin().do(0, ask))
	o.bodies = nil
	for _, d := range received.Deliveries {
		o.bodies = append(o.bodies, string(d.Body))
	}
	return o.bodies
}

// sameError compares the actual and expected results of Acknowledge, and returns an error if they
// differ.
func sameError(got, want error) error {
	var code mq.Code
	switch {
	case want == nil && got == nil:
		return nil
	case want == nil:
		return fmt.Errorf("Acknowledge returned %q; want nil, because the lease is valid", got)
	case !errors.As(want, &code):
		return fmt.Errorf("the reference queue returned an unexpected error: %w", want)
	case got == nil:
		return fmt.Errorf("Acknowledge returned nil; want %q", code)
	case !errors.Is(got, code):
		return fmt.Errorf("Acknowledge returned %q; want %q", got, code)
	}
	return nil
}
