package lab

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/narrative/narrator"
	"quorumlab/internal/simulation/faultfield"
	"quorumlab/internal/text/blame"
	"quorumlab/internal/text/digits"
	"quorumlab/lab/internal/expect"
	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/scenarios/explore"
	"quorumlab/sim"
)

// Limits on the number of lines in a timeline. The reports of two protocols together should fit in
// about 60 lines.
const (
	maxTimelineLines       = 26
	maxPairedTimelineLines = 18
)

// timelineStyle controls the presentation of a timeline. The zero value is the default style.
type timelineStyle struct {
	maxLines int
	// inSteps specifies that the events are listed under the steps of an exploration, which say
	// nothing about elections.
	inSteps bool
}

// stepAt returns the number of the exploration step that contains an artificial time.
func stepAt(at time.Duration) int { return int(at / explore.StepLength) }

// clock formats a point in time as the timeline does.
func (r reporter) clock(at time.Duration) string {
	if r.style.inSteps {
		return fmt.Sprint("step ", stepAt(at))
	}
	return digits.Timestamp(at)
}

// story repeats a failing run and returns a timeline of the events that led to the failure.
func (r reporter) story() narrator.Story {
	g, notes := r.causalGraph()
	return r.storyOf(g, notes)
}

func (r reporter) storyOf(g *causal.Graph, notes []narrator.Event) narrator.Story {
	c := r.describeCase()
	c.Notes = notes
	c.MaxLines = cmp.Or(r.style.maxLines, maxTimelineLines)
	c.InSteps = r.style.inSteps
	c.BrokenRule = r.narratedRule(g)
	r.addMessageTimeline(g, &c)
	if x, _ := r.failedExpectation(); x.asksServers && c.Operations == nil {
		c.Notes = append(slices.Clip(notes), r.responseEvent(g, x.Rejected))
	}
	return narrator.Tell(g, c)
}

// responseEvent describes a forbidden response to a request that is not in the history, such as a
// consumer's poll.
func (r reporter) responseEvent(g *causal.Graph, rejected blame.Subject) narrator.Event {
	request, hosts := rejected.Requests[0], r.Protocol.hosts()
	e := narrator.Event{At: request.Ended, Call: g.LastCallBefore(request.Client, g.FirstCallAt(request.Ended+1))}
	e.Text = fmt.Sprintf("%s receives a successful response from %s to the request that it sent at %.3f s.",
		hosts.Of(request.Client), hosts.Of(rejected.Servers[0]), request.Called.Seconds())
	if m := g.Deliveries[e.Call]; m != nil {
		e.Messages = []*causal.Journey{m}
	}
	return e
}

// maxExplainedFaults is the number of faults up to which the timeline shows all of them. A run with
// more faults has not been shrunk, and most of its faults are irrelevant.
const maxExplainedFaults = 12

// describeCase returns the input from which the failure report's timeline is built: which failure
// to explain, and which operations are involved.
func (r reporter) describeCase() narrator.Case {
	c := narrator.Case{
		AllFaults: len(r.Faults) <= maxExplainedFaults,
		OmitsLogs: r.Failure.Judge == Expected && r.userText() != "",
		IsRaft:    r.isRaft(),
		Spares:    r.Scenario.Spares,
		Hosts:     r.Protocol.hosts(),
		Describe:  entryDescriber(r.plan.Workload),
		Fault:     r.newFaultDescriber(),
		Clock:     r.clock,

		ReplicasDisagree: r.replicasDisagree(),
	}
	concerned := r.concernedOperations(&c)
	for _, o := range concerned {
		c.Operations = append(c.Operations, r.narratedOperation(o))
	}
	if len(concerned) == 1 && (c.Topic == narrator.Waiting || c.Topic == narrator.Stall) {
		c.Operations[0].Breakdown = r.describeWait(concerned[0])
	}
	return c
}

// isRaft reports whether the protocol is named after Raft, or the run was checked against Raft's rules.
func (r reporter) isRaft() bool {
	return r.servers.hasRaftRules || strings.HasSuffix(strings.ToLower(cmp.Or(r.Protocol.Family, r.Protocol.Name)), "raft")
}

// reportSubject returns the subject from which both the timeline and the sequence diagram start.
func (r reporter) reportSubject() blame.Subject {
	if subject, known := r.subject(); known {
		return subject
	}
	return blame.Parse(r.userText())
}

// concernedOperations returns the operations that the failure is about, and sets the topic and the
// times of its case.
func (r reporter) concernedOperations(c *narrator.Case) (concerned []*Operation) {
	c.Subject, c.UserText, c.DetectedOn = r.reportSubject(), r.userText(), r.details.noticedOn
	c.At = r.seenBy()
	switch x, _ := r.failedExpectation(); {
	case x.isTimed():
		concerned = r.describeExpectation(x, c)
	case r.Failure.Judge == Live:
		c.Topic = narrator.Stall
		c.Since = max(0, c.At-2*time.Second)
		if r.Unanswered != nil {
			concerned = []*Operation{r.Unanswered}
			c.At = r.Unanswered.Ended
		}
	default:
		c.IsStep = r.details.noticedAt > 0 && r.Protocol.Programs == nil
		concerned = r.withRetriedWrite(r.operationsInViolation())
		if concerned == nil && !c.IsStep {
			concerned = r.namedOperations(c.UserText)
		}
	}
	return concerned
}

// describeExpectation sets the topic and period of a violated expectation that applies to a span of
// time. It returns the operation that violated the expectation or, if the expectation is about many
// operations, a representative.
func (r reporter) describeExpectation(x checkedExpectation, c *narrator.Case) (concerned []*Operation) {
	c.Since, c.Until = expect.Window(x.span, r.Length)
	for _, request := range x.Rejected.Requests {
		concerned = append(concerned, r.operationsOf(request)...)
	}
	switch {
	case x.asksServers:
		c.Topic = narrator.Leadership
		return slices.DeleteFunc(concerned, func(o *Operation) bool { return o.Ended != x.At })
	case x.needsLag:
		c.Topic = narrator.Stall
		c.Since = 0
	case x.scope == thisLoad:
		c.Topic = narrator.Waiting
		c.At = c.Subject.At
		if concerned != nil {
			c.At = concerned[0].Ended
		}
	case x.limit > 0:
		c.Topic = narrator.Waiting
	default:
		c.Topic = narrator.Leadership
	}
	return concerned
}

// namedOperations returns up to two operations that a user's text identifies, either by their
// input or by their client and time.
func (r reporter) namedOperations(violation string) (named []*Operation) {
	inputs := make(map[string]int)
	for _, o := range r.Operations {
		inputs[fmt.Sprint(o.Input)]++
	}
	for i := range r.Operations {
		o := &r.Operations[i]
		input := fmt.Sprint(o.Input)
		hasInput := inputs[input] == 1 && strings.Contains(violation, input)
		hasTime := indexOfMention(violation, o.Called.String()) >= 0 || indexOfMention(violation, o.Ended.String()) >= 0
		if (hasInput || hasTime) && len(named) < 2 {
			named = append(named, o)
		}
	}
	return named
}

func (r reporter) narratedOperation(o *Operation) narrator.Operation {
	narrated := narrator.Operation{Operation: r.causalOperation(o), What: r.describeOperation(o)}
	if narrated.Completed {
		narrated.Result = r.explainResult(o)
	}
	for _, other := range r.Operations {
		if other.Machine == o.Machine && other.Called == o.Called {
			narrated.Together++
			narrated.Position += oneIf(other.Call < o.Call)
		}
	}
	return narrated
}

func (r reporter) causalOperation(o *Operation) causal.Operation {
	operation := causal.Operation{
		Client:    workload.ClientID(o.Machine),
		Called:    o.Called,
		Ended:     o.Ended,
		Write:     r.clients.commands.accessOf(o.Input) == writeAccess,
		Directed:  slices.Contains(r.script.directedClients, o.Machine),
		Completed: o.Outcome != linearizability.OutcomeUnknown,
	}
	if operation.Completed {
		operation.Result = r.describeResult(o)
	}
	return operation
}

// operationsOf returns the operation that a request identifies, as a one-element slice, or nil if
// there is none. If no operation matches the request's end, it returns the slowest that matches its start.
func (r reporter) operationsOf(request blame.Request) (found []*Operation) {
	for i := range r.Operations {
		o := &r.Operations[i]
		startsThen := o.Called == request.Called || o.Made == request.Called
		switch {
		case workload.ClientID(o.Machine) != request.Client || !startsThen:
		case o.Ended == request.Ended:
			return []*Operation{o}
		case found == nil || o.Ended > found[0].Ended:
			found = []*Operation{o}
		}
	}
	return found
}

// withRetriedWrite adds the latest retried write on the same key to the operations that prove a
// violation, if deduplication is off. The proof need not include the write that was applied twice.
func (r reporter) withRetriedWrite(proof []*Operation) []*Operation {
	if !r.plan.Settings.NoDeduplication || len(proof) == 0 {
		return proof
	}
	last := proof[len(proof)-1]
	for i := range slices.Backward(r.Operations) {
		o := &r.Operations[i]
		isEarlierWrite := o.Key == last.Key && o.Called < last.Ended && r.clients.commands.accessOf(o.Input) != readAccess
		if !isEarlierWrite || o.Ended-o.Called <= r.plan.times.try {
			continue
		}
		if !slices.Contains(proof, o) {
			proof = append(proof, o)
			slices.SortStableFunc(proof, func(a, b *Operation) int { return cmp.Compare(a.Call, b.Call) })
		}
		break
	}
	return proof
}

// operationsInViolation returns up to four of the operations that prove a linearizability
// violation, ordered by call time.
func (r reporter) operationsInViolation() (all []*Operation) {
	const maxOperations = 4
	if r.Report.Verdict != linearizability.VerdictViolation {
		return nil
	}
	core := r.Report.Core
	if why := r.Report.Explain(); len(core) > maxOperations && why.Wrong.Outcome != 0 {
		core = append(slices.Clone(why.Because), why.Wrong)
	}
	for _, inCore := range core[max(0, len(core)-maxOperations):] {
		if o := r.operationOf(inCore); o != nil {
			all = append(all, o)
		}
	}
	return all
}

// operationOf returns the run's operation that corresponds to an operation in a checker's report,
// or nil if there is none.
func (r reporter) operationOf(named linearizability.Operation) *Operation {
	i := slices.IndexFunc(r.Operations, func(o Operation) bool { return o.Call == named.Call && o.Client == named.Client })
	if i < 0 {
		return nil
	}
	return &r.Operations[i]
}

// newFaultDescriber returns a function that produces the timeline sentence for the start of each
// fault, along with the machines that the fault affected.
func (r reporter) newFaultDescriber() func(sim.Fault) (string, []node.ID) {
	hits := slices.Clone(r.injected.hits)
	return func(f sim.Fault) (sentence string, hit []node.ID) {
		i := slices.IndexFunc(hits, func(h sim.Hit) bool { return h.Fault == f })
		if i >= 0 {
			hit = hits[i].Machines
			hits = slices.Delete(hits, i, i+1)
		}
		if heal, ok := f.(sim.Heal); ok {
			heal.Target = r.plan.withoutAbsentServers(heal.Target)
			if heal.Target == "" {
				return "", nil
			}
			f = heal
		}
		traits := sim.TraitsOf(f)
		onlyCrashes := traits.Stops != "" && !traits.Wipes && !traits.Triggered // the timeline already shows the crash event
		degradesLinks := traits.Affects == sim.PartLinks && traits.Cuts == ""
		switch {
		case traits.Marker, onlyCrashes, i >= 0 && len(hit) == 0 && !isRepair(f):
			return "", nil
		case isRepair(f):
			return "Repair: " + r.Protocol.hosts().Replace(schedules.WithoutTimes(f)) + ".", nil
		case degradesLinks && !traits.Triggered && len(hit) > 0 && len(hit) < r.plan.Servers:
			f = sim.WithTarget(f, sim.Machines(hit...))
			hit = nil // the machines at the other ends of the links are affected too
		case traits.Triggered || degradesLinks:
			hit = nil // such a fault may affect any machine
		case len(hit) > 0:
			f = faultfield.WithVictims(f, sim.Machines(hit...))
		}
		text := "Fault: "
		if traits.NamesMessage { // the message may be sent much later
			text += "of the messages sent from now on, "
		}
		text += r.Protocol.hosts().Replace(schedules.WithoutTimes(f))
		if start, end := f.Window(); end > start && end <= r.Length && !traits.NamesMessage {
			text += fmt.Sprintf(", until %.3f s", end.Seconds())
		}
		return text + ".", hit
	}
}

// withoutAbsentServers removes the servers that do not exist from a target. A fault can name such
// servers because shrinking reduces the cluster without editing the faults.
func (p *plan) withoutAbsentServers(target sim.Target) sim.Target {
	var present []string
	for part := range target.Parts() {
		ids, isMachine := part.Machines()
		isAbsent := isMachine && int(ids[0]) > p.Servers+p.Spares && ids[0] < workload.ClientID(1)
		if !isAbsent {
			present = append(present, string(part))
		}
	}
	return sim.Target(strings.Join(present, "+"))
}
