package lab

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"quorumlab/internal/testing/resultpage"
	"quorumlab/internal/text/names"
	"quorumlab/mq"
)

// NewQueueScript is like [NewScript], but the cluster replicates a message queue:
//
//	cluster := lab.NewQueueScript(t, lab.Paxos, 3)
//	orders := cluster.Queue("orders")
//	orders.Publish("book")
//	orders.Receive().Acknowledge()
//
// See also [Script.Exchange] and [Script.Log]. To use a queue with [Scenario.Script] or
// [Scenario.RunScript], set the scenario's Workload to Messaging{}.Workload().
//
// The queue's clock advances only when it applies a command. From the first call to [Script.Wait],
// an additional client therefore sends an empty command every 100 ms so that leases can expire.
func NewQueueScript(t T, p Protocol, servers int) *Script {
	t.Helper()
	if servers < 1 {
		t.Fatalf("servers: %d is not positive", servers)
	}
	s := Scenario{Protocols: []Protocol{p}, Servers: servers, Workload: Messaging{HashEvery: 1}.Workload()}.Script(t)
	s.keepsTime = true
	return s
}

// RunScript declares the queues and then runs a script on Raft and Paxos; see [Scenario.RunScript].
// Referring to an undeclared queue fails the test.
func (q Queues) RunScript(t *testing.T, play func(t *testing.T, cluster *Script)) []*Result {
	t.Helper()
	if err := q.validate(); err != nil {
		t.Fatal(err)
	}
	return Scenario{Workload: Messaging{Declarations: q.declarations(), HashEvery: 1}.Workload()}.RunScript(t, play)
}

// ErrNoAnswer indicates that no server responded to a script's request. The request may still take
// effect.
var ErrNoAnswer = errors.New("no server answered")

// ScriptQueue is a handle to a queue in a [Script], with its own producer and consumer clients. Its
// methods fail the test if a request is rejected or receives no response, except for the Try
// methods, which return an error.
type ScriptQueue struct {
	name     string
	producer *ScriptClient
	consumer *ScriptClient // nil until the first receive
}

// Queue declares a queue and returns a handle to it. Pass at most one options value. Calling Queue
// again with only the name returns a new handle to the same queue, with a separate producer and
// consumer.
//
// If the script was started by [Queues.RunScript], or the scenario has Declarations, a call without
// options must name a queue that is already declared.
func (s *Script) Queue(name string, options ...mq.QueueOptions) *ScriptQueue {
	s.t.Helper()
	defer s.enter()()
	q := &ScriptQueue{name: name, producer: s.queueClient()}
	if len(options) == 0 && s.isNew("queue", name, slices.Sorted(maps.Keys(s.topology().Queues))) {
		options = []mq.QueueOptions{{}}
	}
	for _, o := range options {
		declared := slices.Sorted(maps.Keys(s.topology().Queues))
		if err := cmp.Or(validateQueueTimes(name, o), validateDeadLetters(name, o, declared)); err != nil {
			resultpage.Fatalf(s.t, "%v", err)
		}
		q.producer.must(mq.DeclareQueue{Queue: name, Options: o})
	}
	s.queues = append(s.queues, q)
	return q
}

// isNew reports whether a queue or log still needs to be declared. If the scenario has
// Declarations, an unknown name is probably a typo, so isNew fails the test.
func (s *Script) isNew(kind, name string, known []string) bool {
	s.t.Helper()
	if slices.Contains(known, name) {
		return false
	}
	if len(s.plan.scriptMessaging().Declarations) > 0 {
		advice := "use NewQueueScript, which declares queues and logs on first use"
		if len(known) > 0 {
			advice = names.Suggest(name, known)
		}
		resultpage.Fatalf(s.t, "%s %q is not declared in the scenario; %s", kind, name, advice)
	}
	return true
}

// Publish publishes a message and waits for the publisher confirm.
//
// If the queue's contract is mq.EffectivelyOnce, the producer attaches sequence numbers, so
// publishing the same text again after [ErrNoAnswer] stores the message only once.
func (q *ScriptQueue) Publish(text string) {
	q.producer.script.t.Helper()
	defer q.producer.script.enter()()
	q.producer.mustPublish(publication("", q.name, text))
}

// TryPublish is like Publish, but returns an error instead of failing the test. Possible errors
// include mq.ErrQueueFull and [ErrNoAnswer].
func (q *ScriptQueue) TryPublish(text string) error {
	q.producer.script.t.Helper()
	defer q.producer.script.enter()()
	return q.producer.publish(publication("", q.name, text))
}

// Receive returns the first message that is ready for delivery. It fails the test if no message is
// ready.
func (q *ScriptQueue) Receive() *ScriptMessage {
	s := q.producer.script
	s.t.Helper()
	defer s.enter()()
	m, err := q.TryReceive()
	if m != nil {
		return m
	}
	if errors.Is(err, ErrNoAnswer) {
		q.consumer.failCommand("receive from "+q.name, err)
		return &ScriptMessage{queue: q}
	}
	if err == nil {
		err = errors.New("no message is ready")
	}
	resultpage.Fatalf(s.t, "%s", strings.TrimSpace(fmt.Sprintf("receive from %s: %v (at %v)\n%s", q.name, err, s.Now().Round(time.Millisecond), s.misspelledQueue(q.name))))
	return &ScriptMessage{queue: q}
}

// TryReceive is like Receive, but returns an error instead of failing the test. If no message is
// ready, it returns nil, nil.
func (q *ScriptQueue) TryReceive() (*ScriptMessage, error) {
	s := q.producer.script
	s.t.Helper()
	defer s.enter()()
	if q.consumer == nil {
		q.consumer = s.Client()
	}
	answer, err := q.consumer.try(mq.Receive{Queue: q.name, Consumer: q.consumer.consumerID(), Max: 1})
	received, _ := mq.Receive{}.Result(answer) // try has already returned the same error
	if err != nil || len(received.Deliveries) == 0 {
		return nil, err
	}
	d := received.Deliveries[0]
	return &ScriptMessage{
		Text: string(d.Body), Key: d.Key, Attempt: int(d.Attempt), Death: d.Death, queue: q, leases: []mq.Lease{d.Lease},
	}, nil
}

// ScriptMessage is a message that a script has received. The consumer holds the message until it is
// acknowledged, returned or rejected, or until its lease expires.
type ScriptMessage struct {
	Text    string
	Key     string    // routing key
	Attempt int       // delivery attempt, starting at 1
	Death   *mq.Death // why the message was dead-lettered, or nil if it wasn't

	queue  *ScriptQueue
	leases []mq.Lease // always has exactly one element
}

// Acknowledge acknowledges the message, which removes it from the queue.
func (m *ScriptMessage) Acknowledge() {
	c := m.queue.consumer
	c.script.t.Helper()
	defer c.script.enter()()
	c.must(mq.Acknowledge{Queue: m.queue.name, Consumer: c.consumerID(), Leases: m.leases})
}

// TryAcknowledge is like Acknowledge, but returns an error instead of failing the test. Possible
// errors include mq.ErrLeaseExpired and [ErrNoAnswer].
func (m *ScriptMessage) TryAcknowledge() error {
	c := m.queue.consumer
	c.script.t.Helper()
	defer c.script.enter()()
	_, err := c.try(mq.Acknowledge{Queue: m.queue.name, Consumer: c.consumerID(), Leases: m.leases})
	return err
}

// Return requeues the message at its original position.
func (m *ScriptMessage) Return() {
	c := m.queue.consumer
	c.script.t.Helper()
	defer c.script.enter()()
	c.must(mq.Return{Queue: m.queue.name, Consumer: c.consumerID(), Leases: m.leases})
}

// Reject dead-letters the message. If the queue has no dead-letter destination, the message is
// discarded.
func (m *ScriptMessage) Reject() {
	c := m.queue.consumer
	c.script.t.Helper()
	defer c.script.enter()()
	if err := c.script.validateDeadLetterExchange(m.queue.name); err != nil {
		c.script.queues = nil // prevent reviewQueues from reporting the same error
		resultpage.Fatalf(c.script.t, "reject %s: %v", describeBody([]byte(m.Text)), err)
	}
	c.must(mq.Reject{Queue: m.queue.name, Consumer: c.consumerID(), Leases: m.leases})
}

// Extend renews the message's lease so that it expires after the given duration, measured from now.
func (m *ScriptMessage) Extend(lease time.Duration) {
	c := m.queue.consumer
	c.script.t.Helper()
	defer c.script.enter()()
	c.must(mq.Extend{Queue: m.queue.name, Consumer: c.consumerID(), Leases: m.leases, Timeout: lease})
}

// ScriptExchange is a handle to an exchange in a [Script]. It publishes through its own producer
// client.
type ScriptExchange struct {
	name     string
	producer *ScriptClient
}

// Exchange declares an exchange of the given type, such as mq.Topic, and returns a handle to it.
func (s *Script) Exchange(name string, kind mq.ExchangeType) *ScriptExchange {
	s.t.Helper()
	defer s.enter()()
	x := &ScriptExchange{name: name, producer: s.queueClient()}
	x.producer.must(mq.DeclareExchange{Exchange: name, Type: kind})
	x.requireNoLostDeadLetters()
	return x
}

// Bind binds q to the exchange, so that q receives the messages whose routing key matches pattern.
func (e *ScriptExchange) Bind(q *ScriptQueue, pattern string) {
	e.producer.script.t.Helper()
	defer e.producer.script.enter()()
	e.producer.must(mq.Bind{Exchange: e.name, Queue: q.name, Pattern: pattern})
}

// Publish publishes a message with a routing key. The exchange drops it if no binding matches.
func (e *ScriptExchange) Publish(key, text string) {
	e.producer.script.t.Helper()
	defer e.producer.script.enter()()
	e.producer.mustPublish(publication(e.name, key, text))
}

func publication(exchange, key, text string) mq.Publish {
	return mq.Publish{Exchange: exchange, Key: key, Messages: [][]byte{[]byte(text)}}
}

// ScriptLog is a handle to a partitioned log in a [Script]. It appends records through its own
// producer client.
type ScriptLog struct {
	name       string
	partitions uint32
	producer   *ScriptClient
}

// Log declares a partitioned log and returns a handle to it. Options and repeated calls work as
// they do for [Script.Queue].
func (s *Script) Log(name string, options ...mq.LogOptions) *ScriptLog {
	s.t.Helper()
	defer s.enter()()
	producer := s.queueClient()
	if len(options) == 0 && s.isNew("log", name, slices.Sorted(maps.Keys(s.topology().Logs))) {
		options = []mq.LogOptions{{}}
	}
	for _, o := range options {
		producer.must(mq.DeclareLog{Log: name, Options: o})
	}
	return &ScriptLog{name: name, partitions: max(1, s.topology().Logs[name].Partitions), producer: producer}
}

// Append appends a record to the partition selected by its key. It fails the test if the request
// fails.
func (l *ScriptLog) Append(key, text string) {
	l.producer.script.t.Helper()
	defer l.producer.script.enter()()
	record := mq.Record{Key: key, Body: []byte(text)}
	l.producer.must(mq.Append{Log: l.name, Partition: mq.Partition(key, l.partitions), Records: []mq.Record{record}})
}

// ScriptMember is a member of a consumer group in a [Script]. It sends no heartbeats, so the group
// removes it if it is idle for mq.DefaultSessionTimeout.
type ScriptMember struct {
	log, group string
	client     *ScriptClient
	generation uint64
	positions  map[uint32]uint64 // next offset to read in each assigned partition
}

// Join adds a new member to the consumer group, which triggers a rebalance of the group's
// partitions.
func (l *ScriptLog) Join(group string) *ScriptMember {
	s := l.producer.script
	s.t.Helper()
	defer s.enter()()
	m := &ScriptMember{log: l.name, group: group, client: s.Client()}
	m.join()
	return m
}

// join fetches the member's partition assignment. If the group's generation has changed, it resets
// the member's positions to the committed offsets.
func (m *ScriptMember) join() {
	m.client.script.t.Helper()
	joined := mustQuery(m.client, mq.Join{Log: m.log, Group: m.group, Member: m.client.consumerID()})
	if joined.Generation == m.generation {
		return
	}
	m.generation = joined.Generation
	m.positions = make(map[uint32]uint64)
	for _, p := range joined.Partitions {
		m.positions[p.Partition] = p.Offset
	}
}

// Poll returns the bodies of the new records in the member's partitions. After a rebalance, it
// starts again from the last committed offsets. Records that retention has deleted are skipped.
func (m *ScriptMember) Poll() (texts []string) {
	m.client.script.t.Helper()
	defer m.client.script.enter()()
	m.join()
	for _, partition := range slices.Sorted(maps.Keys(m.positions)) {
		for more := true; more; {
			fetched := m.fetch(partition)
			for _, r := range fetched.Records {
				texts = append(texts, string(r.Body))
			}
			m.positions[partition] += uint64(len(fetched.Records))
			more = len(fetched.Records) > 0 && m.positions[partition] < fetched.End
		}
	}
	return texts
}

func (m *ScriptMember) fetch(partition uint32) mq.Fetched {
	s := m.client.script
	s.t.Helper()
	if o := s.topology().Logs[m.log]; o.RetainAge > 0 || o.RetainCount > 0 {
		state := mustQuery(m.client, mq.DescribeLog{Log: m.log})
		if int(partition) < len(state.Partitions) {
			m.positions[partition] = max(m.positions[partition], state.Partitions[partition].Start)
		}
	}
	return mustQuery(m.client, mq.Fetch{Log: m.log, Partition: partition, Offset: m.positions[partition], Max: mq.MaxBatch})
}

// Commit commits the offsets of all records that the member has polled. It fails the test if the
// request fails.
func (m *ScriptMember) Commit() {
	s := m.client.script
	s.t.Helper()
	defer s.enter()()
	if err := m.TryCommit(); err != nil {
		m.client.failCommand("commit offsets for group "+m.group, err)
	}
}

// TryCommit is like Commit, but returns an error instead of failing the test. Possible errors
// include mq.ErrStaleGeneration and [ErrNoAnswer].
func (m *ScriptMember) TryCommit() error {
	m.client.script.t.Helper()
	defer m.client.script.enter()()
	for _, partition := range slices.Sorted(maps.Keys(m.positions)) {
		commit := mq.Commit{
			Log: m.log, Group: m.group, Member: m.client.consumerID(), Generation: m.generation,
			Partition: partition, Offset: m.positions[partition],
		}
		if _, err := m.client.try(commit); err != nil {
			return err
		}
	}
	return nil
}

// Leave removes the member from its group.
func (m *ScriptMember) Leave() {
	m.client.script.t.Helper()
	defer m.client.script.enter()()
	m.client.must(mq.Leave{Log: m.log, Group: m.group, Member: m.client.consumerID()})
}

// Asker is the interface that [Ask] and [Tell] use to send commands. It is implemented by [Script]
// and [ScriptClient].
type Asker interface {
	Do(command []byte) []byte
	Read(query []byte) []byte
}

// Ask sends a command to a message queue and returns the decoded result. For example:
//
//	received, err := lab.Ask(script, mq.Receive{Queue: "work", Consumer: 1, Max: 1})
func Ask[R any, C interface {
	mq.Command
	Result(answer []byte) (R, error)
}](a Asker, c C) (R, error) {
	return c.Result(ask(a, c))
}

// Tell is like [Ask], but for commands that return only an error, such as mq.Acknowledge.
func Tell[C interface {
	mq.Command
	Result(answer []byte) error
}](a Asker, c C) error {
	return c.Result(ask(a, c))
}

func ask(a Asker, c mq.Command) []byte {
	s, _ := a.(*Script)
	if client, ok := a.(*ScriptClient); ok {
		s = client.script
	}
	if s != nil && s.replicatesStore() {
		resultpage.Fatalf(s.t, notAQueue)
		return nil
	}
	if c.ReadOnly() {
		return a.Read(mq.Encode(c))
	}
	return a.Do(mq.Encode(c))
}

// reviewQueues looks for mistakes in the script that the queue itself would not report, such as a
// misspelled queue name.
func (s *Script) reviewQueues() {
	s.t.Helper()
	options := s.topology().Queues
	reviewed := make(map[string]bool)
	for _, q := range s.queues {
		if reviewed[q.name] {
			continue
		}
		reviewed[q.name] = true
		if err := s.validateDeadLetterExchange(q.name); err != nil {
			resultpage.Errorf(s.t, "%v", err)
		}
		if hint := s.misspelledQueue(q.name); hint != "" && q.consumer != nil {
			s.notes = append(s.notes, hint)
		}
		if o := options[q.name]; (o.SingleActive || o.AutoDelete) && len(commandsOf[mq.Subscribe](s)) == 0 {
			s.notes = append(s.notes, fmt.Sprintf("SingleActive and AutoDelete have no effect on queue %q, "+
				"because its consumers don't subscribe. Remove these options.", q.name))
		}
	}
}

// commandsOf returns the commands of type C that the script has sent, excluding rejected commands.
func commandsOf[C mq.Command](s *Script) (all []C) {
	for _, a := range s.transcript.Asked {
		if c, ok := a.Command.(C); ok && (a.End == 0 || responseError(a.Answer) == nil) {
			all = append(all, c)
		}
	}
	return all
}

// misspelledQueue returns a hint if no message could have reached the named queue and another queue
// has a similar name. Otherwise, it returns "".
func (s *Script) misspelledQueue(name string) string {
	queues := s.topology().Queues
	var others []string
	for _, other := range slices.Sorted(maps.Keys(queues)) {
		if o := queues[other]; o.DeadLetters == name || o.DeadLetterKey == name {
			return ""
		}
		if other != name {
			others = append(others, other)
		}
	}
	published := slices.ContainsFunc(commandsOf[mq.Publish](s), func(p mq.Publish) bool { return p.Exchange == "" && p.Key == name })
	bound := slices.ContainsFunc(commandsOf[mq.Bind](s), func(b mq.Bind) bool { return b.Queue == name })
	similar := names.Similar(name, others)
	if published || bound || similar == "" {
		return ""
	}
	return fmt.Sprintf("Nothing was published to queue %q, and it has no binding; %s", name, similar)
}

// validateDeadLetterExchange returns an error if the queue routes its dead letters to an undeclared
// queue or exchange. Like RabbitMQ, the service would silently discard them.
func (s *Script) validateDeadLetterExchange(queue string) error {
	queues := s.topology().Queues
	var option string
	var err error
	switch o := queues[queue]; {
	case o.DeadLetterExchange == mq.DefaultExchange && o.DeadLetterKey != "":
		option, err = "DeadLetterKey", requireName("queue", o.DeadLetterKey, slices.Sorted(maps.Keys(queues)))
	case o.DeadLetterExchange != mq.DefaultExchange && o.DeadLetterExchange != "":
		var exchanges []string
		for _, d := range s.declarations() {
			if x, ok := d.(mq.DeclareExchange); ok {
				exchanges = append(exchanges, x.Exchange)
			}
		}
		option, err = "DeadLetterExchange", requireName("exchange", o.DeadLetterExchange, exchanges)
	}
	if err != nil {
		return fmt.Errorf("%s of queue %q: %w", option, queue, err)
	}
	return nil
}

// requireNoLostDeadLetters fails the test if a queue discarded dead letters because this exchange
// was declared too late.
func (e *ScriptExchange) requireNoLostDeadLetters() {
	s := e.producer.script
	s.t.Helper()
	same := slices.DeleteFunc(commandsOf[mq.DeclareExchange](s), func(d mq.DeclareExchange) bool { return d.Exchange != e.name })
	if len(same) > 1 || len(commandsOf[mq.Publish](s)) == 0 {
		return
	}
	queues := s.topology().Queues
	for _, name := range slices.Sorted(maps.Keys(queues)) {
		if queues[name].DeadLetterExchange != e.name {
			continue
		}
		if lost := mustQuery(e.producer, mq.Statistics{Queue: name}).Discarded; lost > 0 {
			resultpage.Fatalf(s.t, "DeadLetterExchange of queue %q: the queue discarded %s because exchange %q did not exist yet; declare the exchange earlier",
				name, names.Count(int(lost), "dead letter"), e.name)
		}
	}
}
