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
	_, isBlocked := blockedQueue(driver)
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

// keepsForever reports whether a queue keeps a message that its consumers always return, for at least as
// long as any run would wait.
func keepsForever(o mq.QueueOptions) bool {
	return o.Contract != mq.AtMostOnce && o.DeliveryLimit == mq.NoDeliveryLimit && outlastsRun(o.TTL)
}

func outlastsRun(ttl time.Duration) bool { return ttl == 0 || ttl > overloadedDrain }

// blockedQueue returns a queue that can receive a message which none of its consumers ever settles, and
// which it never drops. It ignores the messages that handlers publish, because they cannot be predicted.
func blockedQueue(driver workload.Driver) (name string, found bool) {
	configured, isQueue := driver.(messagingDriver)
	if !isQueue {
		return "", false
	}
	m := configured.Configuration()
	var handlerClients []int
	if h := handlersOf(driver); h != nil {
		handlerClients = h.HandlerClients()
	}
	topology := mqjudge.NewTopology(m.Declarations)
	for _, i := range clientsWith[queue.Publisher](m) {
		publisher := m.Roles[i].(queue.Publisher)
		if publisher.Log != "" || !outlastsRun(publisher.TTL) {
			continue
		}
		for _, name := range topology.Destinations(publisher.Exchange, publisher.Key) {
			if keepsForever(topology.Queues[name]) && allConsumersRefuse(m, handlerClients, name, publisher.Poison > 0) {
				return name, true
			}
		}
	}
	return "", false
}

// allConsumersRefuse reports whether the named queue has consumers, and none of them can acknowledge or
// reject a message that is, or is not, a poison message.
func allConsumersRefuse(m queue.Messaging, handlerClients []int, name string, isPoison bool) (refuse bool) {
	for _, i := range clientsWith[queue.Receiver](m) {
		r := m.Roles[i].(queue.Receiver)
		if r.Queue != name {
			continue
		}
		returnsPoison := isPoison && !r.AcceptPoison
		returnsAll := r.Reject == 0 && r.Return+r.Forget+r.Postpone >= 1
		refuse = returnsPoison || returnsAll
		if !refuse || slices.Contains(handlerClients, i+1) {
			return false
		}
	}
	return refuse
}

// validateDrain returns an error if handlers run beside a queue that can never be empty. Every run would
// then last until its time limit, and each automatic fault needs a run.
func validateDrain(driver workload.Driver) error {
	if handlersOf(driver) == nil {
		return nil
	}
	if name, found := blockedQueue(driver); found {
		return fmt.Errorf("DeliveryLimit of queue %q: its consumers can return a message forever, so a test of the handlers would never finish; "+
			"set a limit such as 5, or test that queue in a scenario without handlers", name)
	}
	return nil
}
