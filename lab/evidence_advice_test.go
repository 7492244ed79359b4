package lab_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/sim"
)

// firstTry is a scenario that a new user might write after reading the guide.
type firstTry struct {
	lab.Scenario
	// For a scenario without a verdict, the advice field is a substring of the expected explanation,
	// and the follow function applies the suggested fix.
	advice string
	follow func(s *lab.Scenario)
}

func seconds(start, end float64) sim.Span {
	return sim.Between(time.Duration(start*float64(second)), time.Duration(end*float64(second)))
}

func firstTries() map[string]firstTry {
	cut, later := seconds(1, 4), seconds(2, 4)
	with := func(servers int, faults sim.Schedule, expect ...lab.Expectation) lab.Scenario {
		return lab.Scenario{Servers: servers, Schedule: faults, Expect: expect}
	}
	set := func(name, value string, s lab.Scenario) lab.Scenario {
		s.Set = map[string]string{name: value}
		return s
	}
	lasting := func(d time.Duration, s lab.Scenario) lab.Scenario {
		s.Duration = d
		return s
	}
	replace := func(faults ...sim.Fault) func(*lab.Scenario) { return func(s *lab.Scenario) { s.Schedule = faults } }
	leaderDown := sim.Crash{Span: seconds(1, 3), Target: sim.Leader}
	followerCut := sim.Partition{Span: seconds(1, 3), Side: sim.Follower}
	slow := sim.Constant(20 * milli)
	return map[string]firstTry{
		"leader crashes": {Scenario: with(3, sim.Schedule{leaderDown}, lab.AnswersWithin(seconds(1, 3), second))},
		"follower crashes": {Scenario: with(3, sim.Schedule{sim.Crash{Span: cut, Target: sim.Follower}},
			lab.LeaderStays(cut), lab.CaughtUpBy(5*second, sim.Follower))},
		"leader, then follower": {Scenario: with(3, sim.Schedule{sim.Crash{Span: cut, Target: sim.Leader}, sim.Crash{Span: later, Target: sim.Follower}},
			lab.NoAnswersFrom(later, sim.All))},
		"three followers in turn": {Scenario: with(5, sim.Schedule{
			sim.Crash{Span: seconds(1, 5), Target: sim.Follower},
			sim.Crash{Span: seconds(2, 5), Target: sim.Follower},
			sim.Crash{Span: seconds(3, 5), Target: sim.Follower},
		}, lab.AnswersWithin(seconds(1, 2.5), 500*milli), lab.NoAnswersFrom(seconds(3, 5), sim.All))},
		"both followers crash together": {Scenario: with(3, sim.Schedule{sim.Crash{Span: cut, Target: sim.Follower}, sim.Crash{Span: cut, Target: sim.Follower}},
			lab.NoAnswersFrom(cut, sim.All))},
		"leader and follower crash together": {Scenario: with(5, sim.Schedule{sim.Crash{Span: cut, Target: sim.Leader}, sim.Crash{Span: cut, Target: sim.Follower}},
			lab.AnswersWithin(later, second))},
		"minority is partitioned and slow": {Scenario: with(5, sim.Schedule{
			sim.Partition{Span: cut, Side: sim.Minority}, sim.SlowNetwork{Span: cut, Target: sim.Minority, Latency: slow},
		}, lab.NoAnswersFrom(cut, sim.Minority), lab.LeaderCount(later, sim.Majority, 1))},
		"minority against majority": {Scenario: with(5, sim.Schedule{sim.Partition{Span: cut, Side: sim.Minority, Other: sim.Majority}},
			lab.NoAnswersFrom(cut, sim.Minority), lab.LeaderCount(later, sim.Majority, 1))},
		"majority is down": {Scenario: with(3, sim.Schedule{sim.Crash{Span: cut, Target: sim.Majority}}, lab.AnswersWithin(cut, 5*second))},
		"old leader crashes again": {Scenario: with(3, sim.Schedule{leaderDown, sim.Crash{Span: seconds(4, 6), Target: sim.HitBy(leaderDown)}},
			lab.LeaderStays(seconds(4, 6)), lab.CaughtUpBy(7*second, sim.HitBy(leaderDown)))},
		"lagging follower is needed": {Scenario: with(3, sim.Schedule{followerCut, sim.Crash{Span: seconds(3, 6), Target: sim.Leader}},
			lab.CaughtUpBy(5*second, sim.HitBy(followerCut)), lab.AnswersWithin(seconds(4, 6), second))},
		"leader is paused": {Scenario: with(3, sim.Schedule{sim.Pause{Span: cut, Target: sim.Leader}},
			lab.NoAnswersFrom(cut, sim.Leader), lab.LeaderCount(later, sim.Followers, 1))},
		"two servers by name": {Scenario: with(5, sim.Schedule{sim.Partition{Span: cut, Side: "S1+S2"}},
			lab.NoAnswersFrom(cut, "S1+S2"), lab.CaughtUpBy(5*second, sim.All))},
		"lost messages":       {Scenario: with(3, sim.Schedule{sim.Disturbance{Span: cut, Target: "all", Loss: 0.1}}, lab.CaughtUpBy(5*second, sim.All))},
		"slow links":          {Scenario: with(3, sim.Schedule{sim.SlowNetwork{Span: cut, Target: "S3", Latency: slow}}, lab.LeaderStays(cut))},
		"slow leader disk":    {Scenario: with(3, sim.Schedule{sim.SlowDisk{Span: cut, Target: sim.Leader, Factor: 20}}, lab.AnswersWithin(cut, second))},
		"full disk":           {Scenario: with(3, sim.Schedule{sim.FullDisk{Span: cut, Target: "one"}}, lab.CaughtUpBy(6*second, sim.All))},
		"fast clock":          {Scenario: with(3, sim.Schedule{sim.ClockDrift{Span: cut, Target: sim.Leader, Rate: 0.05}}, lab.LeaderStays(cut))},
		"power cut":           {Scenario: with(3, sim.Schedule{sim.Crash{Span: cut, Target: sim.All}}, lab.AnswersWithin(seconds(5, 6), 500*milli))},
		"follower stays down": {Scenario: with(3, sim.Schedule{sim.Crash{Span: seconds(1, 0), Target: sim.Follower}}, lab.AnswersWithin(seconds(1, 0), second))},
		"distant cluster":     {Scenario: set("latency", "20ms", with(5, sim.Schedule{leaderDown}, lab.AnswersWithin(seconds(3, 5), second)))},
		"client is isolated":  {Scenario: with(3, sim.Schedule{sim.Partition{Span: cut, Side: "C1", Other: sim.All}}, lab.LeaderStays(cut))},

		"slow election": {set("election-timeout", "1s", with(3, sim.Schedule{leaderDown})),
			"for example at 4s", replace(sim.Crash{Span: seconds(4, 6), Target: sim.Leader})},
		"slow disk from the start": {with(3, sim.Schedule{sim.SlowDisk{Target: sim.Leader, Factor: 20}}),
			"for example at 1s", replace(sim.SlowDisk{Span: seconds(1, 0), Target: sim.Leader, Factor: 20})},
		"next leader too soon": {with(5, sim.Schedule{leaderDown, sim.Crash{Span: seconds(1.05, 3), Target: sim.Leader}}),
			"for example at 2s", replace(leaderDown, sim.Crash{Span: seconds(2, 3), Target: sim.Leader})},
		"pause of a dead server": {with(3, sim.Schedule{sim.Crash{Span: cut, Target: "S1"}, sim.Pause{Span: seconds(2, 3), Target: "S1"}}),
			"Choose a different target", replace(sim.Crash{Span: cut, Target: "S1"}, sim.Pause{Span: seconds(2, 3), Target: "S2"})},
		"times without a unit": {with(3, sim.Schedule{sim.Partition{Span: sim.Between(1, 4), Side: "S1"}}),
			"Add units to its times", replace(sim.Partition{Span: cut, Side: "S1"})},
		"fault after the end": {lasting(2*second, with(3, sim.Schedule{sim.Crash{Span: seconds(3, 4), Target: sim.Leader}})),
			"Set a longer duration", func(s *lab.Scenario) { s.Duration = 5 * second }},
		"minority of two": {with(2, sim.Schedule{sim.Partition{Span: cut, Side: sim.Minority}}),
			"add servers", func(s *lab.Scenario) { s.Servers = 3 }},
		"lost votes": {with(3, sim.Schedule{sim.Filter{Span: cut, Types: "vote", Drop: 1}}),
			"Crash the leader while the fault is active", replace(sim.Filter{Span: cut, Types: "vote", Drop: 1}, leaderDown)},
		"lost snapshots": {with(3, sim.Schedule{followerCut, sim.Filter{Span: seconds(3, 5), Types: "catch-up", Drop: 1}}),
			"SnapshotEvery", func(s *lab.Scenario) { s.Settings.SnapshotEvery = 20 }},
		"restart of the leader": {with(3, sim.Schedule{
			sim.Crash{Span: seconds(1, 0), Target: sim.Leader}, sim.Recovery{Instant: sim.At(3 * second), Target: sim.Leader, Of: sim.PartPower},
		}), "use sim.HitBy", func(s *lab.Scenario) {
			s.Schedule[1] = sim.Recovery{Instant: sim.At(3 * second), Target: sim.HitBy(s.Schedule[0]), Of: sim.PartPower}
		}},
	}
}

func TestBeginnerScenariosPassOrSuggestWorkingFix(t *testing.T) {
	testflags.OnlySlow(t)
	for name, try := range firstTries() {
		t.Run(name, func(t *testing.T) {
			s := try.Scenario
			s.Seeds = 3
			if try.follow != nil {
				sweep := lab.RunSeeds(t.Context(), s, lab.Raft, 1, s.Seeds, nil)
				require.Empty(t, sweep.FailedSeeds)
				require.NotNil(t, sweep.Judgement)
				require.NotEmpty(t, sweep.Judgement.Missing)
				assert.Contains(t, sweep.Judgement.Missing[0], try.advice)
				try.follow(&s)
			}
			lab.Test(t, s)
		})
	}
}
