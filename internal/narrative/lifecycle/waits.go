package lifecycle

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/narrative/narrator"
	"quorumlab/internal/simulation/hosts"
	"quorumlab/internal/text/names"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/scenarios/mqjudge"
	"quorumlab/sim"
)

// ExplainLatency returns sentences that state where a message waited between start and end, and why,
// starting with the longest wait. The path consists of a producer's message, followed by the
// follow-up messages that determined its latency.
func (l *Lives) ExplainLatency(g *causal.Graph, names hosts.Names, worked []mqjudge.Work, path []mqjudge.Trace, start, end time.Duration) []string {
	const maxWaits, minFraction = 3, 10
	w := &waits{Lives: l, graph: g, hosts: names, worked: worked, now: start}
	for i, trace := range path {
		w.trace, w.end = trace, end
		if i+1 < len(path) {
			w.end = min(end, cmp.Or(path[i+1].Made, path[i+1].Sent))
		}
		w.followMessage()
	}
	slices.SortStableFunc(w.all, func(a, b *wait) int { return cmp.Compare(b.periods.length(), a.periods.length()) })
	var sentences []string
	for i, one := range w.all[:min(len(w.all), maxWaits)] {
		if i > 0 && one.periods.length() < (end-start)/minFraction {
			break
		}
		sentences = append(sentences, fmt.Sprintf("%s spent %s %s.", quoted(one.body), narrator.ComponentLength(one.periods.length()), one.activity))
		sentences = append(sentences, w.explain(one)...)
	}
	return sentences
}

// Consumers returns the clients that requested messages from a queue or log, in order.
func (l *Lives) Consumers(queue string) (clients []node.ID) {
	for _, x := range l.Exchanges {
		receive, _ := x.Command.(mq.Receive)
		fetch, _ := x.Command.(mq.Fetch)
		if cmp.Or(receive.Queue, fetch.Log) == queue {
			clients = names.AppendNew(clients, x.Client)
		}
	}
	slices.Sort(clients)
	return clients
}

// waits divides the latency of a message into consecutive waits.
type waits struct {
	*Lives
	graph  *causal.Graph
	hosts  hosts.Names
	worked []mqjudge.Work

	trace    mqjudge.Trace // the current message of the path
	life     []*Stage      // its stages
	now, end time.Duration // the part of its latency that remains to be divided
	all      []*wait
}

// wait is all the time that a message spent on one activity.
type wait struct {
	body, queue string
	activity    string // completes "it spent 2 s"
	periods     periods
	clients     []node.ID // the clients for which the message was waiting
	needs       needs
}

// needs specifies what else, apart from running clients, is required to end a wait.
type needs struct{ servers, idleConsumer bool }

var needsBoth = needs{servers: true, idleConsumer: true}

// spend attributes the time up to until to an activity.
func (w *waits) spend(until time.Duration, activity string, n needs, clients ...node.ID) {
	until = min(until, w.end)
	if until <= w.now {
		return
	}
	i := slices.IndexFunc(w.all, func(one *wait) bool { return one.body == w.trace.Value && one.activity == activity })
	if i < 0 {
		i = len(w.all)
		w.all = append(w.all, &wait{body: w.trace.Value, queue: w.trace.Queue, activity: activity, needs: n})
	}
	for _, client := range clients {
		w.all[i].clients = names.AppendNew(w.all[i].clients, client)
	}
	w.all[i].periods = append(w.all[i].periods, mqjudge.Period{Start: w.now, End: until})
	w.now = until
}

func (w *waits) followMessage() {
	w.life = w.Stages[w.trace.Value]
	deliveries := slices.DeleteFunc(slices.Clone(w.life), func(s *Stage) bool {
		return !s.IsDelivery() || s.Queue != w.trace.Queue || s.Death != nil
	})
	w.followPublish()
	for i, delivery := range deliveries {
		next := w.end
		if i+1 < len(deliveries) {
			next = deliveries[i+1].First().Sent
		}
		w.spendInQueue(delivery.First().Sent)
		if w.isSuperfluous(delivery, deliveries[i+1:]) {
			continue
		}
		if w.followDelivery(delivery, next) {
			w.spend(w.end, "waiting for a handler to finish the work that it started", needs{})
		}
	}
	if w.trace.Removed > 0 {
		w.spendInQueue(w.trace.Removed)
		if w.trace.Dead {
			w.spend(w.end, "as a dead letter", needs{})
		}
		w.spend(w.end, "outside the queue, which had removed it", needs{})
	}
	w.spendInQueue(w.end)
}

// isSuperfluous reports whether a reader fetched a log record, but another reader processed it first.
func (w *waits) isSuperfluous(delivery *Stage, later []*Stage) bool {
	first := causal.ClientID(w.trace.Times.Consumer)
	return delivery.Kind == Fetching && delivery.Client != first && slices.ContainsFunc(later, func(s *Stage) bool { return s.Client == first })
}

func (w *waits) followPublish() {
	producer := causal.ClientID(w.trace.Machine)
	sent, stored := w.end, w.end
	for _, s := range w.life {
		switch {
		case s.IsDelivery():
			stored = min(stored, s.First().Sent)
		case s.Kind == Publishing:
			sent = min(sent, s.First().Sent)
			if s.Err == nil && len(s.Responses) > 0 {
				stored = min(stored, s.Responses[0].Sent)
			}
		}
	}
	unsent, unstored := fmt.Sprintf("waiting for %s to send it", w.hosts.Of(producer)), "waiting for the servers to store it"
	if w.isFull(producer, sent) {
		w.spend(sent, unsent+", behind messages that a full queue had blocked", needsBoth, w.Consumers(w.trace.Queue)...)
	}
	w.spend(sent, unsent, needs{servers: true}, producer)
	if w.trace.Times.Blocked > (stored-w.now)/2 || w.isFull(producer, stored) {
		w.spend(stored, unstored+", at least partly because the queue was full", needsBoth, w.Consumers(w.trace.Queue)...)
	}
	w.spend(stored, unstored, needs{servers: true}, producer)
}

// isFull reports whether a full queue rejected any of a producer's messages between now and until.
func (w *waits) isFull(producer node.ID, until time.Duration) bool {
	return slices.ContainsFunc(w.Exchanges, func(x *Exchange) bool {
		response, _ := x.Response()
		if x.Client != producer || response == nil {
			return false
		}
		return w.now <= response.Sent && response.Sent < until && errors.Is(x.Err(), mq.ErrQueueFull)
	})
}

func (w *waits) spendInQueue(until time.Duration) {
	activity := fmt.Sprintf("in %s, waiting for a consumer", quoted(w.trace.Queue))
	w.spend(until, activity, needsBoth, w.Consumers(w.trace.Queue)...)
}

// followDelivery divides the time from a delivery up to the next one. It reports whether the consumer
// finished with the message.
func (w *waits) followDelivery(delivery *Stage, next time.Duration) (finished bool) {
	consumer, name := delivery.Client, w.hosts.Of(delivery.Client)
	release, deadline := endOfLease(delivery, w.life)
	if release == nil && delivery.Duration > 0 {
		expiry := min(next, deadline)
		if why := w.whyUnsettled(delivery, min(expiry, w.end)); why != "" {
			w.spend(expiry, fmt.Sprintf("waiting for %s's lease to expire, because %s", name, why), needs{})
			return false
		}
		if expiry < w.end {
			outcome := "which did not acknowledge it before the lease expired"
			isTimely := func(s *Stage) bool {
				return s.Kind == Acknowledging && s.Queue == delivery.Queue && s.Lease == delivery.Lease && s.First().Sent < expiry
			}
			if slices.ContainsFunc(w.life, isTimely) {
				outcome = "whose acknowledgement did not take effect before the lease expired"
			}
			w.spend(expiry, fmt.Sprintf("leased to %s, %s", name, outcome), needsBoth, consumer)
			return false
		}
	}
	received := next
	if response, _ := delivery.Response(); response.Delivered() {
		received = w.graph.Calls[response.Received].At
	} else if response.Dropped {
		w.spend(next, "waiting after a failed delivery to "+name, needs{servers: true}, consumer)
	}
	w.spend(received, "on its way to "+name, needs{servers: true}, consumer)
	held := next
	if release != nil {
		held = release.First().Sent
	}
	if work, found := w.workOn(consumer, received, held); found {
		w.spend(work.Began, fmt.Sprintf("in %s's prefetch buffer", name), needs{idleConsumer: true}, consumer)
		w.spend(min(work.Ended, held), "being processed by "+name, needs{}, consumer)
	}
	w.spend(held, "waiting for "+name+" to finish with it", needsBoth, consumer)
	if release == nil {
		return false
	}
	accepted := next
	if response, _ := release.Response(); response != nil && response.Delivered() {
		accepted = w.graph.Calls[response.Received].At
	}
	if release.Kind == Returning {
		accepted = min(accepted, next)
	}
	w.spend(accepted, fmt.Sprintf("waiting for the response to %s's %s", name, releaseNouns[release.Kind]), needs{servers: true}, consumer)
	return release.Settles()
}

var releaseNouns = map[Kind]string{Acknowledging: "acknowledgement", Returning: "request to return it", Rejecting: "rejection"}

// endOfLease returns the stage in which the consumer gave up a delivery's lease, or nil if it never
// did so successfully. It also returns the lease's deadline, including any extensions.
func endOfLease(delivery *Stage, life []*Stage) (release *Stage, deadline time.Duration) {
	deadline = delivery.First().Sent + delivery.Duration
	next := mq.Lease{Message: delivery.Lease.Message, Attempt: delivery.Lease.Attempt + 1}
	isRedelivered := slices.ContainsFunc(life, func(s *Stage) bool { return s.Queue == delivery.Queue && s.Lease == next })
	for _, s := range life {
		isLost := len(s.Responses) == 0 && isRedelivered
		if s.Queue != delivery.Queue || s.Lease != delivery.Lease || s.Err != nil || isLost {
			continue
		}
		if extension, ok := s.Command.(mq.Extend); ok {
			deadline = s.First().Sent + extension.Timeout
		} else if releaseNouns[s.Kind] != "" {
			return s, deadline
		}
	}
	return nil, deadline
}

// whyUnsettled returns a clause for the event that prevented a consumer from ever settling a
// delivery, or "" if there was none before the given time.
func (w *waits) whyUnsettled(delivery *Stage, until time.Duration) string {
	name := w.hosts.Of(delivery.Client)
	response, _ := delivery.Response()
	switch {
	case response.Delivered():
	case response.Reason == sim.MachineDown:
		return name + " was down when the delivery arrived"
	case response.Dropped:
		return "the network dropped the delivery"
	}
	for _, incident := range w.graph.Incidents {
		if incident.Kind == causal.Crashed && incident.Machine == delivery.Client && response.Sent <= incident.At && incident.At <= until {
			return name + " crashed while it held the message"
		}
	}
	return ""
}

// workOn returns a consumer's first processing of the current message that began in a period.
func (w *waits) workOn(consumer node.ID, from, until time.Duration) (_ mqjudge.Work, found bool) {
	for _, work := range w.worked {
		if causal.ClientID(work.Machine) == consumer && work.Value == w.trace.Value && from <= work.Began && work.Began <= until {
			return work, true
		}
	}
	return mqjudge.Work{}, false
}

// explain returns sentences about whatever prolonged a wait.
func (w *waits) explain(one *wait) (sentences []string) {
	const maxClients = 3
	var clauses []string
	for _, client := range one.clients {
		if states := w.describeClient(client, one); states != nil {
			clauses = append(clauses, w.hosts.Of(client)+" "+names.Join(states, "and"))
		}
	}
	clauses = clauses[:min(len(clauses), maxClients)]
	if one.needs.servers {
		clauses = append(clauses, w.describeServers(one)...)
	}
	if one.needs.idleConsumer && len(one.clients) == 0 {
		clauses = append(clauses, "no consumer requested a message")
	}
	for _, clause := range clauses {
		sentences = append(sentences, "During that time, "+clause+".")
	}
	return sentences
}

// describeServers returns clauses for the server outages during a wait.
func (w *waits) describeServers(one *wait) (clauses []string) {
	if leaderless := one.periods.overlap(w.leaderless()); one.isNotable(leaderless) {
		clauses = append(clauses, "no server was the leader for "+narrator.ComponentLength(leaderless))
	}
	for id := range w.graph.ServerIDs() {
		pauses := slices.DeleteFunc(w.outages(id, causal.Paused), func(p mqjudge.Period) bool {
			return !w.graph.LeadsAfter(w.graph.LastCallBefore(id, w.graph.FirstCallAt(p.Start)))
		})
		if paused := one.periods.overlap(pauses); one.isNotable(paused) {
			clauses = append(clauses, fmt.Sprintf("%s, which had been the leader, was paused for %s", w.hosts.Of(id), narrator.ComponentLength(paused)))
		}
	}
	return clauses
}

// isNotable reports whether d is a large enough fraction of the wait to be worth a mention.
func (one *wait) isNotable(d time.Duration) bool { return d > one.periods.length()/10 }

// describeClient returns verb phrases for what a client was doing during a wait.
func (w *waits) describeClient(client node.ID, one *wait) (states []string) {
	down, paused := w.outages(client, causal.Crashed), w.outages(client, causal.Paused)
	add := func(p periods, format string, arguments ...any) {
		if d := one.periods.overlap(p); one.isNotable(d) {
			states = append(states, fmt.Sprintf(format, arguments...)+" for "+narrator.ComponentLength(d))
		}
	}
	add(down, "was down")
	add(paused, "was paused")
	if dropped := w.countDropped(client, one.periods); dropped > 0 && one.needs.servers {
		states = append(states, "lost "+names.Count(dropped, "network message")+" to or from the servers")
	}
	if !one.needs.idleConsumer {
		return states
	}
	var own, others periods
	var bodies []string
	for _, work := range w.worked {
		p := periods{{Start: work.Began, End: work.Ended}}.without(paused).without(down)
		switch {
		case causal.ClientID(work.Machine) != client || one.periods.overlap(p) == 0:
		case work.Value == one.body:
			own = append(own, p...)
		default:
			others = append(others, p...)
			bodies = names.AppendNew(bodies, work.Value)
		}
	}
	add(own, "was processing it")
	if len(bodies) == 1 {
		add(others, "was busy with the message %s", quoted(bodies[0]))
	} else {
		add(others, "was busy with %s", names.Count(len(bodies), "other message"))
	}
	// An idle consumer may be at its prefetch limit, or in a handler that never returns.
	held, inTransit, first, count := w.heldBy(client, one)
	switch {
	case states != nil:
	case count == 1:
		add(held, "held the unacknowledged message %s", quoted(first))
	default:
		add(held, "held at least one unacknowledged message, which counts towards its prefetch limit,")
	}
	add(inTransit, "had other deliveries or their acknowledgements in transit on the network")
	return states
}

// heldBy returns the periods in which a consumer had leases on other messages during a wait, the periods
// in which their deliveries or acknowledgements were in transit, one of those messages, and their number.
func (w *waits) heldBy(consumer node.ID, one *wait) (held, inTransit periods, example string, count int) {
	for _, body := range slices.Sorted(maps.Keys(w.Stages)) {
		before := len(held)
		for _, s := range w.Stages[body] {
			if s.Kind != Delivering || s.Client != consumer || s.Queue != one.queue || body == one.body {
				continue
			}
			release, end := endOfLease(s, w.Stages[body])
			if release != nil {
				end = min(end, w.graph.Calls[release.LastCall()].At)
			}
			if p := (periods{{Start: s.First().Sent, End: end}}); one.periods.overlap(p) > 0 {
				held = append(held, p...)
				inTransit = append(inTransit, w.transit(s.Responses)...)
				if release != nil && release.Kind == Acknowledging {
					inTransit = append(inTransit, w.transit(release.Requests)...)
				}
			}
		}
		if len(held) > before {
			example = body
			count++
		}
	}
	return held, inTransit, example, count
}

// transit returns the periods that the delivered messages spent in the network.
func (w *waits) transit(messages []*causal.Journey) (all periods) {
	for _, m := range messages {
		if m.Delivered() {
			all = append(all, mqjudge.Period{Start: m.Sent, End: w.graph.Calls[m.Received].Ready})
		}
	}
	return all
}

// countDropped returns the number of a client's messages that the network dropped during some periods.
func (w *waits) countDropped(client node.ID, during periods) (count int) {
	for _, p := range during {
		for _, m := range w.graph.SentIn(w.graph.FirstCallAt(p.Start), w.graph.FirstCallAt(p.End)-1) {
			isOwn := m.From == client || m.To == client
			if isOwn && m.Dropped && !m.Delivered() && m.Reason != sim.MachineDown {
				count++
			}
		}
	}
	return count
}

// outages returns the periods in which a machine was down or paused, depending on kind.
func (w *waits) outages(id node.ID, kind causal.IncidentKind) (all periods) {
	isOut := false
	for _, incident := range w.graph.Incidents {
		if incident.Machine != id {
			continue
		}
		isOver := kind == causal.Paused || incident.Kind == causal.Restarted
		switch {
		case incident.Kind == kind && !isOut:
			isOut = true
			all = append(all, mqjudge.Period{Start: incident.At, End: forever})
		case incident.Kind != kind && isOut && isOver:
			isOut = false
			all[len(all)-1].End = incident.At
		}
	}
	return all
}

// leaderless returns the periods in which no server that was up considered itself the leader.
func (w *waits) leaderless() periods {
	g := w.graph
	if len(g.Elections) == 0 {
		return nil // the protocol may not have a leader
	}
	var led periods
	for _, elected := range g.Elections {
		id, tenure := g.MachineOf(elected), mqjudge.Period{Start: g.Calls[elected].At, End: forever}
		for _, call := range g.Machine(id).Calls {
			if call > elected && !g.LeadsAfter(call) {
				tenure.End = g.Calls[call].At
				break
			}
		}
		led = append(led, periods{tenure}.without(w.outages(id, causal.Crashed))...)
	}
	return periods{{End: forever}}.without(led)
}

const forever = time.Duration(math.MaxInt64)

// periods is a set of times. The periods in a method's receiver must be disjoint, whereas those in
// its argument may overlap.
type periods []mqjudge.Period

func (all periods) length() (total time.Duration) {
	for _, p := range all {
		total += p.End - p.Start
	}
	return total
}

func (all periods) overlap(other periods) time.Duration {
	return all.length() - all.without(other).length()
}

func (all periods) without(other periods) (rest periods) {
	other = slices.SortedFunc(slices.Values(other), func(a, b mqjudge.Period) int { return cmp.Compare(a.Start, b.Start) })
	for _, p := range all {
		for _, cut := range other {
			if end := min(cut.Start, p.End); end > p.Start {
				rest = append(rest, mqjudge.Period{Start: p.Start, End: end})
			}
			p.Start = max(p.Start, cut.End)
		}
		if p.Start < p.End {
			rest = append(rest, p)
		}
	}
	return rest
}
