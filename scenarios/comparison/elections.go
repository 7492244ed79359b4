package comparison

import (
	"reflect"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// elections watches elections. It knows their messages by node.Content.
type elections struct {
	world       *sim.World
	servers     int
	from, until time.Duration // when to count candidates, and leaders with missing entries
	// onCandidate, if set, is called once, after the first message of a candidate since from.
	onCandidate func(first sending)

	keepsSent   bool
	sent        []sending          // since from, if keepsSent
	candidacies []sending          // messages that ask for a vote
	behind      map[node.ID]bool   // had missing entries when it last ran for election
	terms       map[node.ID]uint64 // in which each server was leader last
	led         int                // leaders with missing entries
}

// sending is a message from one server to another.
type sending struct {
	at   time.Duration
	from node.ID
	what reflect.Type
	size int
}

func (e *elections) observe(w *sim.World) {
	e.world = w
	e.behind = make(map[node.ID]bool)
	e.terms = make(map[node.ID]uint64)
	w.Observe(sim.ObserverFunc(e.onEvent), sim.Sent)
}

func (e *elections) onEvent(event *sim.Event) {
	if int(event.Machine) > e.servers {
		return
	}
	if event.Kind == sim.Sent && int(event.Peer) <= e.servers {
		e.onMessage(event)
	}
	e.checkLeader(event.At, event.Machine)
}

// onMessage handles a message between servers.
func (e *elections) onMessage(event *sim.Event) {
	kept, candidacy := e.keepsSent && event.At >= e.from, contentOf(event.Message).Candidacy
	if !kept && !candidacy {
		return
	}
	s := sending{event.At, event.Machine, reflect.TypeOf(event.Message), sizeOf(event.Message)}
	if kept {
		e.sent = append(e.sent, s)
	}
	if candidacy {
		e.onCandidacy(s)
	}
}

func (e *elections) onCandidacy(s sending) {
	e.behind[s.from] = e.missesCommitted(s.from)
	if s.at <= e.from || s.at > e.until {
		return
	}
	e.candidacies = append(e.candidacies, s)
	if call := e.onCandidate; call != nil {
		e.onCandidate = nil
		e.world.At(s.at, func() { call(s) }) // an observer must not change the world
	}
}

// checkLeader counts a new leader with missing entries. New leaders send messages at once, so none is
// overlooked.
func (e *elections) checkLeader(at time.Duration, id node.ID) {
	leader, ok := e.world.Handler(id).(node.Leader)
	if !ok {
		return
	}
	if term, leads := leader.Leads(); leads && term != e.terms[id] {
		e.terms[id] = term
		if e.behind[id] && at > e.from && at <= e.until {
			e.led++
		}
	}
}

// silenceCompetitors drops the first calls for votes of all servers but one.
func (e *elections) silenceCompetitors(first sending) {
	for id := node.ID(1); int(id) <= e.servers; id++ {
		if id != first.from {
			e.world.Begin(sim.Filter{Types: first.what.Name(), From: sim.Machine(id), Drop: 1})
		}
	}
}

// missesCommitted reports whether another server knows of a committed entry that this one does not have.
func (e *elections) missesCommitted(id node.ID) bool {
	held := e.status(id).Last
	for other := node.ID(1); int(other) <= e.servers; other++ {
		if e.status(other).Committed > held {
			return true
		}
	}
	return false
}

// status returns what a server reports of itself, or nothing if it is down.
func (e *elections) status(id node.ID) node.Status {
	if s, ok := e.world.Handler(id).(node.StatusReporter); ok {
		return s.Status()
	}
	return node.Status{}
}

// countBroadcasts returns how often a server sent a message to several others at the same time.
func countBroadcasts(sent []sending) int {
	count := make(map[sending]int)
	n := 0
	for _, s := range sent {
		count[s]++
		if count[s] == 2 {
			n++
		}
	}
	return n
}
