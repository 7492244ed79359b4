package study

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/sim"
)

func TestDefaultSeedsDependOnFaults(t *testing.T) {
	crash := sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 0), Target: sim.Leader}}
	inSomeSeeds := func(r *rand.Rand, _ int) sim.Schedule { return crash[:r.IntN(4)/3] }
	schedule := func(s *lab.Scenario, faults int) { s.Schedule = crash[:faults] }
	sources := map[string]struct {
		add  func(s *Study)
		want int
	}{
		"no faults":      {func(*Study) {}, 20},
		"loss":           {func(s *Study) { s.Vary = Vary("loss", 0, 0.01) }, 20},
		"only none":      {func(s *Study) { s.Vary = Vary("faults", "none") }, 20},
		"Schedule":       {func(s *Study) { s.Scenario.Schedule = crash }, 200},
		"Faults":         {func(s *Study) { s.Scenario.Faults = inSomeSeeds }, 200},
		"WithFaults":     {func(s *Study) { s.Scenario = s.Scenario.WithFaults(crash) }, 200},
		"Set":            {func(s *Study) { s.Scenario.Set = map[string]string{"faults": sim.FaultText(crash[0])} }, 200},
		"Vary":           {func(s *Study) { s.Vary = Vary("faults", "none", sim.FaultText(crash[0])) }, 200},
		"By":             {func(s *Study) { s.Vary, s.By = Vary("servers", 3, 5), VaryFunc("crashes", schedule, 0, 1) }, 200},
		"faults removed": {func(s *Study) { s.Scenario.Schedule, s.Vary = crash, VaryFunc("crashes", schedule, 0) }, 20},
	}
	queue := lab.Queues{"orders": {}}.Scenario(lab.Producer{Queue: "orders", Rate: 5}, lab.Consumer{Queue: "orders"})
	for kind, base := range map[string]lab.Scenario{"store": {}, "built-in": scenario(t, "steady"), "queue": queue} {
		for name, source := range sources {
			for _, chosen := range []struct{ study, scenario, want int }{{0, 0, source.want}, {20, 0, 20}, {0, 20, 20}, {200, 20, 200}} {
				s := Study{Scenario: base, Seeds: chosen.study}
				s.Scenario.Seeds = chosen.scenario
				source.add(&s)
				plan, err := New(s)
				require.NoError(t, err, "%s, %s", kind, name)
				assert.Equal(t, chosen.want, plan.Seeds(), "%s, %s, %+v", kind, name, chosen)
				assert.Equal(t, chosen.want*plan.RunsPerSeed(), plan.Runs())
			}
		}
	}
}

func TestDefaultSeedsOfBuiltInScenarios(t *testing.T) {
	for name, want := range map[string]int{"steady": 20, "queue-simple": 20, "leader-crash": 200, "swarm": 200, "queue-swarm": 200} {
		s, err := Request{Scenario: name}.Study()
		require.NoError(t, err)
		plan, err := New(s)
		require.NoError(t, err)
		assert.Equal(t, want, plan.Seeds(), name)
	}
}

func TestCommandStatesChosenSeeds(t *testing.T) {
	assert.NotContains(t, Request{Scenario: "steady"}.Command(), "--seeds")
	assert.Contains(t, Request{Scenario: "steady", Seeds: 20}.Command(), "--seeds 20")
	assert.Contains(t, Request{Scenario: "leader-crash", Seeds: 200}.Command(), "--seeds 200")
}

// The outage observer inspects the cluster whenever time advances, which adds about 15% to a run.
func TestOutagesAreObservedOnlyIfNeeded(t *testing.T) {
	crash, queue := scenario(t, "leader-crash"), scenario(t, "queue-simple")
	for name, c := range map[string]struct {
		study Study
		want  bool
	}{
		"other metrics":            {Study{Scenario: crash, Measure: []Measure{Percentile(99), Throughput, LongestGap, Leaderless}}, false},
		"timeline without a fault": {Study{Scenario: queue, Measure: []Measure{Percentile(99)}, Timeline: true}, false},
		"timeline of a fault":      {Study{Scenario: crash, Measure: []Measure{Percentile(99)}, Timeline: true}, true},
		"availability":             {Study{Scenario: queue, Measure: []Measure{Availability}}, true},
	} {
		plan, err := New(c.study)
		require.NoError(t, err, name)
		at := plan.positions[0]
		lab.Observe(at.scenario, lab.Raft, 1, func(w *sim.World) {
			assert.Equal(t, c.want, plan.observe(w, at, lab.Raft, 1).service != nil, name)
		})
	}
}
