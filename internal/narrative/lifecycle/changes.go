package lifecycle

import (
	"slices"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/queue/channel"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// Changes lists the events inside a queue service that no network message reports. Each has the
// call in which the first server applied it.
type Changes struct {
	Expiries   []Expiry
	Removals   []Removal
	Rebalances []Rebalance
}

// Expiry is the expiry of one or more leases in a queue.
type Expiry struct {
	Call   causal.Index
	Queue  string
	Held   []mq.Lease // the leases that remain
	Queued []uint64   // the messages that remain, whether leased or not
}

// Removal is a message that a queue dead-lettered or discarded.
type Removal struct {
	Call causal.Index
	mq.Movement
}

// Rebalance is a change to the members of a consumer group.
type Rebalance struct {
	Call         causal.Index
	Group        string
	Joined, Left []mq.ConsumerID
}

// ExpiryOf returns the call in which the lease of a delivery expired, or None.
func (c *Changes) ExpiryOf(delivery *Stage, life []*Stage) causal.Index {
	if delivery.Kind != Delivering || delivery.Duration == 0 {
		return causal.None
	}
	mayBeSettled := false
	for _, s := range life {
		releases := s.Kind == Acknowledging || s.Kind == Returning || s.Kind == Rejecting
		if !releases || s.Queue != delivery.Queue || s.Lease != delivery.Lease || s.Err != nil {
			continue
		}
		if len(s.Responses) > 0 {
			return causal.None
		}
		mayBeSettled = mayBeSettled || slices.ContainsFunc(s.Requests, (*causal.Journey).Delivered)
	}
	for _, e := range c.Expiries {
		if e.Queue == delivery.Queue && e.Call > delivery.First().Cause && !slices.Contains(e.Held, delivery.Lease) {
			if mayBeSettled && !slices.Contains(e.Queued, delivery.Lease.Message) {
				break
			}
			return e.Call
		}
	}
	return causal.None
}

// Watcher records the [Changes] while the run of a graph is repeated.
type Watcher struct {
	Changes
	graph    *causal.Graph
	calls    map[node.ID]int // number of calls so far
	call     causal.Index    // the current call
	channels channel.Decoder

	queues  []string
	expired map[string]uint64 // highest number of expired leases on any server, by queue
	groups  []mq.DescribeGroup
	members map[mq.DescribeGroup]mq.GroupState // the newest generation on any server
	removed map[mq.Movement]causal.Index
}

// NewWatcher returns a watcher for a repetition of the run that g records.
func NewWatcher(g *causal.Graph) *Watcher {
	return &Watcher{
		graph:   g,
		calls:   make(map[node.ID]int),
		expired: make(map[string]uint64),
		members: make(map[mq.DescribeGroup]mq.GroupState),
		removed: make(map[mq.Movement]causal.Index),
	}
}

// Observe implements sim.Observer.
func (w *Watcher) Observe(e *sim.Event) {
	switch e.Kind {
	case sim.Delivered, sim.Expired, sim.Synced, sim.Started:
		// A protocol that is not deterministic may make more calls than it did in the graph.
		if calls := w.graph.Machine(e.Machine).Calls; w.calls[e.Machine] < len(calls) {
			w.call = calls[w.calls[e.Machine]]
			w.calls[e.Machine]++
		}
	case sim.Sent:
		if request, ok := e.Message.(rsm.Request); ok {
			items, _ := w.channels.Frame(request.Command)
			for _, item := range items {
				w.addNames(item.Command)
			}
			if command, err := mq.Decode(request.Command); err == nil {
				w.addNames(command)
			}
		}
	}
}

// addNames starts to watch the queues and groups that a command creates.
func (w *Watcher) addNames(command mq.Command) {
	switch c := command.(type) {
	case mq.Batch:
		for _, part := range c.Commands() {
			w.addNames(part)
		}
	case mq.DeclareQueue:
		if !slices.Contains(w.queues, c.Queue) {
			w.queues = append(w.queues, c.Queue)
		}
	case mq.Join:
		if group := (mq.DescribeGroup{Log: c.Log, Group: c.Group}); !slices.Contains(w.groups, group) {
			w.groups = append(w.groups, group)
		}
	}
}

// Moved is a callback for mq.Machine.Follow.
func (w *Watcher) Moved(m mq.Movement) {
	first, seen := w.removed[m]
	if isReplica := seen && first != w.call; m.Fate == mq.FateGivenUp && !isReplica {
		w.removed[m] = w.call
		w.Removals = append(w.Removals, Removal{w.call, m})
	}
}

// AfterCall inspects the state machine of the server whose call has just ended.
func (w *Watcher) AfterCall(machine *mq.Machine) {
	for _, queue := range w.queues {
		query := mq.Statistics{Queue: queue}
		statistics, err := query.Result(machine.Read(mq.Encode(query)))
		if err != nil || statistics.LeasesExpired <= w.expired[queue] {
			continue
		}
		w.expired[queue] = statistics.LeasesExpired
		expiry := Expiry{Call: w.call, Queue: queue}
		machine.Peek(queue, func(p mq.Peeked) bool {
			expiry.Queued = append(expiry.Queued, p.Message)
			if p.Leased {
				expiry.Held = append(expiry.Held, p.Lease)
			}
			return true
		})
		w.Expiries = append(w.Expiries, expiry)
	}
	for _, query := range w.groups {
		state, err := query.Result(machine.Read(mq.Encode(query)))
		if old := w.members[query]; err == nil && state.Generation > old.Generation {
			w.members[query] = state
			joined, left := without(state.Members, old.Members), without(old.Members, state.Members)
			w.Rebalances = append(w.Rebalances, Rebalance{w.call, query.Group, joined, left})
		}
	}
}

func without(all, excluded []mq.ConsumerID) []mq.ConsumerID {
	return slices.DeleteFunc(slices.Clone(all), func(id mq.ConsumerID) bool { return slices.Contains(excluded, id) })
}
