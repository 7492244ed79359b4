package insyncload

import (
	"fmt"
	"math"
	"slices"
	"time"

	"quorumlab/internal/simulation/picture"
	"quorumlab/internal/text/blame"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/scenarios/insync"
	"quorumlab/sim"
)

// partitions is the number of partitions in the playground's log.
const partitions = 2

// PlaygroundClients is the number of client machines in the playground: the controller, the
// producer and three consumers.
const PlaygroundClients = 5

var (
	controllerID = workload.ClientID(1)
	producerID   = workload.ClientID(2)

	publishVerb = &picture.Verb{Name: "publish", Label: "Publish", Rank: 1, Fields: []picture.Field{{Label: "key", Value: "alice"}}}
	joinVerb    = &picture.Verb{Name: "join", Label: "Add a consumer", Rank: 2}
	loseVerb    = &picture.Verb{Name: "lose-commit", Label: "Lose a commit", Rank: 3}
	compactVerb = &picture.Verb{Name: "compact", Label: "Compact", Rank: 4}

	// Verbs lists the actions that a user can trigger on each playground client.
	Verbs = picture.Verbs{"C2": {publishVerb, compactVerb}, "C3": {loseVerb}, "C4": {joinVerb, loseVerb}, "C5": {joinVerb, loseVerb}}
)

// PlaygroundPromises lists the main invariants of package insync, which are checked for every
// partition.
var PlaygroundPromises = []node.Invariant{
	{Name: "Committed Records Stay", Text: "A record below the high watermark is never removed or replaced."},
	{Name: "Leaders Hold What Is Committed", Text: "A new leader has every committed record."},
	{Name: "Acknowledged Records Are on the Minimum", Text: "A record is confirmed only after the minimum number of replicas have stored it."},
	{Name: "Consumers Read What Is Committed", Text: "No consumer reads beyond the high watermark."},
	{Name: "A Numbered Record Is Stored Once", Text: "A record that a producer retries is not stored twice."},
}

// playground is the driver for the log-playground scenario. It holds the state that survives a
// client crash.
type playground struct {
	workload.Context
	findings
	configs    [partitions]insync.Config
	invariants [partitions]*insync.Invariants
	recorder   *workload.Recorder

	coordinator *coordinator
	producer    *producer
	keys        map[string]string // key of each record, by value
	confirmed   []string
	processed   []string
	members     map[node.ID]bool
	loses       map[node.ID]bool // members whose next commit will be dropped
	compacts    bool             // the user has requested compaction, but the diagram does not show it yet
}

// NewPlayground returns a driver for a single log-playground run.
func NewPlayground(ctx workload.Context) workload.Driver {
	p := &playground{
		Context: ctx, recorder: workload.NewRecorder(ctx), keys: make(map[string]string),
		members: map[node.ID]bool{workload.ClientID(3): true}, loses: make(map[node.ID]bool),
	}
	for i := range p.configs {
		p.configs[i] = insync.Config{
			Brokers: slices.Concat(ctx.Servers[i:], ctx.Servers[:i]), Controller: controllerID, MinInSync: 2, Flush: true,
			FetchInterval: beatEvery, HeartbeatInterval: beatEvery, SessionTimeout: time.Second, MaxLag: 2 * time.Second,
		}
		p.invariants[i] = insync.NewInvariants(p.configs[i])
	}
	return p
}

// Server implements workload.Service.
func (p *playground) Server(env node.Env) node.Handler {
	return brokers{eachPartition(env, partitions, func(i int, env node.Env) node.Handler { return insync.NewBroker(env, p.configs[i]) })}
}

// Invariants implements workload.Service.
func (p *playground) Invariants() workload.Invariants { return partitionInvariants(p.invariants[:]) }

type partitionInvariants []*insync.Invariants

func (p partitionInvariants) Check(id node.ID, server node.Handler) error {
	replicas := server.(interface{ of(int) *insync.Broker })
	for i, invariants := range p {
		if err := invariants.Check(id, replicas.of(i)); err != nil {
			return blame.Attach(invariants, err)
		}
	}
	return nil
}

func (partitionInvariants) CheckAll() error { return nil }

// Client implements workload.Driver.
func (p *playground) Client(int, workload.Load) node.Factory {
	return func(env node.Env) node.Handler {
		switch env.ID() {
		case controllerID:
			if p.coordinator == nil {
				p.coordinator = newCoordinator(env, p.Servers, partitions, groupSession)
				p.coordinator.awaits = func(int) bool { return env.Now() < beatEvery }
				p.coordinator.partitioned = eachPartition(env, partitions, func(i int, env node.Env) node.Handler {
					c := insync.NewController(env, p.configs[i])
					p.invariants[i].Watch(c)
					return c
				})
			}
			return p.coordinator
		case producerID:
			if p.producer == nil {
				p.producer = &producer{playground: p}
				p.producer.partitioned = eachPartition(env, partitions, p.producer.boot)
			}
			return p.producer
		}
		return &member{playground: p, env: env, assignment: emptyAssignment(partitions)}
	}
}

// producer sends the records that the user publishes, with acks=all.
type producer struct {
	partitioned
	playground *playground
	waiting    [partitions][]string // queued records; the first in each partition is in flight
}

func (*producer) TakesActions() {}

func (p *producer) boot(i int, env node.Env) node.Handler {
	pg := p.playground
	var sending *workload.Operation
	return insync.NewProducer(env, insync.ProducerConfig{
		ClientConfig: insync.ClientConfig{Brokers: pg.configs[i].Brokers, Patience: 3 * beatEvery},
		Acks:         insync.AcksAll, Numbered: true, DeliveryTimeout: math.MaxInt64,
		Value: func(uint64) string { return p.waiting[i][0] },
		More:  func() bool { return len(p.waiting[i]) > 0 },
	}, insync.ProducerEvents{
		Sent: func(value string) {
			sending = pg.recorder.Call(2, 0, linearizability.Send{Value: value})
			sending.Key = partitionBox(i)
		},
		Stored: func(offset int64, _ bool) {
			pg.recorder.Return(sending, linearizability.OutcomeOK, offset)
			pg.note(pg.invariants[i], pg.invariants[i].Acknowledged(offset))
			pg.confirmed, p.waiting[i] = append(pg.confirmed, p.waiting[i][0]), p.waiting[i][1:]
		},
		Refused: func() {
			pg.recorder.Return(sending, linearizability.OutcomeFailed, nil)
			p.waiting[i] = p.waiting[i][1:]
		},
	})
}

func (p *producer) Receive(from node.ID, m node.Message) {
	verb, values := Verbs.Read(producerID, m)
	if verb == compactVerb {
		p.playground.compacts = true
	}
	if verb == publishVerb {
		i, value := mq.Partition(values[0], partitions), fmt.Sprintf("m%d", len(p.playground.keys)+1)
		p.playground.keys[value] = values[0]
		p.waiting[i] = append(p.waiting[i], value)
		if len(p.waiting[i]) == 1 {
			p.partitioned[i].Timeout(0)
		}
	}
	p.partitioned.Receive(from, m)
}

// Done implements workload.Driver. It reports whether every record has been confirmed or rejected,
// and every confirmed record has been processed.
func (p *playground) Done() bool {
	return p.producer != nil && len(slices.Concat(p.producer.waiting[:]...)) == 0 &&
		!slices.ContainsFunc(p.confirmed, func(value string) bool { return !slices.Contains(p.processed, value) })
}

// Check implements workload.Driver.
func (p *playground) Check(workload.End) workload.Findings {
	return workload.Findings{Operations: p.recorder.Operations(), Violations: p.violations, Complete: p.Done()}
}

// groupNarrator extends narrator to show the consumer group.
type groupNarrator struct {
	*narrator
	playground *playground
	shown      int // number of processed records already shown
}

// Narrate implements picture.Narrated.
func (p *playground) Narrate(b *picture.Board) picture.Narrator {
	n := &groupNarrator{narrator: newNarrator(b, p.Servers, partitions), playground: p}
	n.keys = p.keys
	n.showProducer(producerID)
	n.showGroup(emptyAssignment(partitions))
	b.Invite("The log is empty until you publish a record.")
	return n
}

func (n *groupNarrator) showGroup(a assignment) {
	parts, spare := []picture.Part{picture.Offer(producerID, publishVerb), picture.Offer(producerID, compactVerb)}, true
	for number := 3; number <= PlaygroundClients; number++ {
		if id := workload.ClientID(number); n.playground.members[id] {
			n.board.Machine(id, consumerBox(id, ""))
			parts = append(parts, picture.Offer(id, loseVerb))
		} else if spare {
			parts, spare = append(parts, picture.Offer(id, joinVerb)), false
		}
	}
	for i, owner := range a.Owners {
		parts = append(parts, picture.Mark{Box: partitionBox(i), Place: a.Committed[i], Label: "group"})
		if owner != 0 {
			parts = append(parts, picture.Link{From: partitionBox(i), To: sim.Name(owner)})
		}
	}
	n.board.Show("group", parts...)
}

func (n *groupNarrator) Observe(e *sim.Event) {
	n.narrator.Observe(e)
	if e.Kind == sim.Crashed {
		n.board.Show("job " + sim.Name(e.Machine))
	}
}

func (n *groupNarrator) Look(id node.ID, h node.Handler) {
	n.narrator.Look(id, h)
	if c := n.playground.coordinator; c != nil && id >= controllerID {
		n.showGroup(c.assignment)
	}
	if n.playground.compacts && n.playground.coordinator != nil {
		n.playground.compacts = false
		n.compact()
	}
	name := sim.Name(id)
	if m, ok := h.(*member); ok && m.job != nil {
		n.board.Show("job "+name, picture.Item{Box: name, Message: m.job.Value, Note: "working"})
	}
	for ; n.shown < len(n.playground.processed); n.shown++ {
		n.board.Show("job " + name)
		n.board.Process(name, "group", n.playground.processed[n.shown])
	}
}
