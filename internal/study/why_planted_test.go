package study

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/measure/critical"
	"quorumlab/internal/measure/stats"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// plant describes a deliberate inefficiency to insert between a server and its environment. All fields
// are optional.
type plant struct {
	// send and receive report whether they intercepted the message.
	send    func(s *planted, to node.ID, m node.Message) bool
	receive func(s *planted, from node.ID, m node.Message) bool
	timer   func(t node.Timer, after time.Duration) time.Duration
	syncs   int // number of syncs to perform for each sync that the server requests
	change  func(*lab.Settings)
}

// planted wraps a server to apply the inefficiency that a plant describes. The wrapper reports whether the
// server is the leader, but hides the rest of its status.
type planted struct {
	plant
	node.Env
	server node.Handler

	waiting  []func() // callbacks to run when plantedTimer fires
	syncing  node.Sync
	repeated int
	seen     map[[2]uint64]bool
}

const plantedTimer node.Timer = 50

// detour is a message that runs a function on the server that receives it.
type detour struct{ do func(*planted) }

func (p plant) in(protocol lab.Protocol) lab.Protocol {
	server := protocol.Server
	return lab.Protocol{
		Name: "planted",
		Server: func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
			if p.change != nil {
				p.change(&settings)
			}
			factory := server(servers, machine, settings)
			return func(env node.Env) node.Handler {
				s := &planted{plant: p, Env: env, seen: make(map[[2]uint64]bool)}
				s.server = factory(s)
				return s
			}
		},
	}
}

func (p *planted) Start()                { p.server.Start() }
func (p *planted) Leads() (uint64, bool) { return p.server.(node.Leader).Leads() }
func (p *planted) Disk() node.Disk       { return plantedDisk{p.Env.Disk(), p} }
func (p *planted) neighbour() node.ID    { return p.ID()%3 + 1 }

func (p *planted) TimerName(t node.Timer) string {
	if t == plantedTimer {
		return "planted"
	}
	return p.server.(node.TimerNamer).TimerName(t)
}

func (p *planted) Send(to node.ID, m node.Message) {
	if p.send == nil || !p.send(p, to, m) {
		p.Env.Send(to, m)
	}
}

func (p *planted) Receive(from node.ID, m node.Message) {
	if d, ok := m.(detour); ok {
		d.do(p)
	} else if p.receive == nil || !p.receive(p, from, m) {
		p.server.Receive(from, m)
	}
}

func (p *planted) SetTimer(t node.Timer, after time.Duration) {
	if p.timer != nil {
		after = p.timer(t, after)
	}
	p.Env.SetTimer(t, after)
}

// later schedules the callback do to run after delay. If other callbacks are already waiting, it runs
// together with them instead.
func (p *planted) later(delay time.Duration, do func()) {
	if len(p.waiting) == 0 {
		p.Env.SetTimer(plantedTimer, delay)
	}
	p.waiting = append(p.waiting, do)
}

func (p *planted) Timeout(t node.Timer) {
	if t != plantedTimer {
		p.server.Timeout(t)
		return
	}
	due := p.waiting
	p.waiting = nil
	for _, do := range due {
		do()
	}
}

type plantedDisk struct {
	node.Disk
	s *planted
}

func (d plantedDisk) Sync() node.Sync {
	d.s.syncing = d.Disk.Sync()
	d.s.repeated = 1
	return d.s.syncing
}

func (p *planted) Synced(_ node.Sync, err error) {
	if p.repeated < p.syncs {
		p.repeated++
		p.Env.Disk().Sync()
		return
	}
	p.server.Synced(p.syncing, err)
}

func isOKReply(m node.Message) bool {
	reply, ok := m.(rsm.Reply)
	return ok && reply.Status == rsm.OK
}

// delaying returns a plant that delays the matching outgoing messages.
func delaying(delay time.Duration, matches func(node.Message) bool) plant {
	return plant{send: func(s *planted, to node.ID, m node.Message) bool {
		if matches(m) {
			s.later(delay, func() { s.Env.Send(to, m) })
		}
		return matches(m)
	}}
}

var (
	extraRoundTrip = plant{send: func(s *planted, to node.ID, m node.Message) bool {
		if isOKReply(m) {
			answer := detour{func(leader *planted) { leader.Env.Send(to, m) }}
			s.Env.Send(s.neighbour(), detour{func(other *planted) { other.Env.Send(s.ID(), answer) }})
		}
		return isOKReply(m)
	}}
	forwardedRequest = plant{receive: func(s *planted, from node.ID, m node.Message) bool {
		_, isRequest := m.(rsm.Request)
		if isRequest {
			handle := detour{func(first *planted) { first.server.Receive(from, m) }}
			s.Env.Send(s.neighbour(), detour{func(other *planted) { other.Env.Send(s.ID(), handle) }})
		}
		return isRequest
	}}
	extraWork = plant{receive: func(s *planted, from node.ID, m node.Message) bool {
		_, isRequest := m.(rsm.Request)
		if isRequest {
			s.Env.Send(s.ID(), detour{func(*planted) { s.server.Receive(from, m) }})
		}
		return isRequest
	}}
	lostFirstReply = plant{send: func(s *planted, _ node.ID, m node.Message) bool {
		reply, _ := m.(rsm.Reply)
		request := [2]uint64{uint64(reply.Client), reply.Sequence}
		isFirst := isOKReply(m) && !s.seen[request]
		s.seen[request] = s.seen[request] || isFirst
		return isFirst
	}}
)

func longerTimer(timer node.Timer, by time.Duration) plant {
	return plant{timer: func(t node.Timer, after time.Duration) time.Duration {
		if t == timer {
			return after + by
		}
		return after
	}}
}

func isVote(m node.Message) bool {
	_, ok := m.(raft.RequestVoteReply)
	return ok
}

// Each cause is planted in one of two otherwise identical protocols. The explanation must list that
// cause first, and with the correct size.
func TestPlantedCausesAreIdentified(t *testing.T) {
	const (
		idle  = "steady servers=3 latency=2ms sync=3ms clients=1 read-share=0 "
		busy  = "steady servers=3 latency=lognormal(2ms,0.2) sync=lognormal(1ms,0.2) rate=60 "
		crash = "steady servers=5 latency=2ms sync=1ms clients=2 think=2ms client-timeout=20ms duration=2500ms faults=crash,start=1500ms,target=leader "
	)
	cases := []struct {
		name     string
		line     string
		measure  Measure
		plant    plant
		part     critical.Part
		size     float64
		mentions string
	}{
		{"slower disk", idle, Mean, plant{syncs: 3}, critical.Disk, 6, "3 in sequence instead of 1)"},
		{"extra round trip", idle, p50, extraRoundTrip, critical.Network, 4, "mostly “detour”; 6 in sequence instead of 4)"},
		{"extra round trip under load", busy, Mean, extraRoundTrip, critical.Network, 4 * math.Exp(0.02), "“detour”"},
		{"forwarded request", busy, p50, forwardedRequest, critical.Network, 4, "“detour”"},
		{"longer batch", idle, Mean, longerTimer(raft.FlushTimer, 5*ms), critical.Timers, 5, "mostly “flush timer”"},
		{"delayed response", idle, Percentile(90), delaying(7*ms, isOKReply), critical.Timers, 7, "mostly “planted”"},
		{"extra work", idle + "cpu=1ms", Mean, extraWork, critical.Processor, 1, "on the leader"},
		{"lost response", idle + "client-timeout=50ms servers=1", Mean, lostFirstReply, critical.ClientTimeouts, 50, "timeouts"},
		{"one round at a time", "steady servers=3 latency=10ms sync=0s rate=500", Mean,
			plant{change: func(s *lab.Settings) { s.NoPipelining = true }}, critical.OtherWork, 10, "for space in the window"},
		{"no parallel write", idle, Mean, plant{change: func(s *lab.Settings) { s.NoParallelWrite = true }}, critical.Disk, 3, "on the leader"},
		{"longer election timeout", crash, LongestGap, longerTimer(raft.ElectionTimer, 200*ms), critical.Noticing, 200, "failure detection"},
		{"late votes", crash, Leaderless, delaying(80*ms, isVote), critical.Election, 80, "the successful election"},
		{"delayed response after failover", crash + "clients=1 client-timeout=50ms", LongestGap, delaying(40*ms, isOKReply), critical.FirstWork, 40, "first request"},
	}
	for _, c := range cases[:testflags.Amount(2, len(cases))] {
		t.Run(c.name, func(t *testing.T) {
			table := measured(t, Study{
				Scenario:  mustShorten(t, c.line),
				Measure:   []Measure{c.measure},
				Protocols: []lab.Protocol{c.plant.in(lab.Raft), lab.Raft},
				Seeds:     testflags.Amount(3, 20),
				Why:       true,
			})
			t.Log(strings.Join(table.Explanations(), "\n"))
			found := table.differencesInParts()
			require.Len(t, found, 1, table.Numbers())
			require.NotEmpty(t, found[0].claims, table.Numbers())
			assert.Zero(t, found[0].subject.protocol)
			assert.Equal(t, c.part, found[0].claims[0].part, table.Numbers())
			assert.InEpsilon(t, c.size, found[0].claims[0].Value, 0.1, table.Numbers())
			assert.Contains(t, table.explain(found[0]), c.mentions)
		})
	}
}

// A protocol that does not report its terms has the same split votes, but they cannot be
// distinguished from other failed elections. This must not appear as a difference in the breakdown.
func TestUnreportedTermsDoNotChangeBreakdown(t *testing.T) {
	table := measured(t, Study{
		Scenario:  mustShorten(t, "steady servers=3 latency=30ms clients=1 duration=4s faults=crash,start=2s,target=leader"),
		Measure:   []Measure{Leaderless},
		Protocols: []lab.Protocol{lab.Raft, plant{}.in(lab.Raft)},
		Why:       true,
		Seeds:     DefaultSeeds,
	})
	assert.Positive(t, table.PartAt(lab.Raft, Leaderless, string(critical.FailedElections)).Value)
	assert.Equal(t, table.Rows[0].parts(0), table.Rows[0].parts(1))
}

// Raft runs against itself with different seeds, so any difference is due to chance and should
// rarely be given an explanation.
func TestChanceDifferencesAreRarelyExplained(t *testing.T) {
	testflags.OnlySlow(t)
	studies, explained := testflags.SlowAmount(20, 400), 0
	for i := range studies {
		plan, err := New(Study{
			Scenario:  withFaults(scenario(t, "steady", "servers=3", "rate=100", "duration=2s"), sim.Crash{Span: sim.Between(1200*ms, 2*time.Second), Target: sim.Leader}),
			Vary:      Vary("latency", "lognormal(1ms,0.5)", "10ms"),
			Measure:   []Measure{p50, Percentile(95), Mean, LongestGap},
			Protocols: []lab.Protocol{lab.Raft, lab.Raft},
			Seeds:     10,
			FirstSeed: uint64(1 + 100*i),
			Why:       true,
		})
		require.NoError(t, err)
		plan.seedOffset = 1_000_000
		require.NoError(t, plan.runAll(t.Context(), 0, nil))
		explained += min(len(plan.Table().differencesInParts()), 1)
	}
	t.Logf("%d of %d studies have an explanation", explained, studies)
	assert.Less(t, stats.BinomialAtMost(explained-1, studies, 1-confidence), 0.99)
}

// Each metric is compared as if it were the only metric in its study. The outage delays about 1% of
// the operations, so p99 lies at a discontinuity in the latency distribution.
func TestRaftIsRarelyDifferentFromItself(t *testing.T) {
	testflags.OnlyExhaustive(t)
	const runs = 1000
	s := mustShorten(t, "steady servers=3 clients=2 duration=2750ms faults=crash,start=1s,end=2s,target=leader")
	measures := measuresFor(s)
	pool := withLeader(measuredWith(t, Study{Scenario: s, Protocols: onlyRaft, Seeds: runs}, measures).outcomesAt(0, 0))
	plan := Plan{study: Study{Margin: DefaultMargin}}
	r := rand.New(rand.NewPCG(1, 1))
	for index, m := range measures {
		studies, different := 10_000, 0
		if m.quantile > 0 { // a percentile is slow to estimate, because it sorts all the operations
			studies = 500
		}
		for range studies {
			r.Shuffle(len(pool), func(i, j int) { pool[i], pool[j] = pool[j], pool[i] })
			a, b := estimate(pool[:DefaultSeeds], m, index), estimate(pool[DefaultSeeds:2*DefaultSeeds], m, index)
			if plan.compare(m, a, b, 1).Verdict == Different {
				different++
			}
		}
		t.Logf("%v is %v, and different in %d of %d studies", m, estimate(pool[:DefaultSeeds], m, index), different, studies)
		assert.Less(t, stats.BinomialAtMost(different-1, studies, 1-confidence), 0.999, m.name)
	}
}
