package lab

import (
	"maps"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/scenarios/explore"
	"quorumlab/sim"
)

// exploreOne explores the scenario's first protocol with the budget that a test with the given
// number of seeds would use.
func exploreOne(t *testing.T, s Scenario, seeds uint64) (found *counterexample, tried string) {
	return exploreFor(t, s, effort{calls: seeds * callsPerSeed})
}

func exploreFor(t *testing.T, s Scenario, limit effort) (found *counterexample, tried string) {
	s, err := s.completed()
	require.NoError(t, err)
	require.Empty(t, s.unexplored(s.Protocols[0]))
	require.NoError(t, s.guarded(testLimits(), func(s Scenario) {
		found, tried = s.explored(s.Protocols[0], limit)
	}))
	return found, tried
}

// diskWipingRaft is a Raft server that deletes all its files when it boots.
type diskWipingRaft struct {
	*raft.Server
	env node.Env
}

func (f diskWipingRaft) Start() {
	files, _ := f.env.Disk().List()
	for _, name := range files {
		_ = f.env.Disk().Remove(name)
	}
	f.Server.Start()
}

func newRaft(env node.Env, reads raft.ReadMode) *raft.Server {
	config := raft.DefaultConfig(schedules.Servers(3))
	config.Reads = reads
	return raft.New(env, config, rsm.NewKeyValue())
}

func newDiskWipingRaft(env node.Env) node.Handler {
	return diskWipingRaft{newRaft(env, raft.ReadLog), env}
}

func TestExplorationFindsShortCounterexample(t *testing.T) {
	testflags.OnlySlow(t)
	found, _ := exploreOne(t, Scenario{Server: newDiskWipingRaft}, 50)
	require.NotNil(t, found)
	text := found.account(found.result("go test")).String()
	assert.LessOrEqual(t, len(found.Schedule), 5, text)
	assert.Contains(t, text, "crashes, loses its writes from this step, and restarts")
	assert.Contains(t, text, "election timer fires")
	assert.Equal(t, 1, strings.Count(text, "S2 is elected in term 1"), text)
	assert.NotContains(t, text, "becomes the leader", "each election is described once")

	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	again, _ := exploreOne(t, Scenario{Server: newDiskWipingRaft}, 50)
	assert.Equal(t, found.Report, again.Report, "the report must not depend on the number of cores")
}

// A counterexample must convert to a Result, so that the report page can show it like any other run.
func TestCounterexampleConvertsToResult(t *testing.T) {
	testflags.OnlySlow(t)
	found, _ := exploreOne(t, Scenario{Server: newDiskWipingRaft}, 50)
	require.NotNil(t, found)
	r := found.result("go test")
	assert.Equal(t, time.Duration(len(found.Schedule)), r.Length/explore.StepLength)
	assert.Equal(t, []string{"S3 down"}, labels(r.Faults))
	require.Len(t, r.Operations, 2)
	assert.Equal(t, 2*explore.StepLength, r.Operations[0].Called, "the first operation must be issued in step 2")

	whole := r.CloseUp(1, math.MaxUint64)
	assert.Equal(t, r.Length, whole.Events[len(whole.Events)-1].At)
	assert.NotEmpty(t, whole.Entries)
	written, err := r.WriteArtifacts(t.TempDir())
	require.NoError(t, err)
	assert.NotContains(t, strings.Join(written, " "), "replay.json", "a counterexample has no seed, so it must not have a replay file")
}

func labels(faults sim.Schedule) (all []string) {
	for _, f := range faults {
		all = append(all, f.Label())
	}
	return all
}

func TestExplorationStopsAtTimeLimit(t *testing.T) {
	found, tried := exploreFor(t, Scenario{Server: newDiskWipingRaft}, effort{began: time.Now(), length: 1})
	assert.Nil(t, found)
	assert.Contains(t, tried, " and 0 random schedules")
}

func TestExplorationOmitsDisallowedCrashes(t *testing.T) {
	testflags.OnlySlow(t)
	for name, s := range map[string]Scenario{
		"crash off":          {Set: map[string]string{"crash": "off"}},
		"no server may stop": {Guarantees: Guarantees{MaxDown: NoServer}},
	} {
		s.Server = newDiskWipingRaft
		found, _ := exploreOne(t, s, 20)
		assert.Nil(t, found, name)
	}
}

// The lease case also checks that exploration advances all clocks at the same rate, which read
// leases rely on.
func TestExplorationPassesCorrectServers(t *testing.T) {
	testflags.OnlySlow(t)
	for _, reads := range []raft.ReadMode{raft.ReadIndex, raft.ReadLease} {
		found, tried := exploreOne(t, Scenario{
			Server:     func(env node.Env) node.Handler { return newRaft(env, reads) },
			Invariants: Raft.Invariants,
		}, 20)
		assert.Nil(t, found)
		assert.True(t, strings.HasPrefix(tried, "all schedules up to depth 1 (") && strings.HasSuffix(tried, " random schedules of up to 20 steps"), tried)
	}
}

// An exploration and a run must agree on which of the protocol's invariants they checked.
func TestExplorationOmitsDisabledInvariants(t *testing.T) {
	for _, builtIn := range []Protocol{Raft, Paxos} {
		for _, fixed := range []Settings{{}, {NoCheckQuorum: true, NoPreVote: true}, {Reads: ReadLease}} {
			p := builtIn
			p.Server = func(servers []node.ID, machine func() rsm.StateMachine, _ Settings) node.Factory {
				return builtIn.Server(servers, machine, fixed)
			}
			s := Scenario{Protocols: []Protocol{p}, tally: new(explorationTally)}
			found, _ := exploreOne(t, s, 1)
			require.Nil(t, found, p.Name)
			explored := s.exploredEvidence(p).Invariants
			disablesSome := fixed.NoCheckQuorum || fixed.Reads == ReadLease
			assert.Equal(t, disablesSome, len(explored) < len(p.invariantNames()), p.Name)

			ran := Run(Scenario{Duration: time.Second, Clients: []Load{{Rate: 20}}}, p, 1).Evidence().Invariants
			for _, name := range p.invariantNames() {
				assert.Equal(t, slices.Contains(ran, name), slices.Contains(explored, name), "%s: %s", p.Name, name)
			}
		}
	}
}

// Test passes its whole scenario to the exploration, whose summary must not appear to cover every setting.
func TestExplorationListsUnusedSettings(t *testing.T) {
	for _, c := range []struct {
		set  map[string]string
		want string
	}{
		{nil, ""},
		{map[string]string{"servers": "5", "crash": "off"}, ""},
		{map[string]string{"check-quorum": "off", "crash": "off"}, "check-quorum"},
		{map[string]string{"noPreVote": "true", "reads": "log"}, "noPreVote, reads"},
		{map[string]string{"snapshotEvery": "0", "loss": "0", "bitRot": "off"}, "snapshotEvery"},
		{map[string]string{"plain": "false", "drift": "false"}, "plain"},
	} {
		s, err := Scenario{Set: c.set, tally: new(explorationTally)}.completed()
		require.NoError(t, err)
		var want []string
		if c.want != "" {
			want = []string{"The exploration did not use these settings: " + c.want + "."}
		}
		assert.Equal(t, want, slices.Sorted(maps.Keys(s.exploredEvidence(Raft).Notes)), c.set)
	}
}

func TestExplorationRejectsSettingsField(t *testing.T) {
	assert.ErrorContains(t, Scenario{Settings: Settings{NoCheckQuorum: true}}.validateExplored(), "in the protocol's Server function")
}

func TestUnsupportedScenariosAreNotExplored(t *testing.T) {
	own := Scenario{Server: newDiskWipingRaft, Faults: func(*rand.Rand, int) sim.Schedule { return nil }}
	own, err := own.completed()
	require.NoError(t, err)
	assert.NotEmpty(t, own.unexplored(own.Protocols[0]))
	forgets := Raft
	forgets.Guarantees.MayForget = true
	swarm, err := Scenario{Protocols: []Protocol{forgets}}.completed()
	require.NoError(t, err)
	assert.NotEmpty(t, swarm.unexplored(forgets))
}

// repeatingServer applies every copy of a request, and responds to all but the first copy.
type repeatingServer struct {
	*rsm.Journal
	machine rsm.StateMachine
	seen    map[uint64]bool
}

func (*repeatingServer) Timeout(node.Timer) {}

func (s *repeatingServer) Start() {
	for _, command := range s.Load() {
		s.machine.Apply(command)
	}
}

func (s *repeatingServer) Receive(from node.ID, m node.Message) {
	r := m.(rsm.Request)
	s.Append(r.Command)
	result := s.machine.Apply(r.Command)
	if s.seen[uint64(r.Client)] {
		s.Send(from, rsm.Reply{Client: r.Client, Sequence: r.Sequence, Status: rsm.OK, Result: result})
	}
	s.seen[uint64(r.Client)] = true
}

func TestExplorationDistinguishesRetryFromNewRequest(t *testing.T) {
	p := Protocol{Name: "repeating", Server: func(_ []node.ID, machine func() rsm.StateMachine, _ Settings) node.Factory {
		return func(env node.Env) node.Handler {
			return &repeatingServer{rsm.NewJournal(env), machine(), make(map[uint64]bool)}
		}
	}}
	found, _ := exploreOne(t, Scenario{Protocols: []Protocol{p}, Servers: 1, Workload: CounterWorkload()}, 10)
	require.NotNil(t, found)
	require.Len(t, found.Schedule, 2)
	assert.Contains(t, found.Schedule[0], "C1 sends add(1) to S1")
	assert.Contains(t, found.Schedule[1], "C1 resends add(1) to S1")
}
