package lab

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/study/served"
	"quorumlab/internal/text/latency"
	"quorumlab/linearizability"
)

// measuredFrom returns the time from which on operations count in latencies and gaps: when the first leader
// existed. Raft waits for a timeout before its first election, while in Paxos the first request starts one.
// That would decide the tail of a short run.
//
// It is zero if there was no leader while clients were calling.
func (r *Result) measuredFrom() time.Duration {
	if len(r.Leaders) == 0 || r.Leaders[0].At >= r.Scenario.Duration {
		return 0
	}
	return r.Leaders[0].At
}

// servedHistory returns the part of the result that is measured.
func (r *Result) servedHistory() served.History {
	h := served.History{
		Operations: r.Operations,
		Messages:   r.Messages,
		OwnClients: r.Scenario.Workload.Client == nil,
		Faults:     r.Faults,
		Duration:   r.Scenario.Duration,
		Length:     r.Length,
	}
	if len(r.Leaders) > 0 {
		h.FirstLeader = r.Leaders[0].At
	}
	return h
}

// measure adds the latencies and the gap to a summary.
func (r *Result) measure(s *Summary) {
	run, from := served.New(r.servedHistory()), r.measuredFrom()
	sample := served.Latencies(run.Requests, served.Span{Start: from, End: served.Forever})
	early := served.Latencies(run.Requests, served.Span{End: from - 1})
	s.LatencyMs = latencyMs(sample)
	s.LatencyOf = LatencyCounts{Answered: sample.Answered, Unanswered: sample.Unanswered, Early: early.All()}
	gap, atLeast := run.LongestGap()
	s.GapMs = new(milliseconds(gap.Length()))
	s.GapAtLeast = atLeast
}

// Gap returns the longest time in which clients waited and none got an answer, as text: "216 ms", or
// "≥ 2000 ms" if the run ended first.
func (s Summary) Gap() string {
	text := fmt.Sprintf("%.0f ms", s.gapMs())
	if s.GapAtLeast {
		return "≥ " + text
	}
	return text
}

func (s Summary) gapMs() float64 {
	if s.GapMs == nil { // an earlier release has saved the summary
		return s.LongestGapMs
	}
	return *s.GapMs
}

// LongestGap returns the longest time between two answers, after the first leader. It includes time in which
// no client was waiting. The gap that runs and studies print doesn't, see [Summary.GapMs].
func (r *Result) LongestGap() time.Duration {
	from := r.measuredFrom()
	if from == 0 {
		return r.longestGapFrom(0)
	}
	// Clients that called too early are waiting to try again. If they take longer than one try, that is a gap.
	start := from + r.planned().times.try
	if i := slices.IndexFunc(r.Operations, func(o Operation) bool { return o.Called >= from }); i >= 0 {
		start = min(start, r.Operations[i].Called)
	}
	return r.longestGapFrom(start)
}

func (r *Result) longestGapFrom(start time.Duration) time.Duration {
	ends := make([]time.Duration, 0, len(r.Operations))
	for _, o := range r.Operations {
		if o.Outcome == linearizability.OutcomeOK && start <= o.Ended && o.Ended <= r.Scenario.Duration {
			ends = append(ends, o.Ended)
		}
	}
	slices.Sort(ends)
	last, longest := start, time.Duration(0)
	for _, at := range append(ends, min(r.Scenario.Duration, r.Length)) {
		longest = max(longest, at-last)
		last = at
	}
	return longest
}

// LatencyMs are quantiles of latency in milliseconds.
type LatencyMs struct {
	P50 float64 `json:"p50"`
	P95 float64 `json:"p95"`
	P99 float64 `json:"p99"`
	Max float64 `json:"max"`
}

func latencyMs(s latency.Sample) LatencyMs {
	return LatencyMs{
		P50: milliseconds(s.Percentile(50)),
		P95: milliseconds(s.Percentile(95)),
		P99: milliseconds(s.Percentile(99)),
		Max: milliseconds(s.Percentile(100)),
	}
}

// LatencyCounts says which operations are behind the latencies of a run. Failed operations are not, and neither
// are receives that wait for a message, or publishes that expect no answer.
type LatencyCounts struct {
	Answered int `json:"answered"`
	// Unanswered operations rank above all answered ones. Their latency is the time that the client waited,
	// but at least that of the slowest answer.
	Unanswered int `json:"unanswered"`
	// Early operations were called before the first leader existed, and are left out.
	Early int `json:"early"`
}

// latencyCounts returns the operations behind the latencies.
func (s Summary) latencyCounts() latency.Counts {
	if s.LatencyOf == (LatencyCounts{}) && s.LatencyMs.Max > 0 { // an earlier release has saved the summary
		return latency.Counts{Answered: s.Operations.OK}
	}
	return latency.Counts{Answered: s.LatencyOf.Answered, Unanswered: s.LatencyOf.Unanswered}
}

// Percentile returns the 50th, 95th, 99th or 100th percentile of latency as text, such as "5.2 ms". It is "no
// answer" if the operation at that rank got none, and "-" if fewer than five operations are beyond it.
func (s Summary) Percentile(percent int) string {
	l := s.LatencyMs
	value, known := map[int]float64{50: l.P50, 95: l.P95, 99: l.P99, 100: l.Max}[percent]
	if !known {
		return "-"
	}
	return s.latencyCounts().Text(percent, fmt.Sprintf("%.1f ms", value))
}

// FirstLeader returns the time until the first leader as text, such as "187 ms", or "-" if there was none.
func (s Summary) FirstLeader() string {
	if s.FirstLeaderMs == nil {
		return "-"
	}
	return fmt.Sprintf("%.0f ms", *s.FirstLeaderMs)
}
