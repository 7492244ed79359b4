package narrator

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/text/names"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// attempts returns the messages with which a client requested an operation, in order. It returns
// nil if the client started multiple operations at the same time that can't be distinguished.
func (n *narrator) attempts(o Operation) (attempts []*causal.Journey) {
	var numbers []int32
	for _, m := range n.SentIn(n.FirstCallAt(o.Called), n.FirstCallAt(o.Called+1)-1) {
		// The client of a simulated program first addresses the request to itself.
		if m.From == o.Client && m.To != m.From && m.Request != 0 && !n.isRetry(m) {
			numbers = names.AppendNew(numbers, m.Request)
		}
	}
	if len(numbers) != o.Together || o.Position >= len(numbers) {
		return nil
	}
	for _, m := range n.SentIn(n.FirstCallAt(o.Called), n.FirstCallAt(o.Ended+1)-1) {
		if m.From == o.Client && m.To != m.From && m.Request == numbers[o.Position] {
			attempts = append(attempts, m)
		}
	}
	return attempts
}

func (n *narrator) isRetry(m *causal.Journey) bool {
	return slices.ContainsFunc(n.Messages[:m.ID-1], func(other causal.Message) bool { return other.Request == m.Request && other.To != other.From })
}

// replies returns the replies to a request that were sent by the call last, including redirects.
func (n *narrator) replies(request *causal.Journey, last causal.Index) (replies []*causal.Journey) {
	for _, m := range n.SentIn(request.Cause, last) {
		if m.To == request.From && m.Request == request.Request && causal.IsServer(m.From) {
			replies = append(replies, m)
		}
	}
	return replies
}

// isRedirected reports whether the server that received a request immediately redirected the client.
func (n *narrator) isRedirected(request *causal.Journey) bool {
	if !request.Delivered() {
		return false
	}
	last := min(n.FinalCall(), request.Received+causal.MaxLookBack)
	return slices.ContainsFunc(n.SentIn(request.Received, last), func(m *causal.Journey) bool {
		return m.Redirects && m.Request == request.Request && n.Origin(m.Cause) == request.Received
	})
}

// addOperation adds the invocation and the end of an operation. It returns the operation's attempts,
// and the reply that completed it, if any.
func (n *narrator) addOperation(o Operation) (attempts []*causal.Journey, reply *causal.Journey) {
	client := n.name(o.Client)
	called := Event{At: o.Called, Call: n.FirstCallAt(o.Called), Text: fmt.Sprintf("%s sends %s.", client, o.What)}
	ended := Event{At: o.Ended, Call: n.FirstCallAt(o.Ended+1) - 1}
	if attempts = n.attempts(o); len(attempts) > 0 {
		called.Call, called.Messages = attempts[0].Cause, attempts[:1]
		called.Text = fmt.Sprintf("%s sends %s to %s.", client, o.What, n.name(attempts[0].To))
		for _, m := range n.replies(attempts[0], ended.Call) {
			// An exploration's operation times are only approximate.
			if o.Completed && !m.Redirects && m.Delivered() && (n.InSteps || n.Calls[m.Received].At == o.Ended) {
				reply = m
			}
		}
	}
	waited := Length(o.Ended - o.Called)
	var sentences []string
	switch {
	case !o.Completed:
		sentences = append(sentences, fmt.Sprintf("%s still has no response to %s after %s.", client, o.What, waited))
	case reply == nil:
		sentences = append(sentences, fmt.Sprintf("%s receives the response %s after %s.", client, o.Result, waited))
	default:
		ended.Call, ended.Messages = reply.Received, []*causal.Journey{reply}
		sentences = append(sentences, fmt.Sprintf("%s receives the response %s from %s after %s.", client, o.Result, n.describeResponder(reply), waited))
	}
	if len(attempts) > 0 && (!o.Completed || n.Topic == Waiting && len(attempts) > 1) {
		sentences = append(sentences, n.describeAttempts(attempts, reply, ended.Call))
	}
	if o.Breakdown != "" {
		sentences = append(sentences, o.Breakdown)
	}
	ended.Text, ended.Detail = wrap(sentences)
	switch {
	case n.InSteps: // the steps already show the invocation and the response
	case n.Message != nil: // the life of the message includes its publication
		n.events = append(n.events, ended)
	default:
		n.events = append(n.events, called, ended)
		if reply != nil && reply.From != attempts[0].To && n.Topic != Waiting { // describeAttempts lists a waiting client's redirects
			n.addRedirect(attempts[0], reply)
		}
	}
	return attempts, reply
}

// addRedirect adds the redirect, if any, that led a request to the server that completed it.
func (n *narrator) addRedirect(request, reply *causal.Journey) {
	for _, m := range slices.Backward(n.replies(request, reply.Cause)) {
		if body, _ := m.Body.(rsm.Reply); m.Redirects && body.Leader == reply.From && m.DeliveredBy(reply.Cause) {
			n.add(m.Cause, Event{Text: fmt.Sprintf("%s redirects %s to %s.", n.name(m.From), n.name(m.To), n.name(reply.From)), Distance: 1})
			return
		}
	}
}

func (n *narrator) describeResponder(reply *causal.Journey) string {
	status := n.StatusAfter(reply.Cause)
	if status.Role == node.NoRole || n.Topic != Safety {
		return n.name(reply.From)
	}
	return fmt.Sprintf("%s (%s%s)", n.name(reply.From), RoleOf(status), inTerm(status))
}

// explainOperation explains the response to an operation by the work and the state behind it.
func (n *narrator) explainOperation(o Operation) {
	attempts, reply := n.addOperation(o)
	var served []*causal.Journey
	for _, m := range attempts {
		if m.DeliveredBy(n.last) && !n.isRedirected(m) {
			served = append(served, m)
		}
	}
	for i, m := range served {
		if o.Write && len(served) > 1 && m != attempts[0] {
			text := fmt.Sprintf("%s receives a retry of %s from %s.", n.name(m.To), o.What, n.name(m.From))
			e := Event{Text: text, Key: text, Messages: served[i : i+1], Distance: 3}
			if len(n.entriesOf(m)) > 1 && n.findConflict() == 0 || !n.HasLogs() { // the retry may have been executed again
				e.Distance = 1
			}
			n.add(m.Received, e)
		}
		if o.Write && !n.HasLogs() {
			n.explainSpread(m, 1)
		}
	}
	if reply == nil {
		return
	}
	n.explainState(reply.Cause, 1)
	if len(n.Elections) > 0 {
		i, _ := slices.BinarySearch(n.Elections, reply.Cause+1)
		n.explainElection(n.Elections[max(i-1, 0)], 0, 1)
	}
	if i := slices.IndexFunc(served, func(m *causal.Journey) bool { return m.To == reply.From && m.Received <= reply.Cause }); i >= 0 {
		n.explainResponse(o, served[i], reply)
	}
}

// explainResponse shows the evidence on which a server based its response, unless the history of a
// committed log entry already does.
func (n *narrator) explainResponse(o Operation, request, reply *causal.Journey) {
	status := n.StatusAfter(reply.Cause)
	if entries := n.entriesOf(request); o.Write && len(entries) > 0 && entries[len(entries)-1] <= decided(status) {
		return
	}
	plain := fmt.Sprintf("%s responds to %s", n.name(reply.From), n.name(reply.To))
	text := plain
	messages := []*causal.Journey{reply}
	if m := n.Trigger(reply.Cause); m != nil && m.BetweenServers() && m.From != m.To {
		messages = append(messages, m)
		text += fmt.Sprintf(" on receiving %s from %s", n.message(m.Body), n.name(m.From))
		if round := n.RequestOf(m); round != nil && round.Cause < request.Received {
			text += fmt.Sprintf(", the response to a message that it sent at %s, before the request arrived", n.Clock(round.Sent))
		}
	} else if len(n.Servers) > 1 && n.Origin(reply.Cause) == request.Received {
		text += " without waiting for any other server"
	}
	sentences := []string{text + "."}
	if applied := cmp.Or(status.Applied, status.Committed); applied > 0 {
		sentences = append(sentences, fmt.Sprintf("It has applied its log up to %s.", n.position(applied)))
	} else if status.Last > 0 {
		sentences = append(sentences, "It has not applied any of its log.")
	}
	if len(sentences) == 1 && text == plain {
		return // the client's line already shows the response
	}
	e := Event{Messages: messages, Distance: 1}
	e.Text, e.Detail = wrap(sentences)
	n.add(reply.Cause, e)
}

// explainSpread follows a request forwards through servers that report no log. It shows the fate of
// each message that the request caused.
func (n *narrator) explainSpread(request *causal.Journey, distance int) {
	const maxMessages = 6
	caused := map[causal.Index]int{request.Received: 0} // number of hops from the request
	seen := make(map[causal.Link]bool)
	for _, m := range n.SentIn(request.Received, n.last) {
		hops, isCaused := caused[n.Origin(m.Cause)]
		link := causal.Link{From: m.From, To: m.To}
		if !isCaused || !m.BetweenServers() || m.From == m.To || seen[link] || len(seen) == maxMessages {
			continue
		}
		seen[link] = true
		if m.DeliveredBy(n.last) {
			caused[m.Received] = hops + 1
			n.stepOf(m.Received, distance+hops).showsTrigger = true
			continue
		}
		text := fmt.Sprintf("%s sends %s to %s, %s.", n.name(m.From), n.message(m.Body), n.name(m.To), n.describeFate(m))
		n.add(m.Cause, Event{Text: text, Messages: []*causal.Journey{m}, Distance: distance})
	}
}

// describeFate returns a clause that explains why a message has not arrived.
func (n *narrator) describeFate(m *causal.Journey) string {
	switch {
	case !m.Dropped:
		return "but it has not arrived by the end of this timeline"
	case m.Reason == sim.MachineDown:
		return "which is down"
	case m.Reason == sim.Cut:
		return "but the network partition blocks it"
	}
	return "but the network loses it"
}

// entriesOf returns the log indexes at which servers stored a request's command after the request
// was first sent.
func (n *narrator) entriesOf(request *causal.Journey) []uint64 {
	body, ok := request.Body.(rsm.Request)
	if !ok || len(body.Command) == 0 {
		return nil
	}
	first := request.Cause
	for _, m := range n.SentIn(0, request.Cause) {
		if m.Request == request.Request {
			first = min(first, m.Cause)
		}
	}
	indexes := n.IndexesOf(first, n.last, func(command string) bool { return command == string(body.Command) })
	// Commands such as increments are not unique, and the other indexes would be other requests.
	for _, m := range n.SentIn(first, n.last) {
		if other, ok := m.Body.(rsm.Request); ok && m.Request != request.Request && string(other.Command) == string(body.Command) {
			return slices.DeleteFunc(indexes, func(index uint64) bool { return !n.isCreatedBy(request, index) })
		}
	}
	return indexes
}

// isCreatedBy reports whether a server stored an entry at index as a direct result of a request or
// one of its retries.
func (n *narrator) isCreatedBy(request *causal.Journey, index uint64) bool {
	for id := range n.ServerIDs() {
		for _, call := range n.Writes(id, index) {
			if m := n.Trigger(call); m != nil && m.Request == request.Request && m.From == request.From {
				return true
			}
		}
	}
	return false
}

// entryOfPublish returns the index at which the server that received a publish logged it, or zero.
func (n *narrator) entryOfPublish(request *causal.Journey) uint64 {
	if !request.DeliveredBy(n.last) {
		return 0
	}
	return n.Message.IndexOf(request)
}

// explainWait shows a slow or unanswered operation. If a leader logged the operation but could not
// commit it, it also shows the leader's first uncommitted entry.
func (n *narrator) explainWait(o Operation) {
	attempts, reply := n.addOperation(o)
	if reply != nil && n.Topic == Leadership {
		n.explainResponse(o, attempts[0], reply)
	}
	if o.Completed || !n.HasLogs() {
		return
	}
	for _, m := range attempts {
		if !m.DeliveredBy(n.last) || !n.LeadsAfter(m.Received) {
			continue
		}
		n.explainUnanswered(m)
		return
	}
}

// isAnsweredByReceiver reports whether the server that received a request sent a response other than
// a redirect, whether or not the response arrived.
func (n *narrator) isAnsweredByReceiver(request *causal.Journey) bool {
	return slices.ContainsFunc(n.replies(request, n.last), func(m *causal.Journey) bool { return m.From == request.To && !m.Redirects })
}

// explainUnanswered shows what a leader did with a request whose client received no response.
func (n *narrator) explainUnanswered(request *causal.Journey) {
	text := n.name(request.To) + ", the leader, receives the request"
	// If the request has no entry, the next entry shows whether the leader has made progress since.
	awaited := n.StatusAfter(request.Received).Last + 1
	if entries := n.entriesOf(request); len(entries) > 0 {
		awaited = entries[0]
		n.indexes = entries[:1]
		text += ", which is stored in " + n.position(entries[0])
	}
	sentences := []string{text + "."}
	status := n.StatusAfter(n.stateOf(request.To, n.last+1))
	// A busy leader always has an uncommitted entry, which need not be what delays this request.
	isStuck := status.Committed < min(awaited, status.Last)
	if n.leads(request.To, n.last) && isStuck && !n.isAnsweredByReceiver(request) {
		n.indexes = []uint64{status.Committed + 1}
		sentences = append(sentences, fmt.Sprintf("At %s, it is still waiting for %s to be %s.", n.Clock(n.end), n.position(n.indexes[0]), n.words.Committed))
	}
	e := Event{Messages: []*causal.Journey{request}, Distance: 1}
	e.Text, e.Detail = wrap(sentences)
	n.add(request.Received, e)
	if n.Topic == Stall && len(n.indexes) > 0 {
		n.explainEntry(n.indexes[0], 2)
	}
}

// describeAttempts summarises how each server responded to the attempts of a request, up to the
// call last. The final response, if any, is not included.
func (n *narrator) describeAttempts(attempts []*causal.Journey, final *causal.Journey, last causal.Index) string {
	contacted := make(map[node.ID][]*causal.Journey)
	for _, m := range attempts {
		contacted[m.To] = append(contacted[m.To], m)
	}
	replies := n.replies(attempts[0], last)
	var outcomes []string
	servers := make(map[string][]node.ID)
	for _, id := range slices.Sorted(maps.Keys(contacted)) {
		if final != nil && final.From == id && len(contacted[id]) == 1 {
			continue
		}
		own := slices.DeleteFunc(slices.Clone(replies), func(m *causal.Journey) bool { return m.From != id || m == final })
		unsuccessful := contacted[id]
		if final != nil && final.From == id {
			unsuccessful = unsuccessful[:len(unsuccessful)-1]
		}
		outcome := n.describeOutcome(unsuccessful, own, last)
		if final != nil && final.From == id {
			outcome += " at first"
		}
		outcomes = names.AppendNew(outcomes, outcome)
		servers[outcome] = append(servers[outcome], id)
	}
	for i, outcome := range outcomes {
		outcomes[i] = n.list(servers[outcome]) + " " + outcome
	}
	return fmt.Sprintf("It made %s: %s.", names.Count(len(attempts), "attempt"), strings.Join(outcomes, "; "))
}

// describeOutcome lists the different outcomes of the attempts that went to one server.
func (n *narrator) describeOutcome(attempts, replies []*causal.Journey, last causal.Index) string {
	var outcomes, leaders []string
	add := func(outcome string) { outcomes = names.AppendNew(outcomes, outcome) }
	for _, m := range replies {
		switch reply, _ := m.Body.(rsm.Reply); {
		case m.Dropped && !m.Delivered():
			add("sent a reply that was lost")
		case !m.DeliveredBy(last):
			add("sent a reply that it had not yet received")
		case !m.Redirects:
			add("sent a reply that did not complete the request")
		case reply.Leader == 0:
			add("did not know the leader")
		default:
			leaders = names.AppendNew(leaders, n.name(reply.Leader))
		}
	}
	if leaders != nil {
		outcomes = slices.Insert(outcomes, 0, "redirected it to "+names.Join(leaders, "or"))
	}
	received := slices.DeleteFunc(slices.Clone(attempts), func(m *causal.Journey) bool { return !m.DeliveredBy(last) })
	if len(received) > len(replies) {
		add("did not reply")
	}
	for i, m := range attempts {
		switch {
		case m.DeliveredBy(last):
		case m.Reason == sim.MachineDown, m.Reason == sim.Cut:
			add("could not be reached")
		case m.Dropped:
			add("did not receive it")
		case i < len(attempts)-1 || outcomes == nil: // the last attempt may just be in flight
			add("did not reply")
		}
	}
	return names.Join(outcomes, "or")
}
