package known

import (
	"fmt"
	"testing"

	"quorumlab/internal/testing/testflags"
	"quorumlab/scenarios/comparison"
)

// The round-trip times of the regions, in seconds, as the manual states them.
const (
	caToOR = 0.028
	caToVA = 0.086
	orToVA = 0.065
)

func threeRegions(rate float64) setup { return store(rate).with("regions=CA+OR+VA leader=CA") }

// A write travels to the leader and back, and to the leader's nearest follower and back.
func TestLatencyAcrossRegions(t *testing.T) {
	for client, toLeader := range map[string]float64{"CA": 0, "OR": caToOR, "VA": caToVA} {
		s := store(20).with("regions=CA+OR+VA/%s leader=CA", client).lasting(3)
		r := study(t, s, comparison.Study{Seeds: 3}, comparison.P50, comparison.Availability)
		want := 1000 * (toLeader + caToOR + roundTrips)
		r.exactly(comparison.P50, want, want)
		r.exactly(comparison.Availability, 100, 100)
	}
}

func TestAvailabilityAcrossRegions(t *testing.T) {
	testflags.OnlySlow(t)
	for _, rate := range []float64{1, 5, 20, 100} {
		t.Run(fmt.Sprint(rate), func(t *testing.T) {
			options := comparison.Study{Seeds: seedsFor(rate)}
			study(t, threeRegions(rate), options, comparison.Availability).exactly(comparison.Availability, 100, 100)

			// Virginia's clients wait, but the other regions are served throughout.
			s := threeRegions(rate).withFault("partition,side=VA")
			study(t, s, options, comparison.Availability).exactly(comparison.Availability, 100, 100)

			// After the election, a client may time out at the old leader, be redirected, and then be served.
			s = threeRegions(rate).withFault("partition,side=leader")
			r := study(t, s, options, comparison.Availability, comparison.Leaderless)
			down := r.at(comparison.Leaderless).Value / 1000
			timeout := s.scenario(t).PlannedRetryTimeout(1).Seconds()
			r.isDown(down, down+timeout+2*caToVA+orToVA, runLength)
		})
	}
}
