package paxos

import (
	"math/bits"
	"slices"

	"quorumlab/internal/grading/cluster"
	"quorumlab/node"
)

// majorities checks each instance from the time at which a majority has accepted a proposal. The
// value is chosen at that point, even if no server ever learns it (Paxos Made Simple, §2.2).
type majorities map[uint64]*tally

// tally records the proposals that servers have accepted in one instance.
type tally struct {
	votes  []*vote
	chosen *vote // first proposal accepted by a majority, or nil
	// unsure is set if a server has lost an accepted proposal in a crash. This is legal if the
	// server had not yet replied, so we can no longer be sure that the proposal had a majority.
	unsure bool
}

type vote struct {
	node.LogEntry
	acceptors uint // bit mask in which bit i corresponds to server ID i
}

// restarted compares the log of a server that has just booted with its log before the crash. If an
// instance's entry was lost or changed, restarted records that we can no longer be sure that a
// majority accepted its proposal.
func (m majorities) restarted(s *cluster.Server, before []node.LogEntry) {
	log := s.Handler.(node.LogReporter)
	for instance := s.Now.First; instance <= uint64(len(before)); instance++ {
		if t := m[instance]; t != nil && (instance > s.Now.Last || log.LogEntry(instance) != before[instance-1]) {
			t.unsure = true
		}
	}
}

func (m majorities) accepted(s *cluster.Server, instance uint64, e node.LogEntry) error {
	if m[instance] == nil {
		m[instance] = new(tally)
	}
	t := m[instance]
	i := slices.IndexFunc(t.votes, func(v *vote) bool { return v.LogEntry == e })
	if i < 0 {
		i = len(t.votes)
		t.votes = append(t.votes, &vote{LogEntry: e})
	}
	v := t.votes[i]
	v.acceptors |= 1 << s.ID
	majority := bits.OnesCount(v.acceptors) > len(s.Now.Members)/2
	if majority && t.chosen == nil {
		t.chosen = v
	}
	if t.chosen == nil || t.unsure {
		return nil
	}
	chosen := cluster.TextOf(t.chosen.LogEntry)
	if majority && v.Text != t.chosen.Text {
		return cluster.Broken(oneValue, "in instance %d, one majority accepted %s with ballot %d, and another accepted %s with ballot %d", instance, chosen, t.chosen.Term, cluster.TextOf(e), e.Term)
	}
	for _, other := range t.votes {
		if other.Term > t.chosen.Term && other.Text != t.chosen.Text {
			return cluster.Broken(chosenStays, "in instance %d, a majority accepted %s with ballot %d, but the higher ballot %d has the value %s", instance, chosen, t.chosen.Term, other.Term, cluster.TextOf(other.LogEntry))
		}
	}
	return nil
}
