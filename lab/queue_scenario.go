package lab

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"quorumlab/lab/queue"
	"quorumlab/mq"
	"quorumlab/sim"
)

// Queues declares work queues by name. [Queues.Scenario] adds their clients, and [Queues.RunScript] runs a script.
type Queues map[string]mq.QueueOptions

// QueueClient is a [Producer] or a [Consumer].
type QueueClient interface {
	clientRole(number int, queues Queues) (clientRole, error)
}

// Producer publishes messages at random times, and doesn't wait for their confirmations. It begins when it has
// first reached the leader. It keeps a message until that is confirmed, and sends it again after a crash. That
// can store it twice, unless the queue's Contract is mq.EffectivelyOnce.
type Producer struct {
	Queue string
	Rate  float64 // messages per second
	// Poison is the share of the messages that no consumer can process, from 0 to 1.
	Poison float64
	// Reconnect is the time without an answer after which the producer opens a new connection, and sends
	// its unconfirmed messages again. Zero means that its connection outlasts any outage.
	Reconnect time.Duration
}

// Consumer gets messages, works on one after the other, and acknowledges each. It returns a poisoned message
// to the queue.
type Consumer struct {
	Queue    string
	Prefetch int           // the most messages that it holds; zero means one
	Work     time.Duration // the mean time for a message
	// ConstantWork makes each message take that time. Otherwise the times are exponentially distributed.
	ConstantWork bool
	// Parallel makes it work on all messages that it holds at once.
	Parallel bool
	// CrashOnPoison makes it crash after its work on a poisoned message. It restarts half a second later.
	CrashOnPoison bool
}

// Job is a message in the hands of a handler, see [Consumer.Handle]. Its methods are Work, Effect, EffectOnce,
// Publish, Extend, Acknowledge and Reject, for its database Get, Set, Delete and CompareAndSet, and Now.
// To read about them, type
//
//	go doc -all quorumlab/lab/queue Job
type Job = queue.Job

// Handle returns a consumer that calls your function for each message, after its Work. The function decides what
// happens to the message:
//
//	func charge(job *lab.Job) {
//		job.EffectOnce("charge", job.Text)
//		job.Acknowledge()
//	}
//
// Say what you expect with [ExactlyOnce], [AtLeastOnce] or [AtMostOnce]. [Test] crashes the consumer at the start of
// the function and after each of its calls, and also pauses it there for longer than its lease. It does so on top of
// the scenario's faults, unless the Schedule is empty or has a sim.CrashPoint.
func (c Consumer) Handle(handler func(job *Job)) QueueClient {
	handled := handledConsumer{Consumer: c}
	if handler != nil {
		handled.role = c.receiver().Handle(handler)
	}
	return handled
}

// handledConsumer is a Consumer with a handler.
type handledConsumer struct {
	Consumer
	role Role // nil if the handler is
}

func (c handledConsumer) clientRole(number int, queues Queues) (clientRole, error) {
	client, err := c.Consumer.clientRole(number, queues)
	if c.role == nil {
		return client, errors.New("the handler is nil; give Handle a function")
	}
	client.role = c.role
	return client, err
}

// Scenario returns a scenario in which clients use the queues. The first client is the machine C1, the second
// C2, and so on. A queue that only gets dead letters needs no consumer; the scenario adds one.
//
// It has three servers and no faults, and lasts 10 s. [Test] runs 20 seeds on Raft and Paxos. Set the fields
// of the scenario to change that, or call [Scenario.WithFaults] and [Scenario.With].
func (q Queues) Scenario(clients ...QueueClient) Scenario {
	s := Scenario{
		Servers: 3, World: localNetwork(), Duration: 10 * time.Second, Protocols: []Protocol{Raft, Paxos}, Seeds: 20,
		provenance: provenance{alwaysEqual: true},
		Faults:     unchosenFaults,
	}
	s.initialDuration = s.Duration
	m := Messaging{Declarations: q.declarations(), Push: true, Drain: overloadedDrain + 2*q.maxLease(), HashEvery: 100}
	for i, client := range append(slices.Clip(clients), q.deadLetterConsumers(clients)...) {
		c, err := clientRoleOf(client, i+1, q)
		if err != nil && s.invalid == nil {
			s.invalid = fmt.Errorf("client C%d: %w", i+1, err)
		}
		m.Roles = append(m.Roles, c.role)
		s.Clients = append(s.Clients, c.load)
	}
	s.Workload = m.Workload()
	s.invalid = cmp.Or(s.invalid, q.validate(), q.validateForScenario())
	if s.invalid == nil && !s.draft(0).hasWorkQueue() {
		s.invalid = errors.New("the scenario of the Queues needs a Producer and a Consumer")
	}
	return s
}

// unchosenFaults are those of a scenario of queues until the user chooses some.
func unchosenFaults(*rand.Rand, int) sim.Schedule { return nil }

func clientRoleOf(client QueueClient, number int, queues Queues) (clientRole, error) {
	if client == nil {
		return clientRole{role: Operator{}}, errors.New("the client is nil; want a Producer or a Consumer")
	}
	return client.clientRole(number, queues)
}

// validate returns an error for options that neither a scenario nor a script can use.
func (q Queues) validate() error {
	for _, name := range sortedKeys(q) {
		if err := cmp.Or(validateQueueTimes(name, q[name]), validateDeadLetters(name, q[name], sortedKeys(q))); err != nil {
			return err
		}
		if q.getsOwnDeadLetters(name) {
			return fmt.Errorf("DeadLetters of queue %q: its dead letters would return to it; remove the DeadLetters of one queue", name)
		}
	}
	return nil
}

func (q Queues) getsOwnDeadLetters(name string) bool {
	next := name
	for range len(q) {
		if next = q[next].DeadLetters; next == name {
			return name != ""
		}
	}
	return false
}

// validateQueueTimes finds numbers that lack their unit. The queue itself would accept them.
func validateQueueTimes(queue string, o mq.QueueOptions) error {
	times := map[string]time.Duration{"Lease": o.Lease, "TTL": o.TTL, "Expires": o.Expires}
	for _, field := range sortedKeys(times) {
		if d := times[field]; d > 0 && d < time.Microsecond {
			return fmt.Errorf("the %s of queue %q is %v; want a time with a unit, such as 30*time.Second", field, queue, d)
		}
	}
	return nil
}

// maxScenarioLease limits the cost of a run. It goes on until the leases of a crashed consumer have ended,
// and simulates every heartbeat until then.
const maxScenarioLease = 5 * time.Minute

// validateForScenario returns an error for options that producers and consumers can't test.
func (q Queues) validateForScenario() error {
	const noSubscription = "the consumers of a scenario don't subscribe, so it would have no effect; leave it out"
	for _, name := range sortedKeys(q) {
		var option, advice string
		switch o := q[name]; {
		case o.Lease > maxScenarioLease:
			option = "Lease"
			advice = fmt.Sprintf("%v is too long, because a run waits until its leases end; want at most %v", o.Lease, maxScenarioLease)
		case o.DeadLetterExchange != "":
			option, advice = "DeadLetterExchange", "a scenario has no exchanges; name a queue in DeadLetters, or write a script"
		case o.SingleActive:
			option, advice = "SingleActive", noSubscription+", and use one Consumer"
		case o.AutoDelete:
			option, advice = "AutoDelete", noSubscription
		case o.Expires > 0:
			option, advice = "Expires", "a scenario can't check a queue that is deleted; use TTL to let messages expire"
		case o.Owner != 0:
			option, advice = "Owner", "a scenario has no gateways; leave it out"
		default:
			continue
		}
		return fmt.Errorf("%s of queue %q: %s", option, name, advice)
	}
	return nil
}

// declarations declares each queue after the queue for its dead letters.
func (q Queues) declarations() (all []mq.Command) {
	declared := make(map[string]bool)
	var declare func(name string)
	declare = func(name string) {
		options, known := q[name]
		if known && !declared[name] {
			declared[name] = true
			declare(options.DeadLetters)
			all = append(all, mq.DeclareQueue{Queue: name, Options: options})
		}
	}
	for _, name := range sortedKeys(q) {
		declare(name)
	}
	return all
}

func (q Queues) maxLease() (longest time.Duration) {
	for _, options := range q {
		longest = max(longest, cmp.Or(options.Lease, mq.DefaultLease))
	}
	return min(longest, mq.MaxLease)
}

// receiving is a client that consumes messages.
type receiving interface{ receiver() Receiver }

// deadLetterConsumers returns a consumer for each queue of dead letters that has none.
func (q Queues) deadLetterConsumers(clients []QueueClient) (added []QueueClient) {
	consumed := make(map[string]bool)
	for _, client := range clients {
		if c, ok := client.(receiving); ok {
			consumed[c.receiver().Queue] = true
		}
	}
	for _, name := range sortedKeys(q) {
		dead := q[name].DeadLetters
		if _, known := q[dead]; known && !consumed[dead] {
			consumed[dead] = true
			added = append(added, deadLetterConsumer{dead})
		}
	}
	return added
}

// deadLetterConsumer acknowledges each dead letter at once, also a poisoned one.
type deadLetterConsumer struct{ queue string }

func (c deadLetterConsumer) clientRole(int, Queues) (clientRole, error) {
	return receives(Receiver{Queue: c.queue, AcceptPoison: true}, 100, 0), nil
}

func (p Producer) clientRole(number int, queues Queues) (c clientRole, err error) {
	switch {
	case !(p.Rate > 0 && p.Rate <= 10_000):
		err = fmt.Errorf("the Producer's Rate is %v; want more than 0 and at most 10000 messages per second", p.Rate)
	case !(p.Poison >= 0 && p.Poison <= 1):
		err = fmt.Errorf("the Producer's Poison is %v; want a share from 0 to 1, such as 0.01", p.Poison)
	default:
		err = validateTime("the Producer's Reconnect", p.Reconnect)
	}
	role := Publisher{Poison: p.Poison}
	role.Key = p.Queue
	role.Reconnect = p.Reconnect
	if queues[p.Queue].Contract == mq.EffectivelyOnce {
		role.Producer = mq.ProducerID(number)
	}
	return clientRole{role, Load{Rate: p.Rate}}, err
}

func (c Consumer) clientRole(int, Queues) (clientRole, error) {
	err := validateTime("the Consumer's Work", c.Work)
	if c.Prefetch < 0 || c.Prefetch > mq.MaxBatch {
		err = fmt.Errorf("the Consumer's Prefetch is %d; want 1 to %d", c.Prefetch, mq.MaxBatch)
	}
	return receives(c.receiver(), max(c.Prefetch, 1), c.Work), err
}

func (c Consumer) receiver() Receiver {
	return Receiver{Queue: c.Queue, Serial: !c.Parallel, ConstantWork: c.ConstantWork, CrashOnPoison: c.CrashOnPoison}
}

// validateTime also refuses a number that lacks its unit.
func validateTime(field string, d time.Duration) error {
	if d != 0 && (d < time.Microsecond || d > time.Hour) {
		return fmt.Errorf("%s is %v; want a time from 1µs to 1h, such as 50*time.Millisecond", field, d)
	}
	return nil
}
