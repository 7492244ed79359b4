package draft

import (
	"fmt"

	"quorumlab/node"
	"quorumlab/paxos"
)

// The drafts of Multi-Paxos. Each lacks one of the two rules for chosen values in lesson 7.
const (
	ballotsOnly  Draft = "ballots-only"  // a candidate overlooks values that are reported as chosen
	leaderLearns Draft = "leader-learns" // a leader takes chosen values from another server, and goes on leading
)

// MultiNames lists them, as the values of a setting.
const MultiNames = string(ballotsOnly + "|" + leaderLearns)

// Server returns a server of a draft of Multi-Paxos, given a function that makes a correct one.
func (d Draft) Server(env node.Env, correct func(node.Env) *paxos.Server) node.Handler {
	if d == ballotsOnly {
		return ballotsOnlyServer{correct(env)}
	}
	s := &learningLeader{learned: make(map[uint64]node.LogEntry)}
	s.Server = correct(announcingEnv{env, s})
	return s
}

// ballotsOnlyServer takes its values from the ballots in the promises. A chosen value travels without one.
type ballotsOnlyServer struct{ *paxos.Server }

func (s ballotsOnlyServer) Receive(from node.ID, message node.Message) {
	switch m := message.(type) {
	case paxos.Promise:
		m.Chosen = 0
		message = m
	case paxos.CatchUp:
		if s.Status().Role == node.CandidateRole {
			return
		}
	}
	s.Server.Receive(from, message)
}

// learningLeader keeps the chosen values that a correct leader ignores, and shows them in its log.
type learningLeader struct {
	*paxos.Server
	learned map[uint64]node.LogEntry // by slot
	chosen  uint64                   // the last of these slots
}

func (l *learningLeader) Receive(from node.ID, message node.Message) {
	m, ok := message.(paxos.CatchUp)
	status := l.Status()
	if !ok || status.Role != node.LeaderRole || uint64(m.First) > status.Committed+1 {
		l.Server.Receive(from, message)
		return
	}
	for i, r := range m.Requests {
		if slot := uint64(m.First) + uint64(i); slot > status.Committed {
			l.learned[slot] = node.LogEntry{TermName: paxos.Ballot(0).String(), Text: string(r.Command), Command: string(r.Command)}
			l.chosen = slot
		}
	}
}

func (l *learningLeader) Status() node.Status {
	status := l.Server.Status()
	status.Last = max(status.Last, l.chosen)
	status.Committed = max(status.Committed, l.chosen)
	status.Applied = max(status.Applied, l.chosen)
	return status
}

func (l *learningLeader) LogEntry(slot uint64) node.LogEntry {
	if e, ok := l.learned[slot]; ok {
		return e
	}
	return l.Server.LogEntry(slot)
}

// announcingEnv adds what a learningLeader has learned to its heartbeats.
type announcingEnv struct {
	node.Env
	leader *learningLeader
}

func (e announcingEnv) Send(to node.ID, message node.Message) {
	if m, ok := message.(paxos.Heartbeat); ok {
		m.Chosen = max(m.Chosen, paxos.Slot(e.leader.chosen))
		message = m
	}
	e.Env.Send(to, message)
}

// Slots has the first value that any server has taken for chosen in each slot. It checks OneValue.
type Slots map[uint64]learning

type learning struct {
	server  node.ID
	command string
}

// Check must be called after each call of a server.
func (slots Slots) Check(id node.ID, h node.Handler) error {
	status := h.(node.StatusReporter).Status()
	for slot := status.First; slot <= status.Committed; slot++ {
		e := h.(node.LogReporter).LogEntry(slot)
		now := learning{id, e.Name + e.Command}
		first, known := slots[slot]
		switch {
		case !known:
			slots[slot] = now
		case first.command != now.command:
			detail := fmt.Sprintf("S%d takes %s for chosen in slot %d, but S%d has applied %s there", id, now.command, slot, first.server, first.command)
			return &node.Violation{Invariant: OneValue.Name, Detail: detail}
		}
	}
	return nil
}
