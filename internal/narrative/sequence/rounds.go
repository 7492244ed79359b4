package sequence

import (
	"maps"
	"slices"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/text/digits"
	"quorumlab/node"
)

// This file prevents false impressions of a drawn round: that its sender skipped a server, that a
// receiver stayed silent, or that the round completed before a crash.

// expectsResponse reports whether m is a vote request or carries log entries.
func (r *run) expectsResponse(m *message) bool {
	if !m.BetweenServers() || r.IsResponseType(m) {
		return false
	}
	return r.IsCandidacy(m) || r.Label(m).Last != 0
}

// completeRounds adds the other copies of each chosen request, the responses, and any rejection that
// caused the request. It does not extend the episode.
func (e *Episode) completeRounds() {
	start, end := e.start, e.end
	for count := 0; count != len(e.chosen); {
		count = len(e.chosen)
		for _, m := range slices.Collect(maps.Keys(e.chosen)) {
			if sent := positionAfter(m.Cause); start <= sent && sent <= end && e.expectsResponse(m) {
				e.chooseCopies(m)
				e.chooseRejectionBehind(m)
				e.start, e.end = start, end
			}
		}
	}
}

// chooseCopies adds the copies of m whose receivers were up when it was sent, and their responses.
func (e *Episode) chooseCopies(m *message) {
	for _, sibling := range e.SentIn(m.Cause, m.Cause) {
		isCopy := sibling.Name == m.Name && e.Label(sibling).Last == e.Label(m).Last
		if !isCopy || !sibling.BetweenServers() || sibling.To == m.From {
			continue
		}
		if !e.conditionBefore(sibling.To, positionAfter(m.Cause)).Down {
			e.chosen[sibling] = max(e.chosen[sibling], optional)
			e.choose(e.ResponseTo(sibling), optional)
		}
	}
}

// chooseRejectionBehind adds the rejection that caused a retransmission, unless a break summarises it.
func (e *Episode) chooseRejectionBehind(m *message) {
	rejection := e.Trigger(m.Cause)
	if rejection == nil || !rejection.Rejects() || rejection.From != m.To || e.IsCandidacy(m) {
		return
	}
	request := e.RequestOf(rejection)
	if e.rounds[request] || e.isFolded(rejection.Received) {
		return
	}
	if request != nil && positionOf(request.Received) >= e.start {
		e.choose(request, causing)
	}
	e.choose(rejection, causing)
}

// labelMissingResponses explains the requests in a column that arrive but have no drawn response.
func (b *builder) labelMissingResponses(c *Column) {
	var buffered, deferred []*Arrow
	for _, a := range c.Requests {
		if a.Received == nil || a.Duplicate || !b.expectsResponse(a.message) {
			continue
		}
		response := b.eventualResponse(a.message)
		switch {
		case b.isBuffered(a.message):
			buffered = append(buffered, a)
		case response == nil || b.drawsResponse(a.message, response):
		case b.conditionBefore(a.From, a.Received.position).Down:
			b.panel.OmitsUndeliverable = true
		default:
			deferred = append(deferred, a)
		}
	}
	if buffered != nil {
		c.Bottom = append(c.Bottom, Line{Plain: "(buffered: " + b.receivers(buffered) + ")"})
		b.addNotation("buffered: held until the preceding entries arrive")
	}
	if deferred != nil {
		c.Bottom = append(c.Bottom, Line{Plain: "(later: " + b.receivers(deferred) + ")"})
		b.addNotation("later: response not drawn here")
	}
}

// isBuffered reports whether a Raft follower kept m, which lies beyond its log, without rejecting it.
func (r *run) isBuffered(m *message) bool {
	label, status := r.Label(m), r.StatusAfter(m.Received)
	isEarly := label.Name == "AppendEntries" && label.First > status.Last+1
	return isEarly && status.Term == r.StatusBefore(m.Received).Term && r.ResponseTo(m) == nil
}

// eventualResponse is like ResponseTo, but also finds an acknowledgement of multiple requests.
func (r *run) eventualResponse(request *message) *message {
	if response := r.ResponseTo(request); response != nil {
		return response
	}
	for _, m := range r.SentIn(request.Received, r.FirstCallAt(r.Calls[request.Received].At+time.Second)) {
		if r.acknowledgesRequest(m, request) {
			return m
		}
	}
	return nil
}

func (r *run) acknowledgesRequest(m, request *message) bool {
	last := r.Label(request).Last
	returns := m.From == request.To && m.To == request.From && m.Cause >= request.Received
	return returns && last != 0 && r.Acknowledges(m, last)
}

func (b *builder) drawsResponse(request, response *message) bool {
	for m := range b.arrows {
		if m == response || b.responses[m] == request {
			return true
		}
	}
	return false
}

// labelSlowCopy states the latency of a broadcast's slowest copy if it is far above that of the
// fastest, because the time axis is not to scale.
func (b *builder) labelSlowCopy(c *Column) {
	const minFactor, minDifference = 4, 10 * time.Millisecond
	var slowest *Arrow
	shortest, longest := forever, time.Duration(0)
	for _, a := range c.Requests {
		if m := a.message; m.Delivered() && !a.Duplicate && !b.conditionBefore(a.To, c.position).Paused {
			latency := b.Calls[m.Received].At - m.Sent
			shortest = min(shortest, latency)
			if latency > longest {
				slowest, longest = a, latency
			}
		}
	}
	if longest-shortest >= minDifference && longest >= minFactor*shortest {
		slowest.Slow = true
		c.Top = append(c.Top, Line{Plain: "(" + digits.Duration(longest) + " to " + b.Hosts.Of(slowest.To) + ")"})
	}
}

// moveCrashesIntoRounds draws each crash that interrupts a round within that round's column.
func (b *builder) moveCrashesIntoRounds() {
	p := b.panel
	for i := 1; i < len(p.Columns); i++ {
		crash := p.Columns[i]
		if !slices.Equal(crash.Top, []Line{{Bold: "Crash"}}) {
			continue
		}
		round := p.Columns[i-1]
		if round.Kind < ElectionColumn || p.lastEventIn(round) <= crash.At {
			continue
		}
		var victims []node.ID
		for _, point := range p.Points {
			if point.Column != crash {
				continue
			}
			point.Column = round
			if point.Call == causal.None && point.Mark == Crash {
				victims = append(victims, point.Machine)
			}
		}
		round.Top = append(round.Top, Line{Bold: "Crash", Plain: "of " + b.names(victims), Rejection: true})
		p.Columns = slices.Delete(p.Columns, i, i+1)
	}
}
