package experiment

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"quorumlab/linearizability"
	"quorumlab/mq"
)

const queueRulesStory = `This experiment checks the documented guarantees that queues provide for a single message. Each rule is tested on a
fresh queue.

- delivery-limit: every delivery fails until the message reaches the delivery limit. The message is then dead-lettered
  or, with /drop, discarded. RabbitMQ's quorum queues count failed deliveries instead, and act when the count exceeds
  the limit, which is one delivery later than here. Since RabbitMQ 4.3, basic.nack does not count as a failure, but
  basic.reject and a lost connection do.
- return-place=K/N: a consumer receives the first K of N messages. When the first message is returned or its lease
  expires, it is the next to be delivered, and is flagged as redelivered.
- double-ack: it is an error to acknowledge a message twice, or to acknowledge a message that was never delivered.
- visibility-timeout: the time until a message that was received but not deleted can be received again. A changed
  timeout is measured from the time of the change, and no message stays invisible for more than twelve hours.
- total-queue: Quorumlab's checker is run on the two histories that Jepsen uses to test its own checker. "ok" counts the
  values that were both attempted and dequeued.

Exercise: suppose that every message is processed only on its twentieth delivery. What happened to the other nineteen
consumers?`

var queueRules = Experiment{
	Name:   "queue-rules",
	Title:  "per-message queue guarantees: delivery limits, redelivery order, timeouts and loss accounting",
	Source: "RabbitMQ documentation, Quorum Queues; Amazon SQS Developer Guide, visibility timeout; Jepsen, checker_test.clj, total-queue-test",
	Story:  queueRulesStory,
	Trials: 1,
	Cases: []string{"delivery-limit", "delivery-limit/drop", "delivery-limit=3", "return-place=3/5", "double-ack",
		"visibility-timeout", "visibility-timeout=0s", "visibility-timeout=12h", "visibility-timeout=30s,change=5s,at=10s", "visibility-bounds",
		"total-queue/sane", "total-queue/pathological"},
	Family: "delivery-limit=N[/drop], return-place=K/N, or visibility-timeout=T[,change=T,at=T], where T is a whole number of seconds from 0s to 12h",
	parse:  parseQueueRule,
}

// rule is a documented queue behaviour, expressed as a list of metrics with expected values and a
// function that measures them.
type rule struct {
	facts   []fact
	measure func(values []float64) error
}

type fact struct {
	metric   string
	expected float64
}

func parseQueueRule(name string) (c Case, err error) {
	var r rule
	kind, argument, given := strings.Cut(name, "=")
	plain, drop := strings.CutSuffix(name, "/drop")
	switch {
	case plain == "delivery-limit":
		r = deliveryLimit(0, drop)
	case kind == "delivery-limit":
		text, drop := strings.CutSuffix(argument, "/drop")
		limit, err := parseCount("delivery-limit", text, 1, 10_000)
		if err != nil {
			return c, err
		}
		r = deliveryLimit(limit, drop)
	case kind == "return-place" && given:
		first, second, _ := strings.Cut(argument, "/")
		n, err := parseCount("N", second, 1, mq.MaxBatch)
		if err != nil {
			return c, err
		}
		k, err := parseCount("K", first, 1, n)
		if err != nil {
			return c, err
		}
		r = returnPlace(k, n)
	case name == "double-ack":
		r = doubleAck
	case name == "visibility-timeout":
		r = visibilityTimeout(0, -1, 0)
	case name == "visibility-bounds":
		r = visibilityBounds
	case kind == "visibility-timeout":
		if r, err = parseVisibility(name); err != nil {
			return c, err
		}
	case name == "total-queue/sane":
		r = totalQueue(sane, 2, 1, 2, 0, 0, 0, 1, 1)
	case name == "total-queue/pathological":
		r = totalQueue(pathological, 3, 2, 1, 1, 1, 1, 0, 0)
	default:
		return c, errors.New("unknown name")
	}
	return Case{limit: 1, width: len(r.facts), measure: func(_ uint64, values []float64) error { return r.measure(values) }, rows: r.rows}, nil
}

func (r rule) rows(s Sample) (rows []Row) {
	for i, f := range r.facts {
		rows = append(rows, exactRow(f.metric, s.Mean(i), f.expected))
	}
	return rows
}

// deliveryLimit returns an experiment case that fails every delivery until the queue reaches its
// delivery limit. The consumer repeatedly returns the first message, and repeatedly lets the lease
// on the second message expire. A limit of zero selects the default.
func deliveryLimit(limit int, drop bool) rule {
	expected := float64(limit)
	if limit == 0 {
		expected = 20
	}
	return rule{
		[]fact{
			{"deliveries, each returned", expected}, {"deliveries, each lease run out", expected},
			{"dead letters", 2 * number(!drop)}, {"discarded", 2 * number(drop)}, {"left in the queue", 0},
		},
		func(values []float64) error {
			o := mq.QueueOptions{DeliveryLimit: uint32(limit), DeadLetters: "dead"}
			if drop {
				o.DeadLetters = ""
			}
			b := newBench(o, 2)
			for i := range 2 {
				for deliveries := b.receive(1, 0); len(deliveries) > 0 && string(deliveries[0].Body) == fmt.Sprint("message ", i+1); deliveries = b.receive(1, 0) {
					values[i]++
					if i == 0 {
						b.returnMessage(deliveries[0])
					} else {
						b.now += mq.DefaultLease
					}
					if values[i] > 20_000 {
						return errors.New("the queue never enforced the delivery limit")
					}
				}
				if i == 0 { // the loop ended by receiving the second message, so count that delivery
					values[1]++
					b.now += mq.DefaultLease
				}
			}
			dead, err := b.statistics("dead")
			if err != nil {
				return err
			}
			work, err := b.statistics("work")
			values[2] = float64(dead.Ready)
			values[3] = float64(work.Discarded)
			values[4] = float64(work.Ready + work.Leased)
			return err
		},
	}
}

// returnPlace returns an experiment case that checks the queue's redelivery order. It receives the
// first k of n messages and then returns the first message to the queue.
func returnPlace(k, n int) rule {
	return rule{
		[]fact{
			{"redelivered mark of a first delivery", 0},
			{"delivered next after the return", 1}, {"its redelivered mark", 1}, {"its delivery count", 2},
			{"delivered next after the leases ran out", 1}, {"its redelivered mark, then", 1},
			{"messages out of order then", 0},
		},
		func(values []float64) error {
			b := newBench(mq.QueueOptions{}, n)
			held := b.receive(k, 0)
			if len(held) != k {
				return fmt.Errorf("received %d messages, want %d", len(held), k)
			}
			values[0] = number(held[0].Redelivered())
			b.returnMessage(held[0])
			again := b.receive(1, 0)
			if len(again) == 0 {
				return errors.New("the returned message was not redelivered")
			}
			values[1] = float64(again[0].Message)
			values[2] = number(again[0].Redelivered())
			values[3] = float64(again[0].Attempt)
			b.now += mq.DefaultLease
			all := b.receive(n, 0)
			if len(all) == 0 {
				return errors.New("no message was redelivered after the leases expired")
			}
			values[4], values[5] = float64(all[0].Message), number(all[0].Redelivered())
			for i := range all {
				values[6] += number(all[i].Message != uint64(i+1))
			}
			return nil
		},
	}
}

// doubleAck checks that the queue rejects a second acknowledgement of the same message.
var doubleAck = rule{
	[]fact{
		{"first acknowledgement is taken", 1}, {"second is refused", 1}, {"because the message is settled", 1},
		{"acknowledgement of a delivery that never was is refused", 1}, {"messages acknowledged", 1},
	},
	func(values []float64) error {
		b := newBench(mq.QueueOptions{}, 2)
		deliveries := b.receive(1, 0)
		if len(deliveries) == 0 {
			return errors.New("no message was delivered")
		}
		acknowledge := func(l mq.Lease) error {
			c := mq.Acknowledge{Queue: "work", Consumer: 1, Leases: []mq.Lease{l}}
			return c.Result(b.apply(c))
		}
		values[0] = number(acknowledge(deliveries[0].Lease) == nil)
		err := acknowledge(deliveries[0].Lease)
		values[1], values[2] = number(err != nil), number(errors.Is(err, mq.ErrSettled))
		values[3] = number(acknowledge(mq.Lease{Message: 2, Attempt: 1}) != nil)
		work, err := b.statistics("work")
		values[4] = float64(work.Acknowledged)
		return err
	},
}

// parseSeconds parses a duration that must be a whole number of seconds, as SQS requires. A number
// without a unit is interpreted as seconds.
func parseSeconds(field, text string, maxValue time.Duration) (time.Duration, error) {
	if _, err := strconv.Atoi(text); err == nil {
		text += "s"
	}
	d, err := parseDuration(field, text, 0, maxValue)
	if err == nil && d%time.Second != 0 {
		err = fmt.Errorf("%s: invalid value %q; want a whole number of seconds", field, text)
	}
	return d, err
}

// These are the two histories that Jepsen uses to test its total-queue checker.
var (
	sane = linearizability.History{
		{Client: 1, Call: 1, Input: linearizability.Enqueue{Value: "1"}, Outcome: linearizability.OutcomeUnknown},
		{Client: 2, Call: 2, Return: 3, Input: linearizability.Enqueue{Value: "2"}, Outcome: linearizability.OutcomeOK},
		{Client: 3, Call: 4, Return: 5, Input: linearizability.Dequeue{}, Output: "1", Outcome: linearizability.OutcomeOK},
		{Client: 3, Call: 6, Return: 7, Input: linearizability.Dequeue{}, Output: "2", Outcome: linearizability.OutcomeOK},
	}
	pathological = linearizability.History{
		{Client: 1, Call: 1, Input: linearizability.Enqueue{Value: "hung"}, Outcome: linearizability.OutcomeUnknown},
		{Client: 2, Call: 2, Return: 3, Input: linearizability.Enqueue{Value: "enqueued"}, Outcome: linearizability.OutcomeOK},
		{Client: 3, Call: 4, Return: 5, Input: linearizability.Enqueue{Value: "dup"}, Outcome: linearizability.OutcomeOK},
		{Client: 4, Call: 6, Input: linearizability.Dequeue{}, Outcome: linearizability.OutcomeUnknown},
		{Client: 5, Call: 7, Return: 8, Input: linearizability.Dequeue{}, Output: "wtf", Outcome: linearizability.OutcomeOK},
		{Client: 6, Call: 9, Return: 10, Input: linearizability.Dequeue{}, Output: "dup", Outcome: linearizability.OutcomeOK},
		{Client: 7, Call: 11, Return: 12, Input: linearizability.Dequeue{}, Output: "dup", Outcome: linearizability.OutcomeOK},
	}
)

// totalQueue returns an experiment case that runs our implementation of Jepsen's total-queue
// checker on the history h. The expected counts must be in the same order as the metric names in
// the function body.
func totalQueue(h linearizability.History, expected ...float64) (r rule) {
	for i, metric := range []string{"attempted", "acknowledged", "ok", "lost", "unexpected", "duplicated", "recovered", "valid"} {
		r.facts = append(r.facts, fact{metric, expected[i]})
	}
	r.measure = func(values []float64) error {
		t, err := linearizability.CheckTotalQueue(h)
		if err != nil {
			return err
		}
		ok := t.Dequeued - len(t.Unexpected) - len(t.Duplicated)
		for i, n := range []int{t.Attempted, t.Acknowledged, ok, len(t.Lost), len(t.Unexpected), len(t.Duplicated), len(t.Recovered)} {
			values[i] = float64(n)
		}
		values[7] = number(len(t.Lost) == 0 && len(t.Unexpected) == 0)
		return nil
	}
	return r
}
