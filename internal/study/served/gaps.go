package served

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/internal/text/latency"
	"quorumlab/linearizability"
	"quorumlab/plots/data"
)

// DefaultOutage is the length from which a gap is an outage.
const DefaultOutage = 100 * time.Millisecond

// Gap is a time without service. It begins when a client waits, and ends when any client gets an answer.
// That may be after the window, because clients still wait for their last requests. A queue also has a gap while
// it has a message for its consumers, and none of them works.
type Gap struct {
	Span
	// Unfinished means that no answer came. The span then ends when the last client stopped waiting.
	Unfinished bool
}

// Gaps returns the gaps that reach into the window, without their parts before it, in the order of their starts.
// Those of a queue's consumers may overlap with others.
func (r *Run) Gaps() []Gap {
	gaps := r.gapsOfRequests()
	if r.Messages == nil {
		return gaps
	}
	for _, stall := range r.Messages.Stalls {
		if span := Span(stall.Period); span.Within(r.Window) > 0 {
			span.Start = max(span.Start, r.Window.Start)
			gaps = append(gaps, Gap{span, span.End >= r.Length})
		}
	}
	slices.SortStableFunc(gaps, func(a, b Gap) int { return cmp.Compare(a.Start, b.Start) })
	return gaps
}

func (r *Run) gapsOfRequests() []Gap {
	waiting := r.awaited()
	gaps := make([]Gap, 0, len(waiting)+1) // most answers end one
	last := r.Window.Start
	for _, next := range append(r.responseTimes(), Forever) {
		for len(waiting) > 0 && waiting[0].End <= last {
			waiting = waiting[1:]
		}
		if len(waiting) == 0 {
			break
		}
		start := max(last, waiting[0].Start)
		switch {
		case start >= r.Window.End:
			return gaps
		case next == Forever:
			gaps = append(gaps, Gap{Span{start, r.lastEnd(waiting)}, true})
		case start < next:
			gaps = append(gaps, Gap{Span{start, next}, false})
		}
		last = next
	}
	return gaps
}

// responseTimes returns the times of the answers since the start of the window, in order.
func (r *Run) responseTimes() []time.Duration {
	times := make([]time.Duration, 0, len(r.Operations)+1)
	for _, o := range r.Operations {
		if o.Outcome == linearizability.OutcomeOK && o.Ended > r.Window.Start && o.Called <= r.Window.End {
			times = append(times, o.Ended)
		}
	}
	slices.Sort(times)
	return times
}

// AnsweredAt returns the oldest operation that gets its answer at a moment, such as the end of a gap.
func (r *Run) AnsweredAt(at time.Duration) (j Job, found bool) {
	for _, o := range r.Operations {
		if o.Outcome == linearizability.OutcomeOK && o.Ended == at {
			return Job{Span: Span{o.Called, o.Ended}, Outcome: data.OK, client: o.Machine}, true
		}
	}
	return Job{}, false
}

// awaited returns the requests for which a client waits. One that is still open at the end of the run would turn
// every idle moment into a gap, although its client may have reconnected or crashed. So it ends when that client
// gets an answer to a later request. If only other clients do, it is left out.
func (r *Run) awaited() []Job {
	awaited := make([]Job, 0, len(r.Requests))
	nextResponse := make(map[int]time.Duration) // by client
	for _, j := range slices.Backward(r.Requests) {
		switch {
		case j.Outcome == data.OK:
			nextResponse[j.client] = j.End
		case j.End < r.Length || len(nextResponse) == 0:
		case nextResponse[j.client] > 0:
			j.End = nextResponse[j.client]
		default:
			continue
		}
		awaited = append(awaited, j)
	}
	slices.Reverse(awaited)
	return awaited
}

func (r *Run) lastEnd(requests []Job) (end time.Duration) {
	for _, j := range requests {
		if j.Start <= r.Window.End {
			end = max(end, j.End)
		}
	}
	return end
}

// LongestGap returns the longest gap. Its length is a lower bound if the last gap is unfinished. A swarm
// ends while requests are under way, so a very short one doesn't count.
func (r *Run) LongestGap() (longest Span, atLeast bool) {
	for _, g := range r.Gaps() {
		if g.Length() >= longest.Length() {
			longest = g.Span
		}
		atLeast = atLeast || g.Unfinished && (g.Span == longest || g.Length() > max(r.normalWait(), longest.Length()/10))
	}
	return longest, atLeast
}

// normalWait returns the length up to which a gap is just the wait for an answer: three times the latency of
// the fastest tenth. Slower answers have already suffered from the faults.
func (r *Run) normalWait() time.Duration {
	sample := Latencies(r.Requests, r.Window)
	return 3 * latency.Quantile(sample.Sorted[:sample.Answered], 0.1)
}

// Availability returns the share of the window without an outage, in percent.
func (r *Run) Availability(threshold time.Duration) float64 {
	if len(r.Requests) > 0 && !slices.ContainsFunc(r.Requests, func(j Job) bool { return j.Outcome == data.OK }) {
		return 0 // also while the clients waited for a first leader
	}
	var down time.Duration
	for _, outage := range r.Outages(threshold) {
		down += outage.Within(r.Window)
	}
	return 100 * (1 - down.Seconds()/r.Window.Length().Seconds())
}

// Outages returns the gaps that last at least for a threshold, and for the usual wait.
func (r *Run) Outages(threshold time.Duration) (outages []Span) {
	minLength := max(threshold, r.normalWait())
	for _, g := range r.Gaps() {
		if g.Unfinished {
			g.End = max(g.End, r.Window.End)
		}
		switch last := len(outages) - 1; {
		case g.Length() < minLength:
		case last >= 0 && g.Start < outages[last].End:
			outages[last].End = max(outages[last].End, g.End)
		default:
			outages = append(outages, g.Span)
		}
	}
	return outages
}
