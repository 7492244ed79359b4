package narrator

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/text/names"
	"quorumlab/node"
	"quorumlab/sim"
)

// step is a handler call that appears in the timeline. Multiple explanations may select the same
// call, each for a different effect, and the step combines those effects into one sentence.
type step struct {
	call          causal.Index
	distance      int
	showsTrigger  bool              // whether to name the message, timer or sync that caused the call
	indexes       []uint64          // log indexes whose changes to describe
	committed     []uint64          // log indexes whose commitment to describe
	sent          []*causal.Journey // messages to describe
	respondsEarly bool              // whether the call sends a response without waiting for the sync that it starts
	hiddenAccept  bool              // whether the call accepts a proposal that the reported log does not show
	standsAlone   bool              // whether the step must not be collapsed with similar steps
	remarks       []string          // further sentences
}

func (n *narrator) stepOf(call causal.Index, distance int) *step {
	s := n.steps[call]
	if s == nil {
		s = &step{call: call, distance: distance}
		n.steps[call] = s
	}
	s.distance = min(s.distance, distance)
	return s
}

func (s *step) remark(format string, arguments ...any) {
	s.remarks = names.AppendNew(s.remarks, fmt.Sprintf(format, arguments...))
}

// maxHops limits how far a chain of messages is followed. Earlier messages are usually routine, and
// matter only through the state that they left behind.
const maxHops = 2

// explainCall explains a handler call by the chain of messages that led to it, and by the state of
// the servers along that chain.
func (n *narrator) explainCall(call causal.Index, distance int) {
	s := n.stepOf(call, distance)
	s.showsTrigger = true
	if sent := n.SentIn(call, call); len(sent) > 0 {
		s.sent = names.AppendNew(s.sent, sent[0])
		n.explainRequestOf(sent[0], distance+1)
	}
	n.explainState(call, distance+1)
	for hop := 1; hop <= maxHops; hop++ {
		origin := n.Origin(call)
		m := n.Deliveries[origin]
		if m == nil && n.Calls[origin].Event == sim.Expired && (n.ChangesRole(origin) || n.StatusBefore(origin).Term != n.StatusAfter(origin).Term) {
			n.stepOf(origin, distance+hop).showsTrigger = true
		}
		if m == nil || !causal.IsServer(m.From) || m.Cause == causal.None {
			return
		}
		n.stepOf(origin, distance+hop).showsTrigger = true
		call = m.Cause
		if request := n.RequestOf(m); request != nil && request.Delivered() {
			call = request.Received
		}
		// The requests of the built-in clients have their own lines, if they matter.
		if trigger := n.Trigger(call); trigger != nil && trigger.Request == 0 && hop < maxHops {
			previous := n.stepOf(n.Origin(call), distance+hop+1)
			previous.showsTrigger = true
			previous.respondsEarly = previous.call == m.Cause && n.BegunSyncs[m.Cause] && n.RequestOf(m) == trigger
		}
		n.explainState(call, distance+hop+1)
	}
}

// explainRequestOf shows the arrival of the client request to which a message responds, if any.
func (n *narrator) explainRequestOf(reply *causal.Journey, distance int) {
	for call := reply.Cause; reply.Request != 0 && call != causal.None; call = n.Calls[call].Before {
		if m := n.Deliveries[call]; m != nil && m.Request == reply.Request {
			n.stepOf(call, distance).showsTrigger = true
			return
		}
	}
}

// describeStep returns the event for a step. It returns false if there is nothing to say.
func (n *narrator) describeStep(s *step) (e Event, ok bool) {
	c := &n.Calls[s.call]
	e = Event{At: c.At, Call: s.call, Distance: s.distance, Messages: slices.Clone(s.sent)}
	effects := n.effectsOf(s)
	var sentences []string
	switch {
	case c.Event == sim.Started && n.isRestart(s.call):
		sentences = append(sentences, n.describeRestart(s.call, n.Topic == Safety))
		if !s.showsTrigger && len(s.sent) == 0 {
			effects = nil
		}
		if n.InSteps && effects == nil && n.lostState(s.call) == nil && !n.Elects(s.call) && !n.breaksRule(s.call) {
			return e, false
		}
	case s.showsTrigger:
		sentences = append(sentences, n.describeTrigger(s.call))
		if m := n.Deliveries[s.call]; m != nil {
			e.Messages = append(e.Messages, m)
		}
	case effects == nil && !n.Elects(s.call):
		return e, false
	}
	if n.Elects(s.call) {
		sentences = append(sentences, n.describeElection(s.call))
		isPlain := len(sentences) == 1 && effects == nil && s.remarks == nil
		if isPlain && !s.standsAlone && !n.needsEveryElection() {
			e.Key = electionPrefix + n.name(c.Machine)
		}
	}
	if effects != nil {
		sentences = append(sentences, fmt.Sprintf("%s %s.", n.name(c.Machine), names.Join(effects, "and")))
	}
	if len(sentences) == 1 && len(effects) == 1 && s.remarks == nil && !n.Elects(s.call) {
		e.subject, e.plural = c.Machine, plural(effects[0])
	}
	if len(sentences) == 1 && s.remarks == nil && sentences[0] == n.name(c.Machine)+" restarts." {
		e.subject, e.plural = c.Machine, restart
	}
	if m := n.Trigger(s.call); m != nil && !s.showsTrigger && m.BetweenServers() && len(s.indexes)+len(s.committed) > 0 {
		e.Messages = append(e.Messages, m)
	}
	e.Text, e.Detail = wrap(append(sentences, s.remarks...))
	return e, true
}

// needsEveryElection reports whether each election in the timeline may be evidence of the violation.
func (n *narrator) needsEveryElection() bool {
	hasSubject := n.InSteps || n.violator != causal.None || len(n.indexes) > 0 || len(n.Operations) > 0
	return n.Topic == Safety && hasSubject
}

// effectsOf returns verb phrases for the selected effects of a step.
func (n *narrator) effectsOf(s *step) (effects []string) {
	before, after := n.StatusBefore(s.call), n.StatusAfter(s.call)
	switch {
	case !s.showsTrigger || n.Elects(s.call) || n.Calls[s.call].Event == sim.Started:
	case RoleOf(after) != RoleOf(before) && before.Role != node.NoRole:
		effects = append(effects, "becomes "+RoleOf(after)+inTerm(after))
	case TermOf(after) != TermOf(before):
		effects = append(effects, "moves to "+cmp.Or(TermOf(after), "term 0"))
	}
	if n.Calls[s.call].Event != sim.Started && !n.installsSnapshot(s.call) {
		effects = append(effects, n.logEffects(s)...)
	}
	if snapshot := n.describeSnapshot(s.call); snapshot != "" && (s.showsTrigger || effects == nil) {
		effects = append(effects, snapshot)
	}
	if s.showsTrigger && effects == nil && !n.Elects(s.call) {
		for _, mark := range n.Marks {
			if mark.Call == s.call {
				effects = names.AppendNew(effects, describeCoverage(mark.Text))
			}
		}
	}
	for _, m := range s.sent {
		// An incidental message would only distract from the changes that the call has made.
		if len(effects) < 2 || !s.showsTrigger {
			effects = append(effects, n.describeSend(m))
		}
	}
	if s.respondsEarly {
		effects = append(effects, "responds before its disk sync completes")
	}
	return effects
}

func (n *narrator) describeSend(m *causal.Journey) string {
	return fmt.Sprintf("sends %s to %s", n.message(m.Body), n.name(m.To))
}

// describeTrigger returns a sentence that names the event that a call handles.
func (n *narrator) describeTrigger(call causal.Index) string {
	c := &n.Calls[call]
	name := n.name(c.Machine)
	switch c.Event {
	case sim.Delivered:
		return n.describeDelivery(n.Deliveries[call])
	case sim.Expired:
		timer := n.timerName(call)
		if strings.HasSuffix(timer, " timer") {
			return fmt.Sprintf("The %s on %s expires.", timer, name)
		}
		return fmt.Sprintf("%s's %s expires.", name, timer)
	case sim.Synced:
		if n.FailedSyncs[call] {
			return name + " fails to sync its disk."
		}
		return name + " completes a disk sync."
	}
	return name + " starts."
}

// timerName returns the name of the timer that expires in a call. A mere number would mean nothing to
// the reader, so such a timer is named after its effect, if that is known.
func (n *narrator) timerName(call causal.Index) string {
	name := n.Names[n.Calls[call].Name]
	switch {
	case name != "" && strings.TrimRight(name, "0123456789") != "timer ":
		return name
	case slices.ContainsFunc(n.campaigns, func(c *causal.Campaign) bool { return c.Timeout == call }):
		return "election timer"
	}
	return "timer"
}

func (n *narrator) describeDelivery(m *causal.Journey) string {
	what := n.message(m.Body)
	if m.Cause != causal.None && n.IsDuplicate(m) {
		what = "a duplicate of " + what
	}
	if n.isLate(m) {
		return fmt.Sprintf("%s receives %s, which %s sent at %s.", n.name(m.To), what, n.name(m.From), n.Clock(m.Sent))
	}
	return fmt.Sprintf("%s receives %s from %s.", n.name(m.To), what, n.name(m.From))
}

// isLate reports whether a delivered message is a duplicate, took far longer than usual, or was
// overtaken by a restart of either machine or by a later message on the same link.
func (n *narrator) isLate(m *causal.Journey) bool {
	const factor, minDelay = 10, 5 * time.Millisecond
	if m.Cause == causal.None {
		return false
	}
	if n.IsDuplicate(m) || n.Calls[m.Received].At-m.Sent > max(factor*n.typicalDelay, minDelay) {
		return true
	}
	for _, call := range n.callsOf(m.To, m.Cause, m.Received-1) {
		other := n.Deliveries[call]
		if n.Calls[call].Event == sim.Started || other != nil && other.From == m.From && other.Name == m.Name && other.Cause > m.Cause {
			return true
		}
	}
	return n.bootOf(n.LastCallBefore(m.From, m.Received)) > m.Cause
}

// findTypicalDelay returns the median latency of a sample of the messages between machines.
func (n *narrator) findTypicalDelay() time.Duration {
	const sampleSize = 500
	var delays []time.Duration
	for i := 0; i < len(n.Journeys); i += 1 + len(n.Journeys)/sampleSize {
		if m := n.Journeys[i]; m.Delivered() && m.From != m.To {
			delays = append(delays, n.Calls[m.Received].At-m.Sent)
		}
	}
	if delays == nil {
		return 0
	}
	slices.Sort(delays)
	return delays[len(delays)/2]
}

// wrap distributes sentences over as few lines as possible, and returns the first line separately.
func wrap(sentences []string) (first, rest string) {
	const width = 130
	lines := []string{sentences[0]}
	for _, sentence := range sentences[1:] {
		if last := &lines[len(lines)-1]; len([]rune(*last+sentence)) < width {
			*last += " " + sentence
		} else {
			lines = append(lines, sentence)
		}
	}
	return lines[0], strings.Join(lines[1:], "\n")
}

// plural converts a verb phrase such as "appends entry 3 to its log" to the plural.
func plural(phrase string) string {
	verb, rest, _ := strings.Cut(phrase, " ")
	if stem, ok := strings.CutSuffix(verb, "ies"); ok {
		verb = stem + "y"
	}
	return strings.TrimSuffix(verb, "s") + " " + strings.NewReplacer(" its log", " their logs", "and discards", "and discard").Replace(rest)
}
