package lab

import (
	"slices"
	"time"

	"quorumlab/lab/internal/draws"
	"quorumlab/lab/internal/expect"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/node"
)

// Clients follow the leader, so they may never ask the servers that are expected to be silent. A further client has to
// do that. It gets a run of its own, so that an expectation changes no measure. It shares the faults of C1, or it could reach
// servers that none of the user's clients can.

const (
	// probeRounds is how often it asks each server during a span.
	probeRounds = 16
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
	e := probing.withoutChecks().setUp()
	suspect := e.run() != nil
	probed := e.result()
	seen := e.seenIn(probed, probing.Duration)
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
	e = probing.setUp()
	return e.judgeAsDescribed(e.run())
}

// withProbes returns the plan of that run. It is nil if none is needed, or if only a driver knows the requests.
func (p *plan) withProbes() *plan {
	moments := p.probeMoments()
	var probing *plan
	switch {
	case len(moments) == 0:
		return nil
	case p.Workload.Driver == nil:
		probing = p.variant(p.schedule, p.Duration, probeLoad(moments, p.Servers+p.Spares))
	case p.replicatesQueue():
		probing = p.variant(p.schedule, p.Duration)
		probing.queueProbes = moments
	default:
		return nil
	}
	probing.expectations = slices.DeleteFunc(slices.Clone(p.expectations), func(x Expectation) bool { return !x.asksServers })
	return probing
}

func (p *plan) probeMoments() (moments []time.Duration) {
	for _, x := range p.expectations {
		if start, end := expect.Window(x.span, p.Duration); x.asksServers && start < end {
			for round := range time.Duration(probeRounds) {
				moments = append(moments, start+(end-start)*round/probeRounds)
			}
		}
	}
	slices.Sort(moments)
	return slices.Compact(moments)
}

// probeLoad returns a client that sends a read and a write to each server at some moments.
func probeLoad(moments []time.Duration, servers int) (load Load) {
	for round, at := range moments {
		for i := round * servers; i < (round+1)*servers; i++ {
			load.Calls = append(load.Calls, Call{At: at, Number: firstReadProbe + i}, Call{At: at, Number: firstWriteProbe + i})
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
	return "NoAnswersFrom has added the last client, which asks each server. The faults of C1 hit it too."
}

// queueProber does the same for a queue, whose checkers must know of every change. So it asks a harmless question, once
// as a read and once through the log.
type queueProber struct {
	workload.Idle
	env      node.Env
	now      func() time.Duration
	servers  []node.ID
	moments  []time.Duration
	sessions uint64
}

func (q *queueProber) boot(env node.Env) node.Handler {
	q.env = env
	return q
}

// Start implements node.Handler.
func (q *queueProber) Start() {
	if len(q.moments) > 0 {
		q.env.SetTimer(arrivalTimer, max(0, q.moments[0]-q.now()))
	}
}

// Timeout implements node.Handler.
func (q *queueProber) Timeout(node.Timer) {
	for _, server := range q.servers {
		for _, readOnly := range []bool{true, false} {
			q.sessions++
			question := Invocation{Command: mq.Encode(mq.DescribeProducer{Producer: 1}), ReadOnly: readOnly}
			q.env.Send(server, requestOf(&question, sessionID(q.env.ID(), q.sessions), 1))
		}
	}
	q.moments = q.moments[1:]
	q.Start()
}
