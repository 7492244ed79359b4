package sequence

import (
	"cmp"
	"slices"

	"quorumlab/internal/queue/channel"
	"quorumlab/internal/worlds/causal"
	"quorumlab/rsm"
)

// The levels of detail apply to the life of a message as follows:
//
//   - Everything shows the replication of every stage.
//   - WithoutWrite shows only the replication of the publish.
//   - Condensed also omits polls, redirects and the messages of elections.
//   - Minimal also omits the failed attempts of consumers.
//
// Each level also collapses more of the redeliveries.

// chooseLife adds the stages of the story's message, and the events that explain them.
func (e *Episode) chooseLife() {
	stages := e.abridge(e.story.life)
	for _, s := range stages {
		e.chooseStage(s)
	}
	for _, s := range stages {
		e.noteExpiry(s)
	}
	e.noteRemoval()
	e.noteActions()
	// Whatever made an unfinished message fail, such as a crash, may have happened much later.
	if e.Violation != nil && !stages[len(stages)-1].settles() {
		e.include(positionAfter(e.violatingCall()))
	}
	e.chooseOutages(stages)
	e.chooseLeaderChanges()
	for _, s := range stages {
		e.pairResponse(s)
	}
}

// abridge returns the stages to show. It omits repeated extensions of a lease, and any deliveries
// after the violation.
func (e *Episode) abridge(life []*stage) (shown []*stage) {
	for i, s := range life {
		if i > 0 && s.isDelivery() && e.Violation != nil && s.first().Sent > e.Violation.At {
			e.story.cutOff = s.first().Cause
			break
		}
		repeatsExtension := s.kind == extending && s.err == nil && slices.ContainsFunc(life[:i], func(earlier *stage) bool {
			return earlier.kind == extending && earlier.lease == s.lease
		})
		if !repeatsExtension {
			shown = append(shown, s)
		}
	}
	e.collapseDeliveries(shown)
	return slices.DeleteFunc(shown, func(s *stage) bool { return e.isOmitted(positionAfter(s.first().Cause)) })
}

// collapseDeliveries omits the deliveries in the middle of a long life, which a break then counts. The
// first few remain, as do the last delivery, the message's removal and its first delivery as a dead
// letter.
func (e *Episode) collapseDeliveries(stages []*stage) {
	deliveries := slices.DeleteFunc(slices.Clone(stages), func(s *stage) bool { return !s.isDelivery() })
	keep := [...]int{Everything: 4, WithoutWrite: 3, Condensed: 2, Minimal: 1}[e.detail]
	if len(deliveries) <= keep+1 {
		return
	}
	ends := []causal.Index{e.removalCall(), deliveries[len(deliveries)-1].first().Cause}
	if i := slices.IndexFunc(deliveries, func(s *stage) bool { return s.death != nil }); i >= 0 {
		ends = append(ends, deliveries[i].first().Cause)
	}
	slices.Sort(ends)
	after := deliveries[keep-1].first().Cause
	for _, end := range ends {
		omitted := slices.DeleteFunc(slices.Clone(deliveries), func(s *stage) bool { return s.first().Cause <= after || s.first().Cause >= end })
		after = max(after, end)
		if len(omitted) == 0 {
			continue
		}
		for _, s := range omitted {
			e.story.omittedDeliveries = append(e.story.omittedDeliveries, s.first())
		}
		e.story.omitted = append(e.story.omitted, span{positionAfter(omitted[0].first().Cause), positionOf(end)})
		e.include(positionOf(end))
	}
}

// isOmitted reports whether a position lies among the omitted deliveries of a queue message.
func (e *Episode) isOmitted(p position) bool {
	return e.story != nil && slices.ContainsFunc(e.story.omitted, func(s span) bool { return s.start <= p && p < s.end })
}

// chooseStage adds the request, the replication and the response of a stage.
func (e *Episode) chooseStage(s *stage) {
	if s.kind != publishing {
		e.story.consumers[s.client] = true
	}
	request := s.request()
	response, _ := s.response()
	showsAttempts := e.detail < Minimal || s.kind == publishing
	switch {
	case s.isDelivery() && request != nil && e.detail < Condensed:
		// A reply from the session table may come long after the poll that obtained the message.
		if s.lostResponse() == nil {
			e.chooseLabelled(request, s.requestLabel(request, e.detail))
		}
	case !s.isDelivery():
		if first := s.requests[0]; first != request && showsAttempts {
			e.chooseFailedAttempt(s, first)
		}
		e.chooseLabelled(request, s.requestLabel(request, e.detail))
	}
	if response == nil {
		if s.kind == publishing {
			e.chooseUncommitted(request, e.lastCall())
		}
		return
	}
	if lost := s.lostResponse(); lost != nil && (showsAttempts || s.isDelivery()) {
		e.chooseLabelled(lost, s.responseLabel(e.detail))
	}
	e.chooseLabelled(response, s.responseLabel(e.detail))
	switch {
	case e.chosen[response] == 0 || s.kind == fetching:
	case s.kind == publishing || e.detail == Everything:
		e.chooseRelease(s, cmp.Or(s.lostResponse(), response))
	default:
		e.story.omitsReplication = len(e.History.Servers) > 1
	}
}

// chooseLabelled adds a message between a client and a server. If the message belongs to multiple
// stages, the label of a delivery takes precedence.
func (e *Episode) chooseLabelled(m *message, label queueLabel) {
	if e.isOmitted(positionAfter(m.Cause)) {
		return
	}
	e.choose(m, causing)
	if !e.story.labels[m].delivers {
		e.story.labels[m] = label
	}
}

// chooseFailedAttempt adds a request that the client had to repeat, and the reason for that.
func (e *Episode) chooseFailedAttempt(s *stage, request *message) {
	e.chooseLabelled(request, s.requestLabel(request, e.detail))
	if redirect := e.lives.redirects[request]; redirect != nil {
		e.chooseLabelled(redirect, redirectLabel())
		e.responses[redirect] = request
	}
	if s.kind == publishing && e.detail < Condensed {
		e.chooseUncommitted(request, s.request().Cause)
	}
}

// entryOf returns the index at which a leader logged a request, or zero.
func (r *run) entryOf(request *message) uint64 {
	if !request.delivered() || !r.leadsAfter(request.received) {
		return 0
	}
	command := request.body.(rsm.Request).Command
	tenure := r.tenure(request.received)
	for _, call := range tenure[:min(len(tenure), maxLookBack)] {
		for i := r.StatusBefore(call).Last + 1; i <= r.StatusAfter(call).Last; i++ {
			if channel.SameCommand(r.Entry(call, i).Command, command) {
				return i
			}
		}
	}
	return 0
}

// chooseUncommitted adds the replication of a request up to the call until, if the leader that
// logged the request never committed it.
func (e *Episode) chooseUncommitted(request *message, until causal.Index) {
	if index := e.entryOf(request); index != 0 && e.commitOf(request.received, index) == causal.None {
		tenure := e.tenure(request.received)
		e.chooseReplication(request.received, min(until, tenure[len(tenure)-1]), index, false)
	}
}

// chooseRelease adds the replication and the commit that allowed a server to send a response.
func (e *Episode) chooseRelease(s *stage, response *message) {
	if !e.HasLogs() {
		e.chooseUnloggedRelease(s, response)
		return
	}
	for _, request := range slices.Backward(s.requests) {
		if request.To != response.From || !request.deliveredBy(response.Cause) {
			continue
		}
		if index := e.entryOf(request); index != 0 {
			if commit := e.commitOf(request.received, index); commit != causal.None && commit <= response.Cause {
				e.chooseLabelled(request, s.requestLabel(request, e.detail))
				e.chooseVisibleCommit(request.received, commit, index)
				return
			}
		}
	}
	// Another client's command, or an entry that a new leader inherited, triggered this response.
	commit := e.origin(response.Cause)
	if e.StatusAfter(response.Cause).Committed > e.StatusBefore(response.Cause).Committed {
		commit = response.Cause
	}
	index := e.StatusAfter(commit).Committed
	if _, marked := e.marks[commit]; !marked && e.leadsAfter(commit) && index > e.StatusBefore(commit).Committed {
		e.chooseVisibleCommit(e.storedSince(commit, index), commit, index)
	}
}

// chooseUnloggedRelease is like chooseRelease, for servers that do not report their logs. It adds
// the messages that led to the response or, if replication is asynchronous, those sent along with it.
func (e *Episode) chooseUnloggedRelease(s *stage, response *message) {
	isForClient := func(m *message) bool { return !m.betweenServers() }
	chain := slices.DeleteFunc(e.chain(response.Cause, e.start.nextCall()), isForClient)
	if request := s.request(); len(chain) == 0 && request != nil && request.delivered() {
		for _, m := range e.sentIn(request.received, e.FirstCallAt(response.Sent+1)-1) {
			if m.betweenServers() && e.trigger(m.Cause) == request {
				chain = append(chain, m)
			}
		}
	}
	e.chooseChain(chain)
}

// chooseVisibleCommit is like chooseCommit, but does nothing if the replication overlaps collapsed
// deliveries.
func (e *Episode) chooseVisibleCommit(since, commit causal.Index, index uint64) {
	if !slices.ContainsFunc(e.story.omitted, func(s span) bool { return s.start <= positionAfter(commit) && positionOf(since) < s.end }) {
		e.chooseCommit(since, commit, index)
	}
}

// pairResponse draws the response to a settlement in the column of its request, unless another
// event comes between them or the response also carries a delivery.
func (e *Episode) pairResponse(s *stage) {
	response, _ := s.response()
	request := s.request()
	if s.kind == publishing || s.isDelivery() || e.chosen[response] == 0 {
		return
	}
	if label := e.story.labels[response]; label.delivers {
		if s.err != nil {
			label.failure = requestNames[s.kind] + " rejected"
			e.story.labels[response] = label
		}
		return
	}
	between := func(call causal.Index) bool { return request.Cause < call && call <= response.Cause }
	for call := range e.marks {
		if between(call) {
			return
		}
	}
	for m := range e.chosen {
		if m != response && between(m.Cause) {
			return
		}
	}
	if request.To == response.From && e.Calls[response.Cause].At-request.Sent <= e.longWait() {
		e.responses[response] = request
	}
}
