package known

import (
	"fmt"
	"testing"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/scenarios/comparison"
)

const stuckDisks = "slow-disk,target=all,perSync=3s"

// The measured span is exactly the fault, so the service is either down or up for all of it, whether or
// not a request arrives.
func TestAvailabilityWhileDisksAreStuck(t *testing.T) {
	for name, c := range map[string]struct {
		fault, settings string
		metric          comparison.Measure
		want            float64
	}{
		"all":                       {stuckDisks, "", comparison.Availability, 0},
		"no retries":                {stuckDisks, "retries=0", comparison.Availability, 0},
		"leader stays":              {stuckDisks, "check-quorum=off", comparison.Availability, 0},
		"followers":                 {"slow-disk,target=followers,perSync=3s", "", comparison.Availability, 0},
		"factor":                    {"slow-disk,target=all,factor=3000", "sync=1ms", comparison.Availability, 0},
		"each sync is an outage":    {"slow-disk,target=all,perSync=120ms", "", comparison.Availability, 0},
		"leader that syncs first":   {"slow-disk,target=leader,perSync=3s", "additions=off", comparison.Availability, 0},
		"leader with parallel sync": {"slow-disk,target=leader,perSync=3s", "", comparison.Availability, 100},
		"one follower":              {"slow-disk,target=follower,perSync=3s", "", comparison.Availability, 100},
		"below the threshold":       {"slow-disk,target=all,perSync=120ms", "", comparison.AvailabilityWith(duration(1)), 100},
	} {
		for _, rate := range []float64{1, 20} {
			t.Run(fmt.Sprint(name, "/", rate), func(t *testing.T) {
				s := store(rate).lasting(onset+span).withFault(c.fault).with("measure-during=faults %s", c.settings)
				study(t, s, comparison.Study{Seeds: 4}, c.metric).exactly(c.metric, c.want, c.want)
			})
		}
	}
}

func TestOutageOfStuckDisks(t *testing.T) {
	eachLoad(t, 100, func(t *testing.T, l load) {
		for _, p := range lab.Protocols() {
			r := study(t, l.on(p).withFault(stuckDisks), comparison.Study{Seeds: min(l.seeds, 8)}, comparison.Availability)
			r.exactly(comparison.Availability, 100*(1-(span+maxElection+retry)/(runLength-maxElection)), 100*(1-span/runLength))
		}
	})
}

// The leader stays, so the whole outage is spent waiting for the disks, even before the first request.
func TestComponentsOfStuckDisks(t *testing.T) {
	s := store(2).withFault(stuckDisks).with("check-quorum=off measure-during=faults")
	r := study(t, s, comparison.Study{Seeds: 4, Why: true}, comparison.Availability)
	r.component(comparison.Availability, "unassigned", 0, 0)
}

// Lease reads need no disk, and the leader keeps its lease as long as nothing is written.
func TestStuckDisksThatNoRequestNeeds(t *testing.T) {
	testflags.OnlySlow(t)
	s := store(20).withFault(stuckDisks).with("reads=lease read-share=1")
	s.base.AllowNoEvidence = true
	study(t, s, comparison.Study{Seeds: 3}, comparison.Availability).exactly(comparison.Availability, 100, 100)
}
