package lab

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/renameio/v2/maybe"

	"quorumlab/internal/history/evidence"
	"quorumlab/internal/simulation/narrator"
	"quorumlab/internal/testing/resultpage"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/shell"
	"quorumlab/lab/internal/guard"
	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/internal/workloads"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// check finishes the run, checks it, and reports the result. It is called when the test ends.
func (s *Script) check() {
	s.t.Helper()
	defer failOnPanic(s.t)
	s.watcher.Stop()
	s.reportIdleSteps()
	s.own = len(s.sim.recorder.operations)
	ownSteps, ownEnd := len(s.steps), max(s.Now(), s.plannedEnd())
	switch failure := s.runUntil(s.plannedEnd()); {
	case failure != nil || s.hangs:
	case s.transcript != nil:
		s.reviewQueues()
		s.drained = s.drain()
	default:
		s.unread = !s.readAtEnd()
	}
	if s.hangs {
		return // the hung goroutine may still be using the simulation
	}
	failure := s.runUntil(s.Now())
	r := s.sim.judge(failure)
	r.scriptEnd = ownEnd
	if r.Violation == "" {
		s.steps = s.steps[:ownSteps]
	}
	s.sim.checkExpectations(r, ownEnd)
	r.requireTestedExpectations()
	r.explainAmnesia()
	r.explainAssumptions()
	s.report(r)
	if s.sum == nil { // RunScript may have more seeds to try
		s.search.requireFound(s.t)
	}
}

// scriptDriver is the workload driver for a script. It creates no clients, because the script adds
// them on demand.
type scriptDriver struct{ script *Script }

func (scriptDriver) Client(int, Load) node.Factory {
	panic("lab: a script's plan must not have clients")
}

func (scriptDriver) Done() bool { return false }

func (d scriptDriver) check(r *Result) {
	s := d.script
	s.describe(r)
	if s.transcript != nil {
		s.checkQueue(r, s.drained)
	} else {
		s.checkResponses(r, s.own)
	}
}

// namedTest is implemented by a T that has a name, which go test -run can select.
type namedTest interface{ Name() string }

// describe adds the script's faults, clients and notes to r.
func (s *Script) describe(r *Result) {
	r.Faults = s.schedule()
	r.victims = slices.Clone(r.victims)
	for _, f := range s.faults { // the victims were recorded before the faults had time spans
		if i := slices.IndexFunc(r.victims, func(v victim) bool { return v.fault == f.fault }); i >= 0 {
			r.victims[i].fault = schedules.WithField(f.fault, "Span", f.span)
		}
	}
	hits := s.hits()
	r.hits = nil
	for _, h := range hits {
		r.hits = append(r.hits, h.Hit)
	}
	for _, f := range s.faultRecords(r, hits) {
		r.checks.AddFault(f)
	}
	for _, c := range s.clients {
		if c != nil && c.directed { // a queue's timekeeper is nil
			r.directedClients = append(r.directedClients, c.number)
		}
	}
	r.repeat = s.repeat
	r.plan.unusedFields = slices.Concat(s.plan.unusedFields, s.notes)
	r.Scenario.Clients = make([]Load, len(s.clients))
	r.Scenario.Duration = r.Length
	r.plan.Duration = r.Length
	r.Scenario.SafetyOnly = true // the script itself decides which requests must complete
	if named, ok := s.t.(namedTest); ok && r.Scenario.command == "" {
		r.Scenario.command = s.command(named.Name())
	}
	if s.drained != nil && !s.drained.drained && !s.unread {
		r.checks.AddNote("A queue was deleted or still has leased messages, so a lost message may have gone undetected.")
	}
	if s.unread {
		r.checks.AddNote("The final reads received no response, so a lost write may have gone undetected. Call Heal to end the faults.")
	}
}

// checkResponses checks that the history is linearizable. The first own operations were issued by
// the script, and the rest are the final reads.
func (s *Script) checkResponses(r *Result, own int) {
	verdict := linearizability.VerdictOK
	err := guard.CallUser("the model or the Machine's Restore, Apply or Snapshot method", func() error {
		if s.chooseModel(r) {
			verdict = r.checkLinearizability()
		} else {
			r.checks.AddNote("Responses were not checked, because the workload has no Machine to compare them with, or its Machine depends on time.")
		}
		return nil
	})
	if err != nil {
		r.Err = err
		verdict = linearizability.VerdictUnknown
	}
	if r.Violation == "" {
		r.Verdict = verdict
		r.Operations, r.finalReads = r.Operations[:own], r.Operations[own:]
	}
}

// newMachine returns a fresh state machine that doesn't belong to any server.
func (s *Script) newMachine() rsm.StateMachine { return s.plan.Workload.Machine() }

// chooseModel selects the model for the linearizability check. It uses the workload's model if that
// model understands every request, and otherwise derives a model from the state machine. It returns
// false if neither is possible.
func (s *Script) chooseModel(r *Result) bool {
	w := &r.plan.Workload
	defer func() { r.Scenario.Workload = *w }()
	if !s.raw && !reflect.ValueOf(w.Model).IsZero() {
		return true
	}
	if _, timed := s.newMachine().(rsm.Stamper); timed || s.newMachine() == nil {
		return false
	}
	for i := range r.Operations {
		o, request := &r.Operations[i], s.requests[i]
		raw := rawInvocation(request.request.Command, request.request.ReadOnly)
		r.commands.add(&raw)
		o.Key, o.Input = "", raw.Input
		if o.Outcome == linearizability.OutcomeOK {
			o.Output = quotedCommand(request.answer)
		}
	}
	r.rawKeyValue = s.replicatesStore()
	updates := &observedUpdates{commands: make(map[string]bool)}
	r.updates = updates
	w.Model = linearizability.Own("state machine", string(s.newMachine().Snapshot()), func(state, command string) (next, answer string) {
		m := s.newMachine()
		if err := m.Restore([]byte(state)); err != nil {
			panic(fmt.Errorf("%T.Restore rejected the output of its own Snapshot method: %w", m, err))
		}
		text, err := strconv.Unquote(command)
		if err != nil {
			panic(err) // unreachable, because quotedCommand produced the string
		}
		result := m.Apply([]byte(text))
		next = string(m.Snapshot())
		if next != state {
			updates.add(command)
		}
		return next, quotedCommand(result)
	}, nil)
	return true
}

// quotedCommand formats a command or response as a quoted string for histories and reports.
func quotedCommand(b []byte) string { return strconv.Quote(string(b)) }

// fail stops the test because the simulation has ended prematurely. The check method prints the
// full report during cleanup.
func (s *Script) fail() {
	s.t.Helper()
	why := "the simulation has no events left"
	if err := s.sim.world.Run(s.Now()); err != nil {
		why, _, _ = strings.Cut(err.Error(), "\n")
	}
	resultpage.Fatalf(s.t, "the script cannot continue: %s", why)
}

// artifactKeeper is implemented by a T that has an artifact directory.
type artifactKeeper interface{ ArtifactDir() string }

// report fails the test unless the verdict is ok. With -artifacts, it also writes the run's
// artifacts.
func (s *Script) report(r *Result) {
	s.t.Helper()
	text := strings.Join(s.steps, "\n")
	isWanted := s.search != nil && s.addToSearch(r)
	switch {
	case isWanted && !showsExpected():
		return
	case r.Violation != "":
		a := r.account()
		a.where = "In the script:"
		if s.transcript != nil && !r.hasCustomTimeline() { // only the script's steps identify the queue messages
			a.story = narrator.Story{Lines: lastLines(s.steps)}
		} else if len(a.story.Lines) == 0 {
			a.story.Lines = lastLines(s.steps)
		} else if len(r.Operations) > s.own {
			a.where = fmt.Sprintf("In the script, followed by the final reads at %.3f s:", r.Operations[s.own].Called.Seconds())
		}
		if isWanted {
			printExpected(s.t, a)
		} else {
			a.facts = append(a.facts, r.suggestWantViolation()...)
			resultpage.Errorf(s.t, "%s", a)
		}
		text = fmt.Sprintf("%s\n\nScript steps:\n%s\n%s", a, indent(text), r.Details())
	case r.Err != nil:
		resultpage.NoVerdictf(s.t, "no verdict: %v", r.Err)
	case r.Verdict != linearizability.VerdictOK:
		resultpage.NoVerdictf(s.t, "no verdict: the linearizability check ran out of time or memory; send fewer concurrent requests")
	case s.search != nil:
		printVerbose(s.t, text)
	default:
		s.reportEvidence(r, text)
	}
	if s.timeoutReport != "" {
		text = s.timeoutReport + "\n\n" + text
	}
	if keeper, ok := s.t.(artifactKeeper); ok && testflags.Artifacts() && r.repeat != nil {
		account := Artifact{"account.txt", func(path string) error { return maybe.WriteFile(path, []byte(text), 0o644) }}
		r.isLaterPass = r.Violation == "" && s.sum != nil && s.sum.hasPassed.Swap(true)
		run := newTestRun(s.t, r)
		run.extra = []Artifact{account}
		run.files.Steps = strings.Join(s.steps, "\n")
		if t, ok := s.t.(*testing.T); ok && s.sum != nil && s.sum.oneSeed && !t.Failed() && s.search == nil {
			run.subtest = t.Name()
		} else {
			s.writeFiles(run, testflags.ArtifactDir(keeper))
		}
		if s.sum != nil && r.Violation == "" && s.search == nil {
			s.sum.offerForDiagram(run)
		}
	}
}

// reportEvidence verifies that a run without violations provides enough evidence to pass.
func (s *Script) reportEvidence(r *Result, steps string) {
	s.t.Helper()
	if t, ok := s.t.(*testing.T); ok && t.Failed() {
		fmt.Fprintln(t.Output(), steps) // the steps give context for the test's own failure
		return
	}
	if !testflags.Artifacts() { // otherwise the steps are in account.txt
		printVerbose(s.t, steps)
	}
	if err := allBites(s.plan.scenario.userBites())(r); err != nil {
		resultpage.Errorf(s.t, "the script did not exercise the scenario's intended behaviour: %v", err)
		return
	}
	if s.sum != nil {
		s.sum.add(s, r)
		return
	}
	var alone scriptEvidence
	alone.add(s, r)
	// The caller may be looping over protocols with a message filter for each, so don't require
	// protocol-specific filters to take effect in this run.
	hasOwn := slices.ContainsFunc(alone.Faults, func(f evidence.Fault) bool { return f.Specific && f.Impossible < f.Planned })
	judgeScriptEvidence(s.t, []*scriptEvidence{&alone}, evidence.Options{Partial: hasOwn})
}

// writeFiles writes the failure report and the run's artifacts to dir.
func (s *Script) writeFiles(run testRun, dir string) {
	s.t.Helper()
	dir, err := run.Result.unusedDir(dir)
	if err == nil {
		err = run.save(dir)
	}
	if err != nil {
		resultpage.Errorf(s.t, "%v", err)
	}
}

// command returns the go test command that reruns the script, including any flags that selected its
// seed.
func (s *Script) command(test string) string {
	var arguments []string
	if testflags.Given("seed") {
		arguments = append(arguments, testflags.Name("seed"), fmt.Sprint(testflags.Seed))
	}
	if testflags.Seeds > 1 {
		arguments = append(arguments, testflags.Name("seeds"), fmt.Sprint(testflags.Seeds))
	}
	return shell.GoTest(test, append(arguments, "-artifacts")...)
}

// scriptEvidence accumulates the evidence from all runs of a script on one protocol.
type scriptEvidence struct {
	mu sync.Mutex
	evidence.Evidence
	// mustRespond is set if the reads at the end of the script failed even though no fault was
	// active. The script's own requests don't affect it: Put and Get fail the test immediately, and
	// callers of TryPut and TryGet may expect no response.
	mustRespond bool
	// drawn is the first run that passed, if the -artifacts flag is set.
	drawn     testRun
	hasPassed atomic.Bool
	// oneSeed is set if the script runs once per protocol, without a subtest for the seed.
	oneSeed bool
}

// add records the evidence from a passing run.
func (sum *scriptEvidence) add(s *Script, r *Result) {
	sum.mu.Lock()
	defer sum.mu.Unlock()
	sum.Add(r.Evidence())
	safetyOnly := s.sim.plan.SafetyOnly || s.sim.plan.protocol.Promises().SafetyOnly
	if !sum.mustRespond {
		sum.mustRespond = s.unread && s.endsHealthy(r) && !safetyOnly
	}
}

// endsHealthy reports whether the cluster should be available at the end of the script, because no
// remaining fault would justify an outage.
func (s *Script) endsHealthy(r *Result) bool {
	if len(r.Faults) == 0 {
		return true
	}
	last := r.periods[len(r.periods)-1]
	expectsOutage := len(r.Operations) > 0 && !isCompleted(&r.Operations[len(r.Operations)-1])
	return !expectsOutage && len(last.Healthy) == len(s.servers) && !r.isExcusedAtEnd()
}

// judgeScriptEvidence fails the test for each protocol whose evidence is insufficient. In verbose
// mode, it prints a summary of the other protocols.
func judgeScriptEvidence(t T, all []*scriptEvidence, options evidence.Options) {
	t.Helper()
	options.Waiver = evidence.InGo
	if slices.ContainsFunc(all, func(sum *scriptEvidence) bool { return sum.Runs > 1 }) {
		options.Unit = "seed"
	}
	var passed []evidence.Passed
	for _, sum := range all {
		options.OutageExpected = !sum.mustRespond
		if j := evidence.Judge(sum.Evidence, options); j.Passes() {
			passed = append(passed, evidence.Passed{Evidence: sum.Evidence, Judgement: j})
		} else {
			resultpage.For(t).Protocol(sum.Protocol).Failf(t, resultpage.NoVerdict, "%s: %v", sum.Protocol, j)
		}
	}
	summary := evidence.Report(passed, options.Unit)
	resultpage.For(t).Report(resultpage.Passed, summary)
	printVerbose(t, summary)
}

// printVerbose prints text to the test's output if go test is running with -v.
func printVerbose(t T, text string) {
	if t, ok := t.(*testing.T); ok && testing.Verbose() && text != "" {
		fmt.Fprintln(t.Output(), text)
	}
}

// faultRecords returns a record of the effect of each fault in the script and its scenario.
func (s *Script) faultRecords(r *Result, hits []scriptHit) (all []evidence.Fault) {
	uses := make(map[string]int)
	builtIn := setOf(s.plan.namedFaults)
	add := func(f sim.Fault, record evidence.Fault) {
		if isRepair(f) {
			return
		}
		record.Listed = !builtIn[f]
		record.Name = visible(schedules.WithoutTimes(f))
		uses[record.Name]++
		if n := uses[record.Name]; n > 1 && !builtIn[f] { // number repeated faults, because each must take effect
			record.Name += fmt.Sprintf(" (number %d)", n)
		}
		record.Planned = 1
		record.Impossible = oneIf(record.Obstacle != "")
		record.Specific = isSpecific(f)
		if builtIn[f] && record.Obstacle != "" {
			record.Obstacle = evidence.InNamedScenario
		}
		all = append(all, record)
	}
	for _, h := range hits {
		record := r.withIntendedEffect(h.Hit, recordOf(h.Hit))
		if h.written != nil && r.missedLeader(h.Hit) {
			record.Miss = "There was no leader when the fault began, so it affected a random server. Call WaitForLeader first, or name a server."
		}
		add(cmp.Or(h.written, h.Fault), record)
	}
	for _, f := range s.untargeted {
		add(f, evidence.Fault{Obstacle: evidence.InSchedule, Why: "One of its targets matches no machines. Choose different targets."})
	}
	for _, f := range s.sim.planned {
		if start, _ := f.Window(); start > r.Length {
			add(f, evidence.Fault{
				Obstacle: evidence.InSchedule,
				Why:      "It is scheduled after the end of the script. Call Wait, or set a Duration.",
			})
		}
	}
	return all
}

// scriptHit records the effect of a fault in a script.
type scriptHit struct {
	sim.Hit
	written sim.Fault // the fault as written in the script; nil if it came from the scenario
}

// hits returns the effect of each fault in the script. Ending a fault for only some machines
// injects a new fault for the rest, which is not counted separately.
func (s *Script) hits() (all []scriptHit) {
	p := s.sim.plan.protocol
	filters := slices.ContainsFunc(s.schedule(), func(f sim.Fault) bool { return typesOf(f) != "" })
	if filters && p.rareMessages == nil && s.transcript == nil {
		p.rareMessages = p.WithMessages(Scenario{Servers: s.sim.plan.Servers}).Messages
	}
	own := s.faults
	for _, h := range s.sim.world.Hits(slices.Concat(p.Messages, p.rareMessages)...) {
		hit := scriptHit{Hit: h}
		isRest := false
		if len(own) > 0 && own[0].fault == h.Fault {
			isRest = own[0].isRest
			hit.written = own[0].written
			hit.MissedLeader = h.MissedLeader || own[0].missedLeader
			own = own[1:]
		}
		if !isRest {
			all = append(all, hit)
		}
	}
	return all
}

// finalTries is the minimum number of attempts for each final read. Fewer failed attempts would not
// be convincing evidence of an outage.
const finalTries = 3

// readAtEnd reads back the data that the script wrote but did not read, because only a read can
// reveal a lost write. It reports whether all the reads completed.
func (s *Script) readAtEnd() bool {
	s.t.Helper()
	reads := s.finalReads()
	if len(reads) == 0 {
		return true
	}
	c := s.Client()
	for _, read := range reads {
		if c.retryUntilRecovered(read) == nil {
			return false
		}
	}
	return true
}

// retryUntilRecovered retries a request after the script has ended, until it succeeds or the
// cluster has had enough time to recover. It returns nil if the request never succeeds.
func (c *ScriptClient) retryUntilRecovered(i Invocation) *Request {
	s := c.script
	s.t.Helper()
	due := s.Now() + s.sim.plan.Settle
	for try := 0; try < finalTries || s.Now() < due; try++ {
		r := c.start(i)
		r.await()
		if s.hangs || !r.ended {
			break
		}
		if r.Answered() {
			s.note(s.sim.recorder.operations[r.index].Called, "after the script: %s", r.text())
			return r
		}
		if s.runUntil(r.giveUpAt) != nil { // back off, because a rejection returns immediately
			break
		}
	}
	return nil
}

// finalReads returns a read for each written key that has not been read since both its last
// acknowledged write and the start of the last fault.
func (s *Script) finalReads() (reads []Invocation) {
	w := s.sim.plan.Workload
	isStore := s.replicatesStore() || !s.raw
	written, read := make(map[string]int64), make(map[string]int64)
	since := schedules.LastStart(s.schedule(), s.Now())
	for i, o := range s.sim.recorder.operations {
		request, key := s.requests[i].request, ""
		if isStore {
			key = keyOf(request.Command)
		}
		if isCompleted(&o) && request.ReadOnly && o.Called >= since {
			read[key] = o.Call
		} else if isCompleted(&o) && !request.ReadOnly {
			written[key] = max(written[key], o.Return)
		}
	}
	unread := slices.DeleteFunc(slices.Sorted(maps.Keys(written)), func(key string) bool { return read[key] > written[key] })
	switch {
	case isStore:
		for _, key := range unread {
			reads = append(reads, workloads.ReadKey(key))
		}
	case w.Client != nil:
		reads = readsOf(w, unread)
	}
	return reads
}

func (s *Script) replicatesStore() bool {
	_, is := s.newMachine().(*rsm.KeyValue)
	return is
}

// keyOf extracts the key from an [rsm.KeyValue] command. The key follows a one-byte operation code
// and a varint length.
func keyOf(command []byte) string {
	arguments := command[min(1, len(command)):]
	length, n := binary.Uvarint(arguments)
	if n <= 0 || length > uint64(len(arguments)-n) {
		return ""
	}
	return string(arguments[n:][:length])
}

// offerForDiagram keeps r for the sequence diagram if it has the lowest seed so far.
func (sum *scriptEvidence) offerForDiagram(r testRun) {
	sum.mu.Lock()
	defer sum.mu.Unlock()
	if sum.drawn.Result == nil || r.Result.Seed < sum.drawn.Result.Seed {
		sum.drawn = r
	}
}
