package watch

import (
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// Elections numbers the elections of a run, from the terms that the servers report.
//
// In Raft, an election is a term. In Paxos, rivals have different ballots. So a new term belongs to the
// election after the last one that its candidate knew of, and rivals who don't know of each other share one.
// A pre-vote changes no term, and is no election.
type Elections struct {
	world  *sim.World
	ofTerm map[uint64]int
	began  []time.Duration // of election 1, 2, 3, ...

	known    map[node.ID]int   // the last election that each server knows of
	calledIn map[uint64]int    // for each call for votes, the election that its sender knew of before
	votedIn  map[uint64]uint64 // for each vote, the term of its sender
	Reports  bool              // the servers report their terms

	// The handler that was called last is examined at the next event, when the call has had its effect.
	called   node.ID
	calledAt time.Duration
	previous int // the election that a new term of that server follows
}

// ObserveElections begins to watch a run.
func ObserveElections(w *sim.World) *Elections {
	e := &Elections{
		world:    w,
		ofTerm:   map[uint64]int{0: 0},
		known:    make(map[node.ID]int),
		calledIn: make(map[uint64]int),
		votedIn:  make(map[uint64]uint64),
	}
	w.Observe(e, sim.Sent, sim.Delivered, sim.Expired, sim.Synced, sim.Started, sim.Crashed)
	return e
}

// Observe implements sim.Observer.
func (e *Elections) Observe(event *sim.Event) {
	if event.Kind == sim.Sent {
		e.noteMessage(event)
		return
	}
	e.examineLastCall()
	if !isServer(event.Machine) {
		return
	}
	e.called = event.Machine
	e.calledAt = event.At
	e.previous = e.known[event.Machine]
	// A voter may report a term before its candidate does.
	if previous, ok := e.calledIn[event.MessageID]; ok && event.Kind == sim.Delivered {
		e.previous = previous
	}
	// A vote or a refusal tells a candidate of an election, even if its own term stays behind.
	if term, ok := e.votedIn[event.MessageID]; ok && event.Kind == sim.Delivered {
		e.known[event.Machine] = max(e.known[event.Machine], e.ofTerm[term])
	}
}

func (e *Elections) noteMessage(sent *sim.Event) {
	content := contentOf(sent.Message)
	if content.Candidacy {
		e.calledIn[sent.MessageID] = e.known[sent.Machine]
	}
	if reporter, ok := e.world.Handler(sent.Machine).(node.StatusReporter); ok && content.Vote {
		e.votedIn[sent.MessageID] = reporter.Status().Term
	}
}

func (e *Elections) examineLastCall() {
	id := e.called
	if id == 0 {
		return
	}
	e.called = 0
	reporter, ok := e.world.Handler(id).(node.StatusReporter)
	if !ok {
		return
	}
	e.Reports = true
	term := reporter.Status().Term
	if _, seen := e.ofTerm[term]; !seen {
		e.ofTerm[term] = e.previous + 1
		if e.previous == len(e.began) {
			e.began = append(e.began, e.calledAt)
		}
	}
	e.known[id] = max(e.known[id], e.ofTerm[term])
}

// Failed returns the number of elections without a winner after which another one has begun, up to a moment.
func (e *Elections) Failed(termsWon []uint64, until time.Duration) (n int) {
	won := make(map[int]bool)
	for _, term := range termsWon {
		won[e.ofTerm[term]] = true
	}
	for election := 1; election < len(e.began); election++ {
		if !won[election] && e.began[election] <= until {
			n++
		}
	}
	return n
}
