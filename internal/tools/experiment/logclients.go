package experiment

import (
	"fmt"
	"time"

	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/scenarios/insync"
	"quorumlab/sim"
)

// logRecorder records the operations of producers and consumers as a history for the log checker,
// along with the start time of each operation.
type logRecorder struct {
	events  int64
	history linearizability.History
	called  []time.Duration
}

// call records the start of an operation and returns its index in the history.
func (lr *logRecorder) call(now time.Duration, client node.ID, in linearizability.Input) int {
	lr.events++
	lr.history = append(lr.history, linearizability.Operation{
		Client: int(client), Input: in, Call: lr.events, Outcome: linearizability.OutcomeUnknown,
	})
	lr.called = append(lr.called, now)
	return len(lr.history) - 1
}

// end records the result of the operation at index i.
func (lr *logRecorder) end(i int, outcome linearizability.Outcome, output any) {
	lr.events++
	op := &lr.history[i]
	op.Return = lr.events
	op.Outcome = outcome
	op.Output = output
}

// requestTimeout limits how long a client waits for a broker's response, and deliveryTimeout limits
// how long a producer keeps retrying a record.
const (
	requestTimeout  = 60 * time.Millisecond
	deliveryTimeout = 300 * time.Millisecond
)

// producer returns a producer that records its operations in the history.
func (lr *logRecorder) producer(env node.Env, brokers []node.ID, acks insync.Acks, numbered bool) node.Handler {
	sending := 0 // index of the pending operation
	return insync.NewProducer(env, insync.ProducerConfig{
		ClientConfig: insync.ClientConfig{Brokers: brokers, Patience: requestTimeout, Every: 5 * time.Millisecond},
		Acks:         acks, Numbered: numbered, DeliveryTimeout: deliveryTimeout,
		Value: func(number uint64) string { return fmt.Sprintf("%d of %s", number, sim.Name(env.ID())) },
		More:  func() bool { return env.Now() < kafkaDuration },
	}, insync.ProducerEvents{
		Sent: func(value string) { sending = lr.call(env.Now(), env.ID(), linearizability.Send{Value: value}) },
		Stored: func(offset int64, told bool) {
			var output any
			if told {
				output = offset
			}
			lr.end(sending, linearizability.OutcomeOK, output)
		},
		Refused: func() { lr.end(sending, linearizability.OutcomeFailed, nil) },
		GaveUp:  func() {},
	})
}

// consumer returns a consumer that records its operations in the history. A failed poll has no side
// effects, because the consumer tracks its offset locally.
func (lr *logRecorder) consumer(env node.Env, brokers []node.ID, start time.Duration, latest bool) node.Handler {
	polling := 0 // index of the pending operation
	return insync.NewConsumer(env, insync.ConsumerConfig{
		ClientConfig: insync.ClientConfig{Brokers: brokers, Patience: requestTimeout, Every: 10 * time.Millisecond},
		Start:        start, Latest: latest,
	}, insync.ConsumerEvents{
		Asked: func() { polling = lr.call(env.Now(), env.ID(), linearizability.Consume{}) },
		Polled: func(offset int64, p insync.Polled) {
			records := make([]linearizability.Record, len(p.Values))
			for i, value := range p.Values {
				records[i] = linearizability.Record{Offset: offset + int64(i), Value: value}
			}
			lr.end(polling, linearizability.OutcomeOK, linearizability.NewRecords(records...))
		},
		Failed: func(int64, insync.Polled) { lr.end(polling, linearizability.OutcomeFailed, nil) },
	})
}
