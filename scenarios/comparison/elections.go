package comparison

import (
	"reflect"
	"time"

	"quorumlab/lab"

	"quorumlab/node"
	"quorumlab/sim"
)

// elections watches elections. It recognises their messages without knowing the protocol: servers
// send them before the first leader, but not while a leader is working.
type elections struct {
	world       *sim.World
	servers     int
	from, until time.Duration // when to count leaders with missing entries

	sent   []sending
	behind map[node.ID]bool   // had missing entries when it last ran for election
	terms  map[node.ID]uint64 // in which each server was leader last
	led    int                // leaders with missing entries
}

// sending is a message from one server to another.
type sending struct {
	at   time.Duration
	from node.ID
	what reflect.Type
}

func (e *elections) observe(w *sim.World) {
	e.world, e.behind, e.terms = w, make(map[node.ID]bool), make(map[node.ID]uint64)
	w.Observe(sim.ObserverFunc(e.look), sim.Sent)
}

func (e *elections) look(event *sim.Event) {
	if int(event.Machine) > e.servers {
		return
	}
	if event.Kind == sim.Sent && int(event.Peer) <= e.servers {
		e.sent = append(e.sent, sending{event.At, event.Machine, reflect.TypeOf(event.Message)})
		if contentOf(event.Message).Candidacy {
			e.behind[event.Machine] = e.lacks(event.Machine)
		}
	}
	e.lookAtLeader(event.At, event.Machine)
}

// lookAtLeader counts a new leader with missing entries. New leaders send messages at once, so none is
// overlooked.
func (e *elections) lookAtLeader(at time.Duration, id node.ID) {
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

// lacks reports whether another server knows of a committed entry that this one does not have.
func (e *elections) lacks(id node.ID) bool {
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

// types returns the message types of elections, given a time when a leader was working.
func (e *elections) types(leaders []lab.Leadership, from, until time.Duration) map[reflect.Type]bool {
	all := make(map[reflect.Type]bool)
	if len(leaders) == 0 {
		return all
	}
	for _, s := range e.sent {
		if s.at <= leaders[0].At {
			all[s.what] = true
		}
	}
	for _, s := range e.sent {
		if s.at >= from && s.at < until {
			delete(all, s.what)
		}
	}
	return all
}

// between returns the election messages of a period.
func (e *elections) between(types map[reflect.Type]bool, after, until time.Duration) (all []sending) {
	for _, s := range e.sent {
		if s.at > after && s.at <= until && types[s.what] {
			all = append(all, s)
		}
	}
	return all
}

// rounds returns how many types of message a server sent to several others. Each is a round of
// requests and answers.
func rounds(sent []sending, from node.ID) int {
	count := make(map[reflect.Type]int)
	for _, s := range sent {
		if s.from == from {
			count[s.what]++
		}
	}
	n := 0
	for _, c := range count {
		if c > 1 {
			n++
		}
	}
	return n
}

// countBroadcasts returns how often a server sent a message to several others at the same time.
func countBroadcasts(sent []sending) int {
	count := make(map[sending]int)
	n := 0
	for _, s := range sent {
		if count[s]++; count[s] == 2 {
			n++
		}
	}
	return n
}
