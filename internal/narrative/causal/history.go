package causal

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"

	"quorumlab/internal/consensus/explain"
	"quorumlab/internal/simulation/describe"
	"quorumlab/node"
	"quorumlab/sim"
)

// History is a [Record] that also contains the message bodies, the state of each server after each
// call, and the faults. It must observe all kinds of event, and [History.AfterCall] must be called
// after every handler call.
type History struct {
	*Record
	Bodies    []node.Message // indexed like Messages
	Incidents []Incident     // in chronological order

	// CheckedCalls lists the servers' calls for which AfterCall was called. Invariant checkers see the
	// same series of calls, so they can identify a call by counting.
	CheckedCalls []Index

	FaultEnds []Incident           // like the FaultBegan incidents, but for the end of each fault
	Victims   map[string][]node.ID // machines that each fault affected, by the fault's description

	// LinkFaults is indexed like Victims, and contains link faults with machine names instead of roles.
	LinkFaults map[string]sim.Fault

	FailedSyncs map[Index]bool          // calls that report a failed disk sync
	BegunSyncs  map[Index]bool          // calls that start a disk sync
	Timeouts    map[Index]time.Duration // for each timer call, the delay that the handler had requested
	VotesNeeded map[Index]int           // for a candidate's timer calls, if it reports the number
	HasPromises bool                    // whether the servers implement node.Acceptor
	HasStatuses bool                    // whether the servers implement node.StatusReporter
	HasLeads    bool                    // whether the servers implement node.Leader

	// LostPromises maps each call that lowered an acceptor's promised ballot to the promises that the
	// acceptor had sent and no longer keeps.
	LostPromises map[Index][]SentPromise

	// Purposes and Legend are the protocol's description of itself, or zero if it provides none.
	Purposes [node.Purposes]string
	Legend   node.Legend

	states    []node.Status    // after each call; zero for clients
	denials   map[Index]string // for each call that receives a candidacy, the reason if it is denied
	logs      map[node.ID]*logHistory
	exitedIn  Index // latest call in which a process exited, or None
	described bool  // whether Purposes and Legend have been read

	promises       map[node.ID][]SentPromise // highest promise that each server still keeps, for each OnlySlot
	delays         map[timerID]time.Duration // of the timers that are set
	paused         map[node.ID]bool
	pausedClients  []node.ID // as of the previous event
	begun          sim.Fault // whose victims have not been recorded yet, or nil
	cut            []Link
	cutClientLinks int
	latest         time.Duration // time of the previous event
}

// SentPromise is a Paxos promise, along with the ID of the first message that carried it.
type SentPromise struct {
	node.Promise
	MessageID uint64
}

type timerID struct {
	machine node.ID
	timer   node.Timer
}

// NewHistory returns an empty history of world.
func NewHistory(world World) *History {
	h := &History{
		Record:       NewRecord(world),
		logs:         make(map[node.ID]*logHistory),
		denials:      make(map[Index]string),
		BegunSyncs:   make(map[Index]bool),
		Timeouts:     make(map[Index]time.Duration),
		VotesNeeded:  make(map[Index]int),
		delays:       make(map[timerID]time.Duration),
		FailedSyncs:  make(map[Index]bool),
		LostPromises: make(map[Index][]SentPromise),
		promises:     make(map[node.ID][]SentPromise),
		Victims:      make(map[string][]node.ID),
		exitedIn:     None,
		paused:       make(map[node.ID]bool),
	}
	if simulated, ok := world.(*sim.World); ok {
		simulated.WatchCuts(h.recordLinks)
	}
	return h
}

// Observe implements sim.Observer.
func (h *History) Observe(e *sim.Event) {
	h.recordPauses()
	h.recordVictims()
	h.latest = e.At
	switch e.Kind {
	case sim.FaultBegan, sim.FaultEnded:
		h.recordFault(e)
		return
	case sim.Crashed, sim.Exited:
		crash := Incident{Kind: Crashed, At: e.At, Machine: e.Machine, Syncing: len(h.Machine(e.Machine).Syncs) > 0}
		if e.Kind == sim.Exited {
			h.exitedIn = h.Machine(e.Machine).LastCall()
			crash.Exit = fmt.Sprint(e.Err)
		}
		h.addIncident(crash)
		return
	case sim.Delivered:
		h.recordDenial(e)
	case sim.Expired:
		h.Timeouts[Index(len(h.Calls))] = h.delays[timerID{e.Machine, e.Timer}]
	case sim.Synced:
		if e.Err != nil {
			h.FailedSyncs[Index(len(h.Calls))] = true
		}
	case sim.Started:
		// A script can crash a machine before its first boot.
		isCrash := func(i Incident) bool { return i.Kind == Crashed && i.Machine == e.Machine }
		if len(h.Machine(e.Machine).Starts) > 0 || slices.ContainsFunc(h.Incidents, isCrash) {
			h.addIncident(Incident{Kind: Restarted, At: e.At, Machine: e.Machine})
		}
	case sim.Sent:
		h.Bodies = append(h.Bodies, e.Message)
		h.recordPromise(e)
		if !IsServer(e.Machine) && h.isOutsideCall(e) {
			// Explorations and scripts send requests outside any handler, so each needs an artificial call.
			h.Record.Observe(&sim.Event{Kind: sim.Expired, At: e.At, Machine: e.Machine})
		}
	}
	h.Record.Observe(e)
	// If a handler panics, AfterCall is skipped and the state before the call remains.
	for i := len(h.states); i < len(h.Calls); i++ {
		h.states = append(h.states, h.StatusBefore(Index(i)))
	}
}

// recordDenial queries a voter before it handles a candidacy, which may change its term and vote.
func (h *History) recordDenial(delivery *sim.Event) {
	m := &h.Messages[delivery.MessageID-1]
	if !m.Candidacy {
		return
	}
	if voter, ok := h.world.Handler(m.To).(explain.Denier); ok {
		if reason := voter.ExplainDenial(m.From, h.Bodies[delivery.MessageID-1]); reason != "" {
			h.denials[Index(len(h.Calls))] = reason
		}
	}
}

// isOutsideCall reports whether a client sent a message after its last call had ended.
func (h *History) isOutsideCall(sent *sim.Event) bool {
	last := h.Machine(sent.Machine).LastCall()
	if !h.isSimulated() || last == None {
		return !h.isSimulated()
	}
	// A script can receive a response, change a fault and send a request without any time passing.
	for _, changes := range [][]Incident{h.Incidents, h.FaultEnds} {
		if n := len(changes); n > 0 && changes[n-1].Next > last && h.Calls[last].At == sent.At {
			return true
		}
	}
	return h.Calls[last].Done < sent.At
}

// TimerSet records the delay of a timer, in addition to its cause.
func (h *History) TimerSet(id node.ID, timer node.Timer, after time.Duration) {
	h.Record.TimerSet(id, timer, after)
	h.delays[timerID{id, timer}] = after
}

// SyncBegun records that the machine's current call has started a disk sync.
func (h *History) SyncBegun(id node.ID, sync node.Sync) {
	h.Record.SyncBegun(id, sync)
	h.BegunSyncs[h.Machine(id).LastCall()] = true
}

func (h *History) isSimulated() bool {
	_, ok := h.world.(*sim.World)
	return ok
}

// AfterCall records the state in which the latest call has left a machine's handler.
func (h *History) AfterCall(id node.ID, handler node.Handler) {
	call := h.Machine(id).LastCall()
	if !IsServer(id) || call == None {
		return
	}
	h.CheckedCalls = append(h.CheckedCalls, call)
	if h.exitedIn == call { // the rest of the call had no effect
		return
	}
	h.states[call] = statusOf(handler)
	if reporter, ok := handler.(node.InsightReporter); ok && h.Calls[call].Delayed && h.states[call].Role == node.CandidateRole {
		h.VotesNeeded[call] = reporter.Insight().Needed
	}
	if reporter, ok := handler.(node.LogReporter); ok {
		var delivered node.Message
		if number := h.Calls[call].Message; number != 0 {
			delivered = h.Bodies[number-1]
		}
		h.log(id).update(call, delivered, h.StatusBefore(call), h.states[call], reporter)
	}
	if acceptor, ok := handler.(node.Acceptor); ok {
		h.recordLostPromises(id, call, acceptor)
	}
	if h.described {
		return
	}
	h.described = true
	_, h.HasStatuses = handler.(node.StatusReporter)
	_, h.HasLeads = handler.(node.Leader)
	_, h.HasPromises = handler.(node.Acceptor)
	if lister, ok := handler.(node.PurposeLister); ok {
		h.Purposes = lister.MessagePurposes()
	}
	if reporter, ok := handler.(node.LegendReporter); ok {
		h.Legend = reporter.Legend()
	}
}

// recordPromise records the promise, if any, in the message that has just been sent.
func (h *History) recordPromise(e *sim.Event) {
	promiser, ok := e.Message.(node.Promiser)
	if !ok {
		return
	}
	sent, kept := SentPromise{promiser.Promises(), uint64(len(h.Bodies))}, h.promises[e.Machine]
	switch i := slices.IndexFunc(kept, func(p SentPromise) bool { return p.OnlySlot == sent.OnlySlot }); {
	case i < 0:
		h.promises[e.Machine] = append(kept, sent)
	case sent.Ballot > kept[i].Ballot:
		kept[i] = sent
	}
}

// recordLostPromises considers only promises that were sent, because a crash may harmlessly discard
// a promise that is still waiting for a disk sync.
func (h *History) recordLostPromises(id node.ID, call Index, acceptor node.Acceptor) {
	status := h.states[call]
	h.promises[id] = slices.DeleteFunc(h.promises[id], func(p SentPromise) bool {
		if p.OnlySlot != 0 && p.OnlySlot <= status.Applied {
			return true // the server may discard the promise for a chosen slot
		}
		isLost := acceptor.PromisedBallot(cmp.Or(p.OnlySlot, status.Last+1)) < p.Ballot
		if isLost {
			h.LostPromises[call] = append(h.LostPromises[call], p)
		}
		return isLost
	})
}

// statusOf returns a handler's status. If the handler only implements node.Leader, the status
// contains just the role and term of a leader.
func statusOf(handler node.Handler) (status node.Status) {
	if reporter, ok := handler.(node.StatusReporter); ok {
		status = describe.Status(reporter)
	}
	if leader, ok := handler.(node.Leader); ok && status.Role == node.NoRole {
		if term, leads := leader.Leads(); leads {
			status.Role = node.LeaderRole
			status.Term = term
		}
	}
	return status
}

// StatusAfter returns the status of a call's machine after that call, or zero if call is None.
func (h *History) StatusAfter(call Index) node.Status {
	if call == None {
		return node.Status{}
	}
	return h.states[call]
}

// StatusBefore returns the status of a call's machine before that call, which is zero at a boot.
func (h *History) StatusBefore(call Index) node.Status {
	if h.Calls[call].Event == sim.Started {
		return node.Status{}
	}
	return h.StatusAfter(h.Calls[call].Before)
}

// LastCallBefore returns a machine's last call whose index is less than end, or None.
func (h *History) LastCallBefore(id node.ID, end Index) Index {
	calls := h.Machine(id).Calls
	n := sort.Search(len(calls), func(i int) bool { return calls[i] >= end })
	if n == 0 {
		return None
	}
	return calls[n-1]
}
