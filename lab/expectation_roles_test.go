package lab_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/sim"
)

func serverRange(first, last int) sim.Target {
	var ids []node.ID
	for id := first; id <= last; id++ {
		ids = append(ids, node.ID(id))
	}
	return sim.Machines(ids...)
}

// sidesCase is a schedule along with the minority and majority into which it partitions the cluster.
// If the schedule has no such sides, whyNone is part of the expected error.
type sidesCase struct {
	faults             sim.Schedule
	minority, majority sim.Target
	whyNone            string
}

func sidesCases(n int) map[string]sidesCase {
	early, span := sim.Between(400*milli, 450*milli), sim.Between(800*milli, 3*second)
	// first returns a case in which the faults separate the first few members from the others.
	first := func(few, members int, faults ...sim.Fault) sidesCase {
		switch {
		case 2*few == members:
			return sidesCase{faults: faults, whyNone: "two sides of equal size"}
		case 2*few > members:
			return sidesCase{faults, serverRange(few+1, members), serverRange(1, few), ""}
		}
		return sidesCase{faults, serverRange(1, few), serverRange(few+1, members), ""}
	}
	isolate := sim.Partition{Span: span, Side: "S1"}
	resize := func(members int) sim.Fault {
		return sim.Membership{Instant: sim.At(400 * milli), Members: serverRange(1, members)}
	}
	return map[string]sidesCase{
		"leader":    first(1, n, sim.Partition{Span: span, Side: sim.Leader}),
		"followers": first(1, n, sim.Partition{Span: span, Side: sim.Followers}),
		"pair":      first(2, n, sim.Partition{Span: span, Side: "S1+S2"}),
		"one way":   first(1, n, sim.Partition{Span: span, Side: "S1", Direction: sim.Outward}),
		"flapping":  first(1, n, sim.Flapping{Partition: isolate, Period: sim.Duration(second)}),
		"halves":    first(n/2, n, sim.Shape{Span: span, Name: sim.Halves}),
		"healed":    first(1, n, sim.Partition{Span: early, Side: "S1"}),
		"second":    first(1, n, sim.Partition{Span: early, Side: "S2"}, isolate),
		"within":    first(1, n, sim.Partition{Span: sim.Between(1600*milli, 3*second), Side: "S1"}),
		"combined":  first(1, n, sim.Partition{Span: span, Side: "S1", Other: "S2"}, sim.Partition{Span: span, Side: "S1", Other: serverRange(3, n)}),
		"grown":     first(2, n+1, resize(n+1), sim.Partition{Span: span, Side: "S1+S2"}),
		"shrunk":    first(1, n-1, resize(n-1), isolate),
		"three":     {faults: sim.Schedule{isolate, sim.Partition{Span: span, Side: "S2"}}, whyNone: "3 sides"},
		"bridge":    {faults: sim.Schedule{sim.Shape{Span: span, Name: sim.Bridge}}, whyNone: "does not separate"},
		"client":    {faults: sim.Schedule{sim.Partition{Span: early, Side: "C1"}}, whyNone: "no fault had targeted"},
	}
}

// An expectation about the minority or majority must have the same outcome as an expectation that
// lists that side's servers.
func TestRolesReferToSidesOfPartition(t *testing.T) {
	testflags.OnlySlow(t)
	span := sim.Between(1500*milli, 2*second)
	expectations := []func(sim.Target) lab.Expectation{
		func(side sim.Target) lab.Expectation { return lab.LeaderCount(span, side, 1) },
		func(side sim.Target) lab.Expectation { return lab.NoAnswersFrom(span, side) },
		func(side sim.Target) lab.Expectation { return lab.CaughtUpBy(2*second, side) },
	}
	for _, p := range lab.Protocols() {
		for n := 3; n <= testflags.SlowAmount(5, 7); n++ {
			for name, c := range sidesCases(n) {
				t.Run(fmt.Sprint(p.Name, "/", n, "/", name), func(t *testing.T) {
					run := func(x lab.Expectation) *lab.Result {
						s := expecting(x, c.faults...)
						s.Servers, s.Duration, s.Set = n, 2*second, map[string]string{"leader": "S1"}
						return lab.Run(s, p, 1)
					}
					for _, expect := range expectations {
						for role, servers := range map[sim.Target]sim.Target{sim.Minority: c.minority, sim.Majority: c.majority} {
							got := run(expect(role))
							if c.whyNone != "" {
								require.ErrorContains(t, got.Err, c.whyNone)
								continue
							}
							want := run(expect(servers))
							assert.Equal(t, want.Verdict, got.Verdict, "%v: %v", expect(role), got.Err)
							assert.Equal(t, findingOf(want), findingOf(got))
						}
					}
				})
			}
		}
	}
}

func findingOf(r *lab.Result) string {
	_, finding, _ := strings.Cut(r.Violation, ", but ")
	return finding
}

func TestMinorityRolePrefersFaultTargetToPartitionSide(t *testing.T) {
	s := expecting(lab.LeaderCount(sim.Between(second, 2*second), sim.Minority, 1),
		sim.SlowDisk{Span: sim.Between(500*milli, second), Target: sim.LeaderMinority, Factor: 2},
		sim.Partition{Span: sim.Between(800*milli, 2*second), Side: "S3"})
	s.Duration, s.Set = 2*second, map[string]string{"leader": "S1"}
	requirePass(t, lab.Run(s, lab.Raft, 1))
}

func TestRolesReferToSidesInScript(t *testing.T) {
	span := sim.Between(1500*milli, 2*second)
	s := lab.Scenario{Expect: []lab.Expectation{lab.LeaderCount(span, sim.Majority, 1), lab.LeaderCount(span, sim.Minority, 0)}}
	s.RunScript(t, func(_ *testing.T, cluster *lab.Script) {
		cluster.Put("x", "1")
		cluster.Cut(sim.Leader)
		cluster.Wait(2 * second)
	})
}
