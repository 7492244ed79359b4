package lab

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"quorumlab/internal/history/evidence"
	"quorumlab/internal/system/outfile"
	"quorumlab/internal/testing/resultpage"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/names"
	"quorumlab/internal/text/shell"
	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/internal/swarm"
	"quorumlab/linearizability"
)

// A test prints one full report for each protocol that fails. The protocol's other failures are
// summarised with a headline and a command that reproduces them.

// report fails the protocol's subtest if any seed found a violation.
func (pt *protocolTest) report(t *testing.T) {
	t.Helper()
	if len(pt.failures) == 0 || pt.givenUp.Load() { // after an abort, it isn't safe to call the handlers again
		return
	}
	first := pt.failures[0]
	var parts []string
	if pt.hasReported {
		parts = append(parts, pt.mention(first))
		pt.writeFiles(t, first, first)
	} else {
		parts = append(parts, pt.fullReport(t))
	}
	for _, other := range pt.examples {
		if other.Failure != first.Failure {
			parts = append(parts, pt.mention(other))
		}
	}
	resultpage.Errorf(t, "%v", strings.Join(parts[:min(len(parts), maxKinds)], "\n"))
}

// maxKinds is the maximum number of failure kinds to report for each protocol. A single bug often
// violates many checks.
const maxKinds = 3

// mention returns a short summary of a failure, without the timeline.
func (pt *protocolTest) mention(r *Result) string {
	how := "in a different way"
	if r.Failure == pt.failures[0].Failure {
		how = "too"
	}
	intro := fmt.Sprintf("Seed %d fails %s", r.Seed, how)
	if pt.runs > 1 {
		intro = fmt.Sprintf("%s %s. In seed %d", pt.countSeeds(r.Failure), how, r.Seed)
	}
	return fmt.Sprintf("%s:\n%s\nTo watch it: %s", intro, r.headline(), r.Command())
}

// countSeeds returns a phrase that states how many seeds failed with class c, such as "2 of 100
// seeds fail".
func (pt *protocolTest) countSeeds(c Class) string {
	switch failed := pt.counts[c]; {
	case failed == 2 && pt.runs == 2:
		return "Both seeds fail"
	case failed == pt.runs:
		return fmt.Sprintf("All %d seeds fail", failed)
	case failed == 1:
		return fmt.Sprintf("1 of %d seeds fails", pt.runs)
	default:
		return fmt.Sprintf("%d of %d seeds fail", failed, pt.runs)
	}
}

// fullReport returns the full report for the highest-priority failure, and writes its artifacts.
func (pt *protocolTest) fullReport(t *testing.T) string {
	t.Helper()
	var a account
	var original, shown *Result
	var err error
	stopped := pt.scenario.guarded(testLimits(), func(s Scenario) { a, original, shown, err = pt.explain(t, s) })
	if stopped != nil {
		return fmt.Sprintf("%s\nThe run could not be repeated: %v", pt.mention(pt.failures[0]), stopped)
	}
	if err != nil {
		const text = "%s\nSeed %d passes when it is rerun, so the implementation is not deterministic. Look for uses of the wall clock, " +
			"other sources of randomness, map iteration order, or state left over from another run (%v)"
		return fmt.Sprintf(text, original.headline(), original.Seed, err)
	}
	pt.writeFiles(t, original, shown)
	return a.String()
}

// explain builds the failure report, shrinking the run first if appropriate. It also returns the
// original failing run and the run that the report describes.
func (pt *protocolTest) explain(t *testing.T, s Scenario) (a account, original, shown *Result, err error) {
	original = pt.failures[0]
	if !pt.shrinks(original) {
		a = original.accountIn(pt.style())
		a.where = pt.introduce(original, "")
		a.facts = append(a.facts, original.compareWithoutFaults(s)...)
		a.facts = append(a.facts, pt.compareWithControl(s, original)...)
		a.facts = append(a.facts, pt.compareSettings()...)
		return a, original, original, nil
	}
	if pt.protocol.Programs != nil {
		// Shrinking real programs can take minutes, and go test holds back the test's log until the
		// end, so an interrupt or a timeout would otherwise lose the failure.
		fmt.Printf("%s: seed %d failed: %s\n  %s\n", t.Name(), original.Seed, original.headline(), original.Command())
	}
	small, original, err := pt.smallest(t.Context(), s, pt.protocol, showProgress(t))
	if err != nil {
		return a, original, nil, err
	}
	// Keep the violation text out of the replay, because it is long and already appears in the
	// report.
	if original.followsMessages() {
		small.Best.Violation = ""
	}
	s.command = replayCommand(pt.root, small.Best)
	shown = small.Best.Run(s, pt.protocol)
	if shown.Violation == "" {
		return a, original, nil, errors.New("the shrunk run passes")
	}
	shown.shrunkFrom = original
	a = shown.accountIn(pt.style())
	a.where = pt.introduce(original, describeSize(shown))
	controlIsInformative := small.Control != "" && pt.hasInformativeControl(shown)
	if small.Control == withoutBug || controlIsInformative {
		a.facts = append(a.facts, describeControl(small.Control, small.Passes, "the shrunk run"))
	}
	return a, original, shown, nil
}

func (pt *protocolTest) style() timelineStyle {
	if pt.isPaired {
		return timelineStyle{maxLines: maxPairedTimelineLines}
	}
	return timelineStyle{}
}

// shrinks reports whether r should be shrunk before it is reported. Violations of timing
// expectations are not shrunk, because the smaller run would have different latencies and would
// have to keep its faults anyway.
func (pt *protocolTest) shrinks(r *Result) bool {
	return testflags.Shrink && testflags.Debug == "" && pt.replay == nil && !r.violatesTiming()
}

// violatesTiming reports whether the run failed because of an expectation about time.
func (r *Result) violatesTiming() bool {
	broken := r.brokenExpectations()
	return r.Failure.Judge == Expected && len(broken) > 0 && broken[0].isTimed()
}

// introduce returns the line that states how many seeds failed and which run the timeline
// describes.
func (pt *protocolTest) introduce(r *Result, size string) string {
	run := fmt.Sprintf("In seed %d%s:", r.Seed, size)
	switch {
	case pt.replay != nil:
		return "In the replay:"
	case pt.runs == 1, pt.search != nil:
		return run
	}
	return pt.countSeeds(r.Failure) + " like this. " + run
}

func describeSize(r *Result) string {
	faults := "no faults"
	if len(r.Faults) > 0 {
		faults = names.Count(len(r.Faults), "fault")
	}
	if r.hasCustomTimeline() { // the number of servers is irrelevant to a message's timeline
		return ", shrunk to " + faults
	}
	cluster := names.Count(r.Scenario.Servers, "server")
	if spares := r.plan.Spares; spares > 0 {
		cluster += ", " + names.Count(spares, "spare")
	}
	return fmt.Sprintf(", shrunk to %s and %s", cluster, faults)
}

// hasInformativeControl reports whether the result of a built-in protocol would tell the user
// anything about a failure. It would not if the protocol under test is built in too, or if the
// failure is in a queue or its handlers, which are the same for every protocol.
// With WantViolation, a passing control may have violated other checks.
func (pt *protocolTest) hasInformativeControl(r *Result) bool {
	breaksQueueGuarantee := r.Messages != nil && r.Failure.Judge == Outside
	isInQueue := breaksQueueGuarantee || r.blamesHandler()
	return !pt.protocol.isBuiltIn() && pt.protocol.Programs == nil && !isInQueue && pt.search == nil
}

// describeControl returns a sentence that states whether a known-correct implementation passes the
// named run.
func describeControl(name string, passes bool, run string) string {
	if name != withoutBug {
		name = "when substituted for your protocol, the built-in " + name
	}
	if passes {
		return sentence(name + " passes " + run)
	}
	return sentence(name + " also fails " + run)
}

// compareWithoutFaults repeats a run whose requests were too slow, but without its faults. It
// returns a sentence if the same expectation still fails, because the timeline would otherwise
// suggest that the faults are to blame.
func (r *Result) compareWithoutFaults(s Scenario) []string {
	broken := r.brokenExpectations()
	isSlow := r.Failure.Judge == Expected && len(broken) > 0 && (broken[0].limit > 0 || broken[0].scope == thisLoad)
	if !isSlow || len(r.Faults) == 0 || !r.Seeded() {
		return nil
	}
	if r.Freeze().withoutFaults().Run(s, r.Protocol).Failure != r.Failure {
		return nil
	}
	return []string{"The expectation also fails without any faults."}
}

// compareWithControl replays a failing run of a user's protocol on a built-in protocol, and returns
// a sentence that states whether the built-in protocol passes. It returns nil if the comparison
// does not apply.
func (pt *protocolTest) compareWithControl(s Scenario, r *Result) []string {
	if !pt.hasInformativeControl(r) {
		return nil
	}
	f := r.Freeze()
	control := s.controlFor(f, pt.protocol)
	if control == nil {
		return nil
	}
	passes, err := control.passes(f)
	if err != nil {
		return nil
	}
	return []string{describeControl(control.name, passes, fmt.Sprintf("seed %d with the same faults", r.Seed))}
}

// compareSettings returns a warning if the replay's settings differ from the test's current
// settings. Without the warning, a user who fixed the failure by changing a setting would think
// that the fix didn't work.
func (pt *protocolTest) compareSettings() []string {
	if pt.replay == nil {
		return nil
	}
	written := pt.scenario.asWritten().recordingSet()
	now, saved := written.edits.settings(), pt.replay.set
	if c := pt.replay.Config; c != nil { // a swarm stores its settings as configuration fields
		now, saved = written.edits.missingIn(c), nil
	}
	savedNoSettings := pt.replay.Config == nil && saved == nil
	if slices.Equal(slices.Sorted(slices.Values(now)), slices.Sorted(slices.Values(saved))) || savedNoSettings {
		return nil
	}
	const text = "The replay uses its saved settings, not the test's current settings (%s). To use the current settings, remove -schedule."
	return []string{fmt.Sprintf(text, cmp.Or(strings.Join(now, ", "), "none"))}
}

// missingIn returns the user's settings whose values differ from those in c, the randomly generated
// configuration of a run.
func (e *edits) missingIn(c swarm.Configuration) (missing []string) {
	for _, e := range e.list {
		fields, err := fieldsFor(c, swarm.FieldValues{e.name: e.value}, commandAliases)
		if !e.isAssignment() && err == nil && !swarm.Has(c, fields) {
			missing = append(missing, e.name+"="+e.value)
		}
	}
	return missing
}

// writeFiles writes the artifacts of the original failing run if -artifacts is set. The shrunk
// run's artifacts go in a subdirectory.
func (pt *protocolTest) writeFiles(t *testing.T, original, shown *Result) {
	t.Helper()
	if !testflags.Artifacts() {
		return
	}
	writeArtifacts(t, original)
	if shown == original && pt.replay == nil {
		return
	}
	dir := testflags.ArtifactDir(t)
	if shown != original {
		dir = filepath.Join(dir, "smallest")
		if err := os.MkdirAll(dir, 0o755); err != nil {
			resultpage.Fatalf(t, "%v", err)
		}
		if err := newTestRun(t, shown).save(dir); err != nil {
			resultpage.Fatalf(t, "%v", err)
		}
	}
	if _, err := shown.WriteTraces(dir); err != nil {
		resultpage.Fatalf(t, "%v", err)
	}
}

// seedCommand returns the go test command that reruns a single seed of the given subtest.
func seedCommand(group string, seed uint64) string {
	arguments := []string{testflags.Name("seed"), strconv.FormatUint(seed, 10), "-artifacts"}
	if testflags.Schedule != "" {
		arguments = append(arguments, testflags.Name("schedule"), testflags.Schedule)
	}
	return shell.GoTest(group, arguments...)
}

// replayCommand returns the go test command that replays f in the given test. The command refers to
// a cached file, because some shells mangle JSON arguments. It falls back to inline JSON if the
// file cannot be written.
func replayCommand(test string, f Replay) string {
	path, err := cacheReplay(f)
	if err != nil {
		return shell.GoTest(test, testflags.Name("schedule"), oneLine(f))
	}
	return shell.GoTest(test, testflags.Name("schedule"), shell.File(path), "-artifacts")
}

// cacheReplay writes f to the user's cache directory and returns the path. The file name is a hash
// of the contents, so repeating the same failure does not create more files.
func cacheReplay(f Replay) (path string, err error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "quorumlab", "replays")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	path = filepath.Join(dir, fmt.Sprintf("%.8x.json", sha256.Sum256([]byte(oneLine(f)))))
	return path, outfile.Save(path, f.WriteFile)
}

// testBudget is the total budget that Test spends on shrinking a protocol's failure. firstBudget is
// the portion available to the initial attempt on each candidate seed.
var (
	testBudget  = Budget{Runs: 6000, CPUSeconds: 20}
	firstBudget = Budget{Runs: 800, CPUSeconds: 4}
)

// Test shrinks up to triedSeeds failing seeds, and stops as soon as one shrinks to
// smallEnoughFaults faults or fewer. A run that fails only through many coincidences shrinks
// poorly, while another seed may trigger the same bug directly.
const (
	triedSeeds        = 5
	smallEnoughFaults = 3
)

// findings accumulates the results of all seeds for one protocol. The seeds run in parallel.
type findings struct {
	mu       sync.Mutex
	runs     int
	idle     int // number of passing runs that exercised nothing
	kinds    failureKinds
	first    uint64 // first and last are the lowest and highest seeds
	last     uint64
	evidence evidence.Evidence
	effects  effectLog
	marks    map[string]int
	failed   bool          // whether the protocol's subtest failed, for any reason
	failures []*Result     // the first few failures, sorted by compareFailures
	examples []*Result     // the first failure of each class
	counts   map[Class]int // number of failing seeds in each class
	results  bytes.Buffer  // lines to append to the -results file
	suspects []uint64      // seeds that were running when the memory limit was reached

	givenUp atomic.Bool  // set by an error that aborts the test, such as a hung handler
	filled  atomic.Int64 // number of seeds that exceeded the memory limit
	flooded atomic.Int64 // number of failing seeds that were very expensive to run
}

// floodMessages is the message count above which a run is considered a message storm. It is about
// 100 times the count of a typical run.
const floodMessages = 500_000

// floodedOften reports whether so many runs have hit a message storm or the memory limit that the
// remaining seeds should be skipped. With such a bug, each run takes seconds and nearly all runs
// fail, so more seeds would only delay the report.
func (f *findings) floodedOften() bool {
	return f.flooded.Load()+f.filled.Load() >= reportedSeeds && !testflags.Given("seeds") && testflags.Results == ""
}

// whyStopped returns the reason for skipping the remaining seeds, or "" if the test can continue.
func (f *findings) whyStopped() string {
	switch {
	case f.givenUp.Load():
		return "an earlier seed hit an error that stops the whole test (see above)"
	case f.floodedOften():
		return "three runs used too much memory, sent too many messages or were very slow. Pass -seeds N to run them anyway"
	}
	return ""
}

// add records a finished run. It does nothing if r is nil.
func (f *findings) add(r *Result) {
	if r == nil {
		return
	}
	shown := r.Evidence()
	if r.TooSlow != "" {
		shown.AddNote("The service missed the liveness deadline. With these settings, slowness is not treated as a violation.")
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.runs == 0 {
		f.first = r.Seed
		f.marks = make(map[string]int)
		f.counts = make(map[Class]int)
	}
	f.runs++
	f.idle += oneIf(r.Verdict == linearizability.VerdictOK && shown.Idle())
	f.first, f.last = min(f.first, r.Seed), max(f.last, r.Seed)
	if r.Verdict != linearizability.VerdictOK {
		f.kinds.add(r.Summary())
	}
	if testflags.Results != "" {
		_ = json.NewEncoder(&f.results).Encode(lineOf(r.Summary())) // encoding a summary cannot fail
	}
	f.evidence.Add(shown)
	for mark, n := range r.Marks {
		f.marks[mark] += n
	}
	if r.Verdict == linearizability.VerdictViolation {
		// A failing mqsim run is expensive too, because it waits a long time for the system to
		// recover.
		if r.Stats.MessagesSent > floodMessages || r.followsMessages() {
			f.flooded.Add(1)
		}
		if f.counts[r.Failure] == 0 {
			f.examples = append(f.examples, r)
		}
		f.counts[r.Failure]++
		f.failures = append(f.failures, r)
		slices.SortFunc(f.failures, compareFailures)
		f.failures = f.failures[:min(len(f.failures), triedSeeds)]
		if r.followsMessages() { // later seeds may have been skipped
			f.failures = f.failures[:min(len(f.failures), reportedSeeds)]
		}
	}
}

// compareFailures orders safety violations before liveness violations, and breaks ties by seed.
// This makes the reported failure independent of the order in which runs finish.
func compareFailures(a, b *Result) int {
	distance := func(r *Result) int {
		if r.Failure.Judge == Live {
			return 1
		}
		return 0
	}
	return cmp.Or(cmp.Compare(distance(a), distance(b)), cmp.Compare(a.Seed, b.Seed))
}

// workToShrink estimates the cost of shrinking r, assuming about one run for each fault that
// precedes the failure.
func (r *Result) workToShrink() int {
	return r.work() * (1 + len(slices.DeleteFunc(slices.Clone(r.Faults), schedules.BeginsAfter(r.seenBy()))))
}

// smallest shrinks a failure of the same class as f.failures[0], starting with the run that is
// cheapest to shrink. If too many faults remain, it tries the other runs and keeps the result with
// the fewest faults. It also returns the original run from which that result was derived.
func (f *findings) smallest(
	ctx context.Context, s Scenario, p Protocol, progress func(Shrinking),
) (small Shrinking, found *Result, err error) {
	left, first := testBudget, firstBudget
	if p.Programs != nil { // runs of real programs are much slower
		left.CPUSeconds, first.CPUSeconds = 6*left.CPUSeconds, 6*first.CPUSeconds
	}
	sameClass := slices.DeleteFunc(slices.Clone(f.failures), func(r *Result) bool { return r.Failure != f.failures[0].Failure })
	slices.SortStableFunc(sameClass, func(a, b *Result) int { return cmp.Compare(a.workToShrink(), b.workToShrink()) })
	cut := false // whether the best attempt so far exhausted its budget
	for _, r := range sameClass {
		got, spent, err := Shrink(ctx, r.Freeze(), s, p, first, progress)
		if err != nil {
			return small, r, err
		}
		left.Runs -= spent.Runs
		left.CPUSeconds -= spent.CPUSeconds
		if found == nil || got.faultsToRead(p) < small.Best.faultsToRead(p) {
			small = spent
			found = r
			cut = spent.Runs >= first.Runs || spent.CPUSeconds >= first.CPUSeconds
		}
		if small.Best.faultsToRead(p) <= smallEnoughFaults {
			break
		}
	}
	if cut && left.Runs > 0 && left.CPUSeconds > 0 {
		_, small, err = Shrink(ctx, small.Best, s, p, left, progress)
	}
	return small, found, err
}

// showProgress returns a callback that prints the progress of shrinking at most once every ten
// seconds.
func showProgress(t *testing.T) func(Shrinking) {
	last := time.Now()
	return func(s Shrinking) {
		if time.Since(last) >= 10*time.Second {
			last = time.Now()
			fmt.Printf("%s: shrinking a failure (pass %s to skip): %d runs so far, faults remaining: %d\n",
				t.Name(), shell.Line(testflags.Name("shrink")+"=false"), s.Runs, s.Faults)
		}
	}
}

// save appends the results to the file specified by -results.
func (f *findings) save(t *testing.T, s Scenario, p Protocol) {
	t.Helper()
	if f.results.Len() == 0 {
		return
	}
	head, err := headOf(s, p, "")
	if err != nil {
		resultpage.Fatalf(t, "%v", err)
	}
	text, err := json.Marshal(head)
	if err != nil {
		resultpage.Fatalf(t, "%v", err)
	}
	file, err := os.OpenFile(testflags.Results, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err == nil {
		// Use a single write, because other tests may be appending to the same file.
		_, err = file.Write(slices.Concat(text, []byte("\n"), f.results.Bytes()))
		err = errors.Join(err, file.Close())
	}
	if err != nil {
		resultpage.Fatalf(t, "-results: %v", err)
	}
}

// logEarlierFailures logs the statistical confidence that failures from earlier executions of the
// test are fixed.
func (f *findings) logEarlierFailures(t *testing.T, test string, s Scenario, p Protocol) {
	t.Helper()
	passed, err := f.earlierFailures(test, s, p)
	if err != nil {
		t.Logf("cannot track earlier failures: %v", err)
	}
	for _, o := range passed {
		if o.Clean == 0 && len(f.failures) > 0 { // a different failure may be masking this one
			continue
		}
		if testing.Verbose() || t.Failed() {
			t.Log(o.Progress())
		} else { // without -v, go test hides the logs of passing tests
			fmt.Printf("%s: %s\n", t.Name(), o.Progress())
		}
	}
}

// earlierFailures returns the test's previously recorded failures that did not recur. It ignores
// executions with a single -seed or with -schedule, because they reveal nothing about the test's
// failure rate.
func (f *findings) earlierFailures(test string, s Scenario, p Protocol) ([]OpenFailure, error) {
	selectsOneSeed := testflags.Given("seed") && testflags.Seeds == 0
	isIncomplete := f.runs == 0 || f.givenUp.Load() || f.filled.Load() > 0
	if testflags.Schedule != "" || selectsOneSeed || isIncomplete {
		return nil, nil
	}
	if len(f.kinds) == 0 && f.evidence.Idle() {
		return nil, nil
	}
	return sweepOutcome{
		runs:  OpenFailure{Test: test, Scenario: s.Name, Protocol: p.Name, Commit: commit()},
		kinds: f.kinds, first: f.first, last: f.last, count: f.runs - f.idle,
	}.since()
}

// drawTogether renders the figure that compares multiple protocols on the same seed. It is nil
// unless package report is imported.
var drawTogether func(runs []*Result) []Artifact

// DrawTogetherWith registers the function that renders the figure in which [Test] compares all its
// protocols on the same seed. It is exported for Quorumlab's own packages. Users should import
// package report instead of calling it.
func DrawTogetherWith(f func(runs []*Result) []Artifact) { drawTogether = f }

// describeExpectations lists a test's expectations for the results page, because the summary table
// only counts them.
func describeExpectations(all []Expectation) string {
	if len(all) == 0 {
		return ""
	}
	var labels []string
	for _, e := range all {
		labels = append(labels, e.label())
	}
	return "Expectations: " + strings.Join(labels, "; ")
}

// jointFiles collects the files that a test writes to its own artifact directory.
type jointFiles struct {
	t    *testing.T
	runs []testRun
	dir  string
}

// writeFirstRuns writes the files of the runs that have not been written yet.
func writeFirstRuns(t *testing.T, runs []testRun) *jointFiles {
	t.Helper()
	j := &jointFiles{t: t, runs: runs}
	for _, run := range runs {
		if run.subtest == "" {
			continue
		}
		dir := j.directory()
		testflags.LinkLatest(dir, run.subtest)
		if err := run.save(dir); err != nil {
			resultpage.Fatalf(t, "%v", err)
		}
	}
	return j
}

// directory returns the test's artifact directory, or a new subdirectory if the test has already
// written another scenario with the same name.
func (j *jointFiles) directory() string {
	j.t.Helper()
	if j.dir != "" {
		return j.dir
	}
	first := j.runs[0]
	j.dir = testflags.ArtifactDir(j.t)
	prefix := first.Result.artifactPrefix()
	for _, name := range []string{first.Result.artifactName() + "-history.jsonl", prefix + "-sequence.svg", prefix + "-latency.svg"} {
		j.dir = outfile.FolderWithout(j.dir, name)
	}
	if err := os.MkdirAll(j.dir, 0o755); err != nil {
		resultpage.Fatalf(j.t, "%v", err)
	}
	return j.dir
}

// finish writes the figures that show the first seed on all protocols, and adds them to the results page.
func (j *jointFiles) finish(withLatency bool) {
	j.t.Helper()
	var results []*Result
	for _, run := range j.runs {
		results = append(results, run.Result)
	}
	var files []Artifact
	if drawTogether != nil && len(results) > 0 {
		files = sequenceDiagram(0, results...)
		if withLatency {
			files = append(files, drawTogether(results)...)
		}
	}
	for _, f := range files {
		path := filepath.Join(j.directory(), results[0].artifactPrefix()+"-"+f.Name)
		if err := outfile.Save(path, f.Write); err != nil {
			resultpage.Fatalf(j.t, "%v", err)
		}
		if f.Name == noDiagramFile {
			j.t.Log(explainNoDiagram(results[0].Scenario.DiagramFrom))
		}
	}
	if len(files) > 0 {
		resultpage.For(j.t).AddFiles(resultpage.Files{Dir: j.dir, Prefix: results[0].artifactPrefix() + "-", Label: j.runs[0].files.Label, NoPlots: !withLatency})
	}
}
