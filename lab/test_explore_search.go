package lab

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/parallel"
	"quorumlab/node"
	"quorumlab/scenarios/explore"
)

const (
	// exploreSeeds is the default effort of [Explore]: that of a test with this number of seeds.
	exploreSeeds = 50 * testSeeds
	// callsPerSeed is how often an exploration calls handlers for each seed of a test.
	callsPerSeed = 3000
	// walkSteps is the length of its random schedules.
	walkSteps = 20
	// Of the time of -for, Test explores for one part in exploreShare.
	exploreShare = 10
	// shortShare is the share of the effort for all short schedules. The rest is for random ones.
	shortShare = 0.1
)

// effort limits an exploration: by calls of handlers, which makes the result the same on every machine, or by
// time.
type effort struct {
	calls  uint64
	began  time.Time
	length time.Duration
}

// used returns the share of the effort that has been spent.
func (e effort) used(g *guard) float64 {
	if e.calls > 0 {
		return float64(g.calls.Load()) / float64(e.calls)
	}
	return float64(time.Since(e.began)) / float64(max(e.length, 1))
}

// explored tries every short schedule, and then random ones, until one fails or the effort is spent. It also
// describes what it has tried. The scenario needs a guard, which counts the calls.
func (s Scenario) explored(p Protocol, limit effort) (found *counterexample, tried string) {
	servers := s.drawnFor(1).Servers // the same for every seed
	small := func(seed uint64) explore.System { return s.smallCluster(p, servers, seed) }
	r, seed := s.everySchedule(small, limit), uint64(0)
	tried = fmt.Sprintf("all schedules up to step %d (%d states)", r.Depth, r.States)
	if r.Failure == nil {
		var walks int
		r, seed, walks = s.randomSchedules(small, limit)
		tried += fmt.Sprintf(" and %d random ones up to step %d", walks, walkSteps)
	}
	if r.Failure != nil {
		found = &counterexample{scenario: s, protocol: p, servers: servers, seed: seed, Report: r}
	}
	return found, tried
}

// exploredAgain tries the schedules of one seed: a random one, or all short ones for seed 0.
func (s Scenario) exploredAgain(p Protocol, seed uint64) (found *counterexample, tried string) {
	servers := s.drawnFor(1).Servers
	small := func(seed uint64) explore.System { return s.smallCluster(p, servers, seed) }
	var r explore.Report
	if seed == 0 {
		r = s.everySchedule(small, effort{calls: exploreSeeds * callsPerSeed})
	} else {
		defer s.guard.runs()()
		r = explore.Walk(small(seed), seed, walkSteps, 0)
	}
	if r.Failure != nil {
		found = &counterexample{scenario: s, protocol: p, servers: servers, seed: seed, Report: r}
	}
	return found, fmt.Sprintf("the schedules of seed %d", seed)
}

// everySchedule tries all schedules of one step, then of two, and so on, as long as there are not too many.
func (s Scenario) everySchedule(small func(seed uint64) explore.System, limit effort) (r explore.Report) {
	defer s.guard.runs()()
	for before := 1; ; before = r.States {
		r = explore.Search(small(0), explore.Bounds{Depth: r.Depth + 1})
		growth := float64(r.States / before)
		if r.Failure != nil || r.Exhausted || limit.used(s.guard)*growth > shortShare {
			return r
		}
	}
}

// walkBatch is the number of random schedules between two looks at the effort.
const walkBatch = 64

// randomSchedules tries random schedules with the seeds 1, 2, and so on. It returns the seed that fails, and how
// many it has tried. It uses all cores, but the result doesn't depend on how many there are.
func (s Scenario) randomSchedules(small func(seed uint64) explore.System, limit effort) (r explore.Report, seed uint64, walks int) {
	for limit.used(s.guard) < 1 {
		reports := parallel.Map(walkBatch, func(i int) explore.Report {
			defer s.guard.runs()()
			seed := uint64(walks + i + 1)
			return explore.Walk(small(seed), seed, walkSteps, 0)
		})
		if i := slices.IndexFunc(reports, func(r explore.Report) bool { return r.Failure != nil }); i >= 0 {
			return reports[i], uint64(walks + i + 1), walks + walkBatch
		}
		walks += walkBatch
	}
	return explore.Report{}, 0, walks
}

// smallCluster is the cluster to explore. The seed chooses the commands.
func (s Scenario) smallCluster(p Protocol, servers int, seed uint64) explore.System {
	system := explore.System{
		Exchanges: true, Crashes: 3, Duplicates: 3,
		Connected: s.switchedOff("partition"), Punctual: s.switchedOff("pause"),
	}
	if most := p.Promises().MostDown(servers); most < servers {
		system.Crashes = min(system.Crashes, most)
	}
	if s.switchedOff("crash") {
		system.Crashes = 0
	}
	if s.switchedOff("echo") {
		system.Duplicates = 0
	}
	for range servers {
		system.Machines = append(system.Machines, func(env node.Env) node.Handler {
			return env.(explore.Machine).Judge().(*exploredRun).server(env)
		})
	}
	system.Judge = func() explore.Judge { return s.exploredRun(p, identifiers(servers), seed) }
	return system
}

// switchedOff reports whether Set switches off a kind of fault.
func (s Scenario) switchedOff(fault string) bool {
	value, set := s.Set[fault]
	return set && value == "off"
}
