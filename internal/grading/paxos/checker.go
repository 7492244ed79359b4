package paxos

import (
	"quorumlab/docs/exercises/paxos/paper"
	"quorumlab/internal/grading/cluster"
	"quorumlab/internal/grading/steps"
	"quorumlab/node"
)

// proposal identifies a proposal by its instance and ballot. Each such pair may have only one
// value.
type proposal struct{ instance, ballot uint64 }

// checker checks the Paxos invariants during one run.
type checker struct {
	leaders    map[uint64]string     // leader of each ballot
	values     map[proposal]string   // value of each proposal that any server has accepted
	proposals  map[uint64][]proposal // keys of the values map, grouped by instance
	acceptors  map[proposal]map[string]bool
	chosen     map[uint64]node.LogEntry // chosen entry for each instance, from the first server to learn it
	majorities majorities
	compacted  uint64                      // highest instance included in any snapshot
	logs       map[node.ID][]node.LogEntry // last observed log of each server, starting at instance 1
}

func newChecker() cluster.Judge {
	return &checker{
		leaders: make(map[uint64]string), values: make(map[proposal]string), acceptors: make(map[proposal]map[string]bool),
		chosen: make(map[uint64]node.LogEntry), logs: make(map[node.ID][]node.LogEntry),
		majorities: make(majorities), proposals: make(map[uint64][]proposal),
	}
}

// Check implements cluster.Judge.
func (c *checker) Check(s *cluster.Server) error {
	now := s.Now
	if s.Elected {
		if other := c.leaders[now.Term]; other != "" && other != s.Name {
			return cluster.Broken(oneLeader, "%s and %s both became leader with ballot %d", other, s.Name, now.Term)
		}
		c.leaders[now.Term] = s.Name
	}
	if now.Applied > now.Committed {
		return cluster.Broken(cluster.StateMachineSafety, "%s has applied instance %d, but has only learned the chosen values up to instance %d", s.Name, now.Applied, now.Committed)
	}
	c.compacted = max(c.compacted, now.First-1)
	return c.checkLog(s)
}

// checkLog checks the instances that have changed since the previous call, except those that the
// server had already applied.
func (c *checker) checkLog(s *cluster.Server) error {
	log, h := c.logs[s.ID], s.Handler.(node.LogReporter)
	if s.Before.Role == node.NoRole {
		c.majorities.restarted(s, log)
	}
	stored := storedLog(s)
	for instance := max(s.Now.First, s.Before.Applied+1); instance <= s.Now.Last; instance++ {
		for uint64(len(log)) < instance {
			log = append(log, node.LogEntry{})
		}
		learned := instance <= s.Now.Committed && instance > s.Before.Committed
		if stored != nil && !learned && holds(&stored[instance-s.Now.First], log[instance-1]) {
			continue
		}
		e := h.LogEntry(instance)
		if e == log[instance-1] && !learned {
			continue
		}
		log[instance-1] = e
		if err := c.accepted(s.Name, instance, e, learned); err != nil {
			return err
		}
		if instance > c.compacted && e.Term > 0 {
			if err := c.majorities.accepted(s, instance, e); err != nil {
				return err
			}
		}
	}
	c.logs[s.ID] = log
	return nil
}

// longBacklog is the minimum number of unapplied instances for which storedLog is faster than
// calling LogEntry.
const longBacklog = 16

// storedLog gives the checker fast access to a server's log entries after the snapshot, by
// returning the server's own slice. The checker compares these entries after every handler call,
// and using LogEntry would copy each command every time. The result is nil if only a few entries
// are unapplied, or if the slice is unavailable.
func storedLog(s *cluster.Server) []paper.Entry {
	if s.Now.Last < s.Before.Applied+longBacklog {
		return nil
	}
	state := steps.StateOf[paper.State](s.Handler)
	if state == nil || uint64(len(state.Log)) != s.Now.Last-s.Now.First+2 {
		return nil
	}
	return state.Log[1:]
}

func holds(stored *paper.Entry, e node.LogEntry) bool {
	return stored.Ballot == e.Term && string(stored.Value.Command) == e.Text
}

// accepted checks a proposal that the named server has accepted or, if learned is true, has just
// learned to be chosen.
func (c *checker) accepted(name string, instance uint64, e node.LogEntry, learned bool) error {
	chosen, known := c.chosen[instance]
	text := cluster.TextOf(e)
	if learned && known && e.Text != chosen.Text {
		return cluster.Broken(oneValue, "%s learns that %s is chosen in instance %d, but another server learned %s", name, text, instance, cluster.TextOf(chosen))
	}
	if !known && instance <= c.compacted {
		// A server may accept, learn and compact a value within one call, so we cannot count the
		// acceptors for this instance. The order in which servers apply commands is still checked.
		return nil
	}
	at := proposal{instance, e.Term}
	if e.Term > 0 {
		if known && e.Term > chosen.Term && e.Text != chosen.Text {
			return cluster.Broken(chosenStays, "%s accepts %s with ballot %d in instance %d, although %s was already chosen with ballot %d", name, text, e.Term, instance, cluster.TextOf(chosen), chosen.Term)
		}
		if _, seen := c.values[at]; !seen {
			c.values[at], c.acceptors[at] = e.Text, make(map[string]bool)
			c.proposals[instance] = append(c.proposals[instance], at)
		}
		// A learner may store the chosen value without updating the ballot of the proposal that it
		// had accepted, so a mismatch is allowed if a majority has accepted the value.
		if other := c.values[at]; other == e.Text {
			c.acceptors[at][name] = true
		} else if count, _ := c.maxAcceptors(instance, e.Text); count <= len(c.logs)/2 {
			return cluster.Broken(oneValuePerBallot, "in instance %d, ballot %d has two values: %s on %s, and %s on another server", instance, e.Term, text, name, cluster.TextOf(node.LogEntry{Text: other}))
		}
	}
	if learned && !known {
		count, ballot := c.maxAcceptors(instance, e.Text)
		if c.values[at] != e.Text || len(c.acceptors[at]) <= len(c.logs)/2 {
			e.Term = ballot
		}
		c.chosen[instance] = e
		if count <= len(c.logs)/2 {
			return cluster.Broken(chosenByMajority, "%s treats %s as chosen in instance %d, but only %d of %d servers have accepted this value with the same ballot", name, text, instance, count, len(c.logs))
		}
		for _, other := range c.proposals[instance] {
			if other.ballot > e.Term && c.values[other] != e.Text {
				return cluster.Broken(chosenStays, "%s learns that %s is chosen in instance %d, but a server has accepted a different value with a higher ballot", name, text, instance)
			}
		}
	}
	return nil
}

// maxAcceptors returns the largest number of servers that have accepted value under a single
// ballot, and the highest ballot under which a majority has accepted it. A server that learns the
// value does not necessarily know this ballot.
func (c *checker) maxAcceptors(instance uint64, value string) (count int, ballot uint64) {
	for _, at := range c.proposals[instance] {
		if servers := c.acceptors[at]; c.values[at] == value {
			count = max(count, len(servers))
			if len(servers) > len(c.logs)/2 {
				ballot = max(ballot, at.ballot)
			}
		}
	}
	return count, ballot
}

// CheckEnd implements cluster.Judge.
func (c *checker) CheckEnd([]*cluster.Server) error {
	if len(c.chosen) == 0 && c.compacted == 0 {
		return cluster.Broken(valueIsChosen, "no server has learned a chosen value by the end of the run, long after the last fault")
	}
	return nil
}
