package narrator

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/text/names"
	"quorumlab/node"
	"quorumlab/sim"
)

// backlog records the work that had to wait for one CPU, disk or network link.
type backlog struct {
	first   causal.Index // first call that waited for longer than the threshold
	longest time.Duration
	slowest map[string]time.Duration // highest cost of one piece of each type of work
	count   map[string]int           // by type of work
	cost    map[string]time.Duration // total time spent on each type of work
}

func (b *backlog) add(call causal.Index, kind string, wait, cost, threshold time.Duration) {
	if b.count == nil {
		*b = backlog{first: causal.None, count: make(map[string]int), slowest: make(map[string]time.Duration), cost: make(map[string]time.Duration)}
	}
	if wait > threshold && b.first == causal.None {
		b.first = call
	}
	b.longest = max(b.longest, wait)
	b.slowest[kind] = max(b.slowest[kind], cost)
	b.count[kind]++
	b.cost[kind] += cost
}

// isOverloaded reports whether work waited for longer than the threshold.
func (b *backlog) isOverloaded() bool { return b.count != nil && b.first != causal.None }

// busiest returns the type of work that took the most time, and its percentage of the total.
func (b *backlog) busiest() (kind string, percentage int) {
	var total time.Duration
	for other, cost := range b.cost {
		total += cost
		if kind == "" || cmp.Or(cmp.Compare(cost, b.cost[kind]), cmp.Compare(kind, other)) > 0 {
			kind = other
		}
	}
	return kind, int(100 * b.cost[kind] / max(total, 1))
}

// explainOverload shows the CPUs, disks and links at which work queued up after the call first, if
// the wait there was a substantial part of the period being explained.
func (n *narrator) explainOverload(first causal.Index) {
	if first > n.last {
		return
	}
	threshold := min(max((n.end-n.Calls[first].At)/4, 10*time.Millisecond), 50*time.Millisecond)
	for id := range n.ServerIDs() {
		n.explainCPU(id, first, threshold)
		n.explainDisk(id, first, threshold)
		n.explainLinks(id, first, threshold)
	}
}

// describeWindow returns a sentence that states which work a backlog's figures include.
func (n *narrator) describeWindow(work string, first causal.Index) string {
	return fmt.Sprintf("This covers %s between %s and %s.", work, n.Clock(n.Calls[first].At), n.Clock(n.end))
}

func (n *narrator) explainCPU(id node.ID, first causal.Index, threshold time.Duration) {
	var cpu backlog
	for _, call := range n.callsOf(id, first, n.last) {
		c := &n.Calls[call]
		cpu.add(call, n.describeWork(c), c.At-c.Resumed, c.Done-c.At, threshold)
	}
	if !cpu.isOverloaded() {
		return
	}
	kind, percentage := cpu.busiest()
	cost := precisely(cpu.slowest[kind])
	if cpu.cost[kind] < cpu.slowest[kind]*time.Duration(cpu.count[kind]) {
		cost = "up to " + cost
	}
	text := fmt.Sprintf("%s is overloaded: events wait up to %s in its inbox.", n.subject(id, cpu.first), Length(cpu.longest))
	detail := fmt.Sprintf("It spends %d%% of its CPU time on %d %s, at %s each. ", percentage, cpu.count[kind], kind, cost)
	detail += n.describeWindow("the events handled", first)
	n.add(cpu.first, Event{Text: text, Detail: detail, Distance: n.distanceOfWork(id, cpu.first)})
}

// explainDisk includes the syncs that finish after the timeline ends, which are often the slowest.
func (n *narrator) explainDisk(id node.ID, first causal.Index, threshold time.Duration) {
	const sync = "sync"
	var disk backlog
	for _, call := range n.callsOf(id, first, n.FinalCall()) {
		if c := &n.Calls[call]; c.Event == sim.Synced && c.Cause != causal.None && c.Cause <= n.last {
			requested := n.Calls[c.Cause].At
			disk.add(max(c.Cause, first), sync, c.Ready-requested, c.Ready-max(c.Began, requested), threshold)
		}
	}
	if !disk.isOverloaded() {
		return
	}
	// A server that batches its writes may wait for longer than any of its syncs, which we cannot see.
	subject, slowest := n.subject(id, disk.first), Length(disk.slowest[sync])
	text := fmt.Sprintf("%s needs up to %s for a single disk sync.", subject, Length(disk.longest))
	if disk.longest > 4*disk.slowest[sync] {
		text = fmt.Sprintf("%s waits up to %s for its disk, where a sync takes up to %s.", subject, Length(disk.longest), slowest)
		text += fmt.Sprintf(" It requests %s, and the disk performs them one at a time.", names.Count(disk.count[sync], sync))
	}
	detail := n.describeWindow("completed syncs that were in progress", first)
	n.add(disk.first, Event{Text: text, Detail: detail, Distance: n.distanceOfWork(id, disk.first)})
}

func (n *narrator) explainLinks(id node.ID, first causal.Index, threshold time.Duration) {
	var receivers []node.ID
	for _, m := range n.SentIn(first, n.last) {
		if m.From == id && m.OnWire.End-m.Sent > threshold {
			receivers = names.AppendNew(receivers, m.To)
		}
	}
	if receivers == nil {
		return
	}
	slices.Sort(receivers)
	var link backlog
	for _, m := range n.SentIn(first, n.last) {
		if m.From == id && slices.Contains(receivers, m.To) {
			link.add(m.Cause, n.Names[m.Name], m.OnWire.End-m.Sent, m.OnWire.End-m.OnWire.Start, threshold)
		}
	}
	kind, percentage := link.busiest()
	links := byNumber(receivers, "link to "+n.list(receivers), "links")
	text := fmt.Sprintf("%s saturates its network %s: messages take up to %s to leave.", n.subject(id, link.first), links, Length(link.longest))
	detail := fmt.Sprintf("%s messages make up %d%% of the data. ", kind, percentage)
	detail += n.describeWindow("the messages that it queued for "+n.list(receivers), first)
	n.add(link.first, Event{Text: text, Detail: detail, Distance: n.distanceOfWork(id, link.first)})
}

// distanceOfWork returns the distance of a server's backlog. Every request depends on the leader,
// but on a follower only if the quorum does.
func (n *narrator) distanceOfWork(id node.ID, call causal.Index) int {
	if n.LeadsAfter(n.LastCallBefore(id, call+1)) {
		return 1
	}
	return 2
}

func (n *narrator) describeWork(c *causal.Call) string {
	switch c.Event {
	case sim.Delivered:
		return n.Names[c.Name] + " messages"
	case sim.Expired:
		return "timeouts"
	}
	return "disk operations"
}

// flow is a series of messages of one type.
type flow struct {
	messages  []*causal.Journey
	receivers []node.ID
	dropped   []*causal.Journey
}

// flows groups the messages sent from the call first to the end of the timeline. The key function
// names a message's group, or returns "" to skip the message.
func (n *narrator) flows(first causal.Index, key func(*causal.Journey) string) (flows []*flow) {
	byKey := make(map[string]*flow)
	for _, m := range n.SentIn(first, n.last) {
		name := key(m)
		if name == "" || m.From == m.To {
			continue
		}
		if byKey[name] == nil {
			byKey[name] = &flow{}
			flows = append(flows, byKey[name])
		}
		f := byKey[name]
		f.messages = append(f.messages, m)
		f.receivers = names.AppendNew(f.receivers, m.To)
		if m.Dropped && !m.Delivered() {
			f.dropped = append(f.dropped, m)
		}
	}
	return flows
}

// senderOf names the only sender of a flow, and calls it the leader if it led throughout.
func (n *narrator) senderOf(f *flow) string {
	first := f.messages[0]
	if slices.ContainsFunc(f.messages, func(m *causal.Journey) bool { return !n.LeadsAfter(m.Cause) }) {
		return n.name(first.From)
	}
	return n.subject(first.From, first.Cause)
}

// explainLosses counts the messages that the network lost after the call first, by type. Messages
// lost to partitions and crashes are skipped, because the timeline already shows those faults.
func (n *narrator) explainLosses(first causal.Index) {
	const maxTypes = 3
	flows := n.flows(first, func(m *causal.Journey) string {
		if m.Dropped && !m.Lost {
			return ""
		}
		return n.Names[m.Name]
	})
	flows = slices.DeleteFunc(flows, func(f *flow) bool { return len(f.dropped) == 0 })
	if len(flows) == 0 {
		return
	}
	call, until := flows[0].dropped[0].Cause, time.Duration(0)
	for _, f := range flows {
		call = min(call, f.dropped[0].Cause)
		until = max(until, f.dropped[len(f.dropped)-1].Sent)
	}
	slices.SortStableFunc(flows, func(a, b *flow) int { return cmp.Compare(len(b.dropped), len(a.dropped)) })
	var counts []string
	for _, f := range flows[:min(len(flows), maxTypes)] {
		counts = append(counts, fmt.Sprintf("%d %s", len(f.dropped), n.Names[f.messages[0].Name]))
	}
	others := 0
	for _, f := range flows[len(counts):] {
		others += len(f.dropped)
	}
	if others > 0 {
		counts = append(counts, fmt.Sprintf("%d other", others))
	}
	text := fmt.Sprintf("Until %s, the network loses %s messages", n.Clock(until), names.Join(counts, "and"))
	if lost := flows[0].dropped; len(flows) == 1 && len(lost) == 1 {
		text = fmt.Sprintf("The network loses %s from %s to %s", n.message(lost[0].Body), n.name(lost[0].From), n.name(lost[0].To))
	}
	if allOverflowed(flows) {
		text += ", because the queue of a link is full"
	}
	n.add(call, Event{Text: text + ".", Messages: flows[0].dropped[:1], Distance: 1})
}

// allOverflowed reports whether every message that the flows lost was dropped by a full link queue.
func allOverflowed(flows []*flow) bool {
	for _, f := range flows {
		for _, m := range f.dropped {
			if m.Reason != sim.Overflow {
				return false
			}
		}
	}
	return true
}

// explainStall shows what the servers keep sending each other while they make no progress. If the
// violation names servers, it shows only the messages to and from the first of them.
func (n *narrator) explainStall(since time.Duration) {
	named := n.namedServers()
	isRelevant := func(m *causal.Journey) bool {
		isElection := n.Campaigns(m) || n.isDeclaredVote(m) || n.respondsToCandidate(m)
		isNarrated := isElection && len(n.campaigns) > 0
		concernsFailure := len(n.Operations) > 0 || len(named) == 0 || m.From == named[0] || m.To == named[0]
		return m.BetweenServers() && !isNarrated && concernsFailure
	}
	// The servers' last chance to make progress began with the latest fault or election.
	first := n.FirstCallAt(since)
	if len(n.Operations) == 0 {
		first = 0
	}
	for _, incident := range n.Incidents {
		if incident.At < n.end-time.Second && incident.Kind != causal.FaultBegan {
			first = max(first, incident.Next)
		}
	}
	for _, elected := range n.Elections {
		if n.Calls[elected].At < n.end-time.Second {
			first = max(first, elected)
		}
	}
	flows := n.flows(first, func(m *causal.Journey) string {
		if !isRelevant(m) {
			return ""
		}
		return fmt.Sprint(m.From, m.Name, m.Rejects() || hasFalseFlag(m.Body))
	})
	for _, f := range flows {
		first, last := f.messages[0], f.messages[len(f.messages)-1]
		if len(f.messages) < minRepetitions {
			continue
		}
		slices.Sort(f.receivers)
		text := fmt.Sprintf("Until %s, %s sends %d %s messages to %s", n.Clock(last.Sent), n.senderOf(f), len(f.messages), n.Names[first.Name], n.list(f.receivers))
		isCounterpart := func(other *flow) bool {
			return other != f && other.messages[0].From == first.From && other.messages[0].Name == first.Name
		}
		switch {
		case !slices.ContainsFunc(flows, isCounterpart):
		case first.Rejects():
			text += " (counting only rejections)"
		default:
			text += " (counting only those with the same outcome as the last)"
		}
		if len(f.dropped) > 0 {
			text += fmt.Sprintf(", of which the network drops %d", len(f.dropped))
		}
		e := Event{Messages: []*causal.Journey{first}, Distance: 2}
		e.Text, e.Detail = wrap([]string{text + ".", fmt.Sprintf("The last, to %s, is %s.", n.name(last.To), n.message(last.Body))})
		n.add(first.Cause, e)
	}
	for id := range n.ServerIDs() {
		if slices.Contains(named, id) || n.leads(id, n.last) {
			n.explainState(n.LastCallBefore(id, n.last+1), 1)
		}
	}
}
