package lab_test

import (
	"bytes"
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/checkers/evidence"
	"quorumlab/lab"
	"quorumlab/lab/internal/schedules"
	"quorumlab/sim"
)

func withLightLoad(faults ...sim.Fault) lab.Scenario {
	return lab.Scenario{Clients: []lab.Load{{Rate: 20}}, Schedule: faults}
}

// serversHit returns the servers that each of a run's faults affected, keyed by the fault's name.
func serversHit(r *lab.Result) map[string]map[string]int {
	all := make(map[string]map[string]int)
	for _, f := range r.Evidence().Faults {
		all[f.Name] = f.Machines
	}
	return all
}

func saveAndRead(t *testing.T, f lab.Replay) lab.Replay {
	file, err := json.Marshal(f)
	require.NoError(t, err)
	read, err := lab.ReadReplay(bytes.NewReader(file))
	require.NoError(t, err)
	return read
}

func TestIdenticalFaultsWithRandomTarget(t *testing.T) {
	span := sim.Between(500*milli, second)
	judge := func(s lab.Scenario) evidence.Judgement {
		s.Duration = second
		return evidence.Judge(lab.Run(s, lab.Raft, 1).Evidence(), evidence.Options{})
	}
	for _, f := range []sim.Fault{
		sim.Crash{Span: span, Target: sim.Follower},
		sim.Pause{Span: span, Target: sim.AnyOne},
		sim.Partition{Span: span, Side: sim.Minority},
	} {
		assert.Empty(t, judge(withLightLoad(f, f)).Missing, f)
		drawn := withLightLoad()
		drawn.Faults = listed(f, f)
		assert.Contains(t, judge(drawn).String(), "Identical faults select the same servers", f)
	}
	crash := sim.Crash{Span: span, Target: sim.Follower}
	assert.Contains(t, judge(withLightLoad(crash, crash, crash)).String(), "no other server for it to target")
}

// leaderThenFollower returns a scenario that crashes the leader and then a follower. If the follower
// is chosen without regard to the first fault, it may be the crashed leader.
func leaderThenFollower() lab.Scenario {
	return withLightLoad(
		sim.Crash{Span: sim.Between(second, 3*second), Target: sim.Leader},
		sim.Crash{Span: sim.Between(2*second, 3*second), Target: sim.Follower},
	)
}

func TestReplaysPreserveRoleAssignments(t *testing.T) {
	s, corrected := leaderThenFollower(), 0
	s.Duration = 3 * second
	for seed := range uint64(8) {
		r := lab.Run(s, lab.Raft, seed)
		require.Equal(t, 2, r.Stats.Crashes)
		saved := saveAndRead(t, r.Freeze())
		assert.Equal(t, r.Fingerprint, saved.Run(s, lab.Raft).Fingerprint)

		var fields map[string]json.RawMessage // mimic release 0.6, whose files have no "roles" field
		file, err := json.Marshal(saved)
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal(file, &fields))
		delete(fields, "roles")
		file, err = json.Marshal(fields)
		require.NoError(t, err)
		old, err := lab.ReadReplay(bytes.NewReader(file))
		require.NoError(t, err)
		blind := s
		blind.Schedule = nil
		blind.Faults = listed(s.Schedule...)
		want := lab.Run(blind, lab.Raft, seed).Fingerprint
		assert.Equal(t, want, old.Run(s, lab.Raft).Fingerprint)
		if want != r.Fingerprint {
			corrected++
		}
	}
	assert.Positive(t, corrected)
}

func TestShrinkingPreservesRoleAssignments(t *testing.T) {
	pause := sim.Pause{Span: sim.Between(second, 2*second), Target: sim.Follower}
	longer := sim.Pause{Span: sim.Between(second, 3*second), Target: sim.Follower}
	cut := sim.Partition{Span: sim.Between(500*milli, 700*milli), Side: sim.Follower}
	s := withLightLoad(pause, longer, cut, sim.SlowCPU{Span: sim.Between(2500*milli, 3*second), Target: sim.HitBy(cut), PerMessage: sim.Constant(milli)})
	s.Servers = 5
	s.Duration = 3 * second
	for seed := range uint64(4) {
		r := lab.Run(s, lab.Raft, seed)
		all := serversHit(r)
		assert.NotEqual(t, all[pause.String()], all[longer.String()])
		for i, removed := range s.Schedule {
			f := r.Freeze()
			f.Schedule = slices.Delete(f.Schedule, i, i+1)
			start, end := f.Schedule[0].Window()
			moved := f.Schedule[0]
			f.Schedule[0] = schedules.Moved(moved, start+milli, end-milli)
			got := serversHit(saveAndRead(t, f).Run(s, lab.Raft))
			assert.Equal(t, all[moved.String()], got[f.Schedule[0].String()], removed)
			for _, other := range f.Schedule[1:] {
				assert.Equal(t, all[other.String()], got[other.String()], removed)
			}
		}
	}
}

func TestHitByTargetRespectsMaxDown(t *testing.T) {
	cut := sim.Partition{Span: sim.Between(second, 2*second), Side: sim.Majority}
	s := withLightLoad(cut, sim.Crash{Span: sim.Between(3*second, 4*second), Target: sim.HitBy(cut)})
	assert.Equal(t, 2, lab.Run(s, lab.Raft, 1).Stats.Crashes)
	s.Guarantees.MaxDown = 1
	assert.Equal(t, 1, lab.Run(s, lab.Raft, 1).Stats.Crashes)
}

func TestExpectationsAcceptRegionAndHitByTargets(t *testing.T) {
	crash := sim.Crash{Span: sim.Between(second, 2*second), Target: "JP"}
	for target, why := range map[sim.Target]string{
		"JP":             "",
		sim.HitBy(crash): "",
		"US":             `Region "US" contains no servers`,
		"pause@1s":       "pause@1s did not affect any server",
	} {
		s := withLightLoad(crash)
		s.Set = map[string]string{"regions": "A+B+JP/A+JP:4ms"}
		s.Expect = []lab.Expectation{lab.CaughtUpBy(4*second, target)}
		if r := lab.Run(s, lab.Raft, 1); why != "" {
			assert.ErrorContains(t, r.Err, why)
			continue
		}
		requirePass(t, lab.Run(s, lab.Raft, 1))
		s.Expect = []lab.Expectation{lab.CaughtUpBy(1500*milli, target)}
		assert.Contains(t, lab.Run(s, lab.Raft, 1).Violation, "S3 was down")
	}
}

func TestClientsWaitAsLongAsAnswersWithinAllows(t *testing.T) {
	down := sim.Between(second, 4*second)
	s := expecting(lab.AnswersWithin(down, 5*time.Second), sim.Crash{Span: down, Target: sim.Majority})
	r := lab.Run(s, lab.Raft, 1)
	requirePass(t, r)
	assert.Equal(t, r.Fingerprint, saveAndRead(t, r.Freeze()).Run(s, lab.Raft).Fingerprint)
	s.Expect = []lab.Expectation{lab.AnswersWithin(down, 2500*milli)}
	assert.Contains(t, lab.Run(s, lab.Raft, 1).Violation, "expected responses within 2.5 s")
}

// The leader can repair a wiped follower that has not voted, so the test wipes all followers.
func TestWipeIsReportedAsOutsideFaultModel(t *testing.T) {
	s := lab.Scenario{Schedule: sim.Schedule{sim.Wipe{Span: sim.Between(second, 2*second), Target: sim.Followers}}}
	assert.Regexp(t, "^.* is outside the protocol's fault model", lab.Run(s, lab.Raft, 1).Violation)
}

func TestLyingDiskIsReportedAsOutsideFaultModel(t *testing.T) {
	lies := sim.LyingDisk{Span: sim.Between(second, 2*second), Target: sim.All}
	s := withLightLoad(lies, sim.Crash{Span: sim.Between(1900*milli, 2200*milli), Target: sim.All})
	violations := 0
	for seed := range uint64(4) {
		if r := lab.Run(s, lab.Raft, seed); r.Violation != "" {
			assert.Regexp(t, "^.* report success without writing.* is outside the protocol's fault model", r.Violation)
			violations++
		}
	}
	assert.Positive(t, violations)

	late := sim.Between(3*second, 4*second) // the disk has stopped lying and synced everything by then
	r := lab.Run(expecting(lab.LeaderStays(sim.Between(2500*milli, 4500*milli)), lies, sim.Crash{Span: late, Target: sim.All}), lab.Raft, 1)
	assert.NotEmpty(t, r.Violation)
	assert.NotContains(t, r.Violation, "fault model")
}

func TestAmbiguousHitByIsRejected(t *testing.T) {
	short := sim.Crash{Span: sim.Between(second, 2*second), Target: sim.Follower}
	long := sim.Crash{Span: sim.Between(second, 3*second), Target: sim.Follower}
	pause := sim.Pause{Span: sim.Between(2500*milli, 3*second), Target: "S1+" + sim.HitBy(short)}
	assert.ErrorContains(t, lab.Run(withLightLoad(short, long, pause), lab.Raft, 1).Err, "cannot distinguish the faults")
	assert.ErrorContains(t, lab.Run(expecting(lab.CaughtUpBy(3*second, sim.HitBy(long)), short, long), lab.Raft, 1).Err, "cannot distinguish the faults")
	assert.NoError(t, lab.Run(withLightLoad(short, short, pause), lab.Raft, 1).Err, "a reference to identical faults selects both, so it is not ambiguous")
}

// PowerCut is the example in docs/reference/plugins.md.
type PowerCut struct{ sim.Crash }

func (PowerCut) Label() string { return "power cut" }

func (f PowerCut) Traits() sim.Traits { return sim.TraitsOf(f.Crash) }

// undeclared is a user-defined fault that has no Traits method.
type undeclared struct{ sim.Crash }

func TestCustomFaultMustDeclareItsTraits(t *testing.T) {
	s, err := lab.ByName("steady")
	require.NoError(t, err)
	s.Servers, s.Duration = 3, time.Second
	p := lab.Raft
	p.Guarantees.MaxDown = 1
	all := sim.Crash{Span: sim.Between(400*time.Millisecond, 500*time.Millisecond), Target: sim.All}

	r := lab.Run(s.WithFaults(sim.Schedule{PowerCut{all}}), p, 1)
	assert.EqualValues(t, 1, r.Stats.Crashes)
	assert.Equal(t, "power cut", r.Faults[0].Label())

	r = lab.Run(s.WithFaults(sim.Schedule{undeclared{all}}), p, 1)
	assert.EqualValues(t, 3, r.Stats.Crashes, "embedding sim.Crash must not inherit its traits")
}
