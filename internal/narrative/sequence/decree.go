package sequence

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
	"quorumlab/paxos/synod"
	"quorumlab/rsm"
)

// decree selects the messages of single-decree Paxos.
type decree struct {
	Episode   *Episode
	acceptors []node.ID
	attempts  []*decreeAttempt // in the order of their Prepare messages
	byNumber  map[synod.Number]*decreeAttempt
	replies   map[*message][]*message // to a Prepare or an Accept: the proposer's, then the learners'
	choices   map[causal.Index]synod.Value
	unmarked  map[synod.Value]bool // values chosen in the episode whose column is yet to come
}

// decreeAttempt contains both phases for one proposal number.
type decreeAttempt struct {
	proposer        node.ID
	wanted          synod.Value // the proposer's own value
	proposal        synod.Proposal
	prepare, accept []*message
	arrivals        []*message // of both broadcasts, including duplicates
	drawn           []node.ID  // acceptors whose acceptance is in a column so far

	// These calls are after the end of the run if the event never happens.
	prepared  causal.Index // the proposer received promises from a majority
	chosen    causal.Index // a majority accepted the proposal
	learned   causal.Index // the proposer found out about that
	abandoned causal.Index // the proposer received a Nack, or started another attempt
}

// selectDecree selects a script's attempts to choose a value. For a scenario, it selects the
// attempts until a value is chosen.
func (e *Episode) selectDecree(from time.Duration) bool {
	d := &decree{
		Episode:  e,
		byNumber: make(map[synod.Number]*decreeAttempt),
		replies:  make(map[*message][]*message),
		choices:  make(map[causal.Index]synod.Value),
		unmarked: make(map[synod.Value]bool),
	}
	if !d.readAttempts() {
		return false
	}
	d.readReplies()
	e.outline = newOutline("Single-decree Paxos", d.describe)
	e.spanScript(from)
	endsAtChoice := e.Until == 0 && e.Violation == nil
	if endsAtChoice {
		e.end = positionAfter(e.FinalCall())
		for _, a := range d.attempts {
			if e.spansCall(a.prepare[0].Cause) {
				e.end = min(e.end, positionAfter(a.learned))
			}
		}
	}
	d.findChoices()
	shown := slices.DeleteFunc(slices.Clone(d.attempts), func(a *decreeAttempt) bool { return !e.spansCall(a.prepare[0].Cause) })
	if len(shown) == 0 {
		return false
	}
	d.summarise()
	if endsAtChoice && e.detail > Everything {
		shown = d.essential(shown)
	}
	if e.Until != 0 {
		d.addClients()
	}
	contacted := e.outline.machines()
	for _, a := range shown {
		d.addAttempt(a, contacted)
	}
	d.addRoles()
	d.addFaults()
	e.arrangeOutline()
	e.outline.shareLane("Client")
	if endsAtChoice {
		d.dropRoundsAfterChoice()
	}
	if e.detail > Everything {
		e.outline.fold()
	}
	return true
}

// dropRoundsAfterChoice removes the delayed messages that arrive after a value has been chosen. It
// keeps a fault that ends the episode.
func (d *decree) dropRoundsAfterChoice() {
	o := d.Episode.outline
	chosen := slices.IndexFunc(o.columns, func(c *Column) bool {
		return slices.ContainsFunc(o.points[c], func(p *Point) bool { return p.Mark == Chosen })
	})
	if chosen < 0 {
		return
	}
	rest := slices.DeleteFunc(o.columns[chosen+1:], func(c *Column) bool { return c.Kind >= RequestColumn || !d.hasFewFaults() })
	o.columns = o.columns[:chosen+1+len(rest)]
}

// proposalNumber returns the number of the attempt that a message belongs to, or zero.
func proposalNumber(m *message) synod.Number {
	switch body := m.Body.(type) {
	case synod.Prepare:
		return body.Number
	case synod.Promise:
		return body.Number
	case synod.Accept:
		return body.Proposal.Number
	case synod.Accepted:
		return body.Proposal.Number
	case synod.Nack:
		return body.Number
	}
	return 0
}

func bodyIs[Body any](m *message) bool {
	_, ok := m.Body.(Body)
	return ok
}

// readAttempts finds the proposers' broadcasts. It reports whether the run is single-decree Paxos
// with separate roles and unique proposal numbers, which a lying disk can break.
func (d *decree) readAttempts() bool {
	never := d.Episode.FinalCall() + 1
	latest := make(map[node.ID]*decreeAttempt)
	for _, m := range d.Episode.Journeys {
		a := d.byNumber[proposalNumber(m)]
		if accept, ok := m.Body.(synod.Accept); ok && a != nil {
			a.accept, a.proposal, a.prepared = append(a.accept, m), accept.Proposal, m.Cause
		}
		if !bodyIs[synod.Prepare](m) {
			continue
		}
		if a == nil {
			a = &decreeAttempt{proposer: m.From, prepared: never, chosen: never, learned: never, abandoned: never}
			if previous := latest[m.From]; previous != nil {
				a.wanted, previous.abandoned = previous.wanted, m.Cause
			}
			if request := d.Episode.Trigger(m.Cause); request != nil && bodyIs[rsm.Request](request) {
				a.wanted = synod.Value(request.Body.(rsm.Request).Command)
			}
			d.attempts = append(d.attempts, a)
			d.byNumber[proposalNumber(m)], latest[m.From] = a, a
		}
		a.prepare = append(a.prepare, m)
		if a.prepare[0].Cause != m.Cause || m.From == m.To {
			return false
		}
		if !slices.Contains(d.acceptors, m.To) {
			d.acceptors = append(d.acceptors, m.To)
		}
	}
	return len(d.attempts) > 0
}

// readReplies pairs each reply with its request, and finds the end of each attempt.
func (d *decree) readReplies() {
	accepted := make(map[*decreeAttempt][]node.ID)
	for call := range d.Episode.FinalCall() + 1 {
		if m := d.Episode.Deliveries[call]; m != nil {
			switch a := d.byNumber[proposalNumber(m)]; {
			case a == nil:
			case m.From == a.proposer:
				a.arrivals = append(a.arrivals, m)
			case m.To != a.proposer || call > a.abandoned:
			case bodyIs[synod.Nack](m), !d.sameIncarnation(a.prepare[0].Cause, call):
				a.abandoned = call
			case bodyIs[synod.Accepted](m) && !slices.Contains(accepted[a], m.From):
				accepted[a] = append(accepted[a], m.From)
				if len(accepted[a]) == d.majority() {
					a.learned = call
				}
			}
		}
		for _, reply := range d.Episode.SentIn(call, call) {
			if request := d.requestFor(reply); request != nil {
				d.replies[request] = append(d.replies[request], reply)
			}
		}
	}
}

func (d *decree) majority() int { return len(d.acceptors)/2 + 1 }

// sameIncarnation reports whether a machine made two of its calls without restarting in between.
func (d *decree) sameIncarnation(first, last causal.Index) bool {
	return !slices.ContainsFunc(d.Episode.Machine(d.Episode.MachineOf(first)).Starts, func(start causal.Index) bool {
		return first < start && start <= last
	})
}

// requestFor returns the request that an acceptor's reply responds to, or nil. A Nack is sent
// immediately, whereas other replies wait for the disk and keep their order.
func (d *decree) requestFor(reply *message) *message {
	a := d.byNumber[proposalNumber(reply)]
	if a == nil || reply.From == a.proposer {
		return nil
	}
	if bodyIs[synod.Nack](reply) {
		return d.Episode.Deliveries[reply.Cause]
	}
	for _, request := range a.arrivals {
		samePhase := bodyIs[synod.Prepare](request) == bodyIs[synod.Promise](reply)
		hasReply := slices.ContainsFunc(d.replies[request], func(m *message) bool { return m.To == reply.To })
		if request.To == reply.From && samePhase && !hasReply && d.sameIncarnation(request.Received, reply.Cause) {
			return request
		}
	}
	return nil
}

// findChoices finds the first call in which each value had been accepted by a majority (Paxos Made
// Simple §2.2). No machine knows of the choice at that point.
func (d *decree) findChoices() {
	first := make(map[synod.Value]causal.Index)
	for _, a := range d.attempts {
		accepted := make(map[node.ID]bool)
		for _, m := range a.arrivals {
			if slices.ContainsFunc(d.replies[m], bodyIs[synod.Accepted]) {
				accepted[m.To] = true
			}
			if len(accepted) == d.majority() {
				a.chosen = m.Received
				first[a.proposal.Value] = min(cmp.Or(first[a.proposal.Value], a.chosen), a.chosen)
				break
			}
		}
	}
	for value, call := range first {
		if positionOf(call) <= d.Episode.end {
			d.choices[call], d.unmarked[value] = value, d.Episode.spansCall(call)
		}
	}
}

// summarise sets the episode's subject.
func (d *decree) summarise() {
	var value string
	for _, chosen := range d.choices {
		value = shorten(string(chosen))
	}
	event := value + " is chosen"
	switch {
	case len(d.choices) == 0:
		event = "no value is chosen"
	case len(d.choices) > 1:
		event = "multiple values are chosen"
	}
	d.Episode.Subject = d.Episode.outline.topic + ": " + event
	d.Episode.outline.notation = []string{"n=2.1: round 2 of proposer S1"}
}

// essential returns the attempt that chose a value, and those that its replies refer to.
func (d *decree) essential(all []*decreeAttempt) []*decreeAttempt {
	needed := make(map[*decreeAttempt]bool)
	var need func(*decreeAttempt)
	need = func(a *decreeAttempt) {
		if a == nil || needed[a] {
			return
		}
		needed[a] = true
		for _, request := range a.arrivals {
			if len(d.replies[request]) == 0 || !d.Episode.spansCall(request.Received) {
				continue
			}
			switch reply := d.replies[request][0].Body.(type) {
			case synod.Promise:
				need(d.byNumber[reply.Accepted.Number])
			case synod.Nack:
				need(d.byNumber[reply.Promised])
			}
		}
	}
	for _, a := range all {
		if d.choices[a.chosen] != "" {
			need(a)
		}
	}
	if len(needed) == 0 {
		need(all[0])
	}
	kept := slices.DeleteFunc(slices.Clone(all), func(a *decreeAttempt) bool { return !needed[a] })
	if omitted := len(all) - len(kept); omitted > 0 {
		d.Episode.outline.notation = append(d.Episode.outline.notation, fmt.Sprint("other attempts omitted: ", omitted))
	}
	return kept
}

// addClients adds the requests of a script and their responses, without redirects. A retry appears
// only if it starts a proposer or is needed to explain the response.
func (d *decree) addClients() {
	shown := make(map[*message]bool)
	first := make(map[int32]*message)
	redirected := make(map[*message]bool)
	for _, m := range d.Episode.Journeys {
		if m.Redirects {
			redirected[d.Episode.Deliveries[m.Cause]] = true
		}
	}
	for _, a := range d.attempts {
		shown[d.Episode.Trigger(a.prepare[0].Cause)] = true
	}
	completed := make(map[int32]bool)
	for _, m := range d.Episode.Journeys {
		switch earlier := first[m.Request]; {
		case m.Request == 0 || m.Redirects || redirected[m] || completed[m.Request] || !d.Episode.isScriptStep(m):
		case bodyIs[rsm.Reply](m):
			completed[m.Request] = m.Delivered()
			d.Episode.outlineMessage(m)
		case earlier == nil, shown[m], m.Delivered() && !earlier.Delivered():
			first[m.Request] = m
			d.Episode.outlineMessage(m)
		}
	}
}

// addAttempt adds both phases of an attempt. Replies to a learner appear only if it is among the
// machines that clients contacted.
func (d *decree) addAttempt(a *decreeAttempt, contacted []node.ID) {
	o := d.Episode.outline
	o.addSend(a.prepare...)
	if d.Episode.spansCall(a.prepared) {
		o.addSend(a.accept...)
	}
	for i, request := range a.arrivals {
		if !d.Episode.spansCall(request.Received) || d.isRedundant(a, i) {
			continue
		}
		d.Episode.outlineArrival(request, false)
		for _, reply := range d.replies[request] {
			if reply.To != a.proposer && !slices.Contains(contacted, reply.To) {
				continue
			}
			o.requests[reply] = request
			// The acceptor decides when the request arrives, even if the disk delays its reply.
			send := o.addSend(reply)
			send.position, send.at = positionAfter(request.Received), d.Episode.Calls[request.Received].At
			d.Episode.outlineArrival(reply, d.isIgnored(reply))
		}
	}
}

// isRedundant reports whether an arrival is a duplicate whose reply adds nothing to an earlier one.
func (d *decree) isRedundant(a *decreeAttempt, i int) bool {
	request := a.arrivals[i]
	if len(d.replies[request]) == 0 {
		return d.Episode.IsDuplicate(request)
	}
	reply := d.replies[request][0]
	return slices.ContainsFunc(a.arrivals[:i], func(earlier *message) bool {
		if earlier.ID != request.ID || len(d.replies[earlier]) == 0 {
			return false
		}
		original := d.replies[earlier][0]
		repeats := original.Body == reply.Body && original.DeliveredBy(reply.Received)
		return repeats || !reply.Delivered() || d.isIgnored(reply)
	})
}

// followsQuorum reports whether a proposer had completed the phase before a reply arrived.
func (d *decree) followsQuorum(reply *message) bool {
	a := d.byNumber[proposalNumber(reply)]
	if bodyIs[synod.Promise](reply) {
		return reply.Received > a.prepared
	}
	return reply.To == a.proposer && reply.Received > a.learned
}

func (d *decree) isIgnored(reply *message) bool {
	a := d.byNumber[proposalNumber(reply)]
	isStale := reply.To == a.proposer && reply.Received > a.abandoned
	return isStale || d.followsQuorum(reply)
}

// addRoles adds the lanes: the clients, the proposers, the acceptors and the learners. Package lab
// numbers its servers in that order.
func (d *decree) addRoles() {
	o := d.Episode.outline
	used := o.machines()
	for _, id := range slices.DeleteFunc(slices.Clone(used), causal.IsServer) {
		o.lanes = append(o.lanes, Lane{Machine: id, Name: "Client " + d.Episode.Hosts.Of(id)})
	}
	for id := range d.Episode.ServerIDs() {
		role := "Learner "
		switch {
		case slices.Contains(d.acceptors, id):
			role = "Acceptor "
		case id < d.acceptors[0]:
			role = "Proposer "
		}
		fails := d.hasFewFaults() && slices.ContainsFunc(d.Episode.Incidents, func(i causal.Incident) bool { return i.Machine == id })
		if fails || slices.Contains(used, id) {
			o.lanes = append(o.lanes, Lane{Machine: id, Name: role + d.Episode.Hosts.Of(id)})
		}
		if role == "Learner " && !slices.Contains(used, id) {
			o.notation = append(o.notation, "messages to learner "+d.Episode.Hosts.Of(id)+" are omitted")
		}
	}
}

// hasFewFaults reports whether the faults were listed by hand, so that each deserves a column.
func (d *decree) hasFewFaults() bool {
	const maxIncidents = 9
	return d.Episode.Until != 0 || len(d.Episode.Incidents) <= maxIncidents
}

func (d *decree) addFaults() {
	// A value is chosen within milliseconds, often before a scenario's first fault.
	if d.Episode.Until == 0 && d.Episode.Violation == nil && d.hasFewFaults() && len(d.Episode.Incidents) > 0 {
		d.Episode.include(positionBefore(d.Episode.Incidents[0].Next))
	}
	d.Episode.outlineFaults(d.hasFewFaults())
	if !d.hasFewFaults() {
		d.Episode.outline.notation = append(d.Episode.outline.notation, "faults lose and delay messages throughout")
	}
}

// describe labels a column, with the request above the lifelines and the replies below them.
func (d *decree) describe(c *Column) {
	var replies []*Arrow
	for _, a := range slices.Concat(c.Requests, c.Responses) {
		a.Label, a.Rejection = decreeLabel(a.message), bodyIs[synod.Nack](a.message)
		if a.Response {
			a.Late = a.Received != nil && !a.Rejection && d.followsQuorum(a.message)
			replies = append(replies, a)
		}
	}
	first := c.Requests[0]
	request := cmp.Or(d.Episode.outline.requests[first.message], first.message)
	c.Top = []Line{{Bold: first.Label.Name}, {Plain: first.Label.Fields}}
	switch a := d.byNumber[proposalNumber(request)]; request.Body.(type) {
	case rsm.Request:
		c.Kind = RequestColumn
	case rsm.Reply:
		c.Kind, first.Response = ReplyColumn, true
	case synod.Prepare:
		c.Kind = ElectionColumn
		c.Top = append(c.Top, Line{Plain: d.reasonFor(a)})
	case synod.Accept:
		c.Kind = ReplicationColumn
		if a.wanted != "" && a.proposal.Value != a.wanted {
			c.Top = append(c.Top, Line{Plain: "instead of " + shorten(string(a.wanted))})
		}
	}
	if first.message != request {
		c.Top = []Line{{Bold: "Reply"}, {Plain: fmt.Sprint("n=", proposalNumber(request))}}
	}
	if d.Episode.IsDuplicate(first.message) {
		c.Top = append(c.Top[:2], Line{Plain: "(duplicate)"})
	} else if first.Sent == nil {
		c.Top = append(c.Top[:2], Line{Plain: "(sent earlier)"})
	}
	c.Bottom = d.replyLines(replies)
	d.markChoice(c)
}

// markChoice marks the acceptance that completes a majority, if it is in c. It counts in the order of
// the columns, which may differ from the real order of concurrent acceptances.
func (d *decree) markChoice(c *Column) {
	// Among simultaneous arrivals, we count from the top, and leave late replies for last.
	var prompt, late []*Arrow
	for _, arrow := range c.Requests {
		switch replies := d.replies[arrow.message]; {
		case arrow.Received == nil || !slices.ContainsFunc(replies, bodyIs[synod.Accepted]):
		case d.followsQuorum(replies[0]):
			late = append(late, arrow)
		default:
			prompt = append(prompt, arrow)
		}
	}
	arrivals := slices.Concat(prompt, late)
	slices.SortStableFunc(arrivals, func(a, b *Arrow) int { return CompareTimes(a.Received.At, b.Received.At) })
	for _, arrow := range arrivals {
		request := arrow.message
		a := d.byNumber[proposalNumber(request)]
		if !slices.Contains(a.drawn, request.To) {
			a.drawn = append(a.drawn, request.To)
		}
		if value := a.proposal.Value; len(a.drawn) == d.majority() && d.unmarked[value] {
			arrow.Received.Mark, d.unmarked[value] = Chosen, false
			c.Bottom = append(c.Bottom, Line{Bold: shorten(string(value)) + " is chosen"})
		}
	}
}

// reasonFor explains why a proposer starts an attempt.
func (d *decree) reasonFor(a *decreeAttempt) string {
	switch trigger := d.Episode.Trigger(a.prepare[0].Cause); {
	case trigger != nil && bodyIs[synod.Ask](trigger):
		return "for learner " + d.Episode.Hosts.Of(trigger.From)
	case d.Episode.Until == 0 && a.wanted != "": // there are no clients to show the value
		return "(wants " + shorten(string(a.wanted)) + ")"
	case trigger == nil:
		return "(retry)"
	}
	return ""
}

// replyLines describes the acceptors' replies, and names their senders if the replies differ.
func (d *decree) replyLines(replies []*Arrow) (lines []Line) {
	variants := variantsOf(replies)
	slices.SortStableFunc(variants, func(a, b variant) int { return cmp.Compare(b.Name, a.Name) })
	for i, v := range variants {
		if i == 0 || v.Name != variants[i-1].Name {
			lines = append(lines, Line{Bold: v.Name, Rejection: v.rejects()})
		}
		text := v.Fields
		if len(variants) > 1 {
			text = d.Episode.senders(v.arrows) + ": " + text
		}
		lines = append(lines, Line{Plain: text})
	}
	return lines
}

func decreeLabel(m *message) node.DiagramLabel {
	proposal := func(p synod.Proposal) string { return fmt.Sprintf("n=%v, v=%s", p.Number, shorten(string(p.Value))) }
	switch body := m.Body.(type) {
	case synod.Prepare:
		return node.DiagramLabel{Name: "Prepare", Fields: fmt.Sprint("n=", body.Number)}
	case synod.Promise:
		if p := body.Accepted; p.Number != 0 {
			return node.DiagramLabel{Name: "Promise", Fields: fmt.Sprintf("has %s from %v", shorten(string(p.Value)), p.Number)}
		}
		return node.DiagramLabel{Name: "Promise", Fields: "no value"}
	case synod.Accept:
		return node.DiagramLabel{Name: "Accept", Fields: proposal(body.Proposal)}
	case synod.Accepted:
		return node.DiagramLabel{Name: "Accepted", Fields: proposal(body.Proposal)}
	case synod.Nack:
		return node.DiagramLabel{Name: "Nack", Fields: fmt.Sprint("promised ", body.Promised)}
	case rsm.Request:
		if body.ReadOnly {
			return node.DiagramLabel{Name: "Read", Fields: "or propose " + shorten(string(body.Command))}
		}
		return node.DiagramLabel{Name: "Propose", Fields: shorten(string(body.Command))}
	case rsm.Reply:
		return node.DiagramLabel{Name: "Result", Fields: shorten(string(body.Result))}
	}
	return node.DiagramLabel{}
}
