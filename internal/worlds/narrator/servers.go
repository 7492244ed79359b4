package narrator

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// server is the narrator's view of a server after its last handler call. The view is retained while
// the server is down.
type server struct {
	id        node.ID
	up        bool
	status    node.Status
	log       map[uint64]node.LogEntry
	hasStatus bool
	hasLog    bool

	step      *step         // the current or most recent handler call
	restart   *item         // the timeline item for the server's restart; nil once its first handler call has returned
	startedAt time.Duration // time at which the current process started
	heardAt   time.Duration // time at which a message from a leader last arrived, or zero
	ballot    *election     // the server's most recent election attempt, or nil
}

// step records a single call to a server's handler.
type step struct {
	cause         sim.Event
	late          *item // set if the call was triggered by a delayed message
	restart       *item // set if the call restarted the server
	before, after node.Status
	sent          []sim.Event
	vote          string   // describes the vote granted during the call, if any
	changes       []string // describes the changes to the log
	index         uint64   // index of the first log entry that changed
}

// election records the responses that a candidate has received.
type election struct {
	voters, rejecters []node.ID
	late              *item
	won               bool
}

func (n *Narrator) beginStep(s *server, e *sim.Event) {
	if s == nil {
		return
	}
	s.step = &step{cause: *e, before: s.status, after: s.status}
	if e.At <= n.At {
		n.last = s.step
	}
	switch e.Kind {
	case sim.Started:
		s.up = true
		s.startedAt = e.At
		s.step.restart = s.restart
	case sim.Delivered:
		s.step.late = n.lateness(s, e)
		n.receive(s, e)
	}
}

func (n *Narrator) receive(s *server, e *sim.Event) {
	if sender := n.inFlight[e.MessageID].step; sender != nil && sender.after.Role == node.LeaderRole {
		s.heardAt = e.At
	}
	voter, isVoter := e.Message.(node.Voter)
	content := contentOf(e.Message)
	switch b := s.ballot; {
	case b == nil || b.won || e.Peer == s.id || !isVoter && !content.Vote:
	case isVoter && voter.Votes() && !content.PreVote:
		b.voters = withServer(b.voters, e.Peer)
		b.late = cmp.Or(s.step.late, b.late)
	case isVoter && !voter.Votes() && !content.PreVote, content.Rejection:
		b.rejecters = withServer(b.rejecters, e.Peer)
	}
}

func withServer(sorted []node.ID, id node.ID) []node.ID {
	if i, found := slices.BinarySearch(sorted, id); !found {
		return slices.Insert(sorted, i, id)
	}
	return sorted
}

func (n *Narrator) stop(s *server) {
	if s != nil {
		s.up = false
		s.heardAt = 0
		s.ballot = nil
		n.marker.OfRole(s.id, node.NoRole)
	}
}

// AfterCall records the state of a machine. It must be called after every handler call.
func (n *Narrator) AfterCall(id node.ID, h node.Handler) {
	s := n.server(id)
	if s == nil || !s.up || s.step == nil || n.now > n.Until {
		return
	}
	first := len(n.items)
	_, s.hasStatus = h.(node.StatusReporter)
	s.status = StatusOf(h)
	s.step.after = s.status
	if s.step.vote != "" {
		n.add(Vote, id, "%s %s%s.", n.name(id), s.step.vote, inTerm(s.status)).term = s.status.Term
	}
	n.noteRole(s)
	if log, ok := h.(node.LogReporter); ok {
		s.hasLog = true
		n.noteLog(s, log)
	}
	if s.restart != nil {
		n.noteForgotten(s)
		s.restart = nil
	}
	for _, m := range n.items[first:] {
		// Except in a safety violation, don't blame a leader's step-down on a delayed message,
		// because any message from the new leader would have triggered it.
		if m.kind != stepDown || n.Topic == Safety {
			m.cause = cmp.Or(m.cause, s.step.late)
		}
	}
}

func (n *Narrator) noteRole(s *server) {
	before, after, name := s.step.before, s.status, n.name(s.id)
	if after.Role == node.LeaderRole {
		s.heardAt = 0 // once a server has led, its next election is not caused by the previous leader's silence
	}
	switch mark := n.marker.OfRole(s.id, after.Role); {
	case mark.Kind == Election:
		n.elect(s, mark)
	case mark.Kind == Candidacy && s.step.cause.Kind == sim.Expired && s.heardAt > 0 && before.Role != node.LeaderRole:
		n.beginElection(s, "%s has not heard from a leader for %s, so it %s", name, length(n.now-s.heardAt), mark.Text)
	case mark.Kind == Candidacy:
		n.beginElection(s, "%s %s", name, mark.Text)
	case after.Role == node.CandidateRole && s.ballot != nil && s.step.receivesPreVote():
		// A successful pre-vote continues the same election.
	case after.Role == node.CandidateRole && after.Term != before.Term && (after.RoleName == before.RoleName || s.ballot == nil):
		n.beginElection(s, "%s starts another election", name)
	case before.Role == node.LeaderRole && after.Role != node.LeaderRole && s.restart == nil:
		n.add(stepDown, s.id, "%s steps down.", name)
	}
}

// receivesPreVote reports whether the handler call was triggered by a pre-vote response.
func (s *step) receivesPreVote() bool {
	content := contentOf(s.cause.Message)
	return s.cause.Kind == sim.Delivered && content.Vote && content.PreVote
}

func (n *Narrator) beginElection(s *server, format string, arguments ...any) {
	s.ballot = new(election)
	n.add(Candidacy, s.id, format, arguments...).ballot = s.ballot
}

func (n *Narrator) elect(s *server, mark Mark) {
	b := cmp.Or(s.ballot, new(election))
	b.won = true
	votes := ""
	switch {
	case len(b.voters) > 0:
		votes = fmt.Sprintf(", with %s from %s", byNumber(b.voters, "a vote", "votes"), n.list(b.voters))
	case n.hasVotes && s.ballot != nil:
		votes = ", without a vote from any other server"
	}
	n.add(Election, s.id, "%s %s%s%s.", n.name(s.id), mark.Text, inTerm(s.status), votes).cause = b.late
	s.ballot = nil
}

// noteForgotten extends the timeline item for a restart with the state that the server has lost.
func (n *Narrator) noteForgotten(s *server) {
	before, after := s.step.before, s.status
	var lost []string
	if s.hasStatus && after.Term < before.Term {
		lost = append(lost, fmt.Sprintf("it has reverted from %s to %s", TermOf(before), cmp.Or(TermOf(after), "term 0")))
	}
	if after.Last < before.Last {
		lost = append(lost, fmt.Sprintf("its log now ends at entry %d instead of %d", after.Last, before.Last))
	}
	if lost != nil {
		s.restart.text = fmt.Sprintf("%s restarts: %s.", n.name(s.id), and(lost))
		s.restart.plural = ""
	}
}

// keepServers saves a copy of the servers' state at the time of the failure. Only the first call
// has any effect.
func (n *Narrator) keepServers() {
	if n.atFailure != nil {
		return
	}
	for _, s := range n.servers {
		kept := *s
		kept.log = maps.Clone(s.log)
		n.atFailure = append(n.atFailure, kept)
	}
}

// describeStep describes a handler call: what triggered it, what it changed and what it sent.
func (n *Narrator) describeStep(s *step) string {
	e, name := &s.cause, n.name(s.cause.Machine)
	var cause string
	switch {
	case s.late != nil:
		cause = s.late.text
	case s.restart != nil:
		cause = s.restart.text
	case e.Kind == sim.Delivered:
		cause = fmt.Sprintf("%s receives %s from %s.", name, n.message(e.Message), n.name(e.Peer))
	case e.Kind == sim.Expired:
		cause = fmt.Sprintf("The %s on %s expires.", cmp.Or(e.TimerName, fmt.Sprintf("timer %d", e.Timer)), name)
	case e.Kind == sim.Synced && e.Err != nil:
		cause = name + " fails to sync its disk."
	case e.Kind == sim.Synced:
		cause = name + " completes a disk sync."
	default:
		cause = name + " starts."
	}
	effects := s.effects()
	if len(s.sent) > 0 && len(effects) < 2 {
		effects = append(effects, fmt.Sprintf("sends %s to %s", n.message(s.sent[0].Message), n.name(s.sent[0].Peer)))
	}
	if effects == nil {
		return cause
	}
	return fmt.Sprintf("%s\n%s %s.", cause, name, and(effects))
}

// effects returns verb phrases that describe how the handler call changed the server's state.
func (s *step) effects() []string { return describeChanges(s.before, s.after, s.changes) }

// describeChanges returns verb phrases that describe a change in a server's status, using the same
// wording as the player. The caller supplies the phrases for log changes in ofLog.
func describeChanges(before, after node.Status, ofLog []string) (all []string) {
	switch {
	case RoleOf(after) != RoleOf(before) && before.Role != node.NoRole:
		all = append(all, "becomes "+RoleOf(after)+inTerm(after))
	case TermOf(after) != TermOf(before):
		all = append(all, "moves to "+cmp.Or(TermOf(after), "term 0"))
	}
	all = append(all, ofLog...)
	if after.Committed > before.Committed {
		all = append(all, fmt.Sprintf("marks entry %d as committed", after.Committed))
	}
	return all
}

// Changes describes how the statuses of the servers changed. Both slices are indexed by server ID -
// 1. It returns "" if no server reports a change.
func Changes(before, after []node.Status) string {
	var texts []string
	servers := make(map[string][]string)
	for i := range after {
		var ofLog []string
		switch last := after[i].Last; {
		case last > before[i].Last:
			ofLog = []string{fmt.Sprintf("extends its log to entry %d", last)}
		case last < before[i].Last:
			ofLog = []string{fmt.Sprintf("loses its log from entry %d onwards", last+1)}
		}
		text := and(describeChanges(before[i], after[i], ofLog))
		if text != "" && servers[text] == nil {
			texts = append(texts, text)
		}
		servers[text] = append(servers[text], sim.Name(node.ID(i+1)))
	}
	for i, text := range texts {
		texts[i] = fmt.Sprintf("%s %s.", servers[text][0], text)
		if others := servers[text][1:]; len(others) > 0 {
			texts[i] = fmt.Sprintf("%s %s, and so %s %s.", servers[text][0], text, byNumber(others, "does", "do"), and(others))
		}
	}
	return strings.Join(texts, " ")
}

func (s *server) leads() bool { return s.up && s.status.Role == node.LeaderRole }
