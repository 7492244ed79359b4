package narrator

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/worlds/hosts"
	"quorumlab/node"
	"quorumlab/sim"
)

// Case contains what is already known about a failure before the run is repeated to build its
// timeline.
type Case struct {
	Topic    Topic
	At       time.Duration // time at which the failure became visible
	Until    time.Duration // the timeline may include events after the failure, up to this time
	IsStep   bool          // whether the failure is an invariant violation in the last server handler call at or before At
	Requests []Request     // client requests involved in the failure

	Servers  int
	Names    hosts.Names
	Describe func(node.LogEntry) string // describes the operation in a log entry
	// Fault describes a fault that is beginning, and returns the machines that it affects. It
	// returns an empty sentence if the fault should be omitted from the timeline.
	Fault func(sim.Fault) (sentence string, hit []node.ID)
	// Note, if not nil, describes a note from a machine, or returns "" to omit it. The timeline
	// includes only the last few notes that don't represent faults.
	Note func(*sim.Event) (sentence string, isFault bool)
}

// Topic classifies a failure, and determines which events are relevant to its timeline.
type Topic uint8

// The kinds of failure.
const (
	Safety  Topic = iota // a safety violation: show log entries, votes and the final logs
	Outage               // a loss of progress: show faults, elections and the servers' state
	Waiting              // a missed deadline: show faults and elections
)

// Narrator builds the timeline of a failing run. It must be registered as a sim.Observer, and
// AfterCall must be called after every handler call.
type Narrator struct {
	Case
	marker   *Marker
	servers  []*server // indexed by ID - 1
	clients  []node.ID
	items    []*item
	notes    []*item // the most recent notes
	now      time.Duration
	event    uint64             // number of the current trace event
	inFlight map[uint64]sending // keyed by message ID
	delays   []time.Duration    // sorted latencies of the first few messages
	cut      []link             // currently broken links between servers
	// mayBeCut indicates that the most recent fault affects network links, so its line in the
	// timeline may be replaced by a description of the resulting network partition.
	mayBeCut bool
	hasVotes bool // whether a vote has been seen in a message that implements node.Voter

	exchanges []*exchange
	committed map[uint64]node.LogEntry // the first entry that any server committed at each index
	conflict  uint64                   // the first index at which a server committed a different entry
	last      *step                    // the last server handler call at or before the time of the failure
	atFailure []server                 // copy of the servers' state at Case.At; nil before then
}

// item is a candidate line for the timeline.
type item struct {
	at     time.Duration
	event  uint64 // trace event number, which orders simultaneous items
	kind   Kind
	server node.ID
	text   string
	plural string // plural form of the verb, if simultaneous events of this kind can share one sentence
	term   uint64
	index  uint64    // index of the log entry that the item refers to
	cause  *item     // the delayed message that caused this item, or nil
	ballot *election // for a candidacy, the outcome of the election
}

// These kinds of events appear only in failure timelines, in addition to the kinds that a Marker
// reports.
const (
	stepDown      Kind = "abdication"
	storing       Kind = "storing"
	loss          Kind = "loss"
	lateness      Kind = "lateness"
	call          Kind = "call"
	response      Kind = "answer"
	violatingStep Kind = "step"
)

type sending struct {
	at   time.Duration
	step *step // the server handler call that sent the message, or nil
}

// New returns a Narrator for a run that has not started yet.
func New(c Case) *Narrator {
	n := &Narrator{Case: c, marker: NewMarker(c.Names), inFlight: make(map[uint64]sending), committed: make(map[uint64]node.LogEntry)}
	n.Until = max(c.Until, c.At)
	for i := range c.Servers {
		n.servers = append(n.servers, &server{id: node.ID(i + 1), log: make(map[uint64]node.LogEntry)})
	}
	return n
}

// server returns the state of the server with the given ID, or nil if the ID is not that of a
// server.
func (n *Narrator) server(id node.ID) *server {
	if id < 1 || int(id) > len(n.servers) {
		return nil
	}
	return n.servers[id-1]
}

func (n *Narrator) add(kind Kind, server node.ID, format string, arguments ...any) *item {
	m := &item{at: n.now, event: n.event, kind: kind, server: server, text: fmt.Sprintf(format, arguments...)}
	n.items = append(n.items, m)
	return m
}

// Observe implements sim.Observer.
func (n *Narrator) Observe(e *sim.Event) {
	if e.At > n.At {
		n.keepServers()
	}
	n.now = e.At
	n.event = e.Number
	if n.now > n.Until {
		return
	}
	n.followRequests(e)
	s, mark := n.server(e.Machine), n.marker.OfEvent(e)
	switch e.Kind {
	case sim.FaultBegan:
		n.beginFault(e.Note.(sim.Fault))
	case sim.Crashed, sim.Exited:
		crash := n.add(Crash, e.Machine, "%s %s.", n.subject(e.Machine), shortened(mark.Text, 100))
		if e.Kind == sim.Crashed {
			crash.plural = "crash"
		}
		n.stop(s)
	case sim.Sent:
		n.send(s, e, mark)
	case sim.Dropped:
		n.lose(e)
	case sim.Noted:
		n.note(e)
	case sim.Started:
		n.start(s, e, mark)
	case sim.Delivered, sim.Expired, sim.Synced:
		n.beginStep(s, e)
	}
}

func (n *Narrator) note(e *sim.Event) {
	if n.Note == nil || e.At > n.At {
		return
	}
	switch sentence, isFault := n.Note(e); {
	case isFault:
		n.add(Fault, e.Machine, "%s", sentence)
	case sentence != "":
		n.notes = append(n.notes, &item{at: n.now, event: n.event, kind: Note, server: e.Machine, text: shortened(sentence, 200)})
		n.notes = n.notes[max(0, len(n.notes)-maxNotes):]
	}
}

// maxNotes limits the number of notes, so that a verbose program can't flood the timeline.
const maxNotes = 4

func (n *Narrator) start(s *server, e *sim.Event, mark Mark) {
	switch {
	case mark.Kind == Restart:
		restart := n.add(Restart, e.Machine, "%s %s.", n.name(e.Machine), mark.Text)
		restart.plural = "restart"
		if s != nil {
			s.restart = restart
		}
	case s == nil:
		n.clients = append(n.clients, e.Machine)
	}
	n.beginStep(s, e)
}

func (n *Narrator) send(s *server, e *sim.Event, mark Mark) {
	sent := sending{at: e.At}
	if s != nil && s.step != nil {
		sent.step = s.step
		s.step.sent = append(s.step.sent, *e)
		if mark.Kind == Vote && !contentOf(e.Message).PreVote {
			n.hasVotes = true
			s.step.vote = mark.Text
		}
	}
	n.inFlight[e.MessageID] = sent
}

// lose adds a timeline item for an election message that the network dropped. Messages lost to
// partitions and crashes are skipped, because the fault itself is already reported.
func (n *Narrator) lose(e *sim.Event) {
	content := contentOf(e.Message)
	if isLoss(e.Reason) && (content.Candidacy || content.Vote) {
		n.add(loss, e.Machine, "%s never receives %s from %s.", n.name(e.Peer), n.message(e.Message), n.name(e.Machine))
	}
}

func isLoss(r sim.Reason) bool { return r != sim.Cut && r != sim.MachineDown }

// lateness returns a timeline item for a delivered message that is a duplicate, took far longer
// than usual, or was sent before the receiver started. For any other message, it returns nil.
func (n *Narrator) lateness(s *server, e *sim.Event) *item {
	const sampled, factor, minDelay = 25, 10, 5 * time.Millisecond
	sent, known := n.inFlight[e.MessageID]
	if !known {
		return nil
	}
	delay := e.At - sent.at
	if len(n.delays) < sampled {
		n.delays = append(n.delays, delay)
		slices.Sort(n.delays)
	}
	median := n.delays[len(n.delays)/2]
	if !e.Duplicate && delay <= max(factor*median, minDelay) && sent.at >= s.startedAt {
		return nil
	}
	what := n.message(e.Message)
	if e.Duplicate {
		what = "a duplicate of " + what
	}
	text := fmt.Sprintf("%s receives %s, which %s sent at %s.", n.name(s.id), what, n.name(e.Peer), clock(sent.at))
	return &item{at: e.At, event: e.Number, kind: lateness, server: s.id, text: text}
}
