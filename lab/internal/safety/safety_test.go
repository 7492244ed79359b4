package safety_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/lab/internal/safety"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/sim"
)

var properties = map[string][]string{
	"raft":  {"Election Safety", "Leader Append-Only", "Log Matching", "Leader Completeness", "State Machine Safety"},
	"paxos": {"Agreement"},
}

// state is a copy of a server's role, term and entire log. The server must not take snapshots.
type state struct {
	id                       node.ID
	process                  node.Handler
	leads                    bool
	term, committed, applied uint64
	log                      []node.LogEntry
}

func stateOf(id node.ID, h node.Handler) state {
	status := h.(node.StatusReporter).Status()
	s := state{id, h, status.Role == node.LeaderRole, status.Term, status.Committed, status.Applied, nil}
	for i := range status.Last {
		s.log = append(s.log, h.(node.LogReporter).LogEntry(i+1))
	}
	return s
}

func hasPrefix(log, prefix []node.LogEntry) bool {
	return len(log) >= len(prefix) && slices.Equal(log[:len(prefix)], prefix)
}

// violates is the oracle. It applies a property's definition to a state a and a later state b.
func violates(property string, a, b state) bool {
	bothLead := a.leads && b.leads
	switch property {
	case "Election Safety":
		return bothLead && a.term == b.term && a.id != b.id
	case "Leader Append-Only":
		return bothLead && a.term == b.term && a.process == b.process && !hasPrefix(b.log, a.log)
	case "Log Matching":
		for n := min(len(a.log), len(b.log)); n > 0; n-- {
			if a.log[n-1].Term == b.log[n-1].Term {
				return a.id != b.id && !hasPrefix(b.log, a.log[:n])
			}
		}
		return false
	case "Leader Completeness":
		return bothLead && a.term < b.term && !hasPrefix(b.log, a.log[:a.committed])
	case "State Machine Safety":
		return a.id != b.id && !hasPrefix(b.log, a.log[:min(a.applied, b.applied)])
	}
	n := min(a.committed, b.committed)
	return !slices.EqualFunc(a.log[:n], b.log[:n], func(x, y node.LogEntry) bool { return x.Text == y.Text && x.Command == y.Command })
}

// maxOracleSteps bounds the oracle's quadratic cost in long runs.
const maxOracleSteps = 2000

// comparison records the step at which the checks and the oracle first find each violation.
type comparison struct {
	checks     map[string]safety.Check
	usesOracle bool
	states     []state
	compared   []int // number of states with which each state has been compared
	steps      int
	got, want  map[string]int
}

func (c *comparison) CheckAll() error { return nil }

func (c *comparison) Check(id node.ID, h node.Handler) error {
	c.steps++
	if c.usesOracle && c.steps > maxOracleSteps {
		return nil
	}
	for name, check := range c.checks {
		if c.got[name] == 0 && check(id, h) != nil {
			c.got[name] = c.steps
		}
	}
	if !c.usesOracle {
		return nil
	}
	b := stateOf(id, h)
	i := slices.IndexFunc(c.states, func(a state) bool {
		sameRole := a.process == b.process && a.leads == b.leads && a.term == b.term
		return sameRole && a.committed == b.committed && a.applied == b.applied && slices.Equal(a.log, b.log)
	})
	if i < 0 {
		i = len(c.states)
		c.states = append(c.states, b)
		c.compared = append(c.compared, 0)
	}
	for name := range c.checks {
		if c.want[name] == 0 && slices.ContainsFunc(c.states[c.compared[i]:], func(a state) bool { return violates(name, a, b) }) {
			c.want[name] = c.steps
		}
	}
	c.compared[i] = len(c.states)
	return nil
}

// compare runs a seed, requires the checks to agree with the oracle, and adds the violations to found.
// If usesOracle is false, it requires that the checks find no violations.
func compare(t *testing.T, s lab.Scenario, p lab.Protocol, seed uint64, usesOracle bool, found map[string]int) {
	var all []*comparison
	p.Invariants = func() lab.Invariants {
		c := &comparison{checks: map[string]safety.Check{}, usesOracle: usesOracle, got: map[string]int{}, want: map[string]int{}}
		for _, name := range properties[p.Name] {
			c.checks[name] = safety.New(name)
		}
		all = append(all, c)
		return c
	}
	r := lab.Run(s.Only("Linearizability"), p, seed)
	where := fmt.Sprintf("%s, seed %d, %v", p.Name, seed, s.Schedule)
	require.True(t, slices.ContainsFunc(all, func(c *comparison) bool { return c.steps > 0 }), "%s: %v", where, r.Err)
	// After data loss, a server's own assertions may panic, but the checks must not.
	assert.NotContains(t, fmt.Sprint(r.PanicCalls()), "safety.go", where)
	for _, c := range all {
		assert.Equal(t, c.want, c.got, where)
		for name := range c.got {
			found[name]++
		}
	}
}

func TestChecksAgreeWithOracle(t *testing.T) {
	testflags.OnlySlow(t)
	ms := func(from, to time.Duration) sim.Span { return sim.Between(from*time.Millisecond, to*time.Millisecond) }
	found := make(map[string]int)
	for _, target := range []sim.Target{"S1", "S1+S2", sim.All} {
		for _, loss := range []sim.Schedule{
			{sim.Wipe{Span: ms(200, 210), Target: target}},
			{sim.Wipe{Span: ms(1000, 1100), Target: target}},
			{sim.LyingDisk{Span: ms(500, 1100), Target: target}, sim.Crash{Span: ms(1000, 1100), Target: target}},
		} {
			for _, cut := range []sim.Schedule{nil, {sim.Partition{Span: ms(1000, 2000), Side: "S3"}}} {
				s := lab.Scenario{Duration: 3 * time.Second, Clients: []lab.Load{{Rate: 10}}, Schedule: slices.Concat(loss, cut), SafetyOnly: true}
				for seed := range uint64(5) {
					compare(t, s, lab.Raft, seed+1, true, found)
					compare(t, s, lab.Paxos, seed+1, true, found)
				}
			}
		}
	}
	t.Log(found)
	assert.Len(t, found, 5, "data loss violates every property except Leader Append-Only")
}

func TestCorrectRunsHaveNoViolations(t *testing.T) {
	testflags.OnlySlow(t)
	s, err := lab.SwarmScenario(nil)
	require.NoError(t, err)
	var snapshots, spares int
	for seed := range uint64(40) {
		compare(t, s, lab.Raft, seed+1, false, map[string]int{})
		compare(t, s, lab.Paxos, seed+1, false, map[string]int{})
		drawn := s.Vary(seed + 1)
		snapshots += min(drawn.Settings.SnapshotEvery, 1)
		spares += min(drawn.Spares, 1)
	}
	t.Logf("%d seeds with snapshots, %d with spare servers", snapshots, spares)
	assert.NotZero(t, snapshots)
	assert.NotZero(t, spares)
}

// lastServer records the server that handled the latest event.
type lastServer struct{ *raft.Server }

func (l *lastServer) CheckAll() error { return nil }

func (l *lastServer) Check(_ node.ID, h node.Handler) error {
	l.Server = h.(*raft.Server)
	return nil
}

// No fault can make a leader modify its log, so the test replaces the leader's state with that of
// another cluster's leader.
func TestLeaderAppendOnly(t *testing.T) {
	leader := func(values ...string) raft.Server {
		var last lastServer
		p := lab.Raft
		p.Invariants = func() lab.Invariants { return &last }
		cluster := lab.NewScript(t, p, 1)
		for _, value := range values {
			cluster.Put("x", value)
		}
		return *last.Server
	}
	for _, values := range [][]string{{"a"}, {"a", "c"}} {
		check, s := safety.New("Leader Append-Only"), leader("a")
		require.NoError(t, check(1, &s))
		s = leader("a", "b")
		require.NoError(t, check(1, &s))
		s = leader(values...)
		assert.ErrorContains(t, check(1, &s), "deleted or replaced", values)
	}
}

// Raft's safety properties compare different servers, so wiping the only server violates none of them.
// Paxos's Agreement is violated, because a slot must keep its value even on a single server.
func TestWipedSingleServer(t *testing.T) {
	wipe := sim.Wipe{Span: sim.Between(time.Second, 1100*time.Millisecond), Target: sim.All}
	s := lab.Scenario{Servers: 1, Duration: 3 * time.Second, Clients: []lab.Load{{Rate: 10}}, Schedule: sim.Schedule{wipe}, SafetyOnly: true}
	found := make(map[string]int)
	compare(t, s, lab.Raft, 1, true, found)
	assert.Empty(t, found)
	compare(t, s, lab.Paxos, 1, true, found)
	assert.Contains(t, found, "Agreement")
}
