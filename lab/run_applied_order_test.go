package lab

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// jobList is a FIFO queue. Its state depends on the order of concurrent pushes, which makes a
// linearizability search slow.
type jobList struct{ waiting string }

func specifyJobList(waiting, command string) (next, response string) {
	switch verb, job, _ := strings.Cut(command, " "); verb {
	case "push":
		return waiting + job + " ", "ok"
	case "pop":
		first, rest, _ := strings.Cut(waiting, " ")
		return rest, first
	}
	return waiting, fmt.Sprint(strings.Count(waiting, " "))
}

func (l *jobList) Apply(command []byte) []byte {
	next, response := specifyJobList(l.waiting, string(command))
	l.waiting = next
	return []byte(response)
}

func (l *jobList) Read([]byte) []byte { return l.Apply([]byte("length")) }
func (l *jobList) Snapshot() []byte   { return []byte(l.waiting) }

func (l *jobList) Restore(snapshot []byte) error {
	l.waiting = string(snapshot)
	return nil
}

func jobListWorkload() Workload {
	next := func(r *rand.Rand, _ int) Invocation {
		command := []string{fmt.Sprint("push ", r.IntN(10000)), "pop", "length"}[r.IntN(3)]
		return Invocation{Command: []byte(command), ReadOnly: command == "length"}
	}
	return Workload{Machine: func() rsm.StateMachine { return new(jobList) }, Client: func() Operations { return next }}
}

// withoutSearch returns w with a model that panics if it is called more than maxCalls times,
// which indicates that the linearizability checker is searching.
func withoutSearch(w Workload, maxCalls int64) Workload {
	var calls atomic.Int64
	apply := func(waiting, command string) (string, string) {
		if calls.Add(1) > maxCalls {
			panic("the checker is searching")
		}
		return specifyJobList(waiting, command)
	}
	w.Model = linearizability.Own("job list", "", apply, func(command string) bool { return command == "length" })
	return w
}

// journalServer is an unreplicated server that applies each request before it is durable, so a crash
// can lose a write that has been applied. Its journal starts with a snapshot.
type journalServer struct {
	*rsm.Journal
	executor *rsm.Executor
	records  int
}

func (s *journalServer) Timeout(node.Timer) {}

func (s *journalServer) Start() {
	for i, record := range s.Load() {
		if i > 0 {
			s.executor.Apply(rsm.NewDecoder(record).Request())
		} else if err := s.executor.Restore(record); err != nil {
			s.Exit(err)
		}
	}
}

func (s *journalServer) Receive(from node.ID, m node.Message) {
	const snapshotInterval = 5
	entry, isNew := s.executor.Submit(from, m.(rsm.Request), 1)
	if !isNew {
		return
	}
	if s.records%snapshotInterval == 0 {
		s.Replace(s.executor.Snapshot())
	}
	s.records++
	s.Append(entry.AppendTo(nil))
	s.executor.Apply(entry)
}

func protocolOf(name string, boot func(node.Env, rsm.StateMachine) node.Handler) Protocol {
	return Protocol{Name: name, Server: func(_ []node.ID, machine func() rsm.StateMachine, _ Settings) node.Factory {
		return func(env node.Env) node.Handler { return boot(env, machine()) }
	}}
}

var journalProtocol = protocolOf("journal", func(env node.Env, m rsm.StateMachine) node.Handler {
	journal := rsm.NewJournal(env)
	return &journalServer{Journal: journal, executor: rsm.NewExecutor(journal, m)}
})

// requireNoSearch runs s with an outage that leaves many concurrent writes without a response,
// and requires that the history be accepted without a search.
func requireNoSearch(t *testing.T, s Scenario, p Protocol) {
	s.Workload, s.Duration, s.SafetyOnly = withoutSearch(jobListWorkload(), 50_000), 6*time.Second, true
	s.Schedule = append(s.Schedule, sim.Crash{Span: sim.Between(time.Second, 3500*time.Millisecond), Target: sim.All})
	r := Run(s, p, 1)
	require.Equal(t, linearizability.VerdictOK, r.Verdict, "%v %v", r.Err, r.Violation)
	require.Greater(t, r.outcomes().Unknown, 10)
}

func TestAppliedOrderAvoidsLinearizabilitySearch(t *testing.T) {
	wipe := sim.Wipe{Span: sim.Between(4500*time.Millisecond, 5*time.Second), Target: sim.Follower}
	for _, p := range []Protocol{Raft, Paxos} {
		for _, setting := range []string{"snapshot-every=0", "snapshot-every=20", "reads=log", "reads=lease", "leader=S2"} {
			s, err := Scenario{}.With(setting)
			require.NoError(t, err)
			t.Run(p.Name+"/"+setting, func(t *testing.T) { requireNoSearch(t, s, p) })
			if strings.HasPrefix(setting, "snapshot") {
				s.Schedule = sim.Schedule{wipe}
				s.outsideOnly = true // a wiped server forgets its votes, which violates an invariant
				t.Run(p.Name+"/"+setting+",wipe", func(t *testing.T) { requireNoSearch(t, s, p) })
			}
		}
	}
	withRules := Raft
	withRules.Invariants = RaftRules
	t.Run("RaftRules", func(t *testing.T) { requireNoSearch(t, Scenario{}, withRules) })
}

func TestAppliedOrderOmitsLostWrites(t *testing.T) {
	s := Scenario{Servers: 1, Clients: []Load{{Rate: 200}}, Duration: 3 * time.Second, SafetyOnly: true}
	s.Timeout = 100 * time.Millisecond // shorter than each crash, so that no client retries a lost write
	s.World.Network.Latency, s.World.Disk.Sync = sim.Constant(time.Millisecond), sim.Constant(10*time.Millisecond)
	for at := 200 * time.Millisecond; at < s.Duration; at += 400 * time.Millisecond {
		s.Schedule = append(s.Schedule, sim.Crash{Span: sim.Between(at, at+200*time.Millisecond), Target: sim.All})
	}
	for seed := range uint64(3) {
		s.Workload = withoutSearch(jobListWorkload(), 100_000)
		r := Run(s, journalProtocol, seed)
		require.Equal(t, linearizability.VerdictOK, r.Verdict, "%v %v", r.Err, r.Violation)
	}
}

func TestAppliedOrderDoesNotHideViolations(t *testing.T) {
	for _, setting := range []string{"reads=local", "deduplication=off"} {
		s := Scenario{Workload: jobListWorkload(), Clients: []Load{{Sessions: 2, Think: time.Millisecond}}, Duration: time.Second, Roam: true}
		s.World = localNetwork()
		s.World.Network.Duplication = 0.05
		s, err := s.With(setting)
		require.NoError(t, err)
		r := Run(s, Raft, 1)
		assert.True(t, r.historyCheck.hadOrder, setting)
		assert.Equal(t, linearizable, r.Failure.Invariant, setting)
	}
}

func TestRecordingAppliedOrderDoesNotAffectServers(t *testing.T) {
	measure := func(model linearizability.Model) (run *simulation, env reflect.Type) {
		s := Scenario{Workload: jobListWorkload(), Servers: 1, Duration: time.Second}
		s.Workload.Model = model
		p := protocolOf("inspecting", func(e node.Env, m rsm.StateMachine) node.Handler {
			env = reflect.TypeOf(e)
			require.IsType(t, new(jobList), m)
			return journalProtocol.Server(nil, func() rsm.StateMachine { return m }, Settings{})(e)
		})
		planned, err := resolve(s, p, 1)
		require.NoError(t, err)
		run = planned.withoutChecks().setUp()
		require.NoError(t, run.run())
		return run, env
	}
	recorded, recordedEnv := measure(linearizability.Text())
	plain, plainEnv := measure(linearizability.Register())
	require.NotEmpty(t, recorded.recorder.order.Calls())
	require.Empty(t, plain.recorder.order.Calls())
	require.Equal(t, plainEnv, recordedEnv)
	require.Equal(t, plain.world.Fingerprint(), recorded.world.Fingerprint())
}

func TestJobListPassesSwarm(t *testing.T) {
	Test(t, Scenario{Workload: withoutSearch(jobListWorkload(), 1_000_000), Seeds: testflags.Amount(3, 20)})
}

func TestOutageProbesNeedNoLinearizabilitySearch(t *testing.T) {
	down := sim.Between(time.Second, 2*time.Second)
	Test(t, Scenario{
		Workload: withoutSearch(jobListWorkload(), 200_000), Seeds: 1, Duration: 4 * time.Second,
		Schedule: sim.Schedule{sim.Crash{Span: down, Target: "S1+S2"}}, Expect: []Expectation{NoAnswersFrom(down, sim.All)},
	})
}

// lateWriter is a server that redirects clients to S1, except that S2 wrongly starts accepting
// writes after 2.5 seconds.
type lateWriter struct {
	env           node.Env
	executor      *rsm.Executor
	acceptsWrites bool
}

func (s *lateWriter) Start()                  { s.env.SetTimer(0, 2500*time.Millisecond) }
func (s *lateWriter) Timeout(node.Timer)      { s.acceptsWrites = s.env.ID() == 2 }
func (s *lateWriter) Synced(node.Sync, error) {}

func (s *lateWriter) Receive(from node.ID, m node.Message) {
	r := m.(rsm.Request)
	isLateWrite := s.acceptsWrites && !r.ReadOnly
	if s.env.ID() != 1 && !isLateWrite {
		s.executor.Redirect(from, r, 1)
		return
	}
	if s.executor.Admit(from, r) {
		s.executor.Apply(r)
	}
}

func TestNoAnswersFromDetectsLateWrites(t *testing.T) {
	p := protocolOf("late", func(env node.Env, m rsm.StateMachine) node.Handler {
		return &lateWriter{env: env, executor: rsm.NewExecutor(env, m)}
	})
	s := Scenario{Workload: jobListWorkload(), Protocols: []Protocol{p}, Seeds: 1, Schedule: sim.Schedule{}, Duration: 4 * time.Second}
	s.Expect = []Expectation{NoAnswersFrom(sim.Between(time.Second, 2*time.Second), "S2")}
	t.Run("before", func(t *testing.T) { Test(t, s) })

	s.Expect = []Expectation{NoAnswersFrom(sim.Between(time.Second, 4*time.Second), "S2")}
	s.WantViolation = "NoAnswersFrom"
	t.Run("during", func(t *testing.T) { Test(t, s) })
}
