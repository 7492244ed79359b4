package lab

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/sim"
)

func TestRecordedJobsDoNotOverlapUnderClockDrift(t *testing.T) {
	for _, rate := range []float64{-0.9, 2} {
		s := Queues{"o": {}}.Scenario(Producer{Queue: "o", Rate: 20}, Consumer{Queue: "o", Work: 100 * time.Millisecond, Prefetch: 4})
		s.Duration = 2 * time.Second
		s.Schedule = sim.Schedule{sim.ClockDrift{Span: millisecondSpan(500, 1500), Target: "C2", Rate: rate}}
		worked := Run(s, Raft, 1).Messages.Worked
		require.NotEmpty(t, worked)
		var free time.Duration
		for _, w := range worked {
			require.LessOrEqual(t, free, w.Began)
			require.LessOrEqual(t, w.Began, w.Ended)
			free = w.Ended
		}
	}
}

func TestReportExplainsWhyMessageWasRemoved(t *testing.T) {
	report := func(q Queues) string {
		s := q.Scenario(Producer{Queue: "o", Rate: 20}, Consumer{Queue: "o", Work: 200 * time.Millisecond})
		s.Duration, s.Expect = 3*time.Second, []Expectation{ThroughputAtLeast(millisecondSpan(1000, 2500), 15)}
		return Run(s, Raft, 1).Account()
	}
	const ttl = 300 * time.Millisecond
	assert.Contains(t, report(Queues{"o": {TTL: ttl}}), "is dropped (reason: time to live)")
	dead := report(Queues{"o": {TTL: ttl, DeadLetters: "dead"}, "dead": {}})
	assert.Contains(t, dead, "is dead-lettered (reason: time to live)")
	assert.Contains(t, dead, `C3 is the consumer that Quorumlab adds for the dead-letter queue "dead".`)
}

func TestResendsWithDifferentOutcomesAreNotCollapsed(t *testing.T) {
	testflags.OnlySlow(t)
	span := millisecondSpan(2000, 6000)
	s := Queues{"o": {}}.Scenario(Producer{Queue: "o", Rate: 20}, Consumer{Queue: "o", Work: 10 * time.Millisecond})
	s.Servers, s.Expect = 5, []Expectation{AnswersWithin(span, 200*time.Millisecond)}
	s.Schedule = sim.Schedule{sim.Disturbance{Span: span, Target: sim.All, Loss: 0.35}}
	report := Run(s, Paxos, 1).Account()
	assert.Contains(t, report, "but the request is lost")
	assert.NotContains(t, report, "similar events")
}
