package orders

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/docs/exercises/orders/shop"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/sim"
)

// orderKind says how the bank treats an order. An order can be both slow and poisoned.
type orderKind int

const (
	ordinary orderKind = 0
	slow     orderKind = 1 // each Charge takes longer than a lease
	poisoned orderKind = 2 // each Charge is declined
)

func (k orderKind) is(other orderKind) bool { return k&other != 0 }

// plan describes a run.
type plan struct {
	consumers int
	kinds     []orderKind // of its orders
	faults    []fault
	idOffset  int // is added to the IDs of its orders
	// collisions, unless it is nil, returns the first two orders, given a new ID.
	collisions func(id int) [2]shop.Order
}

func (p plan) with(f fault) plan {
	p.faults = append(slices.Clip(p.faults), f)
	return p
}

// maxCalls is the number of calls after which a run counts as endless. It is over ten times what a
// solution needs.
func (p plan) maxCalls() int {
	limit := 1000 + 100*len(p.kinds)
	for _, f := range p.faults {
		limit += 50 * f.times
	}
	return limit
}

// The machines of a run. The consumers follow the producer.
const (
	queueServer    node.ID = 1
	bankServer     node.ID = 2
	producerNumber         = 1
)

const (
	latency = 20 * time.Millisecond
	// horizon ends a run whose code sleeps for ever.
	horizon = 365 * 24 * time.Hour
)

// world has no randomness, so a run is the same in package sim alone and in package lab.
var world = sim.Config{
	Network:      sim.Network{Latency: sim.Constant(latency)},
	RestartAfter: 500 * time.Millisecond,
}

// order is an order with what has become of it.
type order struct {
	shop.Order
	kind         orderKind
	removed      bool     // from the outbox
	stored       bool     // by the queue, at some time
	keys         []string // of the charges that took money
	collidedWith *order   // whose key one of its charges had
}

// run is the state of a run that survives the crashes of its machines.
type run struct {
	plan
	firstID int
	orders  []*order
	now     func() time.Duration
	boot    func(machine int) program

	queue    *queue
	machines []*machine // the latest of each, by number
	calls    [][]call   // by machine
	budget   int        // of calls

	reached    map[site]int // the number of calls so far, by their first site
	sitesLeft  []site       // that were reached after the last fault
	faultCount int

	timeline *timeline // nil while searching
	failure  *failure
}

var customers = []string{"Ada", "Ada", "Bo", "Cy", "Bo"}

func newRun(p plan, firstID int) *run {
	r := &run{
		plan:     p,
		firstID:  firstID,
		machines: make([]*machine, producerNumber+p.consumers+1),
		calls:    make([][]call, producerNumber+p.consumers+1),
		budget:   p.maxCalls(),
		reached:  make(map[site]int),
	}
	r.queue = newQueue(r)
	for i, kind := range p.kinds {
		// Neighbours often differ only in their IDs, which exposes a key that is made of anything else.
		o := shop.Order{ID: firstID + i, Customer: customers[i%len(customers)], Cents: 500 + 250*(i/2%3)}
		if p.collisions != nil {
			o = p.collisions(firstID)[i]
		}
		r.orders = append(r.orders, &order{Order: o, kind: kind})
	}
	return r
}

// try runs the student's code.
func (s *student) try(p plan) *run {
	r := newRun(p, s.lastID+1+p.idOffset)
	s.lastID += len(p.kinds)
	r.boot = func(machine int) program {
		if machine == producerNumber {
			return newProcess(s.t, func(c client) { s.produce(c, c) })
		}
		return newProcess(s.t, func(c client) { s.consume(c, c) })
	}
	r.simulate()
	return r
}

// replay returns a run that will repeat the calls of this one, and tell its story.
func (r *run) replay() *run {
	repeated := newRun(r.plan, r.firstID)
	repeated.timeline = new(timeline)
	var recordings []*recording
	for _, calls := range r.calls {
		recordings = append(recordings, &recording{calls})
	}
	repeated.boot = func(machine int) program { return recordings[machine] }
	return repeated
}

// simulate goes on until a rule is broken or all machines wait for work.
func (r *run) simulate() {
	w := sim.New(world)
	r.now = w.Now
	w.AddServer(r.Server)
	w.AddServer(r.Server)
	for number := producerNumber; number < len(r.machines); number++ {
		w.AddClient(r.Client(number, workload.Load{}))
	}
	for r.failure == nil && w.Now() < horizon && w.Step() {
	}
	for _, m := range r.machines {
		if m != nil {
			m.kill()
		}
	}
	if err := w.Run(0); err != nil {
		panic(fmt.Sprint("the grader has failed: ", err))
	}
	r.checkEnd()
}

// Server makes the queue or the bank.
func (r *run) Server(env node.Env) node.Handler {
	if env.ID() == queueServer {
		r.queue.env = env
		return r.queue
	}
	return &bank{run: r, env: env, keys: make(map[string]*order)}
}

// Client makes the producer or a consumer.
func (r *run) Client(number int, _ workload.Load) node.Factory {
	return func(env node.Env) node.Handler {
		r.machines[number] = &machine{run: r, env: env, number: number, name: sim.Name(env.ID()), maxLease: lease}
		return r.machines[number]
	}
}

// orderWith returns the order with an ID, or nil.
func (r *run) orderWith(id int) *order {
	if i := r.indexOf(id); i >= 0 && i < len(r.orders) {
		return r.orders[i]
	}
	return nil
}

// indexOf returns the number of an order in its run, from 0. It is outside the run's orders for an unknown ID.
func (r *run) indexOf(id int) int {
	if r.collisions == nil {
		return id - r.firstID
	}
	return slices.IndexFunc(r.orders, func(o *order) bool { return o.ID == id })
}
