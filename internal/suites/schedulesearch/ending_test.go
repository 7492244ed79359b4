package schedulesearch

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
)

// A schedule ends with steps that check progress. In such a step, the network is healed, the timers
// fire in order, and the servers that the administrator may stop are stopped. Some other servers may
// stay down too, as long as a quorum is intact.
//
//   - idle sends no request, and requires the cluster to converge.
//   - poll sends only reads, and requires the cluster to serve them and to converge.
//   - serve requires a leader to respond to its pending requests, to a read and then to a write.
//
// A write can hide a stall, because it advances every log, so serve comes last.

const (
	// pollInterval is shorter than the heartbeat interval, so that reads can replace every heartbeat.
	pollInterval = 20 * time.Millisecond
	// endingLimit is the time within which the cluster must recover.
	endingLimit = time.Minute
)

// coverage records which checks a run has exercised.
type coverage struct {
	wroteDuringFaults bool
	recovered         bool // the cluster had to converge
	repaired          bool // to converge, a voter had to complete its repair
}

// end runs an ending until its requirement holds. It requires nothing if the faults have exceeded
// what the protocol tolerates.
func (w *world) end(s step) {
	if s.Action != serve {
		w.wroteDuringFaults = w.clients.acknowledged > 0
	}
	if !w.Cluster.deposesIsolatedLeader() {
		return
	}
	damaged := slices.DeleteFunc(w.ids(), func(id node.ID) bool { return !w.machine(id).isDamaged() })
	earlier := w.clients.last // later requests belong to this ending
	polls := s.Action == poll && !w.Cluster.logsReads()
	for limit := w.clock + endingLimit; w.err == nil && w.tolerates(s.Down); {
		w.current.Group = slices.DeleteFunc(w.ids(), func(id node.ID) bool { return !w.runs(id, s.Down) })
		w.runFor(pollInterval)
		served := w.clients.lastRead > earlier
		var stall error
		switch {
		case s.Action == serve:
			w.requestFromLeaders(!served)
			if w.clients.lastWrite <= earlier {
				stall = errors.New("no leader serves a read and a write")
			}
		case polls:
			w.requestFromLeaders(true)
			stall = errors.New("no leader serves a read")
			if served {
				stall = w.checkConverged()
			}
		default:
			stall = w.checkConverged()
		}
		if stall == nil {
			w.recovered = w.recovered || s.Action != serve
			w.repaired = w.repaired || slices.ContainsFunc(damaged, func(id node.ID) bool { return !w.machine(id).isDamaged() })
			return
		}
		if w.clock > limit {
			w.fail(fmt.Errorf("no progress: servers %v have been connected for %v, but %w", w.current.Group, endingLimit, stall))
		}
	}
}

// runs reports whether a server takes part in an ending.
func (w *world) runs(id node.ID, down []node.ID) bool {
	return w.machine(id).Exited == nil && !w.clients.mayStop(id) && !slices.Contains(down, id)
}

// tolerates reports whether every membership that may still be in force has an intact quorum
// without the given servers. A corrupted server is not intact even if it needs no repair, because
// it may have forgotten a membership change.
func (w *world) tolerates(down []node.ID) bool {
	hasQuorum := func(members []node.ID) bool {
		intact := 0
		for _, id := range members {
			if w.runs(id, down) && !w.machine(id).corrupted {
				intact++
			}
		}
		return intact >= w.Cluster.quorum(len(members))
	}
	for id, members := range w.clients.changes {
		isValid := len(members) > 0
		if isValid && id >= w.clients.lastChange && !hasQuorum(members) {
			return false
		}
	}
	return w.clients.lastChange > 0 || hasQuorum(w.Cluster.members())
}

// runFor advances the clock, and lets the group handle all timers and messages in the meantime.
func (w *world) runFor(d time.Duration) {
	w.current.Budget = 10 * unlimited
	w.exchange()
	end := w.clock + d
	for fired := true; fired && w.err == nil; {
		fired = w.tick(end)
	}
	w.clock = end
}

// requestFromLeaders sends a request to each leader that has responded to all of its earlier requests.
func (w *world) requestFromLeaders(readOnly bool) {
	for _, id := range w.current.Group {
		if m := w.machine(id); m.leads() && len(m.pending) == 0 {
			w.request(m, readOnly, 0)
			w.exchange()
		}
	}
}

// checkConverged returns an error unless some leader and its voters have no work left. Other servers
// may stay behind, or consider themselves leaders, because nobody has to tell them of their removal.
func (w *world) checkConverged() error {
	err := errors.New("there is no leader")
	for _, id := range w.current.Group {
		if m := w.machine(id); m.leads() {
			err = w.checkVoters(m)
		}
		if err == nil {
			break
		}
	}
	return err
}

func (w *world) checkVoters(leader *machine) error {
	status := leader.status
	// Without its no-op, a leader needs a write to commit earlier entries, which may include a change.
	mustCommit := !w.Cluster.skipsNoOp()
	if mustCommit && !slices.Contains(status.Members, leader.ID()) {
		return fmt.Errorf("leader %d has not completed a membership change", leader.ID())
	}
	committed := max(lastProposed(leader.server), w.clients.committed)
	for _, id := range status.Members {
		switch m := w.machine(id); {
		case !slices.Contains(w.current.Group, id):
		case m.isDamaged():
			return fmt.Errorf("server %d is still in repair", id)
		case len(m.pendingAdmin) > 0:
			return fmt.Errorf("server %d has not responded to a membership change or a transfer", id)
		case mustCommit && m.status.Committed < committed:
			return fmt.Errorf("server %d has committed only %d of %d entries", id, m.status.Committed, committed)
		}
	}
	return nil
}

// deaf is a server that ignores all messages.
type deaf struct{ server }

func (deaf) Receive(node.ID, node.Message) {}

// unrepaired is a server whose repair never ends.
type unrepaired struct{ server }

func (unrepaired) Damaged() bool { return true }

func TestEndingsDetectStalls(t *testing.T) {
	members := []node.ID{1, 2, 3}
	raftConfig, paxosConfig := raft.DefaultConfig(members), paxos.DefaultConfig(members)
	raftConfig.Reads, paxosConfig.Reads = raft.ReadIndex, paxos.ReadQuorum
	deafen := func(m *machine) { m.server = deaf{m.server} }
	for _, test := range []struct {
		name   string
		ending action
		broken []node.ID
		fault  func(*machine)
		want   string
	}{
		{"follower behind", idle, []node.ID{3}, deafen, "server 3 has committed only"},
		{"endless repair", poll, []node.ID{3}, func(m *machine) { m.server = unrepaired{m.server} }, "server 3 is still in repair"},
		{"pending change", idle, []node.ID{1}, func(m *machine) { m.pendingAdmin = []uint64{1} }, "server 1 has not responded"},
		{"no reads", poll, []node.ID{2, 3}, deafen, "no leader serves a read"},
		{"no writes", serve, []node.ID{2, 3}, deafen, "no leader serves a read and a write"},
	} {
		t.Run(test.name, func(t *testing.T) {
			for _, c := range []cluster{{Machines: 3, Raft: &raftConfig}, {Machines: 3, Paxos: &paxosConfig}} {
				w := newWorld(c)
				w.invariants = func(node.ID, server) error { return nil } // they need the unwrapped servers
				w.take(step{ID: 1, Action: timeout, Server: 1, Group: members, Budget: unlimited})
				w.take(step{ID: 2, Action: write, Server: 1, Group: []node.ID{1, 2}, Budget: unlimited})
				require.EqualValues(t, 1, w.clients.acknowledged)
				for _, id := range test.broken {
					test.fault(w.machine(id))
				}
				w.take(step{ID: 3, Action: test.ending, Server: 1})
				require.ErrorContains(t, w.err, test.want)
			}
		})
	}
}
