package draft

import (
	"fmt"

	"quorumlab/node"
	"quorumlab/paxos"
)

// The Multi-Paxos drafts. Each omits one of the two rules for chosen values from lesson 7.
const (
	ballotsOnly  Draft = "ballots-only"  // a proposer ignores values that are reported as already chosen
	leaderLearns Draft = "leader-learns" // a leader learns chosen values from another server without stepping down
)

// MultiNames lists the Multi-Paxos drafts, in the syntax of trace.Setting.Form.
const MultiNames = string(ballotsOnly + "|" + leaderLearns)

// Server returns a server for a Multi-Paxos draft. It wraps the server that the correct function
// creates.
func (d Draft) Server(env node.Env, correct func(node.Env) *paxos.Server) node.Handler {
	if d == ballotsOnly {
		return ballotsOnlyServer{correct(env)}
	}
	s := &learningLeader{learned: make(map[uint64]node.LogEntry)}
	s.Server = correct(announcingEnv{env, s})
	return s
}

// ballotsOnlyServer adopts only the values that promises report with a ballot. It therefore misses
// chosen values, which are sent separately and without a ballot.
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

// learningLeader stores the chosen values that a correct leader would ignore, and reports them as
// part of its log.
type learningLeader struct {
	*paxos.Server
	learned map[uint64]node.LogEntry // keyed by slot
	chosen  uint64                   // the last slot added to learned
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

// announcingEnv modifies a learningLeader's heartbeats to announce the slots that it has learned as
// chosen.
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

// Slots checks the OneValue invariant for Multi-Paxos. It maps each slot to the first value that
// any server considered chosen in that slot.
type Slots map[uint64]learning

type learning struct {
	server  node.ID
	command string
}

// Check must be called after every handler call. It returns a *node.Violation if the server
// disagrees with an earlier server about a chosen value.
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
			detail := fmt.Sprintf("S%d considers %s chosen in slot %d, but S%d has applied %s in that slot", id, now.command, slot, first.server, first.command)
			return &node.Violation{Invariant: OneValue.Name, Detail: detail}
		}
	}
	return nil
}
