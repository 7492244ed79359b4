package scenarios_test

// Each of these studies answers one question about replicated logs. See gallery_consensus_test.go
// for the format.

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/scenarios/comparison"
)

// What does acks=all cost, and what does acks=1 lose?
//
// When the leader crashes, `acks=all` loses no records, `acks=1` loses the records that no follower
// had fetched, and `acks=0` loses every record sent until a new leader is elected. The price of
// `acks=all` is that the producer waits more than twice as long as with `acks=1`.
func TestGalleryAcks(t *testing.T) {
	results := gallery(t, comparison.Study{
		Scenario: with(t, named(t, "insync-simple"), "latency=10ms", "publish-rate=300", "work-time=0s", "duration=2s",
			"faults=crash,start=1s,end=1.5s,target=leader"),
		Vary:    comparison.Vary("acks", "0", "1", "all"),
		Measure: []comparison.Measure{comparison.ConfirmTime, comparison.Losses, comparison.P50},
	})
	at := func(m comparison.Measure, acks string) float64 { return results.At(lab.InSync, m, acks).Value }
	assert.Greater(t, at(comparison.ConfirmTime, "all"), 2*at(comparison.ConfirmTime, "1"))
	assert.Zero(t, at(comparison.Losses, "all"))
	assert.Positive(t, at(comparison.Losses, "1"))
	assert.Greater(t, at(comparison.Losses, "0"), 5*at(comparison.Losses, "1"))
	assert.InEpsilon(t, at(comparison.P50, "all"), at(comparison.P50, "1"), 0.03)
}

// Why doesn't one more consumer than partitions help?
//
// A consumer group assigns each partition to a single consumer, so that its records are processed
// in order. This log has four partitions, so a fifth consumer sits idle.
func TestGalleryIdleConsumer(t *testing.T) {
	busy := func(consumers float64) float64 { return 50 * min(consumers, 4) }
	results := gallery(t, comparison.Study{
		Scenario: with(t, named(t, "insync-simple"), "partitions=4", "publish-rate=280", "work-time=20ms", "duration=3s"),
		Vary:     comparison.Vary("consumers", 1, 2, 3, 4, 5, 6),
		Measure:  []comparison.Measure{comparison.Throughput},
		Formulas: []comparison.Formula{{Name: "50/s per consumer, up to the 4 partitions", Measure: comparison.Throughput, At: busy}},
	})
	for consumers := 1.0; consumers <= 6; consumers++ {
		assertNear(t, busy(consumers), results.At(lab.InSync, comparison.Throughput, consumers))
	}
	assert.InDelta(t, results.At(lab.InSync, comparison.Throughput, 4).Value, results.At(lab.InSync, comparison.Throughput, 5).Value, 15)
}
