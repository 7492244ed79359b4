package lab

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// seating is a state machine for booking three seats. It is correct unless bug is one of the keys
// of seatingBugs.
type seating struct {
	Taken  map[string]bool
	Booked int64
	bug    string
	buffer []byte
}

// seatingBugs maps each bug to a prefix of the problem that checkMachine must report for it.
var seatingBugs = map[string]string{
	"clock":            "Apply is not deterministic",
	"map order":        "Apply is not deterministic",
	"modifies command": "Apply changes a command",
	"reuses response":  "Apply changes an earlier response",
	"panics":           `Apply("free b") panics: planted`,
	"counts reads":     `Apply("count") modifies the state`,
	"read writes":      `Read("count") modifies the state`,
	"read differs":     `Read("count") returns ""`,
	"read reuses":      "Read returns a response that later changes",
	"snapshot clears":  "Snapshot modifies the state",
	"snapshot varies":  "Snapshot encodes one state in different ways",
	"snapshot panics":  "Snapshot panics: planted",
	"omits field":      "Snapshot and Restore do not reproduce the state",
	"nil map":          "Snapshot and Restore do not reproduce the state. After a restore",
	"restores nothing": "Snapshot and Restore do not reproduce the state",
	"restore fails":    "Restore rejects",
	"merges":           "Restore keeps part of the old state",
}

// seatingClock stands in for a wall clock that advances between any two calls.
var seatingClock atomic.Int64

func (s *seating) Apply(command []byte) []byte {
	verb, seat, _ := strings.Cut(string(command), " ")
	response := fmt.Sprint(s.Taken[seat])
	switch verb {
	case "book":
		s.Taken[seat] = true
		s.Booked++
	case "free":
		delete(s.Taken, seat)
	default:
		response = s.count()
	}
	switch {
	case s.bug == "clock" && verb == "book":
		s.Booked = seatingClock.Add(1)
	case s.bug == "map order" && verb == "book":
		for response = range s.Taken {
		}
	case s.bug == "counts reads" && verb == "count":
		s.Booked++
	case s.bug == "panics" && string(command) == "free b":
		panic("planted")
	case s.bug == "modifies command":
		copy(command, bytes.ToUpper(command))
	case s.bug == "reuses response":
		s.buffer = append(s.buffer[:0], response...)
		return s.buffer
	}
	return []byte(response)
}

func (s *seating) count() string { return fmt.Sprint(len(s.Taken), " of ", s.Booked) }

func (s *seating) Read([]byte) []byte {
	switch s.bug {
	case "read writes":
		s.Booked++
	case "read differs":
		return nil
	case "read reuses":
		s.buffer = append(s.buffer[:0], s.count()...)
		return s.buffer
	}
	return []byte(s.count())
}

func (s *seating) Snapshot() []byte {
	saved := seating{Taken: s.Taken, Booked: s.Booked}
	switch {
	case s.bug == "omits field":
		saved.Booked = 0
	case s.bug == "nil map" && len(s.Taken) == 0:
		saved.Taken = nil
	case s.bug == "snapshot clears":
		s.Booked = 0
	case s.bug == "snapshot panics":
		panic("planted")
	}
	b, _ := json.Marshal(saved)
	if s.bug == "snapshot varies" {
		b = append(b, strings.Repeat(" ", int(seatingClock.Add(1)%7))...)
	}
	return b
}

func (s *seating) Restore(b []byte) error {
	switch s.bug {
	case "restores nothing":
		return nil
	case "restore fails":
		return errors.New("planted")
	case "merges":
	default:
		clear(s.Taken)
	}
	return json.Unmarshal(b, s)
}

func newSeating(bug string) *seating { return &seating{Taken: make(map[string]bool), bug: bug} }

// seatingWorkload returns a workload for the seating state machine. If the workload has no model,
// its operations have keys. The default model must ignore them, because "count" reads all seats.
func seatingWorkload(bug string, withModel bool) Workload {
	next := func(r *rand.Rand, _ int) Invocation {
		seat := string(rune('a' + r.IntN(3)))
		command := []string{"book " + seat, "free " + seat, "count"}[r.IntN(3)]
		if withModel {
			seat = ""
		}
		return Invocation{Key: seat, Command: []byte(command), ReadOnly: command == "count"}
	}
	w := Workload{Machine: func() rsm.StateMachine { return newSeating(bug) }, Client: func() Operations { return next }}
	if withModel {
		w.Model = modelOf(seatingWorkload("", false), map[string]bool{"count": true})
	}
	return w
}

func seatingScenario(bug string, withModel bool) Scenario {
	return Scenario{
		Workload: seatingWorkload(bug, withModel), Protocols: []Protocol{Raft}, Seeds: 1,
		Schedule: sim.Schedule{}, Duration: 500 * time.Millisecond, SafetyOnly: true,
	}
}

func TestStateMachineCheckIdentifiesFaultyMethod(t *testing.T) {
	testflags.OnlySlow(t)
	require.Nil(t, checkMachine(seatingWorkload("", false), nil))
	unusable := []string{"snapshot varies", "snapshot panics", "restores nothing", "restore fails"}
	for bug, want := range seatingBugs {
		found := checkMachine(seatingWorkload(bug, false), nil)
		require.NotNil(t, found, bug)
		assert.True(t, strings.HasPrefix(found.Problem, want), "%s: %s", bug, found)
		assert.Equal(t, slices.Contains(unusable, bug), found.UnusableSnapshots, bug)
	}
}

// The built-in state machines exercise two special cases: their commands are binary, and their
// clients remember earlier responses.
func TestBuiltInMachinesWorkAsCustomMachines(t *testing.T) {
	testflags.OnlySlow(t)
	for _, w := range []Workload{KeyValueWorkload(3, true), CounterWorkload(), TransactionWorkload(3)} {
		s := seatingScenario("", false)
		s.Workload = Workload{Machine: w.Machine, Client: w.Client}
		t.Run(w.Name, func(t *testing.T) { Test(t, s) })
	}
}

func TestDefaultModel(t *testing.T) {
	s := seatingScenario("", false)
	r := Run(s, Paxos, 1)
	require.Equal(t, linearizability.VerdictOK, r.Verdict, "%v %v", r.Err, r.Violation)
	assert.Contains(t, fmt.Sprint(r.Evidence().Notes), ownSpecification)
	assert.ErrorContains(t, explainNoVerdict(r), "set Workload.Model")
	assert.NotContains(t, fmt.Sprint(Run(seatingScenario("", true), Paxos, 1).Evidence().Notes), ownSpecification)

	measured, err := Measure(s, Paxos, 1, func(*sim.World) {})
	require.NoError(t, err)
	assert.NotEmpty(t, measured.Operations[0].Key)

	s.Roam = true
	s.Settings.Reads = ReadLocal
	r = Run(s, Raft, 1)
	require.Equal(t, linearizable, r.Failure.Invariant)
	assert.Regexp(t, `(book|free) . \(term 1\)`, r.Account())

	assert.ErrorContains(t, Run(seatingScenario("restore fails", false), Raft, 1).Err, "Restore rejected")
}

// lastCommand is a state machine that responds to each command with the previous write. An empty
// command is a read.
type lastCommand struct{ text string }

func (l *lastCommand) Apply(command []byte) []byte {
	previous := l.text
	l.text = cmp.Or(string(command), previous)
	return []byte(previous)
}

func (l *lastCommand) Read([]byte) []byte { return []byte(l.text) }
func (l *lastCommand) Snapshot() []byte   { return []byte(l.text) }

func (l *lastCommand) Restore(snapshot []byte) error {
	l.text = string(snapshot)
	return nil
}

// A model receives the raw bytes of a command or response, unless the workload supplies its own
// Input or Output, in which case the model receives that string.
func TestModelSeesCommandsUnchanged(t *testing.T) {
	for combination := range 8 {
		hasInput, hasOutput, withModel := combination&1 != 0, combination&2 != 0, combination&4 != 0
		commands := []string{"", "plain", "binary(10)", "\x10"}
		if !hasInput && !hasOutput {
			commands = append(commands, "\xff") // user-supplied strings must be valid UTF-8
		}
		next := func(r *rand.Rand, _ int) Invocation {
			command := commands[r.IntN(len(commands))]
			i := Invocation{Command: []byte(command), ReadOnly: command == ""}
			if hasInput {
				i.Input = linearizability.Command{Text: command}
			}
			if hasOutput {
				i.Output = func(response []byte) (any, error) { return string(response), nil }
			}
			return i
		}
		s := seatingScenario("", false)
		s.Workload = Workload{Machine: func() rsm.StateMachine { return new(lastCommand) }, Client: func() Operations { return next }}
		if withModel {
			s.Workload.Model = linearizability.Own("last command", "", func(state, command string) (string, string) {
				return cmp.Or(command, state), state
			}, nil)
		}
		t.Run(fmt.Sprintf("input=%t,output=%t,model=%t", hasInput, hasOutput, withModel), func(t *testing.T) {
			r := Run(s, Raft, 1)
			require.Equal(t, linearizability.VerdictOK, r.Verdict, "%v %v", r.Err, r.Violation)
			Test(t, s)
			Explore(t, Scenario{Workload: s.Workload, Protocols: s.Protocols, Seeds: 1})
		})
	}
}

type stampedSeating struct{ *seating }

func (stampedSeating) Stamp(command []byte, _ uint64, _ time.Duration) []byte { return command }

func TestTimestampingStateMachineRequiresModel(t *testing.T) {
	s := seatingScenario("", false)
	s.Workload.Machine = func() rsm.StateMachine { return stampedSeating{newSeating("")} }
	r := Run(s, Raft, 1)
	assert.ErrorContains(t, r.Err, "set the Model field")
	assert.Equal(t, linearizability.VerdictUnknown, r.Verdict)
}

func TestOnlyDefaultClientsInTestsAreClosedLoop(t *testing.T) {
	with := func(s Scenario, setting string) Scenario {
		s, err := s.With(setting)
		require.NoError(t, err)
		return s
	}
	for _, withModel := range []bool{false, true} {
		plain := seatingScenario("", withModel)
		chosen, assigned, equal := plain, with(plain, "think=5ms"), plain.WithDefaults()
		chosen.Clients, assigned.Clients, equal.Clients = mixedClients(), mixedClients(), mixedClients()
		inTest := plain
		inTest.purpose = forTest
		copied := Run(inTest, Raft, 1).Scenario
		copied.Clients, copied.purpose = slices.Clone(copied.Clients), forTest
		_, rate := totalLoad(copied.draft(1).Clients)
		assert.Zero(t, rate, "a copy of a test's default clients must remain closed-loop")
		for name, c := range map[string]struct {
			scenario   Scenario
			rateInTest float64
		}{
			"default": {plain, 0}, "shown": {plain.WithDefaults(), 0}, "think": {with(plain, "think=5ms"), 0},
			"chosen": {chosen, 50}, "assigned": {assigned, 50}, "rate": {with(plain, "rate=50"), 50},
			"equal": {equal, 50}, "equal, then edited": {with(equal, "servers=5"), 50},
			"edited twice": {with(with(plain, "servers=5"), "latency=2ms").WithDefaults(), 0},
			"replay":       {Run(plain, Raft, 1).Freeze().scenarioFrom(plain), 50}, "built in": {Scenario{}, 50},
		} {
			for purpose, want := range map[purpose]float64{forTest: c.rateInTest, forRun: 50, forStudy: 50} {
				c.scenario.purpose = purpose
				_, rate := totalLoad(c.scenario.draft(1).Clients)
				assert.Equal(t, want, rate, "%s, purpose %d", name, purpose)
			}
		}
	}
}

func TestWriteOnlyWorkloadProbesEachServerOnce(t *testing.T) {
	s := seatingScenario("", false)
	s.Workload.Client = func() Operations {
		return func(_ *rand.Rand, n int) Invocation { return Invocation{Command: fmt.Append(nil, "free ", n)} }
	}
	s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(300*time.Millisecond, time.Second), Target: sim.All}}
	s.purpose = forTest
	planned, err := resolve(s, Raft, 1)
	require.NoError(t, err)
	probing := planned.withProbes().setUp()
	require.NoError(t, probing.run())
	r := probing.result()
	probes := slices.DeleteFunc(slices.Clone(r.Operations), func(o Operation) bool { return o.Number < firstReadProbe })
	require.Len(t, probes, planned.Servers)

	saved, err := ReadReplay(strings.NewReader(oneLine(r.Freeze())))
	require.NoError(t, err)
	require.Equal(t, r.Fingerprint, saved.Run(s, Raft).Fingerprint)
}

func TestProbesResumeAfterOutage(t *testing.T) {
	for outages, wantsNote := range map[int]bool{1: false, 2: true} {
		s := seatingScenario("", false)
		s.Workload.Client = func() Operations {
			return func(*rand.Rand, int) Invocation { return Invocation{Command: []byte("free a")} }
		}
		s.Clients = []Load{{Sessions: 1, Think: 100 * time.Millisecond}}
		s.Timeout, s.Duration, s.purpose = 500*time.Millisecond, 9*time.Second, forTest
		for i := range time.Duration(outages) {
			s.Schedule = append(s.Schedule, sim.Crash{Span: sim.Between((3*i+1)*time.Second, (3*i+3)*time.Second), Target: sim.All})
		}
		s.Schedule = append(s.Schedule, sim.Partition{Span: sim.Between(8*time.Second, 9*time.Second), Side: sim.Follower})
		r := Run(s, Raft, 1)
		require.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
		assert.Equal(t, wantsNote, r.Evidence().Notes[skippedProbes] > 0, outages)

		probing := r.plan.withProbes().setUp()
		require.NoError(t, probing.run())
		isLateProbe := func(o Operation) bool { return o.Number >= firstReadProbe && o.Called >= 8*time.Second }
		assert.Equal(t, !wantsNote, slices.ContainsFunc(probing.result().Operations, isLateProbe), outages)
	}
}

func TestInconclusiveCheckOfProbeRequestsIsReported(t *testing.T) {
	s := seatingScenario("", true)
	s.SafetyOnly = false // the note must survive the longer run that checks recovery
	s.Clients = []Load{{Sessions: 1, Think: 50 * time.Millisecond}}
	s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(300*time.Millisecond, 400*time.Millisecond), Target: sim.Follower}}
	s.purpose = forTest
	r := Run(s, Raft, 1)
	require.NotNil(t, r.recovery)
	require.NotContains(t, r.Evidence().Notes, uncheckedProbes)
	r.plan.searchTimeout = time.Nanosecond
	r.plan.Workload.Model = linearizability.Own("endless", 0, func(int, string) (int, string) {
		<-t.Context().Done()
		return 0, ""
	}, nil)
	require.Contains(t, simulateProbes(r).Evidence().Notes, uncheckedProbes)
}

// divergeAfterSnapshot makes S3 restore a snapshot in which a seat is free, although that seat is
// booked in its current state.
func divergeAfterSnapshot(cluster *Script, filler string) {
	cluster.Do([]byte("book a"))
	cluster.Wait(time.Second)
	cluster.Cut("S3")
	cluster.Do([]byte("free a"))
	for range 45 {
		cluster.Do([]byte(filler))
	}
	cluster.Heal()
	cluster.Wait(time.Second)
	cluster.Do([]byte("book a"))
	cluster.Wait(time.Second)
}

func TestCustomMachineReplicasMustAgree(t *testing.T) {
	for bug, want := range map[string]string{"": "", "merges": ReplicasAgree} {
		s := Scenario{Workload: seatingWorkload(bug, false), Set: map[string]string{"leader": "S1", "snapshot-every": "20"}, WantViolation: want}
		for _, filler := range []string{"book b", "free b"} { // with "free b", successive snapshots are identical
			t.Run(bug+" "+filler, func(t *testing.T) {
				s.RunScript(t, func(_ *testing.T, cluster *Script) { divergeAfterSnapshot(cluster, filler) })
			})
		}
	}
}

func TestSameCommandWorksAsWriteAndRead(t *testing.T) {
	Scenario{Workload: seatingWorkload("", false)}.RunScript(t, func(t *testing.T, cluster *Script) {
		cluster.Do([]byte("count"))
		cluster.Read([]byte("count"))
		cluster.Do([]byte("book a"))
		cluster.Crash("S3")
		cluster.Restart("S3")
		cluster.WaitForSameState()
	})
}

func TestModifiedProtocolReceivesUnwrappedMachine(t *testing.T) {
	p := Raft
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings Settings) node.Factory {
		assert.IsType(t, new(seating), machine())
		return Raft.Server(servers, machine, settings)
	}
	s := seatingScenario("", true)
	require.Equal(t, linearizability.VerdictOK, Run(s, p, 1).Verdict)
	s.Invariants = Raft.Invariants
	r := Run(s, Raft, 1)
	require.False(t, r.plan.followsReplicas(r.Protocol))
}

func TestPassingTestWithModelSkipsMachineCheck(t *testing.T) {
	s := seatingScenario("snapshot varies", true) // each snapshot advances the clock
	before := seatingClock.Load()
	t.Run("passes", func(t *testing.T) { Test(t, s) })
	s.Roam, s.Settings.Reads, s.WantViolation = true, ReadLocal, linearizable
	t.Run("expected", func(t *testing.T) { Test(t, s) })
	require.Equal(t, before, seatingClock.Load())
}

func TestStateMachineBugIsReportedFirst(t *testing.T) {
	testflags.OnlySlow(t)
	entryPoints := map[string]func(t *testing.T, s Scenario){
		"schedule": Test,
		"swarm": func(t *testing.T, s Scenario) {
			Test(t, Scenario{Workload: s.Workload, Protocols: s.Protocols, Seeds: 1})
		},
		"explore": func(t *testing.T, s Scenario) {
			Explore(t, Scenario{Workload: s.Workload, Protocols: s.Protocols, Seeds: 1})
		},
		"vary": func(t *testing.T, s Scenario) {
			Test(t, Scenario{Protocols: s.Protocols, Seeds: 1, Vary: func(uint64) Scenario { return s }})
		},
		"script": func(t *testing.T, s Scenario) {
			s.Workload.Client = nil
			cluster := s.Script(t)
			cluster.Do([]byte("book a"))
			cluster.Read([]byte("count"))
		},
	}
	for name, run := range entryPoints {
		for _, bug := range []string{"modifies command", "clock"} {
			for _, withModel := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s-%s-%v", name, bug, withModel), func(t *testing.T) {
					if subprocess.IsChild() {
						run(t, seatingScenario(bug, withModel))
						return
					}
					out := runChild(t, "-shrink=false")
					require.Contains(t, out, "--- FAIL")
					require.Equal(t, 1, strings.Count(out, seatingBugs[bug]), out)
					_, first, _ := strings.Cut(out, ".go:")
					require.Regexp(t, `^\d+: lab.seating breaks the contract`, first)
				})
			}
		}
	}
}

func TestOutputForBuggyStateMachines(t *testing.T) {
	testflags.OnlySlow(t)
	wanting := func(s Scenario, check string) Scenario {
		s.WantViolation = check
		return s
	}
	stale := seatingScenario("restore fails", true)
	stale.Roam, stale.Settings.Reads = true, ReadLocal
	varied := Scenario{Seeds: 1, Vary: func(uint64) Scenario { return seatingScenario("merges", false) }}
	for name, c := range map[string]struct {
		scenario Scenario
		want     string
	}{
		"unreached":    {seatingScenario("merges", false), `Restore keeps.*--- FAIL`},
		"varied":       {varied, `Restore keeps.*--- FAIL`},
		"stub":         {stale, `note: A run that takes snapshots.*Linearizability: .*--- FAIL`},
		"wrong-model":  {wanting(seatingScenario("omits field", false), linearizable), `do not reproduce.*--- FAIL`},
		"demonstrated": {wanting(seatingScenario("modifies command", false), ReplicasAgree), `note: lab.seating breaks.*\nPASS`},
	} {
		t.Run(name, func(t *testing.T) {
			if subprocess.IsChild() {
				Test(t, c.scenario)
				return
			}
			require.Regexp(t, "(?s)"+c.want, runChild(t, "-shrink=false"))
		})
	}
}

// seatingReference compares the responses with those of a correct machine.
type seatingReference struct{ *seating }

func (r seatingReference) Apply(command, response []byte) error {
	if want := r.seating.Apply(command); !bytes.Equal(response, want) {
		return fmt.Errorf("got %q, want %q", response, want)
	}
	return nil
}

func (r seatingReference) Read(command, response []byte) error { return r.Apply(command, response) }
func (seatingReference) Describe(command []byte) string        { return string(command) }

func TestMachineWithReferenceIsNotItsOwnSpecification(t *testing.T) {
	s := seatingScenario("", false)
	s.Workload.Reference = func() workload.Reference { return seatingReference{newSeating("")} }
	for name, c := range map[string]struct {
		scenario  Scenario
		wantsNote bool
	}{
		"reference":          {s, false},
		"without invariants": {s.OutsideOnly(), true},
		"another invariant":  {s.Only("Election Safety"), true},
	} {
		r := Run(c.scenario, Raft, 1)
		require.Equal(t, linearizability.VerdictOK, r.Verdict, "%v %v", r.Err, r.Violation)
		assert.Equal(t, c.wantsNote, strings.Contains(fmt.Sprint(r.Evidence().Notes), ownSpecification), name)

		t.Run(name, func(t *testing.T) {
			r = c.scenario.RunScript(t, func(_ *testing.T, c *Script) { c.Do([]byte("book a")) })[0]
		})
		assert.Equal(t, c.wantsNote, strings.Contains(fmt.Sprint(r.Evidence().Notes), ownSpecification), name)
	}
}

func TestScriptReportsUnusedModel(t *testing.T) {
	for _, withModel := range []bool{false, true} {
		var notes string
		s := seatingScenario("", withModel)
		s.Bites = func(r *Result) error {
			notes = fmt.Sprint(r.Evidence().Notes)
			return nil
		}
		t.Run(fmt.Sprint(withModel), func(t *testing.T) { s.Script(t).Do([]byte("book a")) })
		assert.Contains(t, notes, ownSpecification)
		assert.Equal(t, withModel, strings.Contains(notes, unusedModel))
	}
}
