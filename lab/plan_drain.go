package lab

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/lab/queue"
	"quorumlab/lab/workload"
	"quorumlab/mq"
	"quorumlab/scenarios/mqjudge"
)

// drainRules specifies how a run of a queue or a log continues after its producers have stopped.
type drainRules struct {
	// keepsPace reports whether the clients behave as specified until the run's time limit. Otherwise,
	// the consumers hurry as soon as the producers stop, so that the run itself drains the queues.
	keepsPace     bool
	hasShortLimit bool          // whether the time limit omits the workload's Drain, as in a built-in scenario
	drainsAtEnd   bool          // whether the run continues after the time limit, with hurrying consumers
	extraDrain    time.Duration // time to drain the queues, in addition to the workload's Drain
}

// resolveDrain sets the drainRules.
func (d *draft) resolveDrain() {
	d.keepsPace = !d.endsPromptly && len(d.verbs) == 0 // playground consumers wait for user input
	if d.mayBeSlow && d.builtInClients {               // the workload's Drain assumes the built-in scenario's load
		d.extraDrain = max(0, overloadedDrain-d.Workload.Drain)
	}
	d.hasShortLimit = d.builtInClients
}

// pacedDriver is implemented by drivers whose consumers can hurry to drain their queues.
type pacedDriver interface {
	workload.Driver
	// KeepPace makes the clients behave as specified until the given time, and hurry afterwards.
	KeepPace(until time.Duration)
	// AwaitedLease returns how long the run must wait for a crashed consumer's messages.
	AwaitedLease() time.Duration
}

// timeLimit returns the time at which the user's run ends if its queues are not yet empty. The limit is
// short if a queue would be blocked for the whole time, which is expensive to simulate. Handlers always
// get the long limit, because a follow-up run cannot hurry them.
func (p *plan) timeLimit(driver pacedDriver) time.Duration {
	overtime := p.length()
	_, isBlocked := blockedQueue(driver, overtime)
	isShort := p.hasShortLimit || isBlocked
	if isShort && handlersOf(driver) == nil {
		overtime = p.Duration
	}
	return p.Duration + overtime + driver.AwaitedLease()
}

// withDrain returns a copy of the plan in which the consumers empty the queues after the time limit. The
// two runs are identical until then.
func (p plan) withDrain() *plan {
	p.drainsAtEnd = true
	return &p
}

// keepsFor reports whether a queue keeps a message that its consumers always return for more than the given time.
func keepsFor(o mq.QueueOptions, d time.Duration) bool {
	return o.Contract != mq.AtMostOnce && o.DeliveryLimit == mq.NoDeliveryLimit && outlasts(o.TTL, d)
}

func outlasts(ttl, d time.Duration) bool { return ttl == 0 || ttl > d }

// queueClients describes the clients of a queue workload. It is empty for any other workload.
type queueClients struct {
	queue.Messaging
	topology mqjudge.Topology
	handlers []int // the numbers of the clients that have a handler
}

func queueClientsOf(driver workload.Driver) (c queueClients) {
	if configured, isQueue := driver.(messagingDriver); isQueue {
		c.Messaging = configured.Configuration()
		c.topology = mqjudge.NewTopology(c.Declarations)
	}
	if h := handlersOf(driver); h != nil {
		c.handlers = h.HandlerClients()
	}
	return c
}

// consumersOf returns the named queue's consumers without a handler, and reports whether it has others.
func (c queueClients) consumersOf(name string) (plain []queue.Receiver, hasHandler bool) {
	for _, i := range clientsWith[queue.Receiver](c.Messaging) {
		switch r := c.Roles[i].(queue.Receiver); {
		case r.Queue != name:
		case slices.Contains(c.handlers, i+1):
			hasHandler = true
		default:
			plain = append(plain, r)
		}
	}
	return plain, hasHandler
}

// divertsFromHandlers reports whether a hurrying consumer could acknowledge a message that a handler would
// otherwise have received, either from the same queue or as a dead letter.
func (c queueClients) divertsFromHandlers() (fromSameQueue, fromAnyQueue bool) {
	for name := range c.topology.Queues {
		plain, isShared := c.consumersOf(name)
		if len(plain) == 0 {
			continue
		}
		fromSameQueue = fromSameQueue || isShared
		for _, destination := range c.topology.Destinations("", name) {
			_, hasHandler := c.consumersOf(destination)
			fromAnyQueue = fromAnyQueue || hasHandler
		}
	}
	return fromSameQueue, fromAnyQueue
}

// blockedQueue returns a queue that can receive a message which none of its consumers ever settles, and
// which it keeps for more than the given time. It ignores the messages that handlers publish, because they
// cannot be predicted.
func blockedQueue(driver workload.Driver, d time.Duration) (name string, found bool) {
	c := queueClientsOf(driver)
	for _, i := range clientsWith[queue.Publisher](c.Messaging) {
		publisher := c.Roles[i].(queue.Publisher)
		if publisher.Log != "" || !outlasts(publisher.TTL, d) {
			continue
		}
		for _, name := range c.topology.Destinations(publisher.Exchange, publisher.Key) {
			if keepsFor(c.topology.Queues[name], d) && c.allRefuse(name, publisher.Poison > 0) {
				return name, true
			}
		}
	}
	return "", false
}

// allRefuse reports whether the named queue has consumers, and none of them ever acknowledges or rejects
// a message that is, or is not, a poison message.
func (c queueClients) allRefuse(name string, isPoison bool) bool {
	maySettle := func(r queue.Receiver) bool {
		returnsPoison := isPoison && !r.AcceptPoison
		returnsAll := r.Reject == 0 && r.Return+r.Forget+r.Postpone >= 1
		return !returnsPoison && !returnsAll
	}
	plain, hasHandler := c.consumersOf(name)
	return len(plain) > 0 && !hasHandler && !slices.ContainsFunc(plain, maySettle)
}

// validateDrain returns an error if handlers run beside a queue that can never be empty. Every run would
// then last until its time limit, and each automatic fault needs a run.
func (p *plan) validateDrain(driver workload.Driver) error {
	if handlersOf(driver) == nil {
		return nil
	}
	if name, found := blockedQueue(driver, p.length()); found {
		return fmt.Errorf("DeliveryLimit of queue %q: its consumers can keep returning a message until the run's time limit, "+
			"so the handlers could not be checked; "+
			"set a limit such as 5, or test that queue in a scenario without handlers", name)
	}
	return nil
}
