package orders

import (
	"errors"
	"slices"
	"time"

	"quorumlab/docs/exercises/orders/shop"
	"quorumlab/internal/worlds/picture"
	"quorumlab/lab/workload"
	"quorumlab/node"
)

// machine is the producer or a consumer, until it crashes. It carries out the calls of its program,
// and lets the faults of the run happen to them.
type machine struct {
	workload.Idle
	run    *run
	env    node.Env
	number int
	name   string

	program   program   // nil once it is killed
	call      call      // that is under way
	faultKind faultKind // of that call
	paused    bool

	taken    int             // how many orders Next has passed
	held     []shop.Delivery // that it has received and not tried to settle
	maxLease time.Duration   // that it has asked for
}

const (
	sleepTimer node.Timer = iota
	pauseTimer
	outboxTimer
	timeoutTimer
)

// Start implements node.Handler.
func (m *machine) Start() {
	restarts := len(m.run.calls[m.number]) > 0
	m.program = m.run.boot(m.number)
	if restarts {
		m.run.addStep(picture.Via("", "", m.name), "%s starts again, with empty memory.", m.name)
	}
	m.resume(answer{})
}

// resume lets the program run until its next call.
func (m *machine) resume(a answer) {
	r := m.run
	if r.budget == 0 {
		r.failEndless(m)
	}
	if r.failure != nil {
		return
	}
	r.budget--
	m.call = m.program.resume(a, r.now())
	r.calls[m.number] = append(r.calls[m.number], m.call)
	if m.call.slept > 0 {
		m.env.SetTimer(sleepTimer, min(m.call.slept, horizon))
		return
	}
	m.begin()
}

// begin starts the call.
func (m *machine) begin() {
	m.faultKind = none
	switch m.call.operation {
	case misuse:
		m.run.failMisuse(m)
		return
	case exit:
		m.crash("%s %s.", m.name, m.call.reason)
		return
	case next, receive:
		// Their order is known only when they are answered.
	default:
		m.faultKind = m.run.injectFault(m.call.operation, m.call.order.ID)
	}
	if m.faultKind != pause {
		m.send()
		return
	}
	length := m.maxLease + 4*lease // time for the other consumer to finish the order
	m.paused = true
	m.env.SetTimer(pauseTimer, length)
	m.run.addStep(picture.Via("", "", m.name), "%s is paused for %v, right before it calls %s.", m.name, length, m.call.operation)
}

// send sends the request of the call.
func (m *machine) send() {
	c := m.call
	server, box := serverOf(c.operation)
	switch c.operation {
	case next, remove:
		m.env.SetTimer(outboxTimer, latency)
		return
	case ack, reject:
		m.held = slices.DeleteFunc(m.held, func(d shop.Delivery) bool { return d == c.delivery })
	case extend:
		m.maxLease = max(m.maxLease, min(c.lease, maxLease))
	}
	switch step := picture.Via(picture.Dropped, label(c.order), m.name, box).As(string(c.operation)); m.faultKind {
	case lostRequest:
		m.run.addStep(step, "%s calls %s for order %d, but the request is lost.", m.name, c.operation, c.order.ID)
		m.env.SetTimer(timeoutTimer, m.run.timeout())
		return
	case lateRequest:
		m.run.addStep(step, "%s calls %s for order %d, but the request is held up in the network.", m.name, c.operation, c.order.ID)
		m.env.SetTimer(timeoutTimer, m.run.timeout())
		c.late = true
	}
	m.env.Send(server, c)
}

// serverOf returns the server that answers an operation, and its box in the picture.
func serverOf(op operation) (node.ID, string) {
	if op == charge || op == charged {
		return bankServer, bankBox
	}
	return queueServer, queueBox
}

// Receive implements node.Handler.
func (m *machine) Receive(_ node.ID, message node.Message) {
	a := message.(answer)
	if m.call.operation == receive {
		m.receive(a.delivery)
		return
	}
	if m.faultKind == lostAnswer {
		_, box := serverOf(m.call.operation)
		step := picture.Via(picture.Dropped, label(m.call.order), box, m.name).As("answer")
		m.run.addStep(step, "The answer to this %s is lost on its way to %s.", m.call.operation, m.name)
		m.env.SetTimer(timeoutTimer, m.run.timeout())
		return
	}
	m.finish(a)
}

func (m *machine) receive(d shop.Delivery) {
	m.faultKind = m.run.injectFault(receive, d.Order.ID)
	step := picture.Via(picture.Delivered, label(d.Order), queueBox, m.name)
	if m.faultKind == lostAnswer {
		step.Kind = picture.Dropped
		m.run.addStep(step, "The queue leases order %d to %s, but the delivery is lost.", d.Order.ID, m.name)
		m.env.Send(queueServer, m.call)
		return
	}
	m.held = slices.DeleteFunc(m.held, func(old shop.Delivery) bool { return old.Message == d.Message })
	m.held = append(m.held, d)
	m.run.addStep(step, "%s receives order %d (message %d, attempt %d).", m.name, d.Order.ID, d.Message, d.Attempt)
	m.finish(answer{delivery: d})
}

// Timeout implements node.Handler.
func (m *machine) Timeout(t node.Timer) {
	switch t {
	case sleepTimer:
		m.begin()
	case pauseTimer:
		m.paused = false
		m.run.addStep(picture.Via("", "", m.name), "%s continues, and doesn't know that it was paused.", m.name)
		m.send()
	case outboxTimer:
		m.useOutbox()
	case timeoutTimer:
		m.run.addStep(picture.Via("", label(m.call.order), m.name), "%s gets ErrTimeout from %s.", m.name, m.call.operation)
		m.resume(answer{err: shop.ErrTimeout})
	}
}

// useOutbox carries out Remove or Next. If there is no further order, Next never returns.
func (m *machine) useOutbox() {
	r := m.run
	if m.call.operation == remove {
		if o := r.orderWith(m.call.order.ID); o != nil {
			o.removed = true
			r.addStep(picture.Via("", label(o.Order), m.name), "%s removes order %d from the outbox.", m.name, o.ID)
		}
		m.finish(answer{})
		return
	}
	for m.taken < len(r.orders) {
		o := r.orders[m.taken]
		m.taken++
		if !o.removed {
			m.faultKind = r.injectFault(next, o.ID)
			r.addStep(picture.Via("", label(o.Order), m.name), "%s reads order %d from the outbox: %d cents from %s.", m.name, o.ID, o.Cents, o.Customer)
			m.finish(answer{order: o.Order})
			return
		}
	}
}

// finish ends a call that has had its effect.
func (m *machine) finish(a answer) {
	if m.faultKind == crash {
		m.crash("%s crashes before %s returns.", m.name, m.call.operation)
		return
	}
	m.resume(a)
}

// crash ends the process, and tells why. The simulator restarts it.
func (m *machine) crash(format string, arguments ...any) {
	m.kill()
	m.held = nil
	m.run.addStep(picture.Via("", "", m.name), format, arguments...)
	m.run.checkNothingLost()
	m.env.Exit(errors.New("crash"))
}

func (m *machine) kill() {
	if m.program != nil {
		m.program.kill()
		m.program = nil
	}
}
