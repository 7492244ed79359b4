package lab

import (
	"errors"
	"slices"
	"time"

	"quorumlab/lab/internal/draws"
	"quorumlab/lab/internal/expect"
	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/sim"
)

// Clients follow the leader, so they may never ask a server that is cut off and answers from its old state, or one that is
// expected to be silent. A further client has to do that. It gets a run of its own, so that it changes no measure. It shares
// the faults of C1, or it could reach servers that none of the user's clients can.

const (
	// probeRounds is how often it asks each server during a span.
	probeRounds = 16
	// maxFaultRounds limits those of all faults together, as long as each fault gets one.
	maxFaultRounds = 8 * probeRounds
	// These are the lowest Numbers of its operations. Like those of a survey, they ask one server after the other.
	firstReadProbe  = draws.FirstSurvey + 1<<27
	firstWriteProbe = draws.FirstSurvey + 1<<28
)

// simulateProbes returns the result with what that run has shown, or that run if it fails.
func (r *Result) simulateProbes() *Result {
	if r.Verdict != linearizability.VerdictOK || !r.plan.mayAddClients {
		return r
	}
	probing := r.plan.withProbes()
	if probing == nil {
		return r
	}
	quick := probing.withoutChecks()
	quick.checker = linearizability.CheckerFast
	quick.giveUpAt = r.plan.endOfProbes()
	s := quick.setUp()
	failure := s.run()
	suspect := failure != nil && !errors.Is(failure, errGivenUp) || s.world.Panicked() != nil
	s.recorder.close()
	probed := s.result()
	if len(quick.probedFaults) > 0 && !suspect {
		suspect = probed.checkLinearizability() == linearizability.VerdictViolation
	}
	seen := s.seenIn(probed, probing.Duration)
	for i, x := range r.expectations {
		if !x.asksServers {
			continue
		}
		if outcome := x.check(probed, seen); outcome.Status == expect.Broken {
			suspect = true
		} else {
			r.expectations[i].Outcome = outcome
		}
	}
	if !suspect {
		return r
	}
	s = probing.setUp()
	if checked := s.judgeAsDescribed(s.run()); checked.Verdict != linearizability.VerdictOK {
		return checked
	}
	return r
}

// withProbes returns the plan of that run. It is nil if none is needed, or if only a driver knows the requests.
func (p *plan) withProbes() *plan {
	times, faultTimes := p.probeTimes(), p.faultTimes()
	var probing *plan
	switch {
	case len(times)+len(faultTimes) == 0:
		return nil
	case p.Workload.Driver == nil:
		probing = p.variant(p.schedule, p.Duration, p.probeLoad(times, faultTimes))
	case p.replicatesQueue():
		probing = p.variant(p.schedule, p.Duration)
		probing.queueProbes = times
	default:
		return nil
	}
	probing.expectations = slices.DeleteFunc(slices.Clone(p.expectations), func(x Expectation) bool { return !x.asksServers })
	return probing
}

// probeTimes returns when the expectations need each server to be asked.
func (p *plan) probeTimes() []time.Duration { return timesIn(p.silentSpans(), probeRounds) }

func (p *plan) silentSpans() (spans []sim.Span) {
	for _, x := range p.expectations {
		if start, end := expect.Window(x.span, p.Duration); x.asksServers && start < end {
			spans = append(spans, sim.Between(start, end))
		}
	}
	return spans
}

// faultTimes returns when the faults need each server to be asked.
func (p *plan) faultTimes() []time.Duration {
	spans := p.faultSpans()
	rounds := min(probeRounds, maxFaultRounds/max(1, len(spans)))
	return timesIn(spans, max(1, rounds))
}

// faultSpans returns the different spans of the probed faults, while clients call. One without an end counts until the
// cluster has had time to recover from the last change.
func (p *plan) faultSpans() (spans []sim.Span) {
	settled := schedules.LastChange(p.probedFaults) + p.Settle
	known := make(map[sim.Span]bool)
	for _, f := range p.probedFaults {
		start, end := f.Window()
		if schedules.IsEndless(f) {
			end = settled
		}
		if span := sim.Between(start, min(end, p.Duration)); span.Start < span.End && !known[span] {
			known[span] = true
			spans = append(spans, span)
		}
	}
	return spans
}

// timesIn spreads some moments evenly over each span.
func timesIn(spans []sim.Span, rounds int) (times []time.Duration) {
	for _, span := range spans {
		start, end := span.Window()
		for round := range time.Duration(rounds) {
			times = append(times, start+(end-start)/time.Duration(rounds)*round)
		}
	}
	slices.Sort(times)
	return slices.Compact(times)
}

// endOfProbes returns when the further run has shown what it can: once the last requests have had time for an answer.
func (p *plan) endOfProbes() (last time.Duration) {
	for _, span := range slices.Concat(p.silentSpans(), p.faultSpans()) {
		last = max(last, time.Duration(span.End))
	}
	return last + p.electionTime()
}

// probeLoad returns a client that sends a read and a write to each server at the moments of expectations and of faults. A
// model that needs a search gets only reads during faults. Writes that wait together would make that search too long.
func (p *plan) probeLoad(times, faultTimes []time.Duration) (load Load) {
	all := slices.Concat(times, faultTimes)
	slices.Sort(all)
	servers := p.Servers + p.Spares
	for round, at := range slices.Compact(all) {
		writes := !p.Workload.Model.Searched() || slices.Contains(times, at)
		for i := round * servers; i < (round+1)*servers; i++ {
			load.Calls = append(load.Calls, Call{At: at, Number: firstReadProbe + i})
			if writes {
				load.Calls = append(load.Calls, Call{At: at, Number: firstWriteProbe + i})
			}
		}
	}
	return load
}

func isProbeLoad(l Load) bool { return len(l.Calls) > 0 && l.Calls[0].Number >= firstReadProbe }

// describeProbes explains a client that the user has not asked for, if the run has one.
func (p *plan) describeProbes() string {
	if p.queueProbes == nil && !slices.ContainsFunc(p.Clients, isProbeLoad) {
		return ""
	}
	return "The test has added the last client, which asks each server. The faults of C1 hit it too."
}

// queueProber does the same for a queue, whose checkers must know of every change. So it asks a harmless question, once
// as a read and once through the log.
type queueProber struct {
	workload.Idle
	env      node.Env
	now      func() time.Duration
	servers  []node.ID
	times    []time.Duration
	sessions uint64
}

func (q *queueProber) boot(env node.Env) node.Handler {
	q.env = env
	return q
}

// Start implements node.Handler.
func (q *queueProber) Start() {
	if len(q.times) > 0 {
		q.env.SetTimer(arrivalTimer, max(0, q.times[0]-q.now()))
	}
}

// Timeout implements node.Handler.
func (q *queueProber) Timeout(node.Timer) {
	for _, server := range q.servers {
		for _, readOnly := range []bool{true, false} {
			q.sessions++
			query := Invocation{Command: mq.Encode(mq.DescribeProducer{Producer: 1}), ReadOnly: readOnly}
			q.env.Send(server, requestOf(&query, sessionID(q.env.ID(), q.sessions), 1))
		}
	}
	q.times = q.times[1:]
	q.Start()
}
