package narrator

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/consensus/explain"
	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/text/names"
	"quorumlab/node"
	"quorumlab/sim"
)

// explainRejections shows every vote or pre-vote that is rejected from the call first onwards,
// except for the requests whose outcome the timeline has already told.
func (n *narrator) explainRejections(first causal.Index, told map[*causal.Journey]bool) {
	for _, response := range n.SentIn(first, n.last) {
		if !response.BetweenServers() || response.From == response.To || !n.denies(response) {
			continue
		}
		request := n.RequestOf(response)
		if request == nil || told[request] || !n.Campaigns(request) {
			continue
		}
		if request.PreVote && n.isAboutChange() {
			continue
		}
		kind := n.words.Vote
		if request.PreVote {
			kind = "pre-vote"
		}
		object := fmt.Sprintf("%s's request for a %s", n.name(request.From), kind)
		o := n.reasonFor(request, response).after("rejects "+object, "reject "+object)
		e := Event{Text: n.name(response.From) + " " + o.singular + ".", Messages: []*causal.Journey{request, response}, Distance: 1}
		e.Key, e.subject, e.plural = e.Text, response.From, o.plural
		n.add(response.Cause, e)
	}
}

// denies reports whether m is a negative response. That differs from not granting a vote, because
// the votes of a custom protocol may be unrecognisable.
func (n *narrator) denies(m *causal.Journey) bool {
	if n.isDeclaredVote(m) {
		return !n.grants(m)
	}
	_, describesItself := m.Body.(node.ContentReporter)
	seemsNegative := !describesItself && hasFalseFlag(m.Body)
	return m.Rejects() || seemsNegative
}

// markOutcomes adds to told the requests that the description of a failed campaign covers. A voter
// may have responded differently to an earlier copy of a request.
func (n *narrator) markOutcomes(c *causal.Campaign, last causal.Index, told map[*causal.Journey]bool) {
	for _, requests := range n.requestsOfCampaign(c, last) {
		described := n.outcomeOf(requests, last)
		for i, request := range requests {
			told[request] = n.outcomeOf(requests[i:i+1], last).singular == described.singular
		}
	}
}

// outcome describes how a server responded to a candidate, in the singular and the plural. The
// example is a sentence with details that vary from one election to the next.
type outcome struct{ singular, plural, example string }

var (
	pending   = outcome{"has not responded in time", "have not responded in time", ""}
	unreached = outcome{"never receives its request", "never receive its request", ""}
	support   = outcome{"supports it", "support it", ""}
)

// outcomeOfUndelivered explains why no copy of a request has arrived by the call last. It names a
// reason only if that reason applies to every copy that is no longer in transit.
func (n *narrator) outcomeOfUndelivered(requests []*causal.Journey, last causal.Index) outcome {
	var reasons []outcome
	for _, request := range requests {
		switch {
		case request.Reason == sim.MachineDown:
			reasons = names.AppendNew(reasons, outcome{"is down", "are down", ""})
		case request.Reason == sim.Cut:
			reasons = names.AppendNew(reasons, outcome{"is partitioned from it", "are partitioned from it", ""})
		case request.Dropped && !request.Delivered():
			reasons = names.AppendNew(reasons, unreached)
		case n.lastIncident(request.To, last, causal.Paused, causal.Resumed) == causal.Paused:
			return outcome{"is paused", "are paused", ""}
		case request.Delivered():
			return pending
		}
	}
	switch len(reasons) {
	case 0:
		return pending
	case 1:
		return reasons[0]
	}
	return unreached
}

// outcomeOf describes a server's response to the copies of a request. A granted vote takes
// precedence, because the rejection of another copy does not revoke it.
func (n *narrator) outcomeOf(requests []*causal.Journey, last causal.Index) outcome {
	result := n.outcomeOfUndelivered(requests, last)
	var granted outcome
	hasResponded := false
	for _, request := range requests {
		if !request.DeliveredBy(last) {
			continue
		}
		response := n.ResponseTo(request)
		hasResponded = hasResponded || response != nil
		switch {
		case response == nil && hasResponded:
		case response == nil:
			result = n.reasonForSilence(request, last).asCircumstance().after("leaves the request unanswered", "leave the request unanswered")
		case !n.grants(response):
			result = n.reasonFor(request, response).after("rejects it", "reject it")
		case response.DeliveredBy(last) && n.outlivesCandidacy(request, response):
			granted = outcome{"supports it, but the response arrives too late", "support it, but the responses arrive too late", ""}
		case response.DeliveredBy(last):
			return support
		case response.Dropped:
			granted = outcome{"supports it, but the response is lost", "support it, but the responses are lost", ""}
		default:
			granted = outcome{"supports it, but the response is still outstanding", "support it, but the responses are still outstanding", ""}
		}
	}
	return cmp.Or(granted, result)
}

// outlivesCandidacy reports whether a delivered vote arrives after its candidate has become a follower.
func (n *narrator) outlivesCandidacy(request, response *causal.Journey) bool {
	return n.StatusAfter(request.Cause).Role == node.CandidateRole && n.StatusBefore(response.Received).Role == node.FollowerRole
}

// earliestOutcome is like outcomeOf, but takes its example from the first copy of the request that
// produces the final outcome. It also returns that copy.
func (n *narrator) earliestOutcome(requests []*causal.Journey, last causal.Index) (outcome, *causal.Journey) {
	final := n.outcomeOf(requests, last)
	for i, request := range requests[:len(requests)-1] {
		o := n.outcomeOf(requests[:i+1], last)
		if o.singular == final.singular {
			return o, request
		}
	}
	return final, requests[len(requests)-1]
}

// because returns a reason, which is an outcome without its verb.
func because(singular, plural string) outcome {
	return outcome{" because " + singular, " because " + plural, ""}
}

// circumstance is like because, for a fact that may not be the cause.
func circumstance(phrase string) outcome { return outcome{phrase, phrase, ""} }

// asCircumstance removes the claim of causation from a reason.
func (o outcome) asCircumstance() outcome {
	weaken := strings.NewReplacer(" because ", " while ").Replace
	return outcome{weaken(o.singular), weaken(o.plural), o.example}
}

// after completes a reason with a verb phrase.
func (o outcome) after(singular, plural string) outcome {
	return outcome{singular + o.singular, plural + o.plural, o.example}
}

// reportedReasons expands the results of causal.Graph.DenialReason.
var reportedReasons = map[string]outcome{
	explain.IsLeader:    because("it is the leader", "they are leaders"),
	explain.WasLeader:   because("it has only just stepped down", "they have only just stepped down"),
	explain.HeardLeader: because("it has recently heard from a leader", "they have recently heard from a leader"),
	explain.JustStarted: because("it has just started, and waits one election timeout for a leader",
		"they have just started, and wait one election timeout for a leader"),
	explain.Repairing:     because("it is repairing its log", "they are repairing their logs"),
	explain.ElectionBegun: because("it has already promised a competing ballot", "they have already promised competing ballots"),
}

// reasonFor returns the reason for a rejection. It prefers the reason that the protocol reports.
func (n *narrator) reasonFor(request, response *causal.Journey) outcome {
	reported := n.DenialReason(response)
	if reason, ok := reportedReasons[reported]; ok {
		return reason
	}
	seemsNewer := reported == "" && n.hasNewerLog(n.Calls[request.Received].Before, request.Cause)
	if reported == explain.NewerLog || seemsNewer {
		return n.staleLog(request)
	}
	if reported == explain.AlreadyVoted {
		return cmp.Or(n.reasonInState(request), because("it has already voted in this term", "they have already voted in this term"))
	}
	unknown := outcome{example: fmt.Sprintf("%s responds with %s.", n.name(response.From), n.message(response.Body))}
	return cmp.Or(n.reasonInState(request), n.recentLeader(request), unknown)
}

// reasonForSilence explains, if possible, why a server has not responded to a request by the call last.
func (n *narrator) reasonForSilence(request *causal.Journey, last causal.Index) outcome {
	for _, incident := range n.Incidents {
		isLater := request.Received < incident.Next && incident.Next <= last
		if isLater && incident.Kind == causal.Crashed && incident.Machine == request.To {
			return outcome{" before it goes down", " before they go down", ""}
		}
	}
	if n.LeadsAfter(request.Received) {
		return reportedReasons[explain.IsLeader]
	}
	var restarted, stale outcome
	if boot := n.bootOf(request.Received); n.isRestart(boot) && n.isRecent(boot, request.Received) {
		restarted = circumstance(" shortly after restarting")
	}
	if n.hasNewerLog(n.Calls[request.Received].Before, request.Cause) {
		stale = n.staleLog(request)
	}
	return cmp.Or(n.recentLeader(request), restarted, stale, n.reasonInState(request))
}

func (n *narrator) staleLog(request *causal.Journey) outcome {
	o := because("the candidate's log is out of date", "the candidate's log is out of date")
	o.example = fmt.Sprintf("%s's log %s, and %s's log %s.",
		n.name(request.From), n.describeLogEnd(request.Cause), n.name(request.To), n.describeLogEnd(n.Calls[request.Received].Before))
	return o
}

// reasonInState returns the fact about the voter's term, role or vote that rules out a vote, if any.
func (n *narrator) reasonInState(request *causal.Journey) outcome {
	if !n.IsRaft && !n.hasSlots() { // we do not know the protocol's voting rules
		return outcome{}
	}
	voter, candidate := n.StatusBefore(request.Received), n.StatusAfter(request.Cause)
	switch other := n.votedFor(request); {
	case voter.Term > candidate.Term && n.HasStatuses && !n.hasSlots():
		return because("it is in a higher term", "they are in a higher term")
	case voter.Term > candidate.Term && candidate.Term != 0:
		return because("it has promised a higher ballot", "they have promised a higher ballot")
	case voter.Role == node.LeaderRole && n.LeadsAfter(request.Received):
		return reportedReasons[explain.IsLeader]
	case other != 0:
		return because("it has already voted for "+n.name(other), "they have already voted for "+n.name(other))
	case voter.Role == node.CandidateRole && voter.Term == candidate.Term:
		return outcome{singular: " while it is a candidate too", plural: " while they are candidates too"}
	}
	return outcome{}
}

// recentLeader names the leader from which a voter has just heard, if any. Not every protocol
// protects its leader, so we state only the circumstance.
func (n *narrator) recentLeader(request *causal.Journey) outcome {
	if heard := n.lastHeard(request.Received); heard != nil && n.isRecent(heard.Received, request.Received) {
		return circumstance(" shortly after hearing from the leader " + n.name(heard.From))
	}
	return outcome{}
}

// isRecent reports whether two calls are less than an election timeout apart.
func (n *narrator) isRecent(earlier, call causal.Index) bool {
	return n.Calls[call].At-n.Calls[earlier].At < n.minElectionTimeout()
}

// sendsRequestVote reports whether the servers exchange the Raft paper's RequestVote messages.
func (n *narrator) sendsRequestVote() bool {
	return slices.ContainsFunc(n.Journeys, func(m *causal.Journey) bool {
		return m.BetweenServers() && strings.Contains(strings.ToLower(n.Names[m.Name]), "requestvote")
	})
}

// hasNewerLog reports whether the log after one call is more up to date than the log after another,
// as defined in §5.4.1 of the Raft paper. It returns false for other protocols.
func (n *narrator) hasNewerLog(call, other causal.Index) bool {
	if !n.IsRaft || n.hasSlots() || !n.HasLogs() || call == causal.None {
		return false
	}
	last, otherLast := n.StatusAfter(call).Last, n.StatusAfter(other).Last
	entry, otherEntry := n.Entry(call, last), n.Entry(other, otherLast)
	if isEmpty(entry) || isEmpty(otherEntry) { // compacted, so only the indexes are known
		return last > otherLast
	}
	return cmp.Or(cmp.Compare(entry.Term, otherEntry.Term), cmp.Compare(last, otherLast)) > 0
}

// votedFor returns the competitor that a request's receiver has voted for in the same term, or zero.
func (n *narrator) votedFor(request *causal.Journey) node.ID {
	term := n.StatusAfter(request.Cause).Term
	if request.PreVote || term == 0 {
		return 0
	}
	for call := n.Calls[request.Received].Before; call != causal.None && n.StatusAfter(call).Term == term; call = n.Calls[call].Before {
		if other := n.Deliveries[call]; other != nil && other.From != request.From && !other.PreVote && other.BetweenServers() && n.Campaigns(other) {
			if response := n.ResponseTo(other); response != nil && n.grants(response) {
				return other.From
			}
		}
	}
	return 0
}
