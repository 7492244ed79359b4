package known

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"quorumlab/examples/textbookraft"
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
		"just below the threshold":  {"slow-disk,target=all,perSync=95ms", "", comparison.Availability, 100},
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

// diskCase is a combination of a slow-disk fault, a protocol and a workload.
type diskCase struct {
	start, end    float64 // the end of a permanent fault is infinite
	sync          float64
	target, reads string
	protocol      lab.Protocol
	rate          float64
}

// cross returns a copy of each case for each of the values.
func cross[T any](cases []diskCase, set func(*diskCase, T), values ...T) (all []diskCase) {
	for _, c := range cases {
		for _, v := range values {
			set(&c, v)
			all = append(all, c)
		}
	}
	return all
}

func diskCases() []diskCase {
	all := cross([]diskCase{{}}, func(c *diskCase, v float64) { c.start = v }, 0.6, 2)
	all = cross(all, func(c *diskCase, length float64) { c.end = c.start + length }, 0.7, 1.5, math.Inf(1))
	all = cross(all, func(c *diskCase, v float64) { c.sync = v }, 0.06, 0.2, 0.5, 3)
	all = cross(all, func(c *diskCase, v string) { c.target = v }, "all", "followers", "follower")
	all = cross(all, func(c *diskCase, v string) { c.reads = v }, "log", "quorum", "lease", "local")
	all = cross(all, func(c *diskCase, v lab.Protocol) { c.protocol = v }, lab.Raft, lab.Paxos, textbookraft.Protocol)
	all = cross(all, func(c *diskCase, v float64) { c.rate = v }, 0.5, 2, 20)
	return slices.DeleteFunc(all, func(c diskCase) bool {
		return c.protocol.Family == textbookraft.Protocol.Family && c.reads != "log" // it has no other read method
	})
}

// The expected downtime depends on neither the read method, the protocol nor the request rate.
func TestAvailabilityInCombinationsOfSlowDisks(t *testing.T) {
	const length = 4.0
	stride := testflags.Amount(23, 1) // shares no factor with the number of values in any dimension
	for i, c := range diskCases() {
		if i%stride != 0 {
			continue
		}
		end := min(c.end, length)
		faults := fmt.Sprintf("slow-disk,start=%v,target=%s,perSync=%v", duration(c.start), c.target, duration(c.sync))
		if end < length {
			faults += fmt.Sprint(",end=", duration(end))
		}
		s := store(c.rate).on(c.protocol).lasting(length).with("read-share=0.5 reads=%s faults=%s", c.reads, faults)
		s.base.AllowNoEvidence = true
		measure := func(s setup) result { return study(t, s, comparison.Study{Seeds: 6}, comparison.Availability) }
		if c.sync < 0.1 || c.target == "follower" {
			measure(s).exactly(comparison.Availability, 100, 100)
			continue
		}
		maxDowntime := min(end+maxElection+retry, length) - c.start
		measure(s).exactly(comparison.Availability, max(0, 100*(1-maxDowntime/(length-maxElection))), 100*(1-(end-c.start)/length))
		if end == length { // a run has no verdict if the measured span ends before its first request
			measure(s.with("measure-during=faults")).exactly(comparison.Availability, 0, 0)
		}
	}
}

// With varying sync times, the median decides whether the disks are stuck.
func TestStuckDisksWithVaryingSyncTimes(t *testing.T) {
	for _, p := range []lab.Protocol{lab.Raft, textbookraft.Protocol} {
		s := store(50).on(p).lasting(onset + span).withFault("slow-disk,target=all,factor=150").with("sync=lognormal(1ms,1) measure-during=faults")
		study(t, s, comparison.Study{Seeds: 4}, comparison.Availability).exactly(comparison.Availability, 0, 0)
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
	for _, rate := range []float64{0.5, 20} {
		s := store(rate).withFault(stuckDisks).with("reads=lease read-share=1")
		s.base.AllowNoEvidence = true
		study(t, s, comparison.Study{Seeds: 6}, comparison.Availability).exactly(comparison.Availability, 100, 100)
	}
}
