package lab

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/checkers/evidence"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/internal/expect"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// This file compares the verdicts of generated tests with an oracle that follows the documentation of
// each timed expectation. The oracle has its own observer, and shares no code with package expect.

// reading is the oracle's opinion of one run.
type reading struct {
	// mustFail indicates that the run contradicts the expectation, even if its sample is too small
	// for a violation.
	mustFail bool
	// mayFail indicates that a violation would be justified.
	mayFail bool
}

func exactly(fails bool) reading { return reading{fails, fails} }

// clusterState is the state of three servers from a given time until the next change.
type clusterState struct {
	since   time.Duration
	up      [3]bool
	leads   [3]bool
	terms   [3]uint64
	applied [3]uint64
}

type observedResponse struct {
	server     node.ID
	called, at time.Duration
}

// observedRun is the oracle's record of a run.
type observedRun struct {
	*Result
	load      Load
	isolated  node.ID // the server that a network partition isolates, or zero
	cutAt     time.Duration
	world     *sim.World
	last      time.Duration // time of the previous event
	states    []clusterState
	calls     map[string]time.Duration
	responses []observedResponse
}

// Observe is called before each event takes effect, so it sees the result of the previous event.
func (o *observedRun) Observe(e *sim.Event) {
	state := clusterState{since: o.states[len(o.states)-1].since}
	for i := range 3 {
		if h := o.world.Handler(node.ID(i + 1)); h != nil {
			state.up[i] = true
			state.terms[i], state.leads[i] = h.(node.Leader).Leads()
			state.applied[i] = h.(node.StatusReporter).Status().Applied
		}
	}
	if state != o.states[len(o.states)-1] {
		state.since = o.last
		o.states = append(o.states, state)
	}
	o.last = e.At
	switch m := e.Message.(type) {
	case rsm.Request:
		if id := fmt.Sprint(m.Client, m.Sequence); o.calls[id] == 0 {
			o.calls[id] = e.At
		}
	case rsm.Reply:
		if e.Kind == sim.Delivered && m.Status == rsm.OK {
			o.responses = append(o.responses, observedResponse{e.Peer, o.calls[fmt.Sprint(m.Client, m.Sequence)], e.At})
		}
	}
}

// during returns the state at start, followed by the states that begin before end.
func (o *observedRun) during(start, end time.Duration) []clusterState {
	first := slices.IndexFunc(o.states, func(s clusterState) bool { return s.since > start })
	if first < 0 {
		first = len(o.states)
	}
	last := first
	for last < len(o.states) && o.states[last].since < end {
		last++
	}
	return o.states[first-1 : last]
}

// leader returns the index of the newest leader, or -1.
func (s clusterState) leader() int {
	newest := -1
	for i, leads := range s.leads {
		if leads && (newest < 0 || s.terms[i] > s.terms[newest]) {
			newest = i
		}
	}
	return newest
}

// selected returns the indexes of a role's servers. Without a leader, every server is a follower.
func (o *observedRun) selected(role sim.Target, start, end time.Duration) (servers []int, hasMeaning bool) {
	leader, isolated := o.during(start, start)[0].leader(), int(o.isolated)-1
	for i := range 3 {
		isSelected := map[sim.Target]bool{
			sim.All: true, sim.Leader: i == leader, sim.Followers: i != leader, sim.Minority: i == isolated, sim.Majority: i != isolated,
		}
		if isSelected[role] {
			servers = append(servers, i)
		}
	}
	isPartitioned := o.isolated != 0 && (o.cutAt <= start || o.cutAt < end)
	return servers, isPartitioned || role != sim.Minority && role != sim.Majority
}

func (o *observedRun) issued(start, end time.Duration) []Operation {
	return slices.DeleteFunc(slices.Clone(o.Operations), func(op Operation) bool { return op.Called < start || op.Called >= end })
}

func succeeded(op Operation) bool { return op.Outcome == linearizability.OutcomeOK }

func (o *observedRun) waitsThroughout(from, until time.Duration) bool {
	return slices.ContainsFunc(o.Operations, func(op Operation) bool { return op.Called < from && op.Ended > until })
}

func (o *observedRun) answersWithin(start, end, limit time.Duration) reading {
	isLate := func(op Operation) bool { return !succeeded(op) || op.Ended-op.Called > limit }
	isActive := func(op Operation) bool {
		completes := succeeded(op) && op.Ended >= start && op.Ended < start+limit
		return completes || op.Called >= start && op.Called < start+limit
	}
	stalls := o.waitsThroughout(start, start+limit) && !slices.ContainsFunc(o.Operations, isActive)
	return exactly(stalls || slices.ContainsFunc(o.issued(start, end), isLate))
}

func (o *observedRun) latencyAtMost(start, end time.Duration, percent int, limit time.Duration) reading {
	sample := o.issued(start, end)
	if len(sample) == 0 {
		return reading{mustFail: o.waitsThroughout(start, start+limit)}
	}
	fast := 0
	for _, op := range sample {
		fast += oneIf(succeeded(op) && op.Ended-op.Called <= limit)
	}
	return exactly(100*fast < percent*len(sample))
}

func (o *observedRun) throughputAtLeast(start, end time.Duration, perSecond float64) reading {
	const ample = 20 * time.Millisecond // enough for any response from a healthy cluster
	completed, couldDoBetter := 0.0, false
	for _, op := range o.Operations {
		if succeeded(op) && op.Ended > start && op.Ended <= end {
			completed++
		}
		isUnfinished := op.Called < end-ample && op.Ended > end
		blocksSession := o.load.Sessions > 0 && min(op.Ended, end)-max(op.Called, start) > 2*ample
		couldDoBetter = couldDoBetter || isUnfinished || blocksSession
	}
	isLow := completed < perSecond*(end-start).Seconds()
	return reading{mustFail: isLow && couldDoBetter, mayFail: isLow}
}

func (o *observedRun) noAnswersFrom(start, end time.Duration, role sim.Target) reading {
	servers, hasMeaning := o.selected(role, start, end)
	return exactly(hasMeaning && slices.ContainsFunc(o.responses, func(r observedResponse) bool {
		return r.called >= start && r.at < end && slices.Contains(servers, int(r.server)-1)
	}))
}

func (o *observedRun) leaderCount(start, end time.Duration, role sim.Target, want int) reading {
	servers, hasMeaning := o.selected(role, start, end)
	return exactly(hasMeaning && slices.ContainsFunc(o.during(start, end), func(s clusterState) bool {
		count := 0
		for _, i := range servers {
			count += oneIf(s.leads[i])
		}
		return count != want
	}))
}

func (o *observedRun) leaderStays(start, end time.Duration) reading {
	states := o.during(start, end)
	first := states[0]
	leader := first.leader()
	return exactly(leader < 0 || slices.ContainsFunc(states, func(s clusterState) bool {
		return !s.leads[leader] || s.leader() != leader || s.terms[leader] != first.terms[leader]
	}))
}

func (o *observedRun) caughtUpBy(deadline time.Duration, role sim.Target) reading {
	servers, hasMeaning := o.selected(role, deadline, deadline)
	if role == sim.Leader && len(servers) == 0 {
		return reading{mustFail: true}
	}
	lagsBehind := func(earlier time.Duration) bool {
		var goal uint64
		for _, s := range o.during(0, earlier) {
			goal = max(goal, slices.Max(s.applied[:]))
		}
		now := o.during(deadline, deadline)[0]
		return hasMeaning && slices.ContainsFunc(servers, func(i int) bool { return !now.up[i] || now.applied[i] < goal })
	}
	// The permitted lag is one election timeout, which is between 150 and 300 ms, plus one response time.
	return reading{mustFail: lagsBehind(deadline - 320*time.Millisecond), mayFail: lagsBehind(deadline - 150*time.Millisecond)}
}

// isFailing reports whether there was no leader, or a slow request, at any time in the span.
func (o *observedRun) isFailing(start, end time.Duration) bool {
	isLeaderless := func(s clusterState) bool { return s.leader() < 0 }
	isSlow := func(op Operation) bool {
		return op.Called < end && op.Ended > start && op.Ended-op.Called > 15*time.Millisecond
	}
	return slices.ContainsFunc(o.during(start, end), isLeaderless) || slices.ContainsFunc(o.Operations, isSlow)
}

// generatedClaim is an expectation together with its reading.
type generatedClaim struct {
	Expectation
	read func(*observedRun) reading
}

func pickOne[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// generateClaim returns an expectation whose span is close to a fault that begins at the given time.
func generateClaim(r *rand.Rand, fault time.Duration, rate float64) generatedClaim {
	const ms = time.Millisecond
	start := fault + pickOne[time.Duration](r, -205, -5, 5, 55, 155, 255, 455)*ms
	end := start + pickOne[time.Duration](r, 50, 100, 200, 350, 500)*ms
	span, limit := sim.Between(start, end), pickOne[time.Duration](r, 20, 50, 150, 400)*ms
	role := pickOne(r, sim.All, sim.Leader, sim.Followers, sim.Minority, sim.Majority)
	percent, count := pickOne(r, 50, 90, 95, 100), r.IntN(2)
	perSecond := math.Ceil(rate * pickOne(r, 0.2, 0.6, 0.9, 1.1))
	return pickOne(r, []generatedClaim{
		{AnswersWithin(span, limit), func(o *observedRun) reading { return o.answersWithin(start, end, limit) }},
		{LatencyAtMost(span, float64(percent), limit), func(o *observedRun) reading { return o.latencyAtMost(start, end, percent, limit) }},
		{ThroughputAtLeast(span, perSecond), func(o *observedRun) reading { return o.throughputAtLeast(start, end, perSecond) }},
		{NoAnswersFrom(span, role), func(o *observedRun) reading { return o.noAnswersFrom(start, end, role) }},
		{LeaderCount(span, role, count), func(o *observedRun) reading { return o.leaderCount(start, end, role, count) }},
		{LeaderStays(span), func(o *observedRun) reading { return o.leaderStays(start, end) }},
		{CaughtUpBy(end, role), func(o *observedRun) reading { return o.caughtUpBy(end, role) }},
	}...)
}

// observeSeed runs one seed of a generated test, whose fault affects a different server in each seed.
func observeSeed(s Scenario, p Protocol, seed uint64, kind string, span sim.Span) *observedRun {
	o := &observedRun{load: s.Clients[0], states: []clusterState{{}}, calls: make(map[string]time.Duration)}
	id := node.ID(1 + seed%3)
	switch target := sim.Machine(id); kind {
	case "crash":
		s.Schedule = sim.Schedule{sim.Crash{Span: span, Target: target}}
	case "crash two":
		s.Schedule = sim.Schedule{sim.Crash{Span: span, Target: sim.Machines(id, node.ID(1+seed/3%3))}}
	case "pause":
		s.Schedule = sim.Schedule{sim.Pause{Span: span, Target: target}}
	case "slow disk":
		s.Schedule = sim.Schedule{sim.SlowDisk{Span: span, Target: sim.Machines(id, node.ID(1+seed/3%3)), PerSync: sim.Constant(40 * time.Millisecond)}}
	case "partition":
		s.Schedule = sim.Schedule{sim.Partition{Span: span, Side: target}}
		o.isolated = id
		o.cutAt, _ = span.Window()
	}
	o.Result = Observe(s, p, seed, func(w *sim.World) {
		o.world = w
		w.Observe(o)
	})
	return o
}

// verdictCounts counts the generated tests.
type verdictCounts struct {
	valid     int // tests that would pass if untested seeds were ignored, and that the oracle accepts
	withdrawn int // valid tests that have no verdict
	prevented int // false passes that would occur if untested seeds were ignored
}

// compare checks the verdict of the test that has only the ith expectation.
func (c *verdictCounts) compare(t *testing.T, claim generatedClaim, i int, runs []*observedRun) {
	var sum evidence.Evidence
	mustFail := false
	for _, o := range runs {
		x, want := o.expectations[i], claim.read(o)
		where := fmt.Sprintf("%s, %s, seed %d, %+v, %v", claim.label(), o.Protocol.Name, o.Seed, o.load, o.Faults)
		if x.Status == expect.Broken {
			assert.True(t, want.mayFail, "false violation: %s: %s", where, x.Text)
		}
		if x.Status == expect.Broken || x.Status == expect.Undecided {
			return
		}
		if x.Failure != "" {
			assert.True(t, o.isFailing(claim.span.Window()), "the service was not failing: %s: %s", where, x.Failure)
		}
		if want.mustFail {
			assert.NotEmpty(t, x.Failure, "the seed would be ignored: %s: %s", where, x.Text)
		}
		mustFail = mustFail || want.mustFail
		sum.AddExpectation(o.evidenceFor(x))
	}
	passes := evidence.Judge(sum, evidence.Options{}).Passes()
	assert.False(t, passes && mustFail, "false pass: %s", claim.label())
	switch {
	case sum.Expectations[0].Met == 0:
	case mustFail:
		c.prevented++
	default:
		c.valid++
		c.withdrawn += oneIf(!passes)
	}
}

func TestTimedExpectationsAgreeWithOracle(t *testing.T) {
	const seeds, fault = 6, 800 * time.Millisecond
	loads := []Load{{Sessions: 4, Think: 40 * time.Millisecond}, {Rate: 60}, {Sessions: 1, Think: 20 * time.Millisecond}, {Rate: 15}}
	kinds := []string{"crash", "partition", "crash two", "pause", "slow disk"}
	var counts verdictCounts
	for n := range testflags.Amount(2, 2*len(loads)*len(kinds)) {
		r := rand.New(rand.NewPCG(uint64(n), 0))
		load, kind := loads[n%len(loads)], kinds[n/len(loads)%len(kinds)]
		protocol := Protocols()[n/len(loads)/len(kinds)%2]
		rate := load.Rate
		if load.Sessions > 0 {
			rate = float64(load.Sessions) / load.Think.Seconds()
		}
		s := Scenario{Clients: []Load{load}, Duration: fault + time.Second, SafetyOnly: true, AllowNoEvidence: true}
		var claims []generatedClaim
		for range testflags.Amount(200, 600) {
			claim := generateClaim(r, fault, rate)
			// NoAnswersFrom would add a run with probes, which the oracle cannot observe.
			claim.asksServers = false
			if !slices.ContainsFunc(s.Expect, func(x Expectation) bool { return x.text == claim.text }) {
				claims = append(claims, claim)
				s.Expect = append(s.Expect, claim.Expectation)
			}
		}
		span := sim.Between(fault, fault+pickOne[time.Duration](r, 100, 400, 900)*time.Millisecond)
		var runs []*observedRun
		for seed := range uint64(seeds) {
			o := observeSeed(s, protocol, uint64(n*seeds)+seed, kind, span)
			require.Len(t, o.expectations, len(claims), o.Err)
			runs = append(runs, o)
		}
		for i, claim := range claims {
			counts.compare(t, claim, i, runs)
		}
	}
	t.Logf("%+v", counts)
	assert.Positive(t, counts.prevented, "no generated test has a bad seed that is untested")
	assert.LessOrEqual(t, counts.withdrawn, counts.valid/100, "too many valid tests have no verdict")
}
