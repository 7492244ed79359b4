package lab

import (
	"cmp"
	"fmt"
	"time"

	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/scenarios/insync"
)

// insyncDriver drives the controller, producers and consumers of insync-swarm.
type insyncDriver struct {
	insyncRun
	runContext
	invariants *insync.Invariants
	controller node.ID
	clock      int64
	operations []Operation
	producers  []*insync.Producer
	readers    []*logReader
	quietSince time.Duration // since when all producers are idle; zero if they are not
	wrong      []error       // what clients and invariants found
}

func newInSyncDriver(c insyncRun, ctx runContext) *insyncDriver {
	driver := &insyncDriver{insyncRun: c, runContext: ctx, controller: clientID(1)}
	defaults := insync.DefaultConfig(ctx.servers, driver.controller)
	defaults.MinInSync, defaults.Unclean, defaults.Flush, defaults.Retain = c.config.MinInSync, c.config.Unclean, c.config.Flush, c.config.Retain
	driver.config = defaults
	driver.invariants = insync.NewInvariants(defaults)
	return driver
}

// service implements host.
func (c *insyncDriver) service(p Protocol) Protocol {
	p.Server = func([]node.ID, func() rsm.StateMachine, Settings) node.Factory {
		return func(env node.Env) node.Handler { return insync.NewBroker(env, c.config) }
	}
	p.Invariants = func() Invariants { return typed[*insync.Broker]{c.invariants} }
	return p
}

// client implements driver. The first client is the controller. Producers and consumers follow.
func (c *insyncDriver) client(number int, load Load) node.Factory {
	return func(env node.Env) node.Handler {
		switch {
		case number == 1:
			controller := insync.NewController(env, c.config)
			c.invariants.Watch(controller)
			return controller
		case load.silent():
			return idle{}
		case number <= 1+c.insyncRun.producers:
			return c.producer(env, number, load)
		}
		return c.consumer(env, number)
	}
}

// extraClients implements driver.
func (c *insyncDriver) extraClients() []node.Factory { return nil }

func (c *insyncDriver) clientConfig(every time.Duration) insync.ClientConfig {
	return insync.ClientConfig{Brokers: c.servers, Patience: 60 * time.Millisecond, Every: every}
}

// call records the call of an operation, and returns its place in the history.
func (c *insyncDriver) call(machine int, in linearizability.Input) int {
	c.clock++
	now := c.now()
	c.operations = append(c.operations, Operation{
		Operation: linearizability.Operation{Key: insyncLog, Input: in, Call: c.clock, Outcome: linearizability.OutcomeUnknown},
		Called:    now, Made: now, Machine: machine,
	})
	return len(c.operations) - 1
}

// insyncLog names the partition in histories.
const insyncLog = "log"

// end records the outcome of an operation.
func (c *insyncDriver) end(i int, outcome linearizability.Outcome, output any) {
	c.clock++
	o := &c.operations[i]
	o.Return, o.Ended, o.Outcome, o.Output = c.clock, c.now(), outcome, output
}

func (c *insyncDriver) producer(env node.Env, number int, load Load) node.Handler {
	sending, made := 0, 0
	p := insync.NewProducer(env, insync.ProducerConfig{
		ClientConfig: c.clientConfig(c.every), Acks: c.acks, Numbered: c.numbered, DeliveryTimeout: 300 * time.Millisecond,
		Value: func(n uint64) string { return fmt.Sprintf("C%d-%d", number, n) },
		More:  func() bool { return c.now() < c.until && (load.Calls == nil || made < len(load.Calls)) },
	}, insync.ProducerEvents{
		Sent: func(value string) {
			made++
			sending = c.call(number, linearizability.Send{Value: value})
			c.operations[sending].Number = made
		},
		Stored: func(offset int64, _ bool) {
			c.end(sending, linearizability.OutcomeOK, offset)
			if c.acks == insync.AcksAll {
				c.note(c.invariants.Acknowledged(offset))
			}
		},
		Refused: func() { c.end(sending, linearizability.OutcomeFailed, nil) },
		GaveUp:  func() {},
	})
	c.producers = append(c.producers, p)
	return p
}

func (c *insyncDriver) consumer(env node.Env, number int) node.Handler {
	r := &logReader{Env: env, driver: c, number: number}
	r.Consumer = insync.NewConsumer(r, insync.ConsumerConfig{ClientConfig: c.clientConfig(10 * time.Millisecond), Latest: c.latest}, insync.ConsumerEvents{
		Asked:  func() { r.asked = c.now() },
		Polled: func(offset int64, p insync.Polled) { c.polled(r, number, offset, p) },
		Failed: func(offset int64, p insync.Polled) { c.failed(r, number, offset, p) },
	})
	c.readers = append(c.readers, r)
	return listening{r.Consumer, r}
}

// polled records what a consumer received.
func (c *insyncDriver) polled(r *logReader, number int, offset int64, p insync.Polled) {
	r.heard(offset, p)
	c.note(c.invariants.Polled(clientID(number), offset, p.Values))
	if p.Epoch < r.epoch {
		c.blame("Stale Leader", "C%d got an answer from a leader of epoch %d after it had seen epoch %d", number, p.Epoch, r.epoch)
	}
	r.epoch, r.last, r.told = max(r.epoch, p.Epoch), p, c.now()
	for i, value := range p.Values {
		at := c.call(number, linearizability.Poll{Offset: offset + int64(i)})
		c.operations[at].Called = r.asked
		c.end(at, linearizability.OutcomeOK, value)
	}
}

// failed records an unsuccessful poll.
func (c *insyncDriver) failed(r *logReader, number int, offset int64, p insync.Polled) {
	if p.Status == insync.OutOfRange {
		r.last, r.told = p, c.now()
		if offset >= p.Start && offset <= p.High {
			c.blame("Withheld Record", "C%d asked for offset %d and was refused, although the log has %d to %d", number, offset, p.Start, p.High)
		}
	}
	r.epoch = max(r.epoch, p.Epoch)
}

// note records a violation, if there is one.
func (c *insyncDriver) note(wrong error) {
	if wrong != nil {
		c.wrong = append(c.wrong, wrong)
	}
}

// blame records that clients saw a rule broken.
func (c *insyncDriver) blame(rule, format string, arguments ...any) {
	c.note(outsideError{rule, fmt.Sprintf(format, arguments...)})
}

// outsideError is a violation that clients saw.
type outsideError struct{ rule, what string }

func (e outsideError) Error() string { return e.rule + ": " + e.what }

// done implements driver. Producers are idle, and consumers have read to the end since then.
func (c *insyncDriver) done() bool {
	for _, p := range c.producers {
		if !p.Idle() {
			c.quietSince = 0
			return false
		}
	}
	c.quietSince = cmp.Or(c.quietSince, c.now())
	return c.read()
}

func (c *insyncDriver) read() bool {
	for _, r := range c.readers {
		if c.quietSince == 0 || r.asked < c.quietSince || r.told < r.asked || r.last.Status != insync.OK || r.Position() != r.last.High {
			return false
		}
	}
	return true
}
