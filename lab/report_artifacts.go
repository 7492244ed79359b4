package lab

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/google/renameio/v2/maybe"

	"quorumlab/internal/history/witness"
	"quorumlab/internal/queue/lifecycle"
	"quorumlab/internal/sequence"
	"quorumlab/internal/simulation/causal"
	"quorumlab/internal/simulation/hosts"
	"quorumlab/internal/simulation/narrator"
	"quorumlab/internal/system/outfile"
	"quorumlab/internal/text/names"
	"quorumlab/internal/text/shell"
	"quorumlab/lab/internal/expect"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/scenarios/mqjudge"
	"quorumlab/sim"
)

// draw renders the HTML report and the figures for a run. It is nil unless package report is
// imported.
var draw func(r *Result, w Window) []Artifact

// errNoDrawing tells the user how to enable HTML reports and figures. Rendering lives in a separate
// package so that tests don't have to depend on fonts and plotting code.
var errNoDrawing = errors.New(`HTML reports and figures require package report; add import _ "quorumlab/report" to your test or program`)

// DrawWith registers the function that renders the HTML report and the figures for a run. Package
// report calls it during initialisation. If no function is registered, results are written only as
// text and data files.
func DrawWith(f func(r *Result, w Window) []Artifact) { draw = f }

// drawViolation renders an HTML page of the operations that prove a violation. It is nil unless
// package report is imported.
var drawViolation func(r *Result) ([]byte, error)

// DrawViolationsWith is like [DrawWith], but registers the function that renders an HTML page of
// the operations that prove a violation.
func DrawViolationsWith(f func(r *Result) ([]byte, error)) { drawViolation = f }

// WriteArtifacts writes the run's files to the existing directory dir and returns their paths. The
// files are the HTML report (see [Result.WriteReport]), which links to the other files, the
// figures, the client history and the fault schedule. If the run has a violation, they also include
// a detailed failure report, a replay file and the operations that prove the violation.
//
// File names start with the scenario, protocol and seed. If a different command has already written
// files with those names, a suffix is added so that they are not overwritten. Each file is written
// atomically. If you have edited an earlier version of a file, that version is kept with .old-1 in
// its name. Edits are detected using the checksums in the file .quorumlab-written.
//
// The HTML report and the figures require import _ "quorumlab/report". Without that import,
// WriteArtifacts writes a text file that explains how to enable them.
func (r *Result) WriteArtifacts(dir string) ([]string, error) {
	return r.WriteArtifactsOf(dir, Window{})
}

// WriteArtifactsOf is like [Result.WriteArtifacts], but limits the space-time diagram to the time
// window w. If w.At is not zero, it also overrides [Scenario.DiagramFrom].
func (r *Result) WriteArtifactsOf(dir string, w Window) ([]string, error) {
	files := []Artifact{{"history.jsonl", r.writeHistory}, {"schedule.json", r.writeSchedule}}
	if draw != nil {
		files = append(files, r.drawWithSlides(w)...)
	} else {
		files = append(files, Artifact{"no-report.txt", func(path string) error {
			return maybe.WriteFile(path, []byte(errNoDrawing.Error()+"\n"), 0o644)
		}})
	}
	if r.Violation != "" {
		files = append(files, Artifact{"events.txt", r.writeLastEvents})
	}
	if r.Violation != "" && r.Seeded() {
		files = append(files, Artifact{"replay.json", r.Freeze().WriteFile})
	}
	if r.Report.Verdict == linearizability.VerdictViolation {
		files = append(files, Artifact{"violation.txt", r.writeCore})
	}
	for _, name := range slices.Sorted(maps.Keys(r.logs)) {
		files = append(files, Artifact{name, func(path string) error { return maybe.WriteFile(path, r.logs[name], 0o644) }})
	}
	files = append(files, r.violationPage()...)
	if i := slices.IndexFunc(files, func(a Artifact) bool { return a.Name == reportPage }); i >= 0 {
		page := files[i] // write the report last, because it lists the other files
		files = append(slices.Delete(files, i, i+1), page)
	}
	return r.write(dir, files)
}

// drawWithSlides returns the run's figures, its slides, and an HTML report that embeds the slides.
func (r *Result) drawWithSlides(w Window) []Artifact {
	drawn := *r
	drawn.slides = append(sequenceDiagram(w.At, r), r.historySlide()...)
	return append(draw(&drawn, w), drawn.slides...)
}

// reportPage is the Artifact.Name of the HTML report.
const reportPage = "report.html"

// WriteReport writes a self-contained HTML report that works offline. The report shows the events
// of window w in the player, followed by the verdict, plots, client history and faults. For a
// violation, it also shows a smaller run that reproduces the failure. WriteReport returns an error
// unless the program has import _ "quorumlab/report".
func (r *Result) WriteReport(path string, w Window) error {
	if draw == nil {
		return errNoDrawing
	}
	render := (*Result).drawWithSlides
	if r.Protocol.Recorded { // its history was checked elsewhere, so r cannot draw the slide
		render = draw
	}
	for _, a := range render(r, w) {
		if a.Name == reportPage {
			return a.Write(path)
		}
	}
	return errNoDrawing
}

// WriteTraces writes every event of the run to dir in three formats: JSON Lines, a ShiViz log and a
// Perfetto trace. It returns the paths of the files. Runs don't record their events by default, so
// WriteTraces repeats the run.
func (r *Result) WriteTraces(dir string) ([]string, error) {
	return r.write(dir, []Artifact{
		{"trace.jsonl", func(path string) error {
			return r.trace(path, func(w io.Writer) (sim.Observer, func() error) {
				t := sim.NewTraceWriter(w)
				return t, t.Flush
			})
		}},
		{"shiviz.log", func(path string) error {
			return r.trace(path, func(w io.Writer) (sim.Observer, func() error) {
				t := sim.NewShiVizWriter(w)
				return t, t.Flush
			})
		}},
		{"perfetto.json", func(path string) error {
			return r.trace(path, func(w io.Writer) (sim.Observer, func() error) {
				t := sim.NewPerfettoWriter(w)
				return t, t.Close
			})
		}},
	})
}

// CommandMark returns a checksum of the command that reproduces the run. HTML reports embed the
// checksum, which prevents a different command from overwriting them.
func (r *Result) CommandMark() string { return commandMark(r.Command()) }

func commandMark(command string) string {
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(command)))
}

// artifactPrefix returns the scenario name in a form that is safe to use as a file name prefix.
func (r *Result) artifactPrefix() string { return cmp.Or(names.File(r.Scenario.Name, "-"), "scenario") }

func (r *Result) artifactName() string {
	return fmt.Sprintf("%s-%s-%d", r.artifactPrefix(), names.File(r.Protocol.Name, "-"), r.Seed)
}

// unusedDir returns dir, or a new subdirectory of dir if another run has already written files with
// the same names. It creates the directory if necessary.
func (r *Result) unusedDir(dir string) (string, error) {
	dir = outfile.FolderWithout(dir, r.artifactName()+"-history.jsonl")
	return dir, os.MkdirAll(dir, 0o755)
}

func (r *Result) write(dir string, files []Artifact) (written []string, err error) {
	name := r.artifactName()
	if page, err := os.ReadFile(filepath.Join(dir, name+"-"+reportPage)); err == nil && !bytes.Contains(page, []byte(r.CommandMark())) {
		name += "-" + r.CommandMark()
	}
	for _, f := range files {
		path := filepath.Join(dir, name+"-"+f.Name)
		if err := outfile.Save(path, f.Write); err != nil {
			return written, err
		}
		written = append(written, path)
	}
	return written, nil
}

// trace repeats the run and writes its events to path, in the format of the given writer.
func (r *Result) trace(path string, writer func(io.Writer) (o sim.Observer, finish func() error)) error {
	var b bytes.Buffer
	o, finish := writer(&b)
	r.again(o)
	if err := finish(); err != nil {
		return err
	}
	return maybe.WriteFile(path, b.Bytes(), 0o644)
}

// lastEvents is the number of events that events.txt lists for a failing run.
const lastEvents = 300

func (r *Result) writeLastEvents(path string) error {
	var b strings.Builder
	b.WriteString(r.Account() + "\n" + r.Details())
	fmt.Fprintf(&b, "\nLast %d events:\n", lastEvents)
	for _, e := range r.lastEvents(lastEvents) {
		fmt.Fprintln(&b, r.Protocol.hosts().Event(&e))
	}
	return maybe.WriteFile(path, []byte(b.String()), 0o644)
}

func (r *Result) writeSchedule(path string) error {
	text, err := r.Faults.MarshalJSON() // json.Marshal would compact the output onto one line
	if err != nil {
		return err
	}
	return maybe.WriteFile(path, append(text, '\n'), 0o644)
}

func (r *Result) writeHistory(path string) error {
	var b bytes.Buffer
	if err := linearizability.WriteHistory(&b, r.History()); err != nil {
		return err
	}
	return maybe.WriteFile(path, b.Bytes(), 0o644)
}

// violationPage returns the artifact that visualises the operations that prove a violation. It
// returns nil if there are no such operations or package report is not imported.
func (r *Result) violationPage() []Artifact {
	if drawViolation == nil || len(r.Report.Core) == 0 {
		return nil
	}
	return []Artifact{{"violation.html", func(path string) error {
		page, err := drawViolation(r)
		if err != nil {
			return err
		}
		return maybe.WriteFile(path, page, 0o644)
	}}}
}

func (r *Result) writeCore(path string) error {
	return maybe.WriteFile(path, []byte(r.Report.String()), 0o644)
}

// historySlide returns the files of the slide that shows the client history.
func (r *Result) historySlide() (files []Artifact) {
	if sequence.RenderHistory == nil || r.isLaterPass {
		return nil
	}
	request := witness.Request{
		Porcupine:   r.checker() == linearizability.CheckerPorcupine,
		Events:      r.historyEvents(),
		Source:      cmp.Or(r.Protocol.Family, r.Protocol.Name) + ", " + sequence.DescribeSeed(r.reportedSeed()),
		Description: shell.WithoutPath(r.Command()),
	}
	h, report := r.History(), r.Report
	if r.slideHistory != nil {
		h = r.slideHistory()
	}
	request.InferredExpiries = r.queueHistory != nil || r.slideHistory != nil
	switch {
	case r.rawKeyValue:
		h, report = r.checkDecoded()
	case request.InferredExpiries && report.Verdict != linearizability.VerdictViolation:
		all := countRequests(h)
		h, report = r.checkShownQueue(h)
		request.Unchecked = all - countRequests(h)
	}
	switch {
	case report.Verdict == linearizability.VerdictViolation:
		h = report.Core
		request.Explanation = report.Explain()
	case r.Violation != "" && r.Failure.Judge == Outside:
		return nil // clients saw a different violation, which a valid order would seem to deny
	}
	request.History, request.Report = h, report
	request.Names = r.clientNames(h)
	for _, file := range sequence.RenderHistory(request, "violation") {
		files = append(files, Artifact(file))
	}
	return files
}

// isLeaseExpiry reports whether op was inferred from a redelivery, rather than sent by a client.
func isLeaseExpiry(op linearizability.Operation) bool {
	_, expires := op.Input.(linearizability.Expire)
	return expires && op.Outcome == linearizability.OutcomeUnknown
}

func countRequests(h linearizability.History) int {
	return len(slices.DeleteFunc(slices.Clone(h), isLeaseExpiry))
}

// clientRequests returns the machine and the times of each request. For a queue, Operations omits
// some requests, such as receives that found no message.
func (r *Result) clientRequests() (all []mqjudge.Asked) {
	if r.queueRequests != nil {
		return r.queueRequests
	}
	for _, o := range r.Operations {
		request := mqjudge.Asked{Machine: o.Machine, Call: o.Call, Called: o.Called}
		if o.Outcome != linearizability.OutcomeUnknown {
			request.End, request.Ended = o.Return, o.Ended
		}
		all = append(all, request)
	}
	return all
}

// clientNames returns the name that timelines use for each client in h. Queue histories renumber
// their clients, so we match operations by call time.
func (r *Result) clientNames(h linearizability.History) map[int]string {
	if r.Report.Names != nil {
		return r.Report.Names
	}
	callers := make(map[int64]string)
	for _, request := range r.clientRequests() {
		callers[request.Call] = r.callerName(request)
	}
	clients := make(map[int]string)
	for _, op := range h {
		clients[op.Client] = cmp.Or(callers[op.Call], "unknown")
		if isLeaseExpiry(op) {
			clients[op.Client] = "lease timer"
		}
	}
	return clients
}

// historyEvents returns the faults and leader changes, on the logical clock of the history.
func (r *Result) historyEvents() (events []witness.Event) {
	requests := r.clientRequests()
	logical := func(at time.Duration) witness.Time {
		next := int64(math.MaxInt64)
		for i := range requests {
			if request := &requests[i]; request.Called >= at {
				next = min(next, request.Call)
			} else if request.End != 0 && request.Ended > at {
				next = min(next, request.End)
			}
		}
		return witness.Time{Before: next, Rank: int64(at)}
	}
	for _, band := range r.Plot().Faults {
		if band.Broken {
			continue
		}
		events = append(events, witness.Event{Label: band.Label, Start: logical(band.Start), End: logical(max(band.Start, band.End))})
	}
	for i, l := range r.Leaders {
		if i > 0 {
			at := logical(l.At)
			label := r.Protocol.hosts().Of(l.Leader) + " becomes the leader"
			events = append(events, witness.Event{Label: label, Start: at, End: at, IsLeader: true})
		}
	}
	return events
}

func init() {
	sequence.SeedOf = func(result any) (uint64, bool) { return result.(*Result).reportedSeed() }
	sequence.SlidesOf = func(result any) (files []sequence.File) {
		for _, slide := range result.(*Result).slides {
			files = append(files, sequence.File(slide))
		}
		return files
	}
}

// reportedSeed returns the seed that the test's report names. For a shrunk run, that is the original
// seed, although shrinking may have switched to another.
func (r *Result) reportedSeed() (seed uint64, shrunk bool) {
	if r.shrunkFrom != nil {
		return r.shrunkFrom.Seed, true
	}
	return r.Seed, false
}

// SpaceTimeName returns the file name of the space-time diagram that report.Compare writes for the
// run.
func (r *Result) SpaceTimeName() string {
	return fmt.Sprintf("%s-spacetime-%s.svg", r.artifactPrefix(), names.File(r.Protocol.Name, "-"))
}

// sequenceDiagram returns the files of a sequence diagram with one panel for each run. It repeats
// the runs in order to record them. The result is empty if package report is not imported, or if
// the runs contain nothing to show. If from is not zero, it overrides [Scenario.DiagramFrom].
func sequenceDiagram(from time.Duration, runs ...*Result) (files []Artifact) {
	runs = slices.DeleteFunc(slices.Clone(runs), func(r *Result) bool { return !r.hasHandlerCalls() })
	if sequence.Render == nil || len(runs) == 0 {
		return nil
	}
	first := runs[0]
	diagram := sequence.Diagram{Title: first.Scenario.userTitle(), From: cmp.Or(from, first.Scenario.DiagramFrom)}
	diagram.Seed, diagram.Shrunk = first.reportedSeed()
	var commands []string
	for _, r := range runs {
		run := r.sequenceRun()
		r.addQueueMessages(run)
		// Variants of one protocol share its family name.
		if slices.ContainsFunc(runs, func(other *Result) bool { return other != r && other.Protocol.Family == r.Protocol.Family }) {
			run.Name = r.Protocol.Name
		}
		diagram.Runs = append(diagram.Runs, run)
		commands = append(commands, shell.WithoutPath(r.Command()))
	}
	diagram.Description = strings.Join(commands, "\n")
	for _, file := range sequence.Render(diagram) {
		files = append(files, Artifact(file))
	}
	if files == nil && diagram.From > 0 {
		return []Artifact{{noDiagramFile, func(path string) error {
			return maybe.WriteFile(path, []byte(explainNoDiagram(diagram.From)+"\n"), 0o644)
		}}}
	}
	return files
}

// noDiagramFile is the Artifact.Name of the note that replaces an empty sequence diagram.
const noDiagramFile = "no-diagram.txt"

func explainNoDiagram(from time.Duration) string {
	return fmt.Sprintf("There is no sequence diagram, because nothing happens after %v. Set DiagramFrom or --at to an earlier time.", from)
}

// userTitle returns the scenario's title if the user set it. A built-in title describes the whole
// scenario, so it is less informative than the default title of an episode.
func (s *Scenario) userTitle() string {
	if s.Title == s.builtInTitle || s.Title == names.WithCustomFaults(s.Name) {
		return ""
	}
	return s.Title
}

// hasHandlerCalls reports whether the run can be repeated as a series of handler calls. Existing
// programs exchange bytes rather than messages, so a sequence diagram cannot label them.
func (r *Result) hasHandlerCalls() bool {
	return r.Protocol.Programs == nil && !r.Protocol.Recorded && r.Length > 0
}

func (r *Result) sequenceRun() *sequence.Run {
	g, notes := r.causalGraph()
	if g.DescribeCommand == nil && g.HasLogs() { // the logs would otherwise show session numbers
		g.DescribeCommand = func(command []byte) string { return cmp.Or(plainText(string(command)), "command") }
	}
	run := &sequence.Run{
		Graph:  g,
		Name:   cmp.Or(r.Protocol.Family, r.Protocol.Name),
		Hosts:  r.Protocol.hosts(),
		Spares: r.Scenario.Spares,
		Loss:   r.plan.World.Network.Loss,
		Until:  r.scriptEnd,
	}
	for i := range r.Operations {
		run.Operations = append(run.Operations, r.diagramOperation(&r.Operations[i]))
	}
	if r.Violation == "" {
		return run
	}
	var c narrator.Case
	concerned := r.concernedOperations(&c)
	story := r.storyOf(g, notes, timelineStyle{})
	run.Violation = &sequence.Violation{Summary: r.headline(), At: c.At, InLastCall: c.IsStep, Events: story.Events, Index: story.Index}
	for _, o := range concerned {
		run.Violation.At = max(run.Violation.At, o.Ended)
		run.Violation.Operations = append(run.Violation.Operations, r.diagramOperation(o))
		if _, ok := r.decodeOperation(o); ok {
			run.Violation.Summary = strings.ReplaceAll(run.Violation.Summary, fmt.Sprint(o.Input), r.describeOperation(o))
		}
	}
	run.Violation.Machine = r.noticedOn
	r.addDeadline(run.Violation)
	return run
}

// addDeadline records when a violated response limit expired. The diagram ends at that time, unless
// a late response shows what the client was waiting for.
func (r *Result) addDeadline(v *sequence.Violation) {
	broken := r.brokenExpectations()
	if r.Failure.Judge != Expected || len(broken) == 0 || len(v.Operations) != 1 || r.Messages != nil {
		return
	}
	x, o := broken[0], &v.Operations[0]
	start, _ := expect.Window(x.span, r.Length)
	deadline := max(start, o.Called) + x.limit
	if x.scope == thisSpan && x.limit > 0 && o.Called < deadline && deadline <= o.Ended {
		v.Deadline, v.Limit = deadline, x.limit
		if !o.Completed {
			v.At, o.Ended = deadline, deadline
		}
	}
}

// diagramOperation is like causalOperation, but the result is empty unless it is worth a label.
func (r *Result) diagramOperation(o *Operation) causal.Operation {
	if decoded, ok := r.decodeOperation(o); ok {
		o = decoded
	}
	operation := r.causalOperation(o)
	switch o.Input.(type) {
	case linearizability.Command:
		operation.Result = r.describeRawResult(o.Output)
	case linearizability.CompareAndSwap:
		operation.Result = "not swapped"
		if o.Output == true {
			operation.Result = "swapped"
		}
	default:
		if operation.Write {
			operation.Result = ""
		}
	}
	return operation
}

// addQueueMessages adds the messages of a queue to a recorded run, so that its sequence diagram can
// follow them. It repeats the run to find the events that no network message reports.
func (r *Result) addQueueMessages(run *sequence.Run) {
	if r.Messages == nil {
		return
	}
	changes := &queueWatcher{Watcher: lifecycle.NewWatcher(run.Graph), isScript: run.Until != 0}
	if r.plan.replicatesQueue() {
		r.watched(changes)
	}
	run.QueueChanges = &changes.Changes
	failed, anyFailed := r.failedMessage(run.Graph)
	if path, job := r.slowMessage(); path != nil {
		run.Violation.SlowQueue = path[len(path)-1].Queue
		waits := lifecycle.Read(run.Graph).ExplainLatency(run.Graph, run.Hosts, r.Messages.Worked, path, job.Start, job.End)
		run.Violation.Summary = strings.Join(append([]string{run.Violation.Summary}, waits[:min(len(waits), 2)]...), " ")
	} else if anyFailed && r.blamesHandler() {
		run.Violation.RelatedJobs = r.Messages.Journal.RelatedJobs(failed, run.Violation.At)
	}
	index := make(map[string]int)
	for _, trace := range r.Messages.Messages {
		// A handler's follow-up message belongs to the life of the message that it was handling.
		if trace.ByHandler {
			continue
		}
		i, known := index[trace.Value]
		if !known {
			i = len(run.QueueMessages)
			index[trace.Value] = i
			run.QueueMessages = append(run.QueueMessages, sequence.QueueMessage{
				Body:   trace.Value,
				Failed: anyFailed && trace.Value == failed,
				Poison: trace.Poison,
				Life:   r.Messages.Journal.Of(trace.Value),
			})
		}
		run.QueueMessages[i].Removed = max(run.QueueMessages[i].Removed, trace.Removed)
		isUnprocessed := trace.Delivered == 0 || trace.Discarded
		if isUnprocessed && trace.Confirmed > 0 && trace.Removed == 0 && r.Messages.Drained {
			run.QueueMessages[i].Lost = true
		}
	}
}

// failedMessage returns the body of the message that the run's violation is about, if there is one.
func (r *Result) failedMessage(g *causal.Graph) (body string, found bool) {
	body, found = r.panickedMessage()
	if found || r.Violation == "" || !r.mayBeAboutMessage() {
		return body, found
	}
	if r.checkBlamesHandler {
		return r.Messages.Journal.Suspect(r.userText())
	}
	if named, _ := r.followedMessages(g, lifecycle.Read(g)); len(named) > 0 {
		return named[0], true
	}
	return "", false
}

// SpaceTime renders events as a plain-text space-time diagram, with a row for each event and a
// column for each machine. Faults appear in the rightmost column.
func SpaceTime(events []sim.Event) string { return spaceTime(events, nil) }

func spaceTime(events []sim.Event, names hosts.Names) string {
	var machines []node.ID
	for _, e := range events {
		if e.Machine != 0 && !slices.Contains(machines, e.Machine) {
			machines = append(machines, e.Machine)
		}
	}
	slices.Sort(machines)
	columns := make([][]string, len(machines)+1) // the last column is for events that have no machine
	width := make([]int, len(columns))
	for i, id := range machines {
		width[i] = len(names.Of(id))
	}
	for _, e := range events {
		at, text := slices.Index(machines, e.Machine), brief(e, names)
		if at < 0 {
			at = len(machines)
		}
		for i := range columns {
			cell := ""
			if i == at {
				cell = text
			}
			columns[i] = append(columns[i], cell)
			width[i] = max(width[i], utf8.RuneCountInString(cell))
		}
	}
	var b strings.Builder
	line := func(time string, cell func(i int) string) {
		fmt.Fprintf(&b, "%12s", time)
		for i := range columns {
			fmt.Fprintf(&b, "  %-*s", width[i], cell(i))
		}
		b.WriteByte('\n')
	}
	line("", func(i int) string {
		if i < len(machines) {
			return names.Of(machines[i])
		}
		return ""
	})
	for n, e := range events {
		line(fmt.Sprintf("%.6fs", e.At.Seconds()), func(i int) string { return columns[i][n] })
	}
	lines := strings.Split(b.String(), "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " ")
	}
	return strings.Join(lines, "\n")
}

// briefMessage is implemented by messages that provide a short description of themselves.
type briefMessage interface{ Brief() string }

// brief returns a short description of an event for a cell of the space-time diagram.
func brief(e sim.Event, names hosts.Names) string {
	message := func() string {
		if m, ok := e.Message.(briefMessage); ok { // more informative than the type name
			return m.Brief()
		}
		return MessageName(e.Message)
	}
	switch e.Kind {
	case sim.Sent:
		return "→ " + names.Of(e.Peer) + " " + message()
	case sim.Delivered:
		return "← " + names.Of(e.Peer) + " " + message()
	case sim.Dropped:
		return "✗ " + names.Of(e.Peer) + " " + message() + " " + e.Reason.String()
	case sim.Expired:
		return cmp.Or(e.TimerName, fmt.Sprintf("timer %d", e.Timer))
	case sim.Synced:
		if e.Err != nil {
			return "sync failed"
		}
		return "synced"
	case sim.Started:
		return "boots"
	case sim.Crashed:
		return "crashes"
	case sim.Exited:
		return "exits"
	case sim.Noted:
		text := []rune(strings.ReplaceAll(strings.TrimSpace(names.Note(e.Note)), "\n", " "))
		if len(text) > 60 {
			text = append(text[:59], '…')
		}
		return "! " + string(text)
	case sim.FaultBegan:
		return "begins: " + names.Replace(label(e.Note))
	case sim.FaultEnded:
		return "ends: " + names.Replace(label(e.Note))
	}
	return e.Kind.String()
}

func label(note any) string {
	if f, ok := note.(sim.Fault); ok {
		return f.Label()
	}
	return fmt.Sprint(note)
}
