package lab

import (
	"cmp"
	"fmt"
	"sort"
	"time"

	"quorumlab/linearizability"
	"quorumlab/plots/data"
	"quorumlab/sim"
)

// LeadersLane is the name of the lane in which [Result.Annotations] places leader changes.
const LeadersLane = "leaders"

// Plot returns the run's operations, faults and leader changes in the form that package plots uses.
func (r *Result) Plot() data.Run {
	run := data.Run{Name: cmp.Or(r.Protocol.Family, r.Protocol.Name), Length: min(r.Length, r.Scenario.Duration), FirstLeader: r.measuredFrom()}
	run.Messages = r.messageLatencies()
	for _, o := range r.Operations {
		run.Operations = append(run.Operations, data.Operation{
			Call: o.Called, Latency: o.Latency(), Outcome: PlotOutcome(o.Outcome),
		})
	}
	for _, f := range r.Faults {
		if start, end := r.FaultSpan(f); !r.targetsHandlers(f) {
			run.Faults = append(run.Faults, data.Band{Start: start, End: end, Label: r.FaultLabel(f)})
		}
	}
	run.Faults = append(run.Faults, r.downtimes...)
	run.Faults = append(run.Faults, r.BrokenSpans()...)
	for _, l := range r.Leaders {
		run.LeaderChanges = append(run.LeaderChanges, l.At)
	}
	return run
}

// messageLatencies returns the time from publication to acknowledgement for each queue message.
func (r *Result) messageLatencies() (all []data.Operation) {
	if r.Messages == nil {
		return nil
	}
	for j := range r.servedHistory().EachMessage() {
		all = append(all, data.Operation{Call: j.Start, Latency: j.Length(), Outcome: j.Outcome})
	}
	return all
}

// FaultSpan returns the start and end times of a fault. If the fault has no end time, FaultSpan
// returns the end of the run.
func (r *Result) FaultSpan(f sim.Fault) (start, end time.Duration) {
	start, end = f.Window()
	if end == 0 {
		end = r.Length
	}
	return start, end
}

// PlotOutcome converts an operation's outcome to the corresponding type for plots.
func PlotOutcome(o linearizability.Outcome) data.Outcome {
	switch o {
	case linearizability.OutcomeOK:
		return data.OK
	case linearizability.OutcomeFailed:
		return data.Failed
	}
	return data.Unknown
}

// Annotations returns the run's faults and leader changes as annotations for its history, using the
// history's logical timestamps.
func (r *Result) Annotations() []linearizability.Annotation {
	var all []linearizability.Annotation
	names := r.Protocol.hosts()
	for _, f := range r.Faults {
		start, end := r.FaultSpan(f)
		all = append(all, linearizability.Annotation{
			Lane: "faults", Description: names.Replace(f.String()), Start: r.judgeTime(start), End: r.judgeTime(end),
		})
	}
	for _, l := range r.Leaders {
		all = append(all, linearizability.Annotation{
			Lane: LeadersLane, Description: fmt.Sprintf("%s is the leader for term %d", names.Of(l.Leader), l.Term), Start: r.judgeTime(l.At),
		})
	}
	return all
}

// judgeTime converts a virtual time to the logical timestamp of the next operation in the history.
func (r *Result) judgeTime(at time.Duration) int64 {
	i := sort.Search(len(r.Operations), func(i int) bool { return r.Operations[i].Called >= at })
	if i == len(r.Operations) {
		if i == 0 {
			return 0
		}
		return r.Operations[i-1].Call + 1
	}
	return r.Operations[i].Call
}
