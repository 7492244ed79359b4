package expect

import (
	"slices"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// Recorder observes a run and collects the data needed to check expectations.
type Recorder struct {
	world   *sim.World
	servers []node.ID
	down    map[node.ID]bool
	crashes map[node.ID][]time.Duration

	members  func() []node.ID // returns the current members
	rosters  []roster
	choices  []choice
	splits   []split
	leaders  leaderLog
	wire     wireLog
	due      []time.Duration // remaining sample times, in ascending order
	samples  map[time.Duration]sample
	furthest replica
}

// NewRecorder returns a recorder that observes w, which must not have started yet. The recorder
// samples the servers' state at the given times.
func NewRecorder(w *sim.World, servers []node.ID, times []time.Duration) *Recorder {
	r := &Recorder{
		world:   w,
		servers: servers,
		members: func() []node.ID { return servers },
		rosters: []roster{{0, servers}},
		down:    make(map[node.ID]bool),
		crashes: make(map[node.ID][]time.Duration),
		leaders: leaderLog{states: []leaders{{}}},
		wire:    wireLog{calls: make(map[requestID]call), lost: make(map[uint64]bool)},
		due:     slices.Sorted(slices.Values(times)),
		samples: make(map[time.Duration]sample),
	}
	w.Observe(r)
	w.WatchRoles(r.AddChoice)
	w.WatchLinks(r.recordLinks)
	return r
}

// Observe implements sim.Observer. It is called before the event takes effect.
func (r *Recorder) Observe(e *sim.Event) {
	r.sampleBefore(e.At)
	switch e.Kind {
	case sim.Started:
		r.down[e.Machine] = false
	case sim.Crashed, sim.Exited:
		if e.Kind == sim.Crashed && len(r.due) > 0 {
			r.sample() // record the server's progress before the crash erases it
		}
		r.down[e.Machine] = true
		r.crashes[e.Machine] = append(r.crashes[e.Machine], e.At)
		r.leaders.set(e.At, leader{id: e.Machine}, false)
	case sim.Sent, sim.Delivered, sim.Dropped:
		if int(max(e.Machine, e.Peer)) > len(r.servers) {
			r.wire.add(e)
		}
	}
}

// AfterCall records the current members, and whether a server is the leader. It must be called
// after every call to the server's handler.
func (r *Recorder) AfterCall(id node.ID, h node.Handler) {
	r.recordMembers()
	if server, ok := h.(node.Leader); ok && !r.down[id] {
		term, leads := server.Leads()
		r.leaders.reported = true
		r.leaders.set(r.world.Now(), leader{id, term}, leads)
	}
}
