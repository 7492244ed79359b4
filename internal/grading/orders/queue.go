package orders

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"quorumlab/docs/exercises/orders/shop"
	"quorumlab/internal/queue/mqview"
	"quorumlab/internal/simulation/picture"
	"quorumlab/lab/workload"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/sim"
)

const (
	ordersQueue = "orders"
	deadQueue   = "dead"

	lease    = 5 * time.Second
	maxLease = mq.MaxLease
)

// queue is the queue server. It runs the state machine from package mq on a machine that never
// fails. A Receive call blocks until a message is available, so an idle run generates no events.
type queue struct {
	workload.Idle
	run     *run
	env     node.Env
	state   *mq.Machine
	bodies  []shop.Order // published orders; each message body is an index into this slice
	waiting []node.ID    // consumers blocked in Receive, in arrival order
}

// declareOrders is an idempotent command that creates the orders queue. It sets no delivery limit,
// because a limit would dead-letter valid orders during an outage.
var declareOrders = mq.DeclareQueue{
	Queue:   ordersQueue,
	Options: mq.QueueOptions{Lease: lease, DeliveryLimit: mq.NoDeliveryLimit, DeadLetters: deadQueue},
}

func newQueue(r *run) *queue {
	q := &queue{run: r, state: mq.New()}
	q.applyAt(0, mq.DeclareQueue{Queue: deadQueue})
	q.applyAt(0, declareOrders)
	return q
}

func (q *queue) applyAt(now time.Duration, c mq.Command) []byte {
	const term = 1
	return q.state.Apply(q.state.Stamp(mq.Encode(c), term, now))
}

func (q *queue) apply(c mq.Command) []byte { return q.applyAt(q.run.now(), c) }

// messages returns the contents of the named queue.
func (q *queue) messages(name string) []mqview.Message {
	queues := q.state.View().Queues
	return queues[slices.IndexFunc(queues, func(v mqview.Queue) bool { return v.Name == name })].Messages
}

func (q *queue) orderIn(body []byte) shop.Order {
	i, _ := strconv.Atoi(string(body)) // publish always writes a valid number
	return q.bodies[i]
}

// has reports whether the named queue contains a copy of o.
func (q *queue) has(name string, o *order) bool {
	return slices.ContainsFunc(q.messages(name), func(m mqview.Message) bool { return q.orderIn(m.Body.Bytes()).ID == o.ID })
}

// Receive implements node.Handler.
func (q *queue) Receive(from node.ID, message node.Message) {
	q.recordExpiries()
	switch c := message.(call); c.operation {
	case receive:
		q.waiting = append(q.waiting, from)
	case publish:
		q.env.Send(from, answer{err: q.publish(from, c.order)})
	default:
		q.env.Send(from, answer{err: q.settle(from, c)})
	}
	q.deliver()
}

// Timeout implements node.Handler.
func (q *queue) Timeout(node.Timer) {
	q.recordExpiries()
	q.apply(declareOrders) // a no-op command that expires the lease even if no consumer is waiting
	q.deliver()
}

// recordExpiries adds a timeline step for each lease that has expired. The state machine expires
// leases before it applies any command.
func (q *queue) recordExpiries() {
	if q.run.timeline == nil {
		return
	}
	before := q.messages(ordersQueue)
	q.apply(declareOrders)
	for _, m := range before {
		if m.Leased && m.Deadline <= q.state.Now() {
			o := q.orderIn(m.Body.Bytes())
			step := picture.Via(picture.Expired, label(o), queueBox)
			q.run.addStep(step, "%s's lease expires, so order %d becomes available again.", sim.Name(node.ID(m.Holder)), o.ID)
		}
	}
}

func (q *queue) publish(from node.ID, o shop.Order) error {
	command := mq.Publish{Key: ordersQueue, Messages: [][]byte{[]byte(strconv.Itoa(len(q.bodies)))}}
	q.bodies = append(q.bodies, o)
	_, err := command.Result(q.apply(command))
	if known := q.run.orderWith(o.ID); known != nil {
		known.stored = true
	}
	name := sim.Name(from)
	step := picture.Via(picture.Stored, label(o), name, queueBox)
	q.run.addStep(step, "%s publishes order %d, and the queue stores it as message %d.", name, o.ID, len(q.bodies))
	return err
}

// settle executes an Ack, Reject or Extend call.
func (q *queue) settle(from node.ID, c call) (err error) {
	consumer, name, id := mq.ConsumerID(from), sim.Name(from), c.order.ID
	leases := []mq.Lease{{Message: uint64(c.delivery.Message), Attempt: uint32(c.delivery.Attempt)}}
	step := picture.Via("", label(c.order), name, queueBox).As(string(c.operation))
	var effect string
	switch c.operation {
	case ack:
		command := mq.Acknowledge{Queue: ordersQueue, Consumer: consumer, Leases: leases}
		err = command.Result(q.apply(command))
		step.Kind, effect = picture.Acknowledged, "deletes the message"
	case reject:
		command := mq.Reject{Queue: ordersQueue, Consumer: consumer, Leases: leases}
		err = command.Result(q.apply(command))
		step.Kind, effect = picture.DeadLettered, "moves the message to the dead-letter queue"
	case extend:
		command := mq.Extend{Queue: ordersQueue, Consumer: consumer, Leases: leases, Timeout: c.lease}
		_, err = command.Result(q.apply(command))
		effect = "sets the lease to expire in " + c.lease.String()
	}
	late := errors.Is(err, mq.ErrLeaseExpired)
	settles := c.operation != extend || late
	if known := q.run.orderWith(id); known != nil && settles {
		known.lastSettled = settlement{operation: c.operation, late: late, delivery: known.deliveries}
	}
	if refusal, ok := err.(*mq.Error); ok {
		step.Kind, effect = picture.Dropped, "returns an error: "+refusal.Code.Error()
	}
	q.run.addStep(step, "%s calls %s for order %d, and the queue %s.", name, c.operation, id, effect)
	return err
}

// deliver sends available messages to waiting consumers, and sets a timer for the next lease
// expiry.
func (q *queue) deliver() {
	for len(q.waiting) > 0 {
		command := mq.Receive{Queue: ordersQueue, Consumer: mq.ConsumerID(q.waiting[0]), Max: 1}
		received, _ := command.Result(q.apply(command)) // cannot fail, because the queue exists
		if len(received.Deliveries) == 0 {
			break
		}
		d := received.Deliveries[0]
		if known := q.run.orderWith(q.orderIn(d.Body).ID); known != nil {
			known.deliveries++
		}
		q.env.Send(q.waiting[0], answer{delivery: shop.Delivery{Order: q.orderIn(d.Body), Message: int(d.Message), Attempt: int(d.Attempt)}})
		q.waiting = q.waiting[1:]
	}
	const leaseTimer node.Timer = 0
	var deadlines []time.Duration
	for _, m := range q.messages(ordersQueue) {
		if m.Leased {
			deadlines = append(deadlines, m.Deadline)
		}
	}
	if len(deadlines) == 0 {
		q.env.StopTimer(leaseTimer)
		return
	}
	q.env.SetTimer(leaseTimer, slices.Min(deadlines)-q.state.Now())
}
