package lab

import (
	"fmt"
	"math"
	"slices"
	"time"

	"quorumlab/lab/internal/schedules"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/scenarios/mqjudge"
	"quorumlab/sim"
)

// T is what a [Script] needs of a test.
type T interface {
	Helper()
	Errorf(format string, arguments ...any)
	Fatalf(format string, arguments ...any)
	Cleanup(func())
}

// Script is a cluster that a test controls line by line: put a value, crash the leader, read the
// value, restart the server. Virtual time passes only in calls that wait: for an answer, for a
// leader, or for a given time.
//
//   - Requests: Put, Get, Do, Read and Start. Each uses a new client that tries every server for up
//     to two seconds. [Script.Client] returns a client that keeps its session, or that asks only
//     some servers.
//   - A message queue: Queue, Exchange and Log, see [NewQueueScript].
//   - Faults: Crash and Restart, Pause and Resume, Cut, Partition, CutOneWay and Reconnect, and Begin
//     for all other faults of package sim. Heal ends them all.
//   - Servers: Leader and WaitForLeader, State, Applied and WaitForSameState, TransferLeadership,
//     ChangeMembership.
//
// At the end of the test, a client reads what was written and not read, and the checkers examine the run.
// They report a failure as [Test] does. A fault that can't hit anything fails the test too, and so does a handler that does not
// return. With -artifacts, the run is written to files, see [Result.WriteArtifacts].
type Script struct {
	t        T
	plan     *plan // without what records the state machines
	sim      *simulation
	servers  []node.ID
	clients  []*ScriptClient
	changes  uint64 // of the membership
	replicas map[node.ID]*replica
	booting  node.ID
	requests map[int]*Request // by index in the history
	// transcript records what clients of a message queue saw. It is nil for other state machines.
	transcript *mqjudge.Transcript
	queues     []*ScriptQueue // see reviewQueues
	raw        bool           // the workload's model may not know some commands

	keepsTime, hasTimekeeper bool // see timekeeper

	faults     []scriptFault
	outages    []*outage   // faults that can end for some machines only
	ends       []func()    // end the other faults
	untargeted []sim.Fault // were not begun, because they have no machines

	endings []ending // the calls of Restart, Resume and Reconnect

	journal []func(*Script) // see act
	steps   []string        // what the script did
	notes   []string        // for the evidence
	unread  bool            // the final reads got no answer
	own     int             // the operations of the script itself, before those reads
	drained *drainer        // has emptied the queues at the end, or is nil
	sum     *scriptEvidence // of RunScript, or nil
	limits  limits
	hangs   bool // a handler did not return, so the simulation can't be used any more
}

// NewScript makes a cluster of servers that replicate a key-value store. All messages and syncs take a
// millisecond, so every run is the same. [Scenario.Script] has more options.
func NewScript(t T, p Protocol, servers int) *Script {
	t.Helper()
	if servers < 1 {
		t.Fatalf("servers: %d is not 1 or more", servers)
	}
	return Scenario{Protocols: []Protocol{p}, Servers: servers}.Script(t)
}

// startScript makes the cluster of a test, with the faults and declarations of its scenario.
func (s Scenario) startScript(t T, p Protocol, seed uint64) *Script {
	t.Helper()
	defer failOnPanic(t)
	s, notes := s.withoutUnscripted()
	planned, err := resolve(s, p, seed)
	if invalid := planned.World.Validate(); invalid != nil {
		err = fmt.Errorf("in World: %w", invalid)
	}
	if err != nil {
		t.Fatalf("%v", err)
		return placeholderScript(t)
	}
	script := planned.newScript(t)
	script.notes = notes
	script.start(planned, script.scheduled())
	script.declare()
	return script
}

// placeholderScript is for a T that continues after Fatalf.
func placeholderScript(t T) *Script {
	return Scenario{harness: harness{purpose: forScript}}.startScript(t, Raft, 1)
}

// scheduled returns the faults of the scenario that the script can have.
func (s *Script) scheduled() sim.Schedule {
	s.t.Helper()
	faults := slices.DeleteFunc(slices.Clone(s.plan.schedule), func(f sim.Fault) bool { return s.skipsFault(f) || !s.accepts(f) })
	for _, f := range faults {
		s.note(0, "scheduled: %v", f)
	}
	return faults
}

// skipsFault reports whether a fault of the scenario needs clients that only other entry points have, and notes that.
func (s *Script) skipsFault(f sim.Fault) bool {
	valid := func(clients int) bool { return sim.Schedule{f}.ValidateFor(len(s.servers), clients) == nil }
	traits := sim.TraitsOf(f)
	if !valid(math.MaxInt16) || valid(0) && traits.Successor == "" && traits.Members == "" {
		return false
	}
	s.notes = append(s.notes, fmt.Sprintf("The fault %q was left out, because a script has only its own clients. Leave it out.", f))
	return true
}

// plannedEnd returns until when the scenario's Duration and Faults need the run to go on.
func (s *Script) plannedEnd() time.Duration {
	soon := slices.DeleteFunc(slices.Clone(s.sim.planned), schedules.BeginsAfter(maxFinalWait))
	return max(s.plan.Duration, min(schedules.LastChange(soon), maxFinalWait))
}

// newScript returns a script whose cluster has not started yet.
func (p *plan) newScript(t T) *Script {
	servers, _ := p.machines()
	return &Script{
		t: t, plan: p, limits: testLimits(), servers: servers,
		replicas: make(map[node.ID]*replica), requests: make(map[int]*Request),
	}
}

// start sets up the cluster as in any other run, with the script as its driver. A repetition has a tapped plan.
func (s *Script) start(p *plan, faults sim.Schedule) {
	s.sim = s.withRecordedMachines(*p).newSimulation()
	s.sim.start(scriptDriver{s}, faults)
	s.sim.plan = p
	if s.plan.replicatesQueue() {
		s.transcript = mqjudge.NewTranscript(s.sim.world.Now)
	}
}

// pass lets time pass. It ends the test if a handler does not return.
func (s *Script) pass(what func()) {
	s.t.Helper()
	if s.hangs {
		return // this T continues after Fatalf
	}
	err := s.plan.scenario.guarded(s.limits, func(under Scenario) {
		s.sim.guard = under.guard
		defer under.guard.runs()()
		what()
	})
	if err != nil {
		s.hangs = true
		s.t.Fatalf("%v", err)
	}
}

// Wait lets time pass.
func (s *Script) Wait(d time.Duration) {
	s.t.Helper()
	s.startTimekeeper()
	if failure := s.runUntil(s.Now() + d); failure != nil {
		s.fail()
	}
}

// waitUntil lets time pass until a condition holds, up to a limit, and reports whether it holds.
func (s *Script) waitUntil(limit time.Duration, holds func() bool) bool {
	s.t.Helper()
	end := s.Now() + limit
	s.stepWhile(func() bool { return !holds() && s.Now() < end })
	return !s.hangs && holds()
}

// Now is the virtual time.
func (s *Script) Now() time.Duration { return s.sim.world.Now() }

// note records a step of the script for the failure report.
func (s *Script) note(at time.Duration, format string, arguments ...any) {
	s.steps = append(s.steps, fmt.Sprintf("%-12v %s", at, visible(fmt.Sprintf(format, arguments...))))
}

// Put writes a value. The test fails if no server answers.
func (s *Script) Put(key, value string) {
	s.t.Helper()
	s.Client().Put(key, value)
}

// TryPut writes a value and reports whether a server acknowledged it. If not, the value may still have
// been written.
func (s *Script) TryPut(key, value string) bool {
	s.t.Helper()
	return s.Client().TryPut(key, value)
}

// Get reads a value. A missing value is empty. The test fails if no server answers.
func (s *Script) Get(key string) string {
	s.t.Helper()
	return s.Client().Get(key)
}

// TryGet reads a value and reports whether a server answered. A missing value is empty.
func (s *Script) TryGet(key string) (value string, ok bool) {
	s.t.Helper()
	return s.Client().TryGet(key)
}

// Do applies a command to the state machine and returns the answer. The test fails if no server
// answers.
func (s *Script) Do(command []byte) []byte {
	s.t.Helper()
	return s.Client().Do(command)
}

// Read sends a read-only command and returns the answer. The test fails if no server answers.
func (s *Script) Read(query []byte) []byte {
	s.t.Helper()
	return s.Client().Read(query)
}

// Start sends a command and does not wait for the answer.
func (s *Script) Start(command []byte) *Request {
	s.t.Helper()
	return s.Client().Start(command)
}

// Asker is a [Script] or one of its clients.
type Asker interface {
	Do(command []byte) []byte
	Read(query []byte) []byte
}

// Ask sends a command to a message queue and returns the result, for example
//
//	received, err := lab.Ask(script, mq.Receive{Queue: "work", Consumer: 1, Max: 1})
func Ask[R any, C interface {
	mq.Command
	Result(answer []byte) (R, error)
}](a Asker, c C) (R, error) {
	return c.Result(ask(a, c))
}

// Tell is [Ask] for commands without a result, such as mq.Acknowledge.
func Tell[C interface {
	mq.Command
	Result(answer []byte) error
}](a Asker, c C) error {
	return c.Result(ask(a, c))
}

func ask(a Asker, c mq.Command) []byte {
	s, _ := a.(*Script)
	if client, ok := a.(*ScriptClient); ok {
		s = client.script
	}
	if s != nil && s.replicatesStore() {
		s.t.Fatalf(notAQueue)
		return nil
	}
	if c.ReadOnly() {
		return a.Read(mq.Encode(c))
	}
	return a.Do(mq.Encode(c))
}
