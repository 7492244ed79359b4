package kafkaload

import (
	"fmt"
	"math/rand/v2"
	"time"

	"quorumlab/internal/checkers/consistency"
	"quorumlab/internal/queue/topics"
	"quorumlab/internal/text/blame"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Numbers of clients in kafka-swarm.
const (
	Clients    = 7
	TableUsers = 2 // optional additional clients that use the compacted topic
)

// Swarm returns the workload for the kafka-swarm scenario.
func Swarm() workload.Workload {
	return newWorkload(func(c *client) func() {
		if c.number > Clients {
			return newTableUser(c).step
		}
		switch c.number % 6 {
		case 1:
			return newProducer(c, c.name).step
		case 2, 4:
			return newCopier(c).step
		case 3:
			return newWalker(c).step
		case 5:
			return newProducer(c, "").step
		}
		r := newReader(c)
		return func() { r.poll(func(bool) { c.rest() }) }
	})
}

// newWorkload returns a workload in which each client repeatedly calls the function that role
// returns for it. Each call issues a short sequence of Kafka commands, and must end by calling the
// client's rest method.
func newWorkload(role func(*client) (step func())) workload.Workload {
	return workload.Workload{
		Name:    "Kafka",
		Machine: func() rsm.StateMachine { return mq.New() },
		Driver: func(ctx workload.Context) workload.Driver {
			return &driver{Context: ctx, role: role, recorder: workload.NewRecorder(ctx), busy: map[int]bool{}}
		},
		Drain: 2 * time.Minute,
		Promises: []node.Invariant{
			{Name: "lost-write", Text: "Consumers receive every committed record."},
			{Name: "duplicate", Text: "Each record is stored once and copied once."},
			{Name: "poll-skip", Text: "A consumer never skips a committed record."},
			{Name: "aborted-read", Text: "With read_committed, consumers never receive records from an aborted transaction."},
		},
		Reference: func() workload.Reference { return newReference() },
		HashEvery: 16,
	}
}

// partitions is the number of partitions in each of the "in" and "out" topics.
const partitions = 2

func in(index int32) topics.Partition  { return topics.Partition{Topic: "in", Index: index} }
func out(index int32) topics.Partition { return topics.Partition{Topic: "out", Index: index} }

func key(p topics.Partition) string { return fmt.Sprint(p.Topic, "/", p.Index) }

type driver struct {
	workload.Context
	blame.Table
	role     func(*client) func()
	recorder *workload.Recorder
	history  []*consistency.LogOperation
	busy     map[int]bool // clients that are in the middle of a step
	audited  bool
}

// Client implements workload.Driver.
func (d *driver) Client(number int, load workload.Load) node.Factory {
	return func(env node.Env) node.Handler {
		c := d.newClient(env, number, fmt.Sprint("C", number))
		c.load, c.step = load, d.role(c)
		delete(d.busy, number)
		c.start = c.rest
		return c
	}
}

// Auditor implements workload.Auditor. After the other clients have stopped, the auditor aborts
// their open transactions, copies the remaining records, and reads both topics to the end.
func (d *driver) Auditor(env node.Env) node.Handler {
	c := d.newClient(env, len(d.Loads)+1, "auditor")
	c.last, c.calm = true, true
	var fence func(number int)
	var read func(*reader)
	fence = func(number int) {
		if number == 0 {
			newCopier(c).finish(func() { read(newReader(c)) })
			return
		}
		init := topics.InitProducer{Transaction: fmt.Sprint("C", number), Timeout: time.Second, Current: topics.NoProducer}
		request(c, init, func(topics.Granted) { fence(number - 1) })
	}
	read = func(r *reader) {
		r.poll(func(atEnd bool) {
			d.audited = atEnd
			if !atEnd {
				read(r)
			}
		})
	}
	var await func()
	await = func() {
		if d.Now() < d.Until || len(d.busy) > 0 {
			c.sleep(max(d.Until-d.Now(), 50*time.Millisecond), await)
		} else {
			c.createTopics(func() { fence(len(d.Loads)) })
		}
	}
	c.start = await
	return c
}

// Done implements workload.Driver.
func (d *driver) Done() bool { return d.audited }

// Check implements workload.Driver.
func (d *driver) Check(workload.End) workload.Findings {
	var h []consistency.LogOperation
	for _, o := range d.history {
		h = append(h, *o)
	}
	report := consistency.Kafka(h)
	found := workload.Findings{
		Operations: d.recorder.Operations(), Unfinished: "the topics could not be fully copied and read",
		// A run with no records is still complete, because the reference implementation has checked
		// every response.
		Complete: d.audited && (report.Verdict == linearizability.VerdictOK || report.Counts[0].Number == 0),
	}
	for _, a := range report.Anomalies {
		blame.Record(&d.Table, a.Name, blame.Of(blame.Body(a.Element)))
		found.Violations = append(found.Violations, workload.Violation{Invariant: a.Name, Detail: a.Text + " Times are in milliseconds."})
	}
	return found
}

// client is a simulated Kafka client that sends one command at a time. Like a real Kafka client, it
// retries in a new session, so the original request may still be applied later.
type client struct {
	workload.Idle
	*driver
	env     node.Env
	number  int
	name    string
	last    bool // this client is the auditor
	calm    bool // disables deliberate misbehaviour
	load    workload.Load
	r       *rand.Rand // random stream for the current step
	made    int        // number of steps started
	call    int        // operation number of the current command sequence; zero after its first command
	ready   bool       // the topics have been created
	session *mq.Session

	start, step, wake func()
	onResponse        func([]byte)
}

const (
	sessionTimer node.Timer = iota
	sleepTimer
)

func (d *driver) newClient(env node.Env, number int, name string) *client {
	config := mq.ClientConfig{Servers: d.Servers, Reconnect: 100 * time.Millisecond}
	return &client{driver: d, env: env, number: number, name: name, r: d.Rand("kafka " + name), session: mq.NewSession(env, config, sessionTimer)}
}

// Start implements node.Handler.
func (c *client) Start() { c.start() }

// Timeout implements node.Handler.
func (c *client) Timeout(t node.Timer) {
	if t == sessionTimer {
		c.session.Timeout()
	} else {
		c.wake()
	}
}

// Receive implements node.Handler.
func (c *client) Receive(from node.ID, m node.Message) {
	if reply, ok := m.(rsm.Reply); ok {
		if response, ok := c.session.Receive(from, reply); ok {
			c.onResponse(response)
		}
	}
}

func (c *client) sleep(d time.Duration, then func()) {
	c.wake = then
	c.env.SetTimer(sleepTimer, max(d, 0))
}

// rest marks the client as idle after it has finished a sequence of commands, and schedules its
// next sequence according to its workload.
func (c *client) rest() {
	delete(c.busy, c.number)
	call, ok := c.load.Next(c.env.Rand(), c.Now(), c.made)
	if !ok {
		return
	}
	c.sleep(call.At-c.Now(), func() {
		if c.Now() < c.Until {
			c.made++
			c.call = call.Number
			c.r = c.Rand(fmt.Sprint("kafka ", c.name, " ", call.Number))
			c.busy[c.number] = true
			c.createTopics(c.step)
		}
	})
}

func (c *client) createTopics(then func()) {
	if c.ready {
		then()
		return
	}
	c.ready = true
	request(c, topics.CreateTopic{Topic: "in", Partitions: partitions}, func(topics.Status) {
		request(c, topics.CreateTopic{Topic: "out", Partitions: partitions}, func(topics.Status) { then() })
	})
}

// sometimes returns true with probability 1/oneIn. It decides when a client deliberately
// misbehaves, so it always returns false if c.calm is set.
func (c *client) sometimes(oneIn int) bool { return !c.calm && c.r.IntN(oneIn) == 0 }

// request sends a command and calls then with the result.
func request[R any](c *client, command topics.Command[R], then func(R)) {
	o := c.recorder.Call(c.number, c.call, linearizability.Command{Text: describe(command)})
	carrier := mq.Topics{Command: topics.Encode(command)}
	c.call, c.onResponse = 0, func(response []byte) {
		response, _ = carrier.Result(response)
		result, err := topics.Result(command, response)
		if err != nil { // the service rejected the session, so retry
			c.session.Ask(carrier)
			return
		}
		c.recorder.Return(o, linearizability.OutcomeOK, fmt.Sprintf("%+v", withoutBatches(result)))
		then(result)
	}
	c.session.Ask(carrier)
}

// begin adds an operation to the history. Its outcome is unknown until the client calls end.
func (c *client) begin(o consistency.LogOperation) *consistency.LogOperation {
	o.Operation = consistency.Operation{Client: c.name, Call: c.Now().Milliseconds(), Outcome: linearizability.OutcomeUnknown}
	c.history = append(c.history, &o)
	return &o
}

func (c *client) end(o *consistency.LogOperation, outcome linearizability.Outcome) {
	o.Return, o.Outcome = c.Now().Milliseconds(), outcome
}
