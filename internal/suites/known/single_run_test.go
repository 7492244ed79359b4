package known

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/scenarios/comparison"
	"quorumlab/sim"
)

func TestSummary(t *testing.T) {
	eachLoad(t, 100, func(t *testing.T, l load) {
		s := lab.Run(l.scenario(t), lab.Raft, 1).Summary()
		assert.LessOrEqual(t, s.Retried, s.LatencyOf.Early, "only the requests before the first election are retried")
		assert.Zero(t, s.Messages.Dropped)
		assert.Zero(t, s.Operations.Failed)
		assert.Zero(t, s.Operations.Unknown)
		assert.InDelta(t, 1000*roundTrips, s.LatencyMs.P50, 10*roundTrips)

		s = lab.Run(l.withFault(allDown).scenario(t), lab.Raft, 1).Summary()
		assert.EqualValues(t, 3, s.Crashes)
		assert.EqualValues(t, 1, s.LeaderChanges)
		assert.LessOrEqual(t, *s.GapMs, 1000*(span+2*maxElection+retry))
		if q := s.Queue; q != nil {
			assert.Equal(t, q.Confirmed, q.Delivered)
			assert.Zero(t, q.NeverDelivered)
		}
	})
}

// The consumer of a busy queue crashes while it holds as many messages as it may, or one fewer.
func TestQueueCounts(t *testing.T) {
	const prefetch = 7
	s := slowQueue(3).with("work-distribution=constant prefetch=%d lease=2s", prefetch).lasting(onset + span).withFault("crash,target=C2")
	q := lab.Run(s.scenario(t), lab.Raft, 1).Summary().Queue
	assert.InDelta(t, prefetch-0.5, q.Redelivered, 0.5)
	assert.InDelta(t, prefetch-0.5, q.Duplicated, 0.5)
	assert.Zero(t, q.NeverDelivered)
}

// No expectation may hold over a span in which every server is down.
func TestExpectationsDuringOutage(t *testing.T) {
	during := sim.Between(duration(onset+0.05), duration(onset+span))
	eachLoad(t, 100, func(t *testing.T, l load) {
		for name, x := range map[string]lab.Expectation{
			"AnswersWithin":     lab.AnswersWithin(during, duration(0.1)),
			"LatencyAtMost":     lab.LatencyAtMost(during, 50, duration(0.1)),
			"ThroughputAtLeast": lab.ThroughputAtLeast(during, 0.5),
			"LeaderStays":       lab.LeaderStays(during),
		} {
			s := l.lasting(onset + span + 1).withFault(allDown).scenario(t)
			s.Expect = []lab.Expectation{x}
			options := comparison.Study{Scenario: s, Protocols: []lab.Protocol{lab.Raft}, Seeds: 3, Measure: []comparison.Measure{comparison.Elections}}
			_, err := options.Run(t.Context())
			assert.Error(t, err, name)
		}
	})
}
