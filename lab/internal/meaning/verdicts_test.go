package meaning_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/examples/vr"
	"quorumlab/internal/checkers/evidence"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// flawed is a Raft server with the named bug, which becomes active at flawsBegin.
type flawed struct {
	*raft.Server
	env  node.Env
	flaw string
}

const flawsBegin = 1700 * milli

func (s *flawed) has(flaw string) bool { return s.flaw == flaw && s.env.Now() > flawsBegin }

func (s *flawed) Receive(from node.ID, m node.Message) {
	request, isRequest := m.(rsm.Request)
	switch {
	case s.has("hangs"):
	case s.has("stays behind") && s.env.ID() == 3 && !isRequest:
	case s.has("silent followers") && isRequest && s.Role() != raft.Leader:
	case s.has("ignores reads") && isRequest && request.ReadOnly:
	case s.has("ignores writes") && isRequest && !request.ReadOnly:
	case s.has("refuses writes") && isRequest && !request.ReadOnly:
		s.env.Send(from, rsm.Reply{Client: request.Client, Sequence: request.Sequence, Status: rsm.Refused})
	default:
		s.Server.Receive(from, m)
	}
}

func (s *flawed) Leads() (uint64, bool) {
	term, leads := s.Server.Leads()
	return term, leads || s.has("two leaders")
}

// flawedMachine is a state machine that discards every third command if skips returns true.
type flawedMachine struct {
	rsm.StateMachine
	fresh   func() rsm.StateMachine
	skips   func() bool
	applied int
}

func (m *flawedMachine) Apply(command []byte) []byte {
	m.applied++
	if m.applied%3 == 0 && m.skips() {
		return m.fresh().Apply(command)
	}
	return m.StateMachine.Apply(command)
}

// withFlaw returns a protocol with the named bug. The protocol defines no invariants, so only package
// lab's generic checks can detect the bug.
func withFlaw(flaw string) lab.Protocol {
	server := func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
		return func(env node.Env) node.Handler {
			s := &flawed{env: env, flaw: flaw}
			own := machine
			if flaw == "diverges" || flaw == "loses writes" {
				skips := func() bool { return flaw == "loses writes" || env.ID() == 3 }
				own = func() rsm.StateMachine { return &flawedMachine{StateMachine: machine(), fresh: machine, skips: skips} }
			}
			s.Server = lab.Raft.Server(servers, own, settings)(env).(*raft.Server)
			return s
		}
	}
	return lab.Protocol{Name: "flawed", Server: server}
}

// hides reports whether an edit legitimately hides a bug, either by disabling the check that detects
// it or by removing the operations that trigger it.
func hides(e edit, flaw string) bool {
	switch flaw {
	case "hangs":
		return e.changes("SafetyOnly")
	case "diverges", "loses writes":
		return strings.Contains(e.name, "read-share=1")
	}
	return false
}

var mildFaults = []string{
	"disturbance,start=0s,loss=0.01", "disturbance,start=1s,loss=0.3,duplication=0.3", "slow-network,start=1s,target=S1,latency=50ms",
	"slow-disk,start=1s,target=all,perSync=30ms", "slow-cpu,start=1s,target=S2,perMessage=1ms", "clock-drift,start=0s,target=S1,rate=0.1",
	"crash,start=1s,target=S2;disturbance,start=1s,loss=0.1",
}

// hardEdits returns edits that slow down a correct cluster, or make its progress hard to observe.
func hardEdits() (all []edit) {
	for setting := range strings.FieldsSeq("latency=200ms loss=0.3 cpu=3ms sync=200ms election-timeout=5s heartbeat=140ms " +
		"rate=0.5 think=5s client-timeout=3ms duration=100ms work-time=300ms") {
		all = append(all, settingEdit(setting))
	}
	for _, faults := range mildFaults {
		all = append(all, settingEdit("faults="+faults))
	}
	return all
}

func TestScenarioEditsDoNotHideBugs(t *testing.T) {
	testflags.OnlySlow(t)
	for _, name := range []string{"key-value", "queue"} {
		for _, flaw := range []string{"hangs", "diverges", "loses writes", "two leaders"} {
			t.Run(name+"/"+flaw, func(t *testing.T) {
				s := bases(t)[name]
				edits := append(singlesAndPairs(t, s), sampled(hardEdits())...)
				edits = slices.DeleteFunc(edits, func(e edit) bool {
					needsBuiltInProtocol := e.changes("write-quorum") || strings.Contains(e.name, "deduplication=off")
					return hides(e, flaw) || needsBuiltInProtocol
				})
				forEdits(t, s, edits, func(t *testing.T, _ edit, s lab.Scenario) {
					r := lab.Run(s, withFlaw(flaw), 1)
					require.Equal(t, linearizability.VerdictViolation, r.Verdict, "%v %v %v", r.TooSlow, r.Err, r.Evidence().Notes)
					assert.Equal(t, r.Failure, r.Freeze().Run(s, withFlaw(flaw)).Failure, "the replay must fail in the same way")
					recorded, _ := lab.Record(s, withFlaw(flaw), 1)
					assert.Equal(t, r.Violation, recorded.Violation, "the player's recording must fail in the same way")
				})
			})
		}
	}
}

func TestScenarioEditsDoNotFailRaftOrPaxos(t *testing.T) {
	testflags.OnlySlow(t)
	hard := hardEdits()
	for setting := range strings.FieldsSeq("faults=crash,start=20s,target=leader faults=crash,start=1s,end=40s,target=all " +
		"loss=0.7 latency=2s election-timeout=3ms servers=1 servers=2") {
		hard = append(hard, settingEdit(setting))
	}
	forBases(t, func(t *testing.T, s lab.Scenario) {
		extreme := slices.Clone(hard)
		for i, pair := range pairsOf(t, s, 3*len(hard)) {
			if !pair[0].changes("Due") { // an explicit deadline is enforced even if no protocol could meet it
				extreme = append(extreme, both(pair[0], hard[i%len(hard)]))
			}
		}
		forEdits(t, s, slices.Concat(singlesAndPairs(t, s), sampled(extreme), methodEdits(t)[:1]), func(t *testing.T, e edit, s lab.Scenario) {
			if s.Name == "lossy" && strings.Contains(e.name, "latency=2s") {
				testflags.OnlyExhaustive(t) // slow, because thousands of requests are pending concurrently
			}
			for _, p := range lab.Protocols() {
				r := lab.Run(s.WithChecker(linearizability.CheckerFast), p, uint64(len(e.name)))
				if r.Scenario.Settings.NoDeduplication && r.Violation != "" { // the setting is meant to break linearizability
					assert.Regexp(t, `^Linearizability: .*deduplication=off`, r.Violation, p.Name)
					continue
				}
				assert.Empty(t, r.Violation, p.Name)
			}
		})
	})
}

// Viewstamped Replication serves as an example of a user's correct protocol. Unlike the built-in
// protocols, it never adapts its timeouts.
func TestScenarioEditsDoNotFailFixedTimeoutProtocol(t *testing.T) {
	testflags.OnlySlow(t)
	viewstamped := lab.Protocol{
		Name: "vr", Guarantees: lab.Guarantees{NoDisk: true},
		Server: func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
			return func(env node.Env) node.Handler { return vr.New(env, servers, machine()) }
		},
	}
	for _, name := range []string{"key-value", "queue"} {
		s := bases(t)[name]
		edits := slices.Concat(hardEdits(), settingEdits(s), []edit{settingEdit("loss=0.5"), settingEdit("loss=0.7"), settingEdit("regions=A+B+C:500ms")})
		forEdits(t, s, append(sampled(edits), settingEdit("latency=300ms")), func(t *testing.T, _ edit, s lab.Scenario) {
			assert.Empty(t, lab.Run(s.WithChecker(linearizability.CheckerFast), viewstamped, 1).Violation, name)
		})
	}
}

// A correct server need not redirect clients.
func TestFollowersMayIgnoreClientRequests(t *testing.T) {
	s := lab.Scenario{Servers: 5, Roam: true, Duration: time.Minute, Clients: []lab.Load{{Sessions: 1, Think: 50 * milli}}}
	assert.Empty(t, lab.Run(s, withFlaw("silent followers"), 1).Violation)
}

// If part of the service stalls, the run must fail even with demanding settings or an unrelated
// permanent fault.
func TestPartialStallIsDetected(t *testing.T) {
	testflags.OnlySlow(t)
	for flaw, settings := range map[string][]string{
		"refuses writes": {"batching=off", "retries=0", "latency=50ms", "loss=6%"},
		"stays behind":   {"loss=0.2", "faults=clock-drift,start=1s,target=S1,rate=0.001", "faults=crash,start=1s,target=C1", "faults=disturbance,start=1s,loss=0.01"},
		"hangs":          {"faults=pause,start=1s,target=C1"},
	} {
		for _, setting := range settings {
			s, err := lab.Scenario{Duration: 3 * second}.With(setting)
			require.NoError(t, err)
			assert.NotEmpty(t, lab.Run(s, withFlaw(flaw), 1).Violation, "%s, %s", flaw, setting)
			assert.Empty(t, lab.Run(s, lab.Raft, 1).Violation, setting)
		}
	}
}

// opaque returns a protocol whose servers expose no internal state, so only clients can observe a bug.
func opaque(p lab.Protocol) lab.Protocol {
	inner := p.Server
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
		server := inner(servers, machine, settings)
		return func(env node.Env) node.Handler { return struct{ node.Handler }{server(env)} }
	}
	p.Guarantees.ChangesMembers = true
	return p
}

func TestPermanentFaultsDoNotHideStall(t *testing.T) {
	endless := append(slices.Clone(mildFaults),
		"crash,start=1s,target=S2", "full-disk,start=1s,target=S2", "partition,start=1s,side=S2,other=C1",
		"partition,start=1s,side=S2,other=S1", "clock-strobe,start=1s,target=S2,by=1ms,every=100ms",
		"disk-errors,start=1s,target=S2,write=0.001", "pause,start=2s,target=all")
	var edits []edit
	for _, fault := range endless {
		for _, other := range []string{"", ";membership,at=500ms,members=S1+S2+S3+S4", ";heal,at=1200ms,target=all", ";crash,start=1s,target=S5"} {
			edits = append(edits, settingEdit("faults="+fault+other))
		}
	}
	s := lab.Scenario{Servers: 5, Duration: 3 * second, Clients: []lab.Load{{Rate: 20}}, Changes: lab.Changes{Every: time.Hour}}
	forEdits(t, s, append(sampled(edits), settingEdit("faults=full-disk,start=1s,target=S1")), func(t *testing.T, _ edit, s lab.Scenario) {
		s = s.WithChecker(linearizability.CheckerFast)
		for _, flaw := range []string{"hangs", "ignores reads", "ignores writes"} {
			p := opaque(withFlaw(flaw))
			r := lab.Run(s, p, 1)
			require.Equal(t, lab.Live, r.Failure.Judge, "%s: %v %v", flaw, r.TooSlow, r.Evidence().Notes)
			assert.Equal(t, r.Failure, r.Freeze().Run(s, p).Failure, "the replay of %s", flaw)
		}
		for _, p := range append(lab.Protocols(), opaque(withFlaw("none"))) {
			assert.Empty(t, lab.Run(s, p, 1).Violation, p.Name)
		}
	})
}

// The first election takes longer than the scenario's duration, so operations complete only when
// the run is extended to check recovery.
func TestLateElectionDoesNotHideLostWrite(t *testing.T) {
	testflags.OnlySlow(t)
	for _, settings := range []string{"latency=400ms", "election-timeout=5s faults=crash,start=1s,target=S2"} {
		for _, safetyOnly := range []bool{false, true} {
			s, err := lab.Scenario{Duration: 4 * second, Clients: []lab.Load{{Rate: 20}}, SafetyOnly: safetyOnly}.With(strings.Fields(settings)...)
			require.NoError(t, err)
			assert.NotEmpty(t, lab.Run(s, withFlaw("loses writes"), 1).Violation, settings)
			assert.Positive(t, lab.Run(s, withFlaw("stays behind"), 1).Evidence().Called, settings)
			assert.Contains(t, fmt.Sprint(lab.Run(s, lab.Raft, 1).Evidence().Notes), "only during the recovery check", settings)
		}
	}
}

func TestRunWithoutOperationsHasNoVerdict(t *testing.T) {
	s, err := lab.Scenario{Duration: second, Clients: []lab.Load{{Rate: 20}}}.With("faults=crash,start=1ms,target=C1")
	require.NoError(t, err)
	assert.False(t, evidence.Judge(lab.Run(s, lab.Raft, 1).Evidence(), evidence.Options{}).Passes())
}

func TestCrashedConsumerDoesNotViolateDeadline(t *testing.T) {
	testflags.OnlySlow(t)
	s, err := bases(t)["queue"].With("faults=crash,start=1s,target=C2")
	require.NoError(t, err)
	s.Due = 5 * second
	assert.Equal(t, linearizability.VerdictUnknown, lab.Run(s, lab.Raft, 1).Verdict)
}

// If no protocol could make progress, the result must explain this instead of reporting a violation.
func TestExtremeLossIsReportedAsTooSlow(t *testing.T) {
	s, err := bases(t)["key-value"].With("loss=0.99")
	require.NoError(t, err)
	r := lab.Run(s, lab.Raft, 1)
	assert.Empty(t, r.Violation)
	assert.Contains(t, r.TooSlow, "may be impossible for any protocol")
	assert.Zero(t, r.Evidence().Resumed)
}

func TestRejectedMembershipChangeIsReported(t *testing.T) {
	change := sim.Membership{Instant: sim.At(second), Members: "S1+S4+S5"}
	for _, oneByOne := range []bool{false, true} {
		s := bases(t)["key-value"].WithFaults(sim.Schedule{change})
		s.Settings.OneByOne = oneByOne // Raft then rejects a change of multiple servers
		judged := evidence.Judge(lab.Run(s, lab.Raft, 1).Evidence(), evidence.Options{}).String()
		assert.Equal(t, oneByOne, strings.Contains(judged, "never took effect"), judged)
	}
}

func TestSwarmReportsUnsupportedMembershipChanges(t *testing.T) {
	swarm, err := lab.ByName("swarm")
	require.NoError(t, err)
	swarm, err = swarm.With("changes=1s", "duration=1s")
	require.NoError(t, err)
	assert.Contains(t, fmt.Sprint(lab.Run(swarm, withFlaw("none"), 1).Evidence().Ignored), "Set Guarantees.ChangesMembers")

	_, err = lab.Scenario{}.With("changes=often")
	assert.ErrorContains(t, err, "often")
}

// An explicit duration of zero must not be mistaken for an unset value and replaced by the default.
func TestZeroDurationSettingsAreKept(t *testing.T) {
	swarm, err := lab.ByName("swarm")
	require.NoError(t, err)
	scenarios := bases(t)
	scenarios["swarm"] = swarm
	for name, s := range scenarios {
		s, err := s.With("latency=0s", "sync=0s", "cpu=0s")
		require.NoError(t, err, name)
		world := lab.Run(s, lab.Raft, 1).Scenario.World
		assert.Equal(t, sim.Constant(0), world.Network.Latency, name)
		assert.Equal(t, sim.Constant(0), world.Disk.Sync, name)
	}
}

// A queue drains soon after the last fault even if one server never catches up. That server is
// detected only if the run is extended to check recovery.
func TestRecoveryIsCheckedAfterQueueDrains(t *testing.T) {
	testflags.OnlySlow(t)
	s := bases(t)["queue"]
	r := lab.Run(s, withFlaw("stays behind"), 1)
	require.Contains(t, r.Violation, "Left Behind")
	short := r.Freeze()
	short.Duration = s.Duration
	assert.Empty(t, short.Run(s, withFlaw("stays behind")).Violation)
}

// The run continues after the replicas diverge, but the report omits the later events because they
// do not explain the failure.
func TestReportEndsWhereReplicasDiverge(t *testing.T) {
	r := lab.Run(lab.Scenario{}, withFlaw("diverges"), 1)
	require.Equal(t, lab.ReplicasAgree, r.Failure.Invariant)
	assert.Regexp(t, `\n +[0-2]\.\d+s .*\n$`, r.Details())
}
