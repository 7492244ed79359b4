package watch

import (
	"time"

	"quorumlab/internal/simulation/describe"
	"quorumlab/node"
	"quorumlab/sim"
)

// Elections identifies and numbers the elections in a run, based on the terms that the servers
// report.
//
// In Raft, each term is one election, but in Paxos, competing candidates use different ballots. To
// handle both, a new term is assigned to the election after the latest one that its candidate knew
// about. Candidates that are unaware of each other therefore share an election. A pre-vote does not
// change the term, so it is not an election.
type Elections struct {
	world  *sim.World
	ofTerm map[uint64]int
	began  []time.Duration // start time of each election, indexed by election number - 1

	known    map[node.ID]int   // latest election that each server knows about
	calledIn map[uint64]int    // for each vote request, the latest election that its sender knew about
	votedIn  map[uint64]uint64 // for each vote response, the sender's term
	Reports  bool              // whether the servers report their terms

	// Events are observed before they take effect, so the most recently called handler is inspected
	// at the following event.
	called   node.ID
	calledAt time.Duration
	previous int // the election that precedes any new term that this handler reports
}

// ObserveElections starts recording the elections in w.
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
	// A voter may report a new term before the candidate does.
	if previous, ok := e.calledIn[event.MessageID]; ok && event.Kind == sim.Delivered {
		e.previous = previous
	}
	// A vote or rejection informs a candidate about an election, even if the candidate does not
	// adopt the voter's term.
	if term, ok := e.votedIn[event.MessageID]; ok && event.Kind == sim.Delivered {
		e.known[event.Machine] = max(e.known[event.Machine], e.ofTerm[term])
	}
}

func (e *Elections) noteMessage(sent *sim.Event) {
	content := describe.Content(sent.Message)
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

// Failures returns a time for each election that had no winner and was followed by another election, which
// is the start of that next election. The argument termsWon lists the terms in which a leader was elected.
func (e *Elections) Failures(termsWon []uint64) (times []time.Duration) {
	won := make(map[int]bool)
	for _, term := range termsWon {
		won[e.ofTerm[term]] = true
	}
	for election := 1; election < len(e.began); election++ {
		if !won[election] {
			times = append(times, e.began[election])
		}
	}
	return times
}
