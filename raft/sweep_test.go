package raft_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// administrator repeatedly requests random membership changes and leadership transfers.
type administrator struct {
	env     node.Env
	servers []node.ID // all servers, including non-members
	until   time.Duration
	id      uint64
	answers map[rsm.Status]int
}

func (a *administrator) Start() { a.env.SetTimer(0, time.Second) }

func (a *administrator) Timeout(node.Timer) {
	if a.env.Now() > a.until {
		return
	}
	random := a.env.Rand()
	if random.IntN(4) == 0 {
		a.toAll(rsm.TransferLeadership{To: a.servers[random.IntN(len(a.servers))]})
	} else {
		a.id++
		members := slices.Clone(a.servers)
		random.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
		a.toAll(rsm.ChangeMembership{ID: a.id, Servers: members[:1+random.IntN(len(members))]})
	}
	a.env.SetTimer(0, random.N(600*time.Millisecond))
}

// toAll sends a message to all servers. Only the leader acts on it.
func (a *administrator) toAll(m node.Message) {
	for _, id := range a.servers {
		a.env.Send(id, m)
	}
}

func (a *administrator) Receive(_ node.ID, m node.Message) { a.answers[m.(rsm.AdminReply).Status]++ }
func (a *administrator) Synced(node.Sync, error)           {}

// reader issues read-only requests for the counter. It reports a stale read if a result is lower
// than a value that was acknowledged before the read started.
type reader struct {
	env      node.Env
	servers  []node.ID
	clients  *[]*client
	sequence uint64
	atLeast  int64
	answers  int
	every    time.Duration
}

const readerID = 1 << 20

func (r *reader) Start() { r.env.SetTimer(0, time.Second) }

func (r *reader) Timeout(node.Timer) {
	r.sequence++
	r.atLeast = 0
	for _, c := range *r.clients {
		if n := len(c.answers); n > 0 {
			r.atLeast = max(r.atLeast, c.answers[n-1]+1)
		}
	}
	for _, id := range r.servers { // include any deposed leader
		r.env.Send(id, rsm.Request{Client: readerID, Sequence: r.sequence, Command: rsm.ReadCounter(), ReadOnly: true})
	}
	r.env.SetTimer(0, r.every)
}

func (r *reader) Receive(from node.ID, m node.Message) {
	reply := m.(rsm.Reply)
	if reply.Status != rsm.OK || reply.Sequence != r.sequence {
		return
	}
	result, err := rsm.DecodeCounterResult(reply.Result)
	if err != nil {
		panic(err)
	}
	if result.Value < r.atLeast {
		panic(&node.Violation{Invariant: "Linearizability", Detail: fmt.Sprintf(
			"server %d answered a read with %d, though %d had been acknowledged", from, result.Value, r.atLeast)})
	}
	r.answers++
}

func (r *reader) Synced(node.Sync, error) {}

// sweepConfig returns random settings that make rare events more likely.
func sweepConfig(seed uint64, members []node.ID) raft.Config {
	random := rand.New(rand.NewPCG(seed, 1))
	config := raft.DefaultConfig(members)
	config.SnapshotEntries = 5 + random.IntN(30)
	config.SnapshotKeep = random.IntN(10)
	config.SnapshotChunkBytes = 1 + random.IntN(100)
	config.Reads = raft.ReadMode(random.IntN(3))
	config.EagerCommit = random.IntN(2) == 0
	config.Batching = random.IntN(3) > 0
	config.Pipelining = random.IntN(3) > 0 || !config.Batching // without pipelining or batching, the cluster cannot keep up with the clients
	config.ParallelWrite = random.IntN(3) > 0
	config.FastBackup = random.IntN(3) > 0
	config.LearningRounds = random.IntN(3)
	// If only one entry could be in flight per round trip, which takes tens of milliseconds,
	// the cluster could not keep up with the clients.
	config.MaxInFlightEntries = 4 + random.IntN(20)
	config.CandidateBackoff = random.IntN(2) == 0
	config.PreVote = random.IntN(4) > 0
	// Without PreVote or CheckQuorum, a server that is unaware of its removal disrupts the
	// others forever. The disruption also lasts a long time if the others back off after each
	// election.
	config.CandidateBackoff = config.CandidateBackoff && config.PreVote
	config.CheckQuorum = config.Reads == raft.ReadLease || !config.PreVote || random.IntN(2) == 0
	config.ThriftyDelay = []time.Duration{0, 0, time.Millisecond, 30 * time.Millisecond}[random.IntN(4)]
	config.NoHandOver = random.IntN(3) == 0
	return config
}

// sweepFaults adds leader pauses, and clock drift within the configured bound, to faults(seed).
func sweepFaults(seed uint64) sim.Schedule {
	random := rand.New(rand.NewPCG(seed, 2))
	schedule := faults(seed)
	for range 3 {
		start := random.N(9 * time.Second)
		schedule = append(schedule, sim.ClockDrift{
			Span: sim.Between(start, start+time.Second), Target: sim.AnyOne, Rate: random.Float64()*0.08 - 0.04,
		}, sim.Pause{
			Span: sim.Between(start, start+1+random.N(400*time.Millisecond)), Target: sim.Leader,
		})
	}
	return schedule
}

// scaledRuns returns how many runs a test performs: the given number in the slow test tier,
// and far fewer by default.
func scaledRuns(runs uint64) uint64 { return testflags.Amount(max(2, runs/50), runs) }

// newSweepCluster returns a cluster with random settings, a reader, and an administrator that
// counts the replies that it receives in answers.
func newSweepCluster(config sim.Config, answers map[rsm.Status]int) (*cluster, *reader) {
	const machines, clients, requests = 6, 4, 60
	members := []node.ID{1, 2, 3, 4, 5}[:3+config.Seed%3]
	c := newClusterOf(config, machines, sweepConfig(config.Seed, members), clients, requests)
	a := &administrator{servers: c.servers, until: 10 * time.Second, answers: answers}
	c.world.AddClient(func(env node.Env) node.Handler { a.env = env; return a })
	r := &reader{servers: c.servers, clients: &c.clients, every: 40 * time.Millisecond}
	c.world.AddClient(func(env node.Env) node.Handler { r.env = env; return r })
	return c, r
}

// requireRecovery runs the cluster until the given time, and requires that every increment has
// been applied exactly once by then.
func (c *cluster) requireRecovery(t *testing.T, seed uint64, until time.Duration) {
	t.Helper()
	require.NoError(t, c.world.Run(until), "seed %d", seed)
	require.True(t, c.done(), "seed %d: the cluster must recover", seed)
	require.NoError(t, c.checker.CheckAll(), "seed %d", seed)
	c.requireEachAddedOnce(t, seed)
}

// sweepSeeds is the number of runs of TestAllFeaturesUnderFaults.
const sweepSeeds = 150

// TestAllFeaturesUnderFaults combines snapshots, membership changes, leadership transfers and
// read-only requests with random faults. All invariants must hold, every increment must be
// applied exactly once, no read may be stale, and all clients must finish after the faults end.
// Together, the runs must reach every coverage point that faults alone can trigger.
func TestAllFeaturesUnderFaults(t *testing.T) {
	marks := make(map[node.Mark]int)
	answers := make(map[rsm.Status]int)
	reads := 0
	for seed := range scaledRuns(sweepSeeds) {
		c, r := newSweepCluster(faultyConfig(seed), answers)
		c.world.Observe(sim.ObserverFunc(func(e *sim.Event) {
			if mark, ok := e.Note.(node.Mark); ok && e.Kind == sim.Noted {
				marks[mark]++
			}
		}))
		c.world.Inject(sweepFaults(seed))
		c.requireRecovery(t, seed, 25*time.Second)
		reads += r.answers
	}
	t.Log(marks, answers, reads)
	if !testflags.Slow() {
		return // too few runs to reach every coverage point
	}
	require.Positive(t, reads)
	for _, status := range []rsm.Status{rsm.OK, rsm.NotLeader, rsm.Refused} {
		require.Positive(t, answers[status], "%v", status)
	}
	for _, mark := range []node.Mark{
		raft.MarkSplitVote, raft.MarkTruncation, raft.MarkLeaderWithoutQuorum,
		raft.MarkSnapshotTaken, raft.MarkSnapshotSent, raft.MarkSnapshotInstalled,
		raft.MarkLeaseExpired, raft.MarkTransfer, raft.MarkMembershipChanged, raft.MarkConfigurationRolledBack,
	} {
		require.Positive(t, marks[mark], "never reached: %s", mark)
	}
}

// TestDeepSweepWithDiskErrors adds frequent write and sync errors to the sweep. The deep step of
// .ci/run shrinks the internal limits, so that these errors interrupt writes of multiple records.
func TestDeepSweepWithDiskErrors(t *testing.T) {
	testflags.OnlyDeep(t)
	seeds, exits := testflags.SlowAmount[uint64](400, 10_000), 0
	for seed := range seeds {
		config := faultyConfig(seed)
		config.RestartAfter = 50 * time.Millisecond
		c, _ := newSweepCluster(config, make(map[rsm.Status]int))
		faulty := sim.Between(time.Second, 10*time.Second)
		c.world.Inject(append(sweepFaults(seed), sim.DiskErrors{Span: faulty, Target: sim.All, Write: 0.005, Sync: 0.002}))
		c.requireRecovery(t, seed, 40*time.Second)
		exits += c.world.Stats().Exits
	}
	require.Greater(t, exits, int(seeds), "disk errors must stop servers")
}
