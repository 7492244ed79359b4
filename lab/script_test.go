package lab_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// TestScript runs the same script on every protocol.
func TestScript(t *testing.T) {
	for _, p := range lab.Protocols() {
		t.Run(p.Name, func(t *testing.T) {
			s := lab.NewScript(t, p, 3)
			s.Put("x", "1")
			first := s.Leader()
			s.CrashLeader()
			assert.Equal(t, "1", s.Get("x"))
			assert.NotEqual(t, first, s.Leader())
			s.Put("x", "2")
			s.Heal()
			s.Crash("S1+S2")
			assert.False(t, s.TryPut("x", "3"), "a write must fail with only one of three servers running")
			s.Heal()
			s.Wait(time.Second)
			assert.Contains(t, []string{"2", "3"}, s.Get("x"))
			assert.Empty(t, s.Get("y"))
		})
	}
}

// Once a membership change is reported as complete, the new members must be able to serve clients
// without the removed servers, even after they all restart at the same time.
func TestNewMembersServeWithoutRemovedServers(t *testing.T) {
	for _, p := range []lab.Protocol{lab.Raft, lab.Paxos} {
		for _, members := range [][]node.ID{{4, 5, 6}, {2, 3, 4}, {3, 4, 5}, {2, 3}, {3}} {
			t.Run(fmt.Sprint(p.Name, members), func(t *testing.T) {
				s := lab.Scenario{Protocols: []lab.Protocol{p}, Servers: 3, Spares: 3}.Script(t)
				s.Put("x", "1")
				s.ChangeMembership(members...)
				s.Crash(sim.All)
				s.Restart(sim.Machines(members...))
				s.WaitForLeader()
				assert.Equal(t, "1", s.Client(members...).Get("x"))
			})
		}
	}
}

// errorRecorder is a fake lab.T that records errors and cleanup functions instead of acting on them.
type errorRecorder struct {
	complaints []string
	ends       []func()
}

func (t *errorRecorder) Helper() {}
func (t *errorRecorder) Errorf(format string, arguments ...any) {
	t.complaints = append(t.complaints, fmt.Sprintf(format, arguments...))
}
func (t *errorRecorder) Fatalf(format string, arguments ...any) { t.Errorf(format, arguments...) }
func (t *errorRecorder) Cleanup(end func())                     { t.ends = append(t.ends, end) }

func (t *errorRecorder) end() string {
	for _, end := range t.ends {
		end()
	}
	return strings.Join(t.complaints, "\n")
}

// A fault with an invalid target or parameter is reported as an error, and the script can continue.
func TestScriptRejectsInvalidFaults(t *testing.T) {
	heard := &errorRecorder{}
	s := lab.NewScript(heard, lab.Raft, 3)
	s.Crash("S4")
	s.Cut("nobody")
	s.Begin(sim.Disturbance{Target: sim.All, Loss: 2})
	assert.Len(t, heard.complaints, 3)
	assert.Contains(t, heard.complaints[0], "there is no S4")
	s.Heal()
	s.Put("x", "1")
	assert.Len(t, heard.complaints, 3)
}

// The naive primary-backup protocol loses acknowledged writes, which the script's final check must
// report.
func TestScriptChecksLinearizability(t *testing.T) {
	heard := &errorRecorder{}
	s := lab.NewScript(heard, primaryBackup, 3)
	s.Put("x", "1")
	s.Crash("S1")
	s.Wait(time.Second)
	s.Put("x", "2")
	s.Wait(time.Second)
	s.Heal()
	s.Wait(time.Second)
	assert.Empty(t, s.Get("x"), "S1 must have lost its data when it restarted")
	assert.Contains(t, heard.end(), "Linearizability: ")
}

// Each misuse of a script must fail the test with an explanation.
func TestScriptReportsMisuse(t *testing.T) {
	heard := &errorRecorder{}
	s := lab.NewScript(heard, lab.Raft, 3)
	s.Client(7)
	c := s.Client()
	c.Repeat()
	c.Start(rsm.Put("x", "1"))
	c.Start(rsm.Put("x", "2"))
	s.Restart("S9")
	s.Crash(sim.All)
	s.WaitForLeader()
	for i, want := range []string{"server 7 does not exist", "no completed request to repeat", "C2 already has a pending request", "there is no S9", "no server became leader"} {
		assert.Contains(t, heard.complaints[i], want)
	}
	assert.Len(t, heard.complaints, 5)
}

// While a client is down, its requests end without a response instead of blocking the script.
func TestScriptRequestFailsWhileClientIsDown(t *testing.T) {
	s := lab.NewScript(t, lab.Raft, 3)
	c := s.Client()
	c.Put("x", "1")
	s.Crash("C1")
	assert.False(t, c.TryPut("x", "2"))
	s.Restart("C1")
	c.Put("x", "3")
	assert.Equal(t, "3", s.Get("x"))
}

// To script your own implementation, you only need to provide a function that creates its servers.
func ExampleScenario_Script() {
	t := &errorRecorder{} // in a real test, use the *testing.T
	s := lab.Scenario{
		Servers: 3,
		Server: func(env node.Env) node.Handler {
			return raft.New(env, raft.DefaultConfig([]node.ID{1, 2, 3}), rsm.NewKeyValue())
		},
	}.Script(t)
	old := s.WaitForLeader()
	s.Cut(sim.Leader)
	late := s.Client(old).Start(rsm.Put("x", "1")) // does not wait
	s.Client(s.WaitForLeader(old)).Put("x", "2")
	fmt.Println("the old leader has answered:", late.Answered())
	s.Reconnect(sim.Machine(old))
	fmt.Println("x is", s.Get("x"))
	fmt.Print(t.end())
	// Output:
	// the old leader has answered: false
	// x is 2
}

// A queue without consensus loses a confirmed message when it restarts, which the script's final
// check must report.
func TestQueueScriptDetectsLostMessage(t *testing.T) {
	heard := &errorRecorder{}
	s := lab.Scenario{Protocols: []lab.Protocol{lab.Alone}, Workload: lab.Messaging{HashEvery: 1}.Workload()}.Script(heard)
	_, err := lab.Ask(s, mq.DeclareQueue{Queue: "work"})
	require.NoError(t, err)
	_, err = lab.Ask(s, mq.Publish{Key: "work", Messages: [][]byte{[]byte("a")}})
	require.NoError(t, err)
	s.Crash("S1")
	s.Restart("S1")
	_, err = lab.Ask(s, mq.DeclareQueue{Queue: "work"})
	require.NoError(t, err)
	received, err := lab.Ask(s, mq.Receive{Queue: "work", Consumer: 1, Max: 10})
	require.NoError(t, err)
	assert.Empty(t, received.Deliveries)
	assert.Contains(t, heard.end(), "Lost Message: ")
}

// A request that arrives before the first election makes a Paxos server start an election, so the
// leader setting must delay a script's requests as well as the other servers' timers.
func TestScriptHonoursFirstLeader(t *testing.T) {
	for id := node.ID(1); id <= 3; id++ {
		scenario := lab.Scenario{Seeds: 2, Set: map[string]string{"leader": sim.Name(id)}}
		scenario.RunScript(t, func(t *testing.T, cluster *lab.Script) {
			cluster.Put("x", "1")
			assert.Equal(t, id, cluster.Leader())
		})
	}
}

// namedTest is a fake lab.T that also has a name and an artifact directory, as testing.T does.
type namedTest struct {
	errorRecorder
	dir string
}

func (n *namedTest) Name() string        { return "TestMine/deep" }
func (n *namedTest) ArtifactDir() string { return n.dir }

// A failure report must include the violated property, the timeline and a command that writes the
// artifacts.
func TestScriptFailureReport(t *testing.T) {
	heard := &namedTest{dir: t.TempDir()}
	s := lab.NewScript(heard, lab.Backup, 2)
	s.Put("x", "1")
	s.Cut("S1")
	s.Wait(time.Second)
	for range 4 { // these clients are spread across both servers
		s.TryPut("x", "2")
		s.TryGet("x")
	}
	s.Begin(sim.Disturbance{Target: "S1", Loss: 1})
	s.Heal()
	for range 4 {
		s.TryGet("x")
	}
	report := heard.end()
	for _, want := range []string{
		"Linearizability: ", "In the script", "is partitioned from S", `sends write("2") on x`,
		"quorumlab/lab -run '^TestMine$/^deep$' -artifacts",
	} {
		assert.Contains(t, report, want)
	}
}
