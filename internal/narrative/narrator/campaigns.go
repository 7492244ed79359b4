package narrator

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/text/names"
	"quorumlab/node"
	"quorumlab/sim"
)

// findCampaigns returns the campaigns that a timeline calls elections. Messages alone cannot tell an
// election from a retransmission, so a server that has a Status must also report that it is a
// candidate. Only a pre-vote may leave the server a follower.
func (n *narrator) findCampaigns() []*causal.Campaign {
	startsPreVote := make(map[causal.Index]bool)
	for _, m := range n.Journeys {
		if m.PreVote && m.BetweenServers() && n.Campaigns(m) {
			startsPreVote[n.Origin(m.Cause)] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(n.AllCampaigns), func(c *causal.Campaign) bool {
		return n.HasStatuses && n.StatusAfter(c.Timeout).Role <= node.FollowerRole && !startsPreVote[c.Timeout]
	})
}

// explainLeadership explains every change of leader, and every attempt at one, since the election
// of the leader that was in office at the given time.
func (n *narrator) explainLeadership(since time.Duration) {
	first := causal.Index(0)
	for _, elected := range n.Elections {
		// The first election is part of the cluster's start, unless the violation is about it.
		isStartup := first == 0 && (n.Topic == Safety || n.Topic == Stall) && !n.hasIncidentBefore(elected)
		if n.Calls[elected].At < since || isStartup {
			first = elected + 1
		}
	}
	explained := make(map[node.ID]causal.Index) // each candidate's last message from a leader
	told := make(map[*causal.Journey]bool)      // requests whose outcome a failed campaign describes
	for i, c := range n.campaigns {
		// Without roles, we cannot tell whether a campaign succeeds.
		reportsOnlyLeader := n.HasLeads && !n.HasStatuses
		hasRole := reportsOnlyLeader || n.StatusAfter(c.Timeout).Role != node.NoRole
		if c.Timeout < first || c.Timeout > n.last || !hasRole {
			continue
		}
		end := n.endOfCampaign(i)
		last := min(end.call, n.last)
		e := n.describeCampaign(c, end)
		if n.isHarmless(e, since, last) {
			continue
		}
		if e.Detail != "" {
			n.markOutcomes(c, last, told)
		}
		id := n.MachineOf(c.Timeout)
		if heard := n.lastHeard(c.Timeout); heard != nil && explained[id] != heard.Received {
			explained[id] = heard.Received
			silence := fmt.Sprintf("%s has not heard from a leader for %s, so it", n.name(id), Length(n.Calls[c.Timeout].At-n.Calls[heard.Received].At))
			e.Text = silence + strings.TrimPrefix(e.Text, n.name(id))
			reason := cmp.Or(n.describeEarlyTimeout(c.Timeout), n.describeSilence(heard.From, id, heard.Cause+1, c.Timeout))
			e.Detail = strings.TrimSpace(reason + "\n" + e.Detail)
		}
		n.add(c.Timeout, e)
	}
	if n.Topic != Safety {
		n.explainRejections(max(first, n.FirstCallAt(since)), told)
	}
	for call := first; call <= n.last; call++ {
		switch {
		case n.Elects(call):
			n.stepOf(call, 1)
		case n.StatusBefore(call).Role == node.LeaderRole && !n.LeadsAfter(call):
			e := n.describeStepDown(call)
			e.Text += n.noteRemoval(call)
			n.add(call, e)
		case n.ChangesRole(call) && n.StatusAfter(call).Role == node.CandidateRole && n.Deliveries[call] != nil:
			m := n.Deliveries[call]
			text := fmt.Sprintf("%s starts an election on receiving %s from %s.", n.name(m.To), n.message(m.Body), n.name(m.From))
			n.add(call, Event{Text: text, Key: "transfer to " + n.name(m.To), Messages: []*causal.Journey{m}, Distance: 1})
		}
	}
}

// explainLeaders shows the elections of the servers that consider themselves the leader after a call.
func (n *narrator) explainLeaders(call causal.Index, distance int) {
	seen := make(map[node.ID]bool)
	for _, elected := range slices.Backward(n.Elections) {
		id := n.MachineOf(elected)
		if elected <= call && !seen[id] && n.leads(id, call) {
			seen[id] = true
			n.stepOf(elected, distance).standsAlone = true
		}
	}
}

// predatesPeriod reports whether the leadership was already wrong at the start of the period that
// the violation is about, so that the cause must be earlier.
func (n *narrator) predatesPeriod() bool { return n.Topic == Leadership && n.At == n.Since }

// startOfFailover returns the time from which events explain the leadership at the start of the
// period. That is just after the election of the last leader to have been lost or replaced.
func (n *narrator) startOfFailover() time.Duration {
	next := n.FirstCallAt(n.Since + 1)
	count, _ := slices.BinarySearch(n.Elections, next)
	if count > 0 {
		latest := n.Elections[count-1]
		isStartup := count == 1 && !n.hasIncidentBefore(latest)
		if !isStartup && n.leads(n.MachineOf(latest), next-1) {
			count--
		}
	}
	if count == 0 {
		return 0
	}
	return n.Calls[n.Elections[count-1]].At + 1
}

// explainInaction points out the running servers that have not campaigned for multiple election
// timeouts, if the timeline ends without a leader.
func (n *narrator) explainInaction() {
	var longest time.Duration
	for _, c := range n.campaigns {
		longest = max(longest, n.Timeouts[c.Timeout])
	}
	servers := slices.Collect(n.ServerIDs())
	if longest == 0 || !n.HasStatuses || slices.ContainsFunc(servers, func(id node.ID) bool { return n.leads(id, n.last) }) {
		return
	}
	for _, id := range servers {
		if n.isStopped(id, n.last+1) || n.isSpare(id, n.last) || n.LastCallBefore(id, n.last+1) == causal.None {
			continue
		}
		active := n.bootOf(n.LastCallBefore(id, n.last+1))
		for _, call := range n.callsOf(id, active, n.last) {
			if n.StatusAfter(call).Role > node.FollowerRole || n.StatusBefore(call).Role > node.FollowerRole {
				active = call
			}
		}
		for _, c := range n.campaigns {
			if c.Timeout <= n.last && n.MachineOf(c.Timeout) == id {
				active = max(active, c.Timeout)
			}
		}
		if heard := n.lastHeard(n.LastCallBefore(id, n.last+1)); heard != nil {
			active = max(active, heard.Received)
		}
		if idle := n.end - n.Calls[active].At; idle > 3*longest {
			text := fmt.Sprintf("%s has had no leader for at least %s, but has not started an election in that time.", n.name(id), Length(idle))
			n.events = append(n.events, Event{At: n.end, Call: n.last, Text: text, Distance: 1})
		}
	}
}

// isHarmless reports whether a campaign is a failed pre-vote that cannot have contributed to the
// failure, because it ended before the period in question or the cluster still had its leader.
func (n *narrator) isHarmless(campaign Event, since time.Duration, last causal.Index) bool {
	if campaign.Detail == "" || !campaign.Messages[0].PreVote {
		return false
	}
	request, start := campaign.Messages[0], n.FirstCallAt(since)
	continues := last >= start && n.StatusAfter(n.LastCallBefore(request.From, start)).Role == node.CandidateRole
	if request.Sent < since && !continues {
		return true
	}
	reachesLeader := slices.ContainsFunc(campaign.Messages, func(m *causal.Journey) bool { return m.Delivered() && n.LeadsAfter(m.Received) })
	return reachesLeader && n.isAboutChange()
}

// isAboutChange reports whether the violation is a change of leadership, which a failed pre-vote
// cannot cause.
func (n *narrator) isAboutChange() bool { return n.Topic == Leadership && !n.predatesPeriod() }

// campaignEnd describes how an unsuccessful campaign ends, which may be after the timeline does.
// If neither flag is set, the run ends first.
type campaignEnd struct {
	call     causal.Index // last call before the candidate campaigns again or goes down, or the run ends
	givesUp  bool         // the candidate becomes a follower or campaigns again
	goesDown bool
}

func (n *narrator) endOfCampaign(i int) campaignEnd {
	start := n.campaigns[i].Timeout
	id, end := n.MachineOf(start), campaignEnd{call: n.FinalCall()}
	for _, later := range n.campaigns[i+1:] {
		if n.MachineOf(later.Timeout) == id {
			end = campaignEnd{call: later.Timeout - 1, givesUp: true}
			break
		}
	}
	if crash := n.firstIncident(id, causal.Crashed, start, end.call+1); crash != nil {
		end = campaignEnd{call: crash.Next - 1, goesDown: true}
	}
	for _, call := range n.callsOf(id, start, end.call) {
		if n.StatusBefore(call).Role == node.CandidateRole && n.StatusAfter(call).Role == node.FollowerRole {
			return campaignEnd{call: end.call, givesUp: true}
		}
	}
	return end
}

// maxUnstatedDelay is how late a candidate's request may arrive before the timeline states the time.
const maxUnstatedDelay = 50 * time.Millisecond

// describeCampaign describes an attempt to become the leader and, if the attempt fails, how each
// server responds. A pre-vote counts as an election.
func (n *narrator) describeCampaign(c *causal.Campaign, end campaignEnd) Event {
	id, last := n.MachineOf(c.Timeout), min(end.call, n.last)
	e := Event{Text: n.name(id) + " starts an election." + n.noteRemoval(c.Timeout), Distance: 2}
	if c.Won {
		e.Key, e.repetition = e.Text, "The same candidate starts %d more successful elections"
	}
	requests := n.requestsOfCampaign(c, last)
	if c.Won || len(requests) == 0 {
		return e
	}
	// If the campaign outlasts the timeline, its failure may have reasons that are not yet visible.
	eventual, isDecided := n.requestsOfCampaign(c, end.call), end.givesUp
	var outcomes []outcome
	latest := c.Timeout // last arrival of a request that determines an outcome
	servers := make(map[string][]node.ID)
	for peer := range n.ServerIDs() {
		if requests[peer] == nil {
			continue
		}
		o, decisive := n.earliestOutcome(requests[peer], last)
		if decisive.DeliveredBy(last) {
			latest = max(latest, decisive.Received)
		}
		isDecided = isDecided && n.outcomeOf(eventual[peer], end.call).singular == o.singular
		if servers[o.singular] == nil {
			outcomes = append(outcomes, o)
		}
		servers[o.singular] = append(servers[o.singular], peer)
		e.Messages = append(e.Messages, requests[peer][0])
	}
	if last == n.last && slices.ContainsFunc(outcomes, func(o outcome) bool { return o == pending }) {
		return e
	}
	var clauses []string
	example := ""
	for _, o := range outcomes {
		clauses = append(clauses, n.list(servers[o.singular])+" "+byNumber(servers[o.singular], o.singular, o.plural))
		example = cmp.Or(example, o.example)
	}
	stage := "election"
	if e.Messages[0].PreVote {
		stage = "pre-vote"
	}
	needed, supporters := n.VotesNeeded[c.Timeout], len(servers[support.singular])
	majority := (len(n.Servers)-n.Spares)/2 + 1
	format := "The %s fails: %s."
	switch {
	case end.goesDown && end.call <= n.last:
		format = "The candidate goes down without being elected. In the %s, %s."
	case !isDecided:
		format = "The candidate has not won when this timeline ends. In the %s, %s."
	case e.Messages[0].PreVote && supporters+1 >= cmp.Or(needed, majority):
		format = "The candidate is not elected in this attempt. In the %s, %s."
	case len(outcomes) == 1 && outcomes[0] == support:
		format = "The %s fails, although %s."
	}
	summary := fmt.Sprintf(format, stage, strings.Join(clauses, "; "))
	hasTooFew := supporters > 0 && supporters+1 < needed
	if hasTooFew || needed > majority {
		summary += fmt.Sprintf(" It needs %d %ss, including its own.", needed, n.words.Vote)
	}
	e.Key, e.repetition = e.Text+summary, "The same candidate fails in this way %d more times"
	if example != "" {
		e.examples = append(e.examples, example)
	}
	arrival := n.Calls[latest].At
	if !n.InSteps && arrival-n.Calls[c.Timeout].At > n.typicalDelay+maxUnstatedDelay {
		e.examples = append(e.examples, fmt.Sprintf("%s receives the request in question at %s.", n.name(n.MachineOf(latest)), n.Clock(arrival)))
	}
	e.Detail = strings.TrimSpace(summary + " " + strings.Join(e.examples, " "))
	e.Distance = 1
	return e
}

// requestsOfCampaign returns the requests of a campaign's last stage, by receiver. Each list has
// multiple elements if the candidate retransmitted its request.
func (n *narrator) requestsOfCampaign(c *causal.Campaign, last causal.Index) map[node.ID][]*causal.Journey {
	requests := make(map[node.ID][]*causal.Journey)
	var stage *causal.Journey
	for _, m := range n.SentIn(c.Timeout, last) {
		if m.From != n.MachineOf(c.Timeout) || !m.BetweenServers() || m.From == m.To || !n.Campaigns(m) {
			continue
		}
		if stage == nil || stage.PreVote && !m.PreVote {
			stage = m
			clear(requests)
		}
		if m.Name == stage.Name && m.PreVote == stage.PreVote {
			requests[m.To] = append(requests[m.To], m)
		}
	}
	return requests
}

// minElectionTimeout returns the shortest timeout that started a campaign in this run.
func (n *narrator) minElectionTimeout() time.Duration {
	shortest := time.Duration(math.MaxInt64)
	for _, c := range n.AllCampaigns {
		shortest = min(shortest, n.Timeouts[c.Timeout])
	}
	return shortest
}

// lastHeard returns the last message with which a leader asserted itself to a call's server before
// that call. It returns nil if the server has since restarted or been the leader itself.
func (n *narrator) lastHeard(call causal.Index) *causal.Journey {
	for call = n.Calls[call].Before; call != causal.None && n.Calls[call].Event != sim.Started && !n.LeadsAfter(call); call = n.Calls[call].Before {
		m := n.Deliveries[call]
		if m != nil && m.BetweenServers() && n.LeadsAfter(m.Cause) && n.RequestOf(m) == nil && !n.IsResponseType(m) && !n.respondsToCandidate(m) {
			return m
		}
	}
	return nil
}

func (n *narrator) respondsToCandidate(m *causal.Journey) bool {
	trigger := n.Trigger(m.Cause)
	return trigger != nil && trigger.From == m.To && trigger.BetweenServers() && n.Campaigns(trigger)
}

// describeEarlyTimeout returns a sentence if a fault made a timer expire too early, or "".
func (n *narrator) describeEarlyTimeout(timeout causal.Index) string {
	c := &n.Calls[timeout]
	if c.Cause == causal.None || c.At-n.Calls[c.Cause].At >= n.Timeouts[timeout]*9/10 {
		return ""
	}
	for _, incident := range n.Incidents {
		if incident.Kind == causal.FaultBegan && incident.At == c.Ready && sim.TraitsOf(incident.Fault).Affects != sim.PartClock {
			return "A fault makes its timer expire early."
		}
	}
	return fmt.Sprintf("Its election timeout is %s, but its clock is ahead.", Length(n.Timeouts[timeout]))
}

// describeSilence returns a sentence that explains why nothing arrived on a link between two calls.
// It returns "" if the reason is a crash, pause or partition, which has its own line in the timeline.
func (n *narrator) describeSilence(from, to node.ID, first, last causal.Index) string {
	var lost, late, delivered int
	for _, m := range n.SentIn(first, last) {
		switch {
		case m.From != from || m.To != to:
		case m.DeliveredBy(last):
			delivered++
		case m.Lost:
			lost++
		case m.Dropped:
			return ""
		default:
			late++
		}
	}
	sender := n.name(from)
	switch {
	case n.isStopped(from, last), n.firstIncident(to, causal.Resumed, first-1, last) != nil:
		return ""
	case lost > 0 && late == 0:
		return fmt.Sprintf("In that time, the network lost %s from %s.", names.Count(lost, "message"), sender)
	case lost > 0:
		return fmt.Sprintf("In that time, the network lost %s from %s, and delayed %d.", names.Count(lost, "message"), sender, late)
	case late > 0:
		return fmt.Sprintf("%s from %s %s still on the way.", names.Count(late, "message"), sender, byNumber(make([]bool, late), "is", "are"))
	case delivered == 0 && n.LeadsAfter(n.LastCallBefore(from, last)):
		return fmt.Sprintf("%s is still the leader, but has sent it nothing in that time.", sender)
	}
	return ""
}

// describeStepDown describes the call in which a leader gives up its role.
func (n *narrator) describeStepDown(call causal.Index) Event {
	id := n.MachineOf(call)
	e := Event{Text: n.name(id) + " steps down.", Distance: 1}
	e.Key = e.Text
	if m := n.Deliveries[call]; m != nil && m.BetweenServers() {
		if n.isRemoved(id, call) && n.StatusAfter(m.Cause).Term <= n.StatusBefore(call).Term {
			return e // the message only completes the removal
		}
		e.Text = fmt.Sprintf("%s steps down on receiving %s from %s.", n.name(id), n.message(m.Body), n.name(m.From))
		if sender := n.StatusAfter(m.Cause); sender.Term > n.StatusBefore(call).Term {
			e.Text += fmt.Sprintf(" %s is already%s.", n.name(m.From), inTerm(sender))
		}
		e.Key += n.Names[m.Name] + n.name(m.From)
		e.Messages = []*causal.Journey{m}
		if n.LeadsAfter(m.Cause) { // any message from its successor would have had this effect
			e.Distance = 3
		}
		return e
	}
	timer := &n.Calls[call]
	if timer.Event != sim.Expired || timer.Cause == causal.None {
		return e
	}
	silent := slices.DeleteFunc(slices.Collect(n.ServerIDs()), func(peer node.ID) bool {
		return peer == id || n.isRemoved(peer, call) || slices.ContainsFunc(n.callsOf(id, timer.Cause, call), func(earlier causal.Index) bool {
			return n.Deliveries[earlier] != nil && n.Deliveries[earlier].From == peer
		})
	})
	if len(silent) > 0 {
		e.Text = fmt.Sprintf("%s steps down after hearing nothing from %s for %s.", n.name(id), n.list(silent), Length(n.silenceBefore(call, silent)))
	}
	return e
}

// silenceBefore returns how long a call's server has been running without a message from any of the peers.
func (n *narrator) silenceBefore(call causal.Index, peers []node.ID) time.Duration {
	since := n.bootOf(call)
	for _, earlier := range n.callsOf(n.MachineOf(call), since, call) {
		m := n.Deliveries[earlier]
		if m != nil && slices.Contains(peers, m.From) {
			since = earlier
		}
	}
	return n.Calls[call].At - n.Calls[since].At
}
