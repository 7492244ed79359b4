package lab

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"quorumlab/lab/internal/expect"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/sim"
)

// LatencyAtMost expects a latency percentile, such as 99 or 99.9, not to exceed the limit for the
// operations issued during the span. It uses the same definition as a study: latency includes
// retries, rejected requests are excluded, and requests without a response rank as the slowest. For
// a queue, it measures each message from publication to acknowledgement.
//
// A run has no verdict unless at least five operations lie on each side of the percentile, so the
// 99th percentile requires 500 operations.
func LatencyAtMost(span sim.Span, percentile float64, limit time.Duration) Expectation {
	return Expectation{
		text:    fmt.Sprintf("a p%s latency of at most %s %s", expect.Number(percentile), expect.Time(limit), expect.Span(span)),
		scope:   thisLoad,
		span:    span,
		limit:   limit,
		invalid: cmp.Or(validateSpan(span), validatePercentile(percentile), validatePositive("the limit", limit)),
		check:   func(_ *Result, seen *expect.Run) expect.Outcome { return seen.LatencyAtMost(span, percentile, limit) },
	}
}

// ThroughputAtLeast expects at least perSecond operations per second to succeed, on average over
// the span. As in a study, an operation is counted when it completes, and a queue's message is
// counted when it is acknowledged.
//
// A run has no verdict if the span contains fewer than five operations, or if the clients offer too
// little load for any service to reach the expected rate.
func ThroughputAtLeast(span sim.Span, perSecond float64) Expectation {
	return Expectation{
		text:    fmt.Sprintf("a throughput of at least %s per second %s", expect.Number(perSecond), expect.Span(span)),
		scope:   thisLoad,
		span:    span,
		invalid: cmp.Or(validateSpan(span), validateThroughput(perSecond)),
		check: func(r *Result, seen *expect.Run) expect.Outcome {
			return seen.ThroughputAtLeast(span, perSecond, r.plan.closedLoopRates())
		},
	}
}

// validatePercentile rejects values below 1 because they are almost certainly fractions, such as
// 0.99 for the 99th percentile.
func validatePercentile(percentile float64) error {
	if percentile >= 1 && percentile < 100 {
		return nil
	}
	return fmt.Errorf("the percentile is %v; want at least 1 and less than 100, such as 99.9, or use lab.AnswersWithin for the maximum", percentile)
}

func validateThroughput(perSecond float64) error {
	if perSecond > 0 && !math.IsInf(perSecond, 1) {
		return nil
	}
	return fmt.Errorf("the throughput is %v; want a positive number of operations per second, such as 100", perSecond)
}

// closedLoopRates returns the number of requests per second that each closed-loop client would
// issue if every response were instantaneous.
func (p *plan) closedLoopRates() map[node.ID]float64 {
	rates := make(map[node.ID]float64)
	for i, load := range p.Clients {
		if load.Rate == 0 && load.Calls == nil && load.Sessions > 0 {
			rates[workload.ClientID(i+1)] = float64(load.Sessions) / load.Think.Seconds() // infinite if Think is zero
		}
	}
	return rates
}
