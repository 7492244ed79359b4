package lab

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/worlds/narrator"
	"quorumlab/lab/internal/expect"
	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

// story repeats a failing run and returns a timeline of the events that led to the failure.
func (r *Result) story() narrator.Story {
	w := &narrating{narrator.New(r.describeCase())}
	r.watched(w)
	return w.Tell()
}

// narrating adapts a narrator.Narrator to the watcher interface.
type narrating struct{ *narrator.Narrator }

func (n *narrating) begin(world observed, _ func(node.ID) string) {
	if timed, ok := world.(*sim.World); ok { // Explore has no sim.World, and reports its network partitions as steps instead
		timed.WatchLinks(func(connected func(from, to node.ID) bool) { n.NoteLinks(timed.Now(), connected) })
	}
}

func (n *narrating) afterCall(id node.ID, h node.Handler) { n.AfterCall(id, h) }

// noteDescriber is implemented by Programs whose notes should appear in a failure's timeline. See
// [narrator.Case].
type noteDescriber interface {
	DescribeNote(e *sim.Event) (sentence string, isFault bool)
}

// describeCase returns the input from which the failure report's timeline is built: which failure
// to explain, and which operations are involved.
func (r *Result) describeCase() narrator.Case {
	c := narrator.Case{
		At:       r.seenBy(),
		Servers:  r.Scenario.Servers + r.Scenario.Spares,
		Names:    r.Protocol.hosts(),
		Describe: entryDescriber(r.plan.Workload),
		Fault:    r.newFaultDescriber(),
	}
	if describer, ok := r.reporter.(noteDescriber); ok {
		c.Note = describer.DescribeNote
	}
	var concerned []*Operation
	switch broken := r.brokenExpectations(); {
	case r.Failure.Judge == Expected && len(broken) > 0:
		x := broken[0]
		c.Topic = narrator.Waiting
		concerned = r.operationsOf(x.Client, x.Called)
		if x.needsLag {
			c.Topic = narrator.Outage
		} else if x.isTimed() && concerned == nil {
			_, c.Until = expect.Window(x.span, r.Length)
		}
	case r.Failure.Judge == Live:
		c.Topic = narrator.Outage
		if r.Unanswered != nil {
			concerned = []*Operation{r.Unanswered}
			c.At = r.Unanswered.Ended
		}
	default:
		c.IsStep = r.noticedAt > 0 && r.Protocol.Programs == nil
		concerned = r.operationsInViolation()
	}
	for _, o := range concerned {
		c.Requests = append(c.Requests, r.requestOf(o))
		c.Until = max(c.Until, o.Ended)
	}
	return c
}

func (r *Result) requestOf(o *Operation) narrator.Request {
	request := narrator.Request{Client: workload.ClientID(o.Machine), What: describeOperation(o), Called: o.Called, Ended: o.Ended}
	if o.Outcome != linearizability.OutcomeUnknown {
		request.Answer = fmt.Sprintf("%.60s", o.Answer())
	}
	for _, other := range r.Operations {
		if other.Machine == o.Machine && other.Called == o.Called {
			request.Together++
			request.Place += oneIf(other.Call < o.Call)
		}
	}
	return request
}

func describeOperation(o *Operation) string {
	what := fmt.Sprintf("%.60s", fmt.Sprint(o.Input))
	if o.Key != "" {
		what += fmt.Sprintf(" on %.40s", o.Key)
	}
	return what
}

// operationsOf returns the slowest of the operations that client issued at the given time, as a
// one-element slice. It returns nil if there are none.
func (r *Result) operationsOf(client node.ID, called time.Duration) (found []*Operation) {
	for i := range r.Operations {
		o := &r.Operations[i]
		isIt := workload.ClientID(o.Machine) == client && (o.Called == called || o.Made == called)
		if isIt && (found == nil || o.Ended > found[0].Ended) {
			found = []*Operation{o}
		}
	}
	return found
}

// operationsInViolation returns up to four of the operations that prove a linearizability
// violation, ordered by call time.
func (r *Result) operationsInViolation() (all []*Operation) {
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
func (r *Result) operationOf(named linearizability.Operation) *Operation {
	i := slices.IndexFunc(r.Operations, func(o Operation) bool { return o.Call == named.Call && o.Client == named.Client })
	if i < 0 {
		return nil
	}
	return &r.Operations[i]
}

// newFaultDescriber returns a function that produces the timeline sentence for the start of each
// fault, along with the machines that the fault affected.
func (r *Result) newFaultDescriber() func(sim.Fault) (string, []node.ID) {
	hits := slices.Clone(r.hits)
	return func(f sim.Fault) (sentence string, hit []node.ID) {
		i := slices.IndexFunc(hits, func(h sim.Hit) bool { return h.Fault == f })
		if i >= 0 {
			hit = hits[i].Machines
			hits = slices.Delete(hits, i, i+1)
		}
		traits := sim.TraitsOf(f)
		onlyCrashes := traits.Stops != "" && !traits.Wipes && !traits.Triggered // the timeline already shows the crash event
		switch {
		case traits.Marker, onlyCrashes, i >= 0 && len(hit) == 0 && !isRepair(f):
			return "", nil
		case isRepair(f):
			return "Repair: " + r.Protocol.hosts().Replace(schedules.WithoutTimes(f)) + ".", nil
		case traits.Triggered || traits.Affects == sim.PartLinks && traits.Cuts == "":
			hit = nil // such a fault may affect any machine
		case len(hit) > 0:
			f = schedules.WithField(schedules.WithField(f, "Target", sim.Machines(hit...)), "Side", sim.Machines(hit...))
		}
		text := "Fault: " + r.Protocol.hosts().Replace(schedules.WithoutTimes(f))
		if start, end := f.Window(); end > start && end <= r.Length && !traits.NamesMessage {
			text += fmt.Sprintf(", until %.3f s", end.Seconds())
		}
		return text + ".", hit
	}
}
