package lab

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"quorumlab/internal/testing/resultpage"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/names"
	"quorumlab/lab/internal/peek"
	"quorumlab/lab/internal/schedules"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/scenarios/explore"
	"quorumlab/sim"
)

// counterexample is an explored schedule that violates a check.
type counterexample struct {
	scenario Scenario
	protocol Protocol
	servers  int
	seed     uint64 // determines the clients' commands
	explore.Report
}

// report fails the test with the counterexample.
func (c *counterexample) report(t *testing.T, machine *machineReporter) {
	t.Helper()
	r := c.result(seedCommand(t.Name(), c.seed))
	a := c.account(r)
	if testflags.Artifacts() {
		writeArtifacts(t, r)
	}
	machine.report(t, c.scenario.Workload)
	resultpage.Errorf(t, "%v", a)
}

// account builds the failure report. The timeline is a numbered list of steps, because times have
// no meaning in an exploration.
func (c *counterexample) account(r *Result) account {
	a := reporter{Result: r, style: timelineStyle{inSteps: true}}.account()
	a.where = fmt.Sprintf("In a cluster of %s, after %s:", names.Count(c.servers, "server"), names.Count(len(c.Schedule), "step"))
	a.story.Lines = nil
	events := a.story.Events
	for i, step := range c.Schedule {
		a.story.Lines = append(a.story.Lines, fmt.Sprintf("%d. %s", i+1, strings.ReplaceAll(step, "\n", " ")))
		for ; len(events) > 0 && (stepAt(events[0].At) <= i+1 || i+1 == len(c.Schedule)); events = events[1:] {
			// The step itself describes its fault.
			if e := events[0]; e.Incident == nil {
				a.story.Lines = append(a.story.Lines, indent(indent(strings.TrimSpace(e.Text+"\n"+e.Detail))))
			}
		}
	}
	return a
}

// stepTimes explains the artificial timestamps in a replayed schedule to the reader of the report.
const stepTimes = "Times are artificial: step 1 is shown at 10 ms, step 2 at 20 ms, and so on."

// result converts the counterexample into a Result, so that it produces the same report and
// artifacts as any other failing run.
func (c *counterexample) result(command string) *Result {
	r := &Result{
		Protocol: c.protocol, Seed: c.seed, Verdict: linearizability.VerdictViolation,
		Violation: visible(c.Failure.Error()), Failure: classOf(c.Failure),
		Scenario: Scenario{
			Name: exploreName, Title: "A small cluster, step by step", Story: stepTimes, SafetyOnly: true,
			Servers: c.servers, Clients: make([]Load, exploredCommands), Workload: c.scenario.Workload, harness: harness{command: command},
		},
		repeat: c.repeat,
	}
	r.Scenario.builtInTitle = r.Scenario.Title
	r.plan = r.Scenario.draft(c.seed).plan
	r.plan.wanted = c.scenario.wanted
	o := &outline{result: r}
	w := c.replay(o)
	r.recordSubjectOf(c.Failure)
	r.details.stack = stackOf(c.Failure)
	r.servers.brokenRule = w.run.brokenRule()
	// Every check except linearizability fails inside the handler call that violates it, which ends
	// the run, so the failure was detected at its very end.
	if r.Failure.Invariant != linearizable {
		r.details.noticedAt, r.details.noticedOn = r.Length, o.lastServer
	}
	r.Operations = w.operations()
	if r.Failure.Invariant == linearizable {
		r.Failure.Judge = Outside
		r.Report = w.run.check(history(r.Operations))
		r.Report.Times = timesOf(r.Operations)
	}
	for i := range c.servers {
		state := "down"
		if h := w.Handler(node.ID(i + 1)); h != nil {
			state = peek.State(h)
		}
		r.States = append(r.States, sim.Name(node.ID(i+1))+": "+state)
	}
	return r
}

// outline is a watcher that collects the data for a Result while a counterexample is replayed.
type outline struct {
	result  *Result
	world   observed
	leaders leaderLog

	lastServer node.ID // that ran a handler; a client may still receive a response afterwards
}

func (o *outline) begin(w observed, _ func(node.ID) string) { o.world = w }

func (o *outline) afterCall(id node.ID, h node.Handler) {
	o.leaders.afterCall(o.world.Now(), id, h)
	o.result.Leaders = o.leaders.changes
}

// Observe implements sim.Observer.
func (o *outline) Observe(e *sim.Event) {
	o.result.Length = e.At
	isCall := slices.Contains([]sim.Kind{sim.Started, sim.Delivered, sim.Expired, sim.Synced}, e.Kind)
	if isCall && int(e.Machine) <= o.result.Scenario.Servers {
		o.lastServer = e.Machine
	}
	s := &o.result.Stats
	switch e.Kind {
	case sim.FaultBegan:
		o.result.Faults = append(o.result.Faults, e.Note.(sim.Fault))
	case sim.Sent:
		s.MessagesSent++
	case sim.Delivered:
		s.MessagesDelivered++
	case sim.Dropped:
		s.MessagesDropped++
	case sim.Crashed:
		s.Crashes++
	}
}

func (c *counterexample) repeat(w watcher) { c.replay(w) }

// replay reruns the schedule and passes its events to w.
func (c *counterexample) replay(w watcher) *replayed {
	machines := &machineTap{}
	s, p := c.scenario, c.protocol
	machines.tap(&s.Workload, &p)
	s.guard = nil // the schedule has already run within the guard's limits
	shown := &replayed{watcher: w, handlers: make([]node.Handler, c.servers)}
	w.begin(shown, machines.describe)
	system := s.smallCluster(p, c.servers, c.seed)
	judge := system.Judge
	system.Judge = func() explore.Judge {
		run := judge().(*exploredRun)
		called := run.called
		run.called = func(id node.ID, h node.Handler) error {
			shown.handlers[id-1] = h
			w.afterCall(id, h)
			return called(id, h)
		}
		run.now = shown.Now
		shown.run = run
		return run
	}
	explore.Replay(system, c.Steps, shown)
	return shown
}

// replayed presents a replayed schedule to a watcher as if it were a simulated world.
type replayed struct {
	watcher  watcher
	run      *exploredRun
	now      time.Duration
	handlers []node.Handler
	called   [exploredCommands]time.Duration
	ended    [exploredCommands]time.Duration
}

// Observe implements sim.Observer.
func (r *replayed) Observe(e *sim.Event) {
	r.now = e.At
	if e.Kind == sim.Crashed || e.Kind == sim.Exited {
		r.handlers[e.Machine-1] = nil
	}
	for i, o := range r.run.history {
		if o.Call > 0 && r.called[i] == 0 {
			r.called[i] = e.At
		}
		if o.Return > 0 && r.ended[i] == 0 {
			r.ended[i] = e.At
		}
	}
	r.watcher.Observe(e)
}

// operations returns the client operations, ordered by call time.
func (r *replayed) operations() (all []Operation) {
	for i, o := range r.run.history {
		if o.Call == 0 {
			continue
		}
		one := Operation{Operation: o, Called: r.called[i], Made: r.called[i], Ended: r.ended[i], Machine: o.Client}
		if o.Return == 0 {
			one.Ended = r.now
		}
		all = append(all, one)
	}
	slices.SortFunc(all, func(a, b Operation) int { return cmp.Compare(a.Call, b.Call) })
	return all
}

// Now implements observed.
func (r *replayed) Now() time.Duration { return r.now }

// Handler implements observed. It returns nil for a client, which has no handler in an exploration.
func (r *replayed) Handler(id node.ID) node.Handler {
	if int(id) > len(r.handlers) {
		return nil
	}
	return r.handlers[id-1]
}

// ClockError implements observed.
func (r *replayed) ClockError(node.ID) time.Duration { return 0 }

// Affected implements observed. A crash affects a single machine, and a partition affects the links
// between the isolated server and all other servers.
func (r *replayed) Affected(f sim.Fault) (machines []node.ID, links [][2]node.ID) {
	side := sim.TraitsOf(f).Cuts
	if side == "" {
		machines, _ = sim.TargetOf(f).Machines()
		return machines, nil
	}
	alone, _ := side.Machines()
	for _, id := range schedules.Servers(len(r.handlers)) {
		if id != alone[0] {
			links = append(links, [2]node.ID{alone[0], id}, [2]node.ID{id, alone[0]})
		}
	}
	return nil, links
}

// TimerSet passes the cause of a timer on to a watcher that records causes.
func (r *replayed) TimerSet(id node.ID, timer node.Timer, after time.Duration) {
	if history, ok := r.watcher.(*historyWatcher); ok {
		history.TimerSet(id, timer, after)
	}
}
