package lab

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/mq"
)

// NewQueueScript is [NewScript] for a message queue:
//
//	cluster := lab.NewQueueScript(t, lab.Paxos, 3)
//	orders := cluster.Queue("orders")
//	orders.Publish("book")
//	orders.Receive().Acknowledge()
//
// See also [Script.Exchange] and [Script.Log]. For [Scenario.Script] and [Scenario.RunScript], set the
// Workload to Messaging{}.Workload().
func NewQueueScript(t T, p Protocol, servers int) *Script {
	t.Helper()
	if servers < 1 {
		t.Fatalf("servers: %d is not 1 or more", servers)
	}
	s := Scenario{Protocols: []Protocol{p}, Servers: servers, Workload: Messaging{HashEvery: 1}.Workload()}.Script(t)
	s.keepsTime = true
	return s
}

// RunScript runs a script on Raft and Paxos, see [Scenario.RunScript]. It declares the queues first, and any other
// name of a queue fails the test.
func (q Queues) RunScript(t *testing.T, play func(t *testing.T, cluster *Script)) {
	t.Helper()
	if err := q.validate(); err != nil {
		t.Fatal(err)
	}
	Scenario{Workload: Messaging{Declarations: q.declarations(), HashEvery: 1}.Workload()}.RunScript(t, play)
}

// ErrNoAnswer is the error of a script's request that no server has answered. It may still take effect.
var ErrNoAnswer = errors.New("no server answered")

// ScriptQueue is a queue in a [Script], with one producer and one consumer. Its methods fail the test if
// they are refused or get no answer, unless their name begins with Try.
type ScriptQueue struct {
	name     string
	producer *ScriptClient
	consumer *ScriptClient // nil until it receives
}

// Queue declares a queue, with at most one value of options. Calling it again with only the name gives
// the queue another producer and consumer.
//
// After [Queues.RunScript], or if the scenario has Declarations, a name without options must be one of them.
func (s *Script) Queue(name string, options ...mq.QueueOptions) *ScriptQueue {
	s.t.Helper()
	q := &ScriptQueue{name: name, producer: s.queueClient()}
	if len(options) == 0 && s.isNew("queue", name, sortedKeys(s.topology().Queues)) {
		options = []mq.QueueOptions{{}}
	}
	for _, o := range options {
		if err := cmp.Or(validateQueueTimes(name, o), validateDeadLetters(name, o, sortedKeys(s.topology().Queues))); err != nil {
			s.t.Fatalf("%v", err)
		}
		q.producer.must(mq.DeclareQueue{Queue: name, Options: o})
	}
	s.queues = append(s.queues, q)
	return q
}

// isNew reports whether a queue or log has to be declared. The test fails if the name looks misspelled.
func (s *Script) isNew(kind, name string, known []string) bool {
	s.t.Helper()
	if slices.Contains(known, name) {
		return false
	}
	if len(s.plan.scriptMessaging().Declarations) > 0 {
		s.t.Fatalf("the %s %q is not among the Declarations; %s", kind, name, names.Suggest(name, known))
	}
	return true
}

// Publish publishes a message, and waits for the confirmation.
//
// For a queue with the contract mq.EffectivelyOnce, the producer numbers its messages. If it publishes the same
// text again after [ErrNoAnswer], the queue stores that only once.
func (q *ScriptQueue) Publish(text string) {
	q.producer.script.t.Helper()
	q.producer.mustPublish(publication("", q.name, text))
}

// TryPublish is Publish with an error, such as mq.ErrQueueFull or [ErrNoAnswer].
func (q *ScriptQueue) TryPublish(text string) error {
	q.producer.script.t.Helper()
	return q.producer.publish(publication("", q.name, text))
}

// Receive takes the first message that is ready. The test fails if there is none.
func (q *ScriptQueue) Receive() *ScriptMessage {
	s := q.producer.script
	s.t.Helper()
	m, err := q.TryReceive()
	if m != nil {
		return m
	}
	if err == nil {
		err = errors.New("no message is ready")
	}
	s.t.Fatalf("%s", strings.TrimSpace(fmt.Sprintf("receive from %s: %v (at %v)\n%s", q.name, err, s.Now(), s.misspelledQueue(q.name))))
	return &ScriptMessage{queue: q}
}

// TryReceive is Receive with an error. If no message is ready, both results are nil.
func (q *ScriptQueue) TryReceive() (*ScriptMessage, error) {
	s := q.producer.script
	s.t.Helper()
	if q.consumer == nil {
		q.consumer = s.Client()
	}
	answer, err := q.consumer.try(mq.Receive{Queue: q.name, Consumer: q.consumer.consumerID(), Max: 1})
	received, _ := mq.Receive{}.Result(answer) // try has returned its error
	if err != nil || len(received.Deliveries) == 0 {
		return nil, err
	}
	d := received.Deliveries[0]
	return &ScriptMessage{Text: string(d.Body), Key: d.Key, Attempt: int(d.Attempt), Death: d.Death, queue: q, leases: []mq.Lease{d.Lease}}, nil
}

// ScriptMessage is a message that a script has received. The consumer holds it until its lease ends.
type ScriptMessage struct {
	Text    string
	Key     string    // the routing key
	Attempt int       // 1 for the first delivery
	Death   *mq.Death // why it is a dead letter, or nil

	queue  *ScriptQueue
	leases []mq.Lease // one
}

// Acknowledge removes the message from its queue.
func (m *ScriptMessage) Acknowledge() {
	c := m.queue.consumer
	c.script.t.Helper()
	c.must(mq.Acknowledge{Queue: m.queue.name, Consumer: c.consumerID(), Leases: m.leases})
}

// TryAcknowledge is Acknowledge with an error, such as mq.ErrLeaseExpired or [ErrNoAnswer].
func (m *ScriptMessage) TryAcknowledge() error {
	c := m.queue.consumer
	c.script.t.Helper()
	_, err := c.try(mq.Acknowledge{Queue: m.queue.name, Consumer: c.consumerID(), Leases: m.leases})
	return err
}

// Return puts the message back into its old place.
func (m *ScriptMessage) Return() {
	c := m.queue.consumer
	c.script.t.Helper()
	c.must(mq.Return{Queue: m.queue.name, Consumer: c.consumerID(), Leases: m.leases})
}

// Reject makes the message a dead letter. A queue without DeadLetters discards it.
func (m *ScriptMessage) Reject() {
	c := m.queue.consumer
	c.script.t.Helper()
	if err := c.script.validateDeadLetterExchange(m.queue.name); err != nil {
		c.script.queues = nil // reviewQueues would repeat the error
		c.script.t.Fatalf("reject %s: %v", describeBody([]byte(m.Text)), err)
	}
	c.must(mq.Reject{Queue: m.queue.name, Consumer: c.consumerID(), Leases: m.leases})
}

// Extend lets the lease end after the given time from now.
func (m *ScriptMessage) Extend(lease time.Duration) {
	c := m.queue.consumer
	c.script.t.Helper()
	c.must(mq.Extend{Queue: m.queue.name, Consumer: c.consumerID(), Leases: m.leases, Timeout: lease})
}

// ScriptExchange is an exchange in a [Script], with one producer.
type ScriptExchange struct {
	name     string
	producer *ScriptClient
}

// Exchange declares an exchange, such as mq.Topic.
func (s *Script) Exchange(name string, kind mq.ExchangeType) *ScriptExchange {
	s.t.Helper()
	x := &ScriptExchange{name: name, producer: s.queueClient()}
	x.producer.must(mq.DeclareExchange{Exchange: name, Type: kind})
	x.requireNoLostDeadLetters()
	return x
}

// Bind routes messages to a queue if their key matches a pattern.
func (e *ScriptExchange) Bind(q *ScriptQueue, pattern string) {
	e.producer.script.t.Helper()
	e.producer.must(mq.Bind{Exchange: e.name, Queue: q.name, Pattern: pattern})
}

// Publish publishes a message with a routing key. The exchange drops it if no binding matches.
func (e *ScriptExchange) Publish(key, text string) {
	e.producer.script.t.Helper()
	e.producer.mustPublish(publication(e.name, key, text))
}

func publication(exchange, key, text string) mq.Publish {
	return mq.Publish{Exchange: exchange, Key: key, Messages: [][]byte{[]byte(text)}}
}
