package narrator

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/text/digits"
	"quorumlab/node"
)

// narrator holds the state of a call to Tell.
type narrator struct {
	Case
	*causal.Graph
	words node.Words

	end      time.Duration // end of the timeline
	last     causal.Index  // last call that the timeline may include
	violator causal.Index  // call that violated an invariant, or None
	indexes  []uint64      // log indexes whose history the timeline shows, most important first
	conflict *Conflict     // nil unless it explains why the replicas disagree

	steps     map[causal.Index]*step
	causes    map[*causal.Incident]int // distances of the incidents on which other events depend
	events    []Event                  // events that are neither steps nor incidents
	explained map[subject]int          // shortest distance at which each subject has been explained

	campaigns    []*causal.Campaign // see findCampaigns
	voteTypes    map[causal.NameID]bool
	typicalDelay time.Duration
	memberships  []membership
}

// subject identifies something that has an explanation, such as an election.
type subject struct {
	kind   string
	number uint64
}

// Tell explains the failure of the run that g has recorded.
func Tell(g *causal.Graph, c Case) Story {
	n := newNarrator(g, c)
	switch {
	case c.Message != nil:
		n.explainMessage()
	case c.Topic == Safety:
		n.explainViolation()
	default:
		n.explainDelay()
	}
	if c.BrokenRule != nil {
		n.explainBrokenRule(c.BrokenRule)
	}
	for _, elected := range n.Elections {
		if c.InSteps && elected <= n.last {
			n.stepOf(elected, 0)
		}
	}
	events, omitted := n.arrange()
	story := Story{
		Events:  events,
		Message: c.Message,
		Lines:   format(events, omitted),
		Logs:    n.formatLogs(),
		Lacks:   n.missingMethods(),

		Conflict: n.conflict,
	}
	if len(n.indexes) > 0 {
		story.Index = n.indexes[0]
	}
	return story
}

func newNarrator(g *causal.Graph, c Case) *narrator {
	n := &narrator{
		Case:      c,
		Graph:     g,
		end:       c.At,
		violator:  causal.None,
		steps:     make(map[causal.Index]*step),
		causes:    make(map[*causal.Incident]int),
		explained: make(map[subject]int),
	}
	if n.Clock == nil {
		n.Clock = digits.Timestamp
	}
	for _, o := range c.Operations {
		n.end = max(n.end, o.Ended)
	}
	if c.Topic == Leadership && len(c.Operations) == 0 && c.At == c.Since {
		// The violation has existed since the start of the period, and lasts until the next election.
		next, _ := slices.BinarySearch(g.Elections, g.FirstCallAt(c.At))
		if next < len(g.Elections) && g.Calls[g.Elections[next]].At <= c.Until {
			n.end = g.Calls[g.Elections[next]].At
		}
	}
	n.last = g.FirstCallAt(n.end+1) - 1
	if c.IsStep {
		n.violator = n.findViolator()
	}
	n.words = n.findWords()
	if c.ReplicasDisagree {
		n.endAtConflict()
	}
	n.memberships = n.findMemberships()
	n.IsRaft = n.IsRaft || n.sendsRequestVote()
	n.campaigns = n.findCampaigns()
	n.voteTypes = n.findVoteTypes()
	n.typicalDelay = n.findTypicalDelay()
	return n
}

// isNew reports whether a subject still has to be explained at the given distance.
func (n *narrator) isNew(kind string, number uint64, distance int) bool {
	if known, ok := n.explained[subject{kind, number}]; ok && known <= distance {
		return false
	}
	n.explained[subject{kind, number}] = distance
	return true
}

// explainViolation explains the violation of a safety property.
func (n *narrator) explainViolation() {
	n.indexes = n.findIndexes()
	for i, index := range n.indexes {
		if !n.isBound(index) {
			n.explainEntry(index, 1+i)
		}
	}
	if n.conflict != nil {
		n.explainConflict()
	}
	for _, o := range n.Operations {
		n.explainOperation(o)
	}
	if n.violator == causal.None {
		n.explainMentions()
		return
	}
	n.explainCall(n.violator, 0)
	n.explainTerm(n.violator)
	for _, id := range n.namedServers() {
		n.explainState(n.LastCallBefore(id, n.violator+1), 2)
	}
	if !n.HasLogs() {
		for _, request := range n.namedRequests() {
			n.explainSpread(request, 1)
		}
	}
}

// explainBrokenRule shows the call that broke a rule, and the events that led to that call.
func (n *narrator) explainBrokenRule(rule *BrokenRule) {
	call := rule.Call
	before, after := n.StatusBefore(call), n.StatusAfter(call)
	n.explainCall(call, 0)
	for _, index := range rule.Subject.Indexes {
		if !isIdentical(n.entryBefore(call, index), n.Entry(call, index)) {
			n.explainChange(call, index, 0)
		}
		if decided(before) < index && index <= decided(after) {
			n.explainCommit(call, index, 0)
		}
	}
	n.explainTerm(call)
	n.stepOf(call, 0).remark("%s breaks the rule %q.", n.name(rule.Subject.Culprit), rule.Name)
}

// breaksRule reports whether a call violated the invariant that the timeline explains, or its BrokenRule.
func (n *narrator) breaksRule(call causal.Index) bool {
	if n.BrokenRule != nil && call == n.BrokenRule.Call {
		return true
	}
	return call == n.violator
}

// explainMentions explains the responses that contain a value from the violation's text. That is the
// only lead if the clients have a custom protocol.
func (n *narrator) explainMentions() {
	if len(n.steps) > 0 && len(n.Operations) == 0 || slices.ContainsFunc(n.Operations, func(o Operation) bool { return n.attempts(o) != nil }) {
		return
	}
	responses := n.namedResponses()
	for _, m := range responses {
		n.explainCall(m.Received, 0)
	}
	if len(responses) == 0 && len(n.Operations) == 0 {
		n.summarise()
	}
}

// summarise describes a run whose violation names nothing, such as a Check of the latency. It shows
// the changes of leader, and any overload or message loss.
func (n *narrator) summarise() {
	n.explainLeadership(0)
	n.explainOverload(0)
	n.explainLosses(0)
}

// explainDelay explains a failure to make progress, or to keep a leader.
func (n *narrator) explainDelay() {
	since := n.Since
	for _, o := range n.Operations {
		since = o.Called
		n.explainWait(o)
	}
	if n.Topic == Leadership {
		n.explainLeaders(n.FirstCallAt(n.At+1)-1, 0)
		n.explainLeaders(n.FirstCallAt(n.Since)-1, 2)
	}
	if n.Topic == Leadership && len(n.Operations) > 0 {
		return // a server responded when it should not have, which no delay can explain
	}
	if n.predatesPeriod() {
		since = n.startOfFailover()
	}
	n.explainLeadership(since)
	first := n.FirstCallAt(since)
	n.explainOverload(first)
	n.explainLosses(first)
	if n.Topic == Stall {
		n.explainStall(since)
	}
	if n.Topic == Stall || n.predatesPeriod() {
		n.explainInaction()
	}
	if n.violator != causal.None {
		n.stepOf(n.violator, 2).showsTrigger = true
	}
}

// explainMessage explains the life of a queue message. It describes the servers only as far as they
// affected that message.
func (n *narrator) explainMessage() {
	// If the servers disagree about their logs, then the queue's misbehaviour is only a symptom.
	conflict := n.findConflict()
	if conflict != 0 {
		n.indexes = []uint64{conflict}
		n.explainEntry(conflict, 1)
	}
	first := n.last
	for _, e := range n.Message.Events {
		if e.At > n.end {
			continue
		}
		if conflict != 0 && e.Distance > 0 {
			e.Distance++
		}
		n.events = append(n.events, e)
		first = min(first, e.Call)
	}
	for _, request := range n.Message.Publishes {
		if index := n.entryOfPublish(request); index != 0 && n.isAbandoned(request, index) && n.Topic == Safety && len(n.indexes) == 0 {
			n.indexes = []uint64{index}
			n.explainEntry(index, 1)
		}
	}
	for _, e := range n.Message.Events {
		for _, m := range e.Messages {
			if causal.IsServer(m.From) && e.At <= n.end {
				n.explainHandover(first, m.Cause)
			}
		}
	}
	if n.Message.IsExample {
		n.summarise()
	}
	if n.Topic != Safety {
		n.explainDelay()
	} else if n.violator != causal.None {
		n.add(n.violator, Event{Text: n.name(n.MachineOf(n.violator)) + " applies the command that violates the invariant."})
		n.explainLoad(0, n.violator, 1)
	}
}

// isAbandoned reports whether a publish was confirmed before any server decided the log entry that
// holds it, and that entry was then lost.
func (n *narrator) isAbandoned(request *causal.Journey, index uint64) bool {
	commits := n.commitsOf(index)
	isEarly := len(commits) == 0 || n.Message.Confirmed < commits[0]
	return n.Message.Confirmed > request.Received && isEarly && n.isLost(index)
}

// findWords returns the protocol's vocabulary. A protocol without a legend is assumed to use the
// words of Paxos if it has promises or ballots, and those of Raft otherwise.
func (n *narrator) findWords() node.Words {
	words := node.Words{Vote: "vote", Entry: "entry", Committed: "committed"}
	for id := range n.ServerIDs() {
		if n.HasPromises || strings.HasPrefix(n.StatusAfter(n.Machine(id).LastCall()).TermName, "ballot") {
			words = node.Words{Vote: "promise", Entry: slot, Committed: "chosen"}
		}
	}
	words.Vote = cmp.Or(n.Legend.Words.Vote, words.Vote)
	words.Entry = cmp.Or(n.Legend.Words.Entry, words.Entry)
	words.Committed = cmp.Or(n.Legend.Words.Committed, words.Committed)
	return words
}

const slot = "slot"

// hasSlots reports whether the protocol decides each log position separately, as Paxos does, so that
// a leader does not need an up-to-date log.
func (n *narrator) hasSlots() bool { return n.words.Entry == slot }

func (n *narrator) missingMethods() string {
	needsLogs := n.Topic == Safety || n.Topic == Stall
	switch {
	case !n.HasStatuses && needsLogs:
		return "the Status and LogEntry methods"
	case !n.HasStatuses:
		return "the Status method"
	case !n.HasLogs() && needsLogs:
		return "the LogEntry method"
	}
	return ""
}

// callsOf returns a machine's calls from first to last.
func (n *narrator) callsOf(id node.ID, first, last causal.Index) []causal.Index {
	calls := n.Machine(id).Calls
	from, _ := slices.BinarySearch(calls, first)
	to, _ := slices.BinarySearch(calls, last+1)
	return calls[from:max(from, to)]
}

// add appends an event that happens in a call.
func (n *narrator) add(call causal.Index, e Event) {
	e.Call = call
	e.At = n.Calls[call].At
	n.events = append(n.events, e)
}
