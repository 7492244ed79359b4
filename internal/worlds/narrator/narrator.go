package narrator

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/worlds/hosts"
	"quorumlab/node"
	"quorumlab/sim"
)

// Case is what is known about a failure before its run is repeated.
type Case struct {
	Topic    Topic
	At       time.Duration // when the failure shows
	Until    time.Duration // to where the story may go on after that
	IsStep   bool          // the last call of a server by that time has broken a rule
	Requests []Request     // that the failure is about

	Servers  int
	Names    hosts.Names
	Describe func(node.LogEntry) string // what an entry does
	// Fault describes one that begins, and returns the machines that it hits. The sentence is empty if it is not worth telling.
	Fault func(sim.Fault) (sentence string, hit []node.ID)
	// Note, if set, describes what a machine has noted, or returns nothing. Of the notes that are no faults, only
	// the last few are told.
	Note func(*sim.Event) (sentence string, isFault bool)
}

// Topic says what a reader has to see.
type Topic uint8

// The topics.
const (
	Safety  Topic = iota // something wrong has happened: entries, votes and logs matter
	Outage               // nothing happens any more: faults, elections and the state of the servers matter
	Waiting              // something has come too late: faults and elections matter
)

// Narrator follows a run that fails. It is a sim.Observer, and also has to see each server after its calls.
type Narrator struct {
	Case
	marker   *Marker
	servers  []*server // from S1 on
	clients  []node.ID
	items    []*item
	notes    []*item // the last ones
	now      time.Duration
	event    uint64             // the number of the current one
	inFlight map[uint64]sending // by the ID of the message
	delays   []time.Duration    // of the first messages
	cut      []link             // between servers
	mayBeCut bool               // the last fault affects links
	hasVotes bool               // some message is a node.Voter

	exchanges []*exchange
	committed map[uint64]node.LogEntry // as the first server has committed it
	conflict  uint64                   // the first index at which a server has committed something else
	last      *step                    // of a server, up to Case.At
	atFailure []server                 // nil until then
}

// item is a sentence that a story may have.
type item struct {
	at     time.Duration
	event  uint64 // its number, which orders the moments of one time
	kind   Kind
	server node.ID
	text   string
	plural string // what several machines do, if the sentence can be about all that do it at once
	term   uint64
	index  uint64    // of the entry that it is about
	cause  *item     // the late message that has led to it, or nil
	ballot *election // of a candidacy
}

// Stories have these kinds besides those of marks.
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
	step *step // of the server that has sent it, or nil
}

// New returns the narrator of a run that has not begun.
func New(c Case) *Narrator {
	n := &Narrator{Case: c, marker: NewMarker(c.Names), inFlight: make(map[uint64]sending), committed: make(map[uint64]node.LogEntry)}
	n.Until = max(c.Until, c.At)
	for i := range c.Servers {
		n.servers = append(n.servers, &server{id: node.ID(i + 1), log: make(map[uint64]node.LogEntry)})
	}
	return n
}

// server returns nil for a client.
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

// maxNotes keeps a talkative program from filling the story.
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

// lose tells the messages of an election that the network loses. Cuts and crashes are told once, as faults.
func (n *Narrator) lose(e *sim.Event) {
	content := contentOf(e.Message)
	if isLoss(e.Reason) && (content.Candidacy || content.Vote) {
		n.add(loss, e.Machine, "%s never gets %s from %s.", n.name(e.Peer), n.message(e.Message), n.name(e.Machine))
	}
}

func isLoss(r sim.Reason) bool { return r != sim.Cut && r != sim.MachineDown }

// lateness returns a moment for a delivered message that is a copy, or has taken far longer than others.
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
		what = "a copy of " + what
	}
	text := fmt.Sprintf("%s receives %s, which %s has sent at %s.", n.name(s.id), what, n.name(e.Peer), clock(sent.at))
	return &item{at: e.At, event: e.Number, kind: lateness, server: s.id, text: text}
}
