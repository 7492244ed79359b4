package maelstrom

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"quorumlab/internal/simulation/hosts"
	"quorumlab/internal/text/names"
	"quorumlab/lab"
	"quorumlab/linearizability"
)

// Report is the result of a test, as printed by "maelstrom test --json".
type Report struct {
	Workload string `json:"workload"`
	Bin      string `json:"bin"`
	// Summary describes the lowest seed that has the worst verdict.
	Summary
	RealTime string       `json:"realTime,omitempty"` // why the test ran in real time
	Seeds    []SeedResult `json:"seeds"`
	Shrunk   *Summary     `json:"shrunk,omitempty"`
	// ShrinkTimedOut reports whether shrinking stopped at the limit that --shrink specifies.
	ShrinkTimedOut bool   `json:"shrinkTimedOut,omitempty"`
	Folder         string `json:"folder,omitempty"`

	command func(flags ...string) string // see Options.Command
	replay  string
	hasPage bool
}

// SeedResult is the verdict for one seed.
type SeedResult struct {
	Seed        uint64 `json:"seed"`
	Verdict     string `json:"verdict"`
	Fingerprint string `json:"fingerprint"`
	RanTwice    bool   `json:"ranTwice"`
}

// Summary describes one run.
type Summary struct {
	Seed        uint64 `json:"seed"`
	Verdict     string `json:"verdict"`             // "ok", "violation" or "unknown"
	Invariant   string `json:"invariant,omitempty"` // name of the violated invariant
	Problem     string `json:"problem,omitempty"`   // description of the violation, or why there is no verdict
	Warning     string `json:"warning,omitempty"`   // a problem that does not violate any guarantee
	Differs     string `json:"differs,omitempty"`   // how two runs of the same seed differed, for any seed in the test
	Checked     string `json:"checked,omitempty"`   // the guarantee that was checked, such as "linearizable"
	Unexamined  string `json:"unexamined,omitempty"`
	Fingerprint string `json:"fingerprint"`
	// Stricter explains why Maelstrom might pass a run with this violation. It is empty if
	// Maelstrom enforces the same rule.
	Stricter string `json:"stricter,omitempty"`
	// Others lists any additional violations in the run. Rest is the guarantee that still holds if
	// all the violations are set aside.
	Others []Finding `json:"others,omitempty"`
	Rest   string    `json:"rest,omitempty"`

	Nodes          int           `json:"nodes"`
	VirtualSeconds float64       `json:"virtualSeconds"`
	Operations     Counts        `json:"operations"`
	LatencyMs      lab.LatencyMs `json:"latencyMs"`
	// StableLatenciesMs contains quantiles of the time, in milliseconds, until a value appeared in
	// every read, as reported by Maelstrom.
	StableLatenciesMs map[string]float64 `json:"stableLatenciesMs,omitempty"`
	Messages          Messages           `json:"messages"`
	Faults            []string           `json:"faults"`

	Outcome linearizability.Verdict `json:"-"`
	traffic traffic
	latency string // formatted percentiles, omitting any with too few operations
}

// Finding describes a violation. Its fields have the same meaning as in [Summary].
type Finding struct {
	Invariant string `json:"invariant"`
	Problem   string `json:"problem"`
	Stricter  string `json:"stricter,omitempty"`
}

// Messages contains message counts, computed as in Maelstrom. Messages to and from services are
// counted as server messages.
type Messages struct {
	Clients      int     `json:"clients"`
	Servers      int     `json:"servers"`
	Lost         int     `json:"lost"`
	ServersPerOp float64 `json:"serversPerOp"`
	AllPerOp     float64 `json:"allPerOp"`
}

func (t *test) summary(r *run) Summary {
	counts, traffic := r.driver.counts(), r.cluster.traffic
	operations := float64(max(counts.all(), 1))
	measured := r.withoutClientCrashes().Summary()
	warnings := slices.Concat(t.replayWarnings(r), r.warnings())
	s := Summary{
		Seed: r.Seed, Outcome: r.verdict(), Verdict: r.verdict().String(), Problem: printable(r.problem()), Differs: printable(r.differs.text),
		Warning: printable(strings.Join(warnings, "\n\n")), Fingerprint: fmt.Sprintf("%016x", r.Fingerprint), Nodes: r.Scenario.Servers, VirtualSeconds: r.Length.Seconds(),
		Operations: counts, LatencyMs: measured.LatencyMs, Faults: []string{}, traffic: traffic,
		latency: describeLatency(measured),
		Messages: Messages{
			traffic.clients, traffic.servers, r.Stats.MessagesDropped,
			float64(traffic.servers) / operations, float64(traffic.servers+traffic.clients) / operations,
		},
	}
	if s.Outcome == linearizability.VerdictViolation {
		s.Invariant = r.Failure.Invariant
	}
	if c := r.driver.checked; c != nil {
		s.Checked = c.Promise
		s.Unexamined = c.Unexamined
		s.StableLatenciesMs = c.StableLatencies
	}
	for _, f := range r.Faults {
		s.Faults = append(s.Faults, hosts.Names(t.Nodes).Replace(f.String()))
	}
	for i, f := range r.driver.findings {
		if i == 0 {
			s.Stricter = f.stricter
		} else {
			s.Others = append(s.Others, Finding{f.Invariant, printable(f.Detail), f.stricter})
		}
	}
	if len(r.driver.findings) > 0 {
		s.Rest = r.driver.rest
	} else if s.Outcome == linearizability.VerdictOK {
		s.Checked = r.driver.rest
	}
	return s
}

// describeLatency formats the latency percentiles, omitting any for which there are too few
// operations.
func describeLatency(s lab.Summary) string {
	var known, unknown []string
	for _, p := range []struct {
		name    string
		percent int
	}{{"median", 50}, {"p99", 99}, {"max", 100}} {
		switch value := s.Percentile(p.percent); value {
		case "-":
		case "no response":
			unknown = append(unknown, p.name)
		default:
			known = append(known, p.name+" "+value)
		}
	}
	if len(unknown) > 0 {
		known = append(known, strings.Join(unknown, "/")+" unknown because some operations received no response")
	}
	return cmp.Or(strings.Join(known, ", "), "too few operations")
}

// withoutClientCrashes returns a copy of the result without the client crash pseudo-operations,
// which are not requests and never receive a response.
func (r *run) withoutClientCrashes() *lab.Result {
	result := *r.Result
	result.Operations = slices.DeleteFunc(slices.Clone(r.Operations), func(o lab.Operation) bool {
		return o.Input == linearizability.Command{Text: "crash"}
	})
	return &result
}

// warnings returns the problems in the run that do not violate any guarantee.
func (r *run) warnings() []string {
	if !r.differs.exists() {
		return r.driver.warnings
	}
	title := "Two runs of this seed produced different output, so this run is not reproducible:\n"
	if r.differs.seed != r.Seed {
		title = fmt.Sprintf("Two runs of seed %d produced different output, so seed %d may not be reproducible either:\n", r.differs.seed, r.Seed)
	}
	return append(slices.Clip(r.driver.warnings), title+r.differs.text+
		"\nThe program depends on something outside the simulator, such as std::random_device, a shared file or a socket."+
		"\nBoth runs were checked, but failures cannot be shrunk.")
}

// Text returns the human-readable report. The paint function adds colour to the verdict.
func (r *Report) Text(paint func(verdict string) string) string {
	var b textBuilder
	fmt.Fprintf(&b, "%s with %s on %s, seed %d: %s\n", r.Workload, printable(r.Bin), names.Count(r.Nodes, "node"), r.Seed, paint(r.Verdict))
	r.writeSeeds(&b)
	r.writeFigures(&b)
	b.faults(r.Faults)
	if r.RealTime != "" {
		b.field("real time", "This run cannot be reproduced or shrunk: %s.", r.RealTime)
	} else {
		b.field("fingerprint", "%s after %.1f virtual seconds", r.Fingerprint, r.VirtualSeconds)
	}
	if r.Folder != "" {
		b.field("files", "%s", r.Folder)
	}
	r.writeWarning(&b)
	if r.ShrinkTimedOut {
		b.field("shrinking", "Stopped at its time limit, so a smaller run may exist. Use --shrink to raise the limit.")
	}
	if r.Shrunk != nil {
		r.writeShrunk(&b)
	} else if r.Problem != "" {
		fmt.Fprintf(&b, "\n%s: %s\n", cmp.Or(r.Invariant, "No verdict"), r.Problem)
		b.stricter(r.Stricter)
	}
	r.writeOthers(&b)
	r.writeCommands(&b)
	return b.String()
}

// pageText returns the text that the run's HTML report shows in addition to the main violation.
func (s Summary) pageText() string {
	var b textBuilder
	s.writeFigures(&b)
	b.stricter(s.Stricter)
	s.writeWarning(&b)
	s.writeOthers(&b)
	return b.String()
}

func (s *Summary) writeFigures(b *textBuilder) {
	if s.Outcome == linearizability.VerdictOK {
		b.field("checked", "the history is %s", s.Checked)
	} else if s.Rest != "" {
		b.field("checked", "apart from the violations below, the history is %s", s.Rest)
	}
	if s.Unexamined != "" {
		b.field("not checked", "%s", s.Unexamined)
	}
	b.field("operations", "%d ok, %d failed, %d unknown", s.Operations.OK, s.Operations.Failed, s.Operations.Unknown)
	b.field("latency", "%s", s.latency)
	if stable := s.StableLatenciesMs; stable != nil {
		b.field("stable latency", "median %.0f ms, p95 %.0f ms, p99 %.0f ms, max %.0f ms", stable["0.5"], stable["0.95"], stable["0.99"], stable["1"])
	}
	b.field("msgs-per-op", "%.2f between servers (%d sent, %d lost), %.2f in total", s.Messages.ServersPerOp, s.Messages.Servers, s.Messages.Lost, s.Messages.AllPerOp)
}

func (s *Summary) writeWarning(b *textBuilder) {
	if s.Warning != "" {
		fmt.Fprintf(b, "\nWarning: %s\n", s.Warning)
	}
}

func (s *Summary) writeOthers(b *textBuilder) {
	for _, f := range s.Others {
		fmt.Fprintf(b, "\nAnother violation in the run of seed %d:\n%s: %s\n", s.Seed, f.Invariant, f.Problem)
		b.stricter(f.Stricter)
	}
}

func (r *Report) writeSeeds(b *textBuilder) {
	if len(r.Seeds) == 1 {
		return
	}
	seeds := make(map[string][]string)
	for _, s := range r.Seeds {
		seeds[s.Verdict] = append(seeds[s.Verdict], fmt.Sprint(s.Seed))
	}
	b.field("seeds", "%d ok, %s, %d unknown", len(seeds["ok"]), names.Count(len(seeds["violation"]), "violation"), len(seeds["unknown"]))
	if failed := append(seeds["violation"], seeds["unknown"]...); len(failed) > 0 {
		b.field("not ok", "%s", excerpt(strings.Join(failed, " "), 60))
	}
}

// describeShrinking returns a sentence that states how much smaller shrinking made the run, if at
// all.
func (r *Report) describeShrinking() string {
	s := r.Shrunk
	nodes := names.Count(s.Nodes, "node")
	operations := names.Count(s.Operations.all(), "operation")
	faults := names.Count(len(s.Faults), "fault")
	switch {
	case s.Operations.all() < r.Operations.all():
		return fmt.Sprintf("The failure was shrunk to %s, %s and %s.", nodes, operations, faults)
	case s.Nodes < r.Nodes || len(s.Faults) < len(r.Faults):
		return fmt.Sprintf("The failure was shrunk to %s and %s. It still has %s.", nodes, faults, operations)
	}
	return fmt.Sprintf("Shrinking found no smaller run. It still has %s, %s and %s.", nodes, operations, faults)
}

func (r *Report) writeShrunk(b *textBuilder) {
	s := r.Shrunk
	fmt.Fprintf(b, "\n%s\n", r.describeShrinking())
	b.faults(s.Faults)
	fmt.Fprintf(b, "\n%s: %s\n", s.Invariant, strings.Replace(s.Problem, " in history.jsonl ", " in shrunk/history.jsonl ", 1))
	b.stricter(r.Stricter) // use the original run, which is what Maelstrom would see
	if t := s.traffic; len(t.first) > 0 && len(t.first) <= maxShownEvents {
		fmt.Fprintf(b, "Messages in this run:\n%s\n", printable(strings.Join(t.first, "\n")))
	} else if len(t.lost) > 0 {
		fmt.Fprintf(b, "First messages lost in this run:\n%s\n", printable(strings.Join(t.lost, "\n")))
	}
}

func (r *Report) writeCommands(b *textBuilder) {
	if r.Outcome == linearizability.VerdictOK {
		return
	}
	b.WriteString("\n")
	if dir := r.Folder; dir != "" && r.hasPage {
		if r.Shrunk != nil {
			dir = shrunkDir(dir)
		}
		fmt.Fprintf(b, "To watch it, open %s\n", reportFile(dir))
	}
	if r.again() != "" && r.RealTime == "" && r.Differs == "" {
		fmt.Fprintf(b, "To run it again: %s\n", r.again())
		if r.Shrunk != nil && r.Folder != "" && r.againShrunk() != "" {
			fmt.Fprintf(b, "To run the shrunk version: %s\n", r.againShrunk())
		}
	}
}

func (r *Report) again() string {
	if r.replay != "" {
		return r.command("--replay", r.replay)
	}
	return r.command("--seed", fmt.Sprint(r.Seed))
}

func (r *Report) againShrunk() string {
	return r.command("--replay", replayFile(r.Folder))
}

type textBuilder struct{ strings.Builder }

func (b *textBuilder) field(label, format string, arguments ...any) {
	fmt.Fprintf(b, "  %-16s%s\n", label, fmt.Sprintf(format, arguments...))
}

func (b *textBuilder) stricter(reason string) {
	if reason != "" {
		fmt.Fprintf(b, "This check is stricter than Maelstrom, which may pass this run. %s\n", reason)
	}
}

func (b *textBuilder) faults(all []string) {
	const maxShown = 6
	for _, f := range all[:min(len(all), maxShown)] {
		b.field("fault", "%s", strings.ReplaceAll(f, "the other servers", "the other nodes")) // use Maelstrom's term
	}
	if len(all) > maxShown {
		b.field("", "and %d more; use --json to list them all", len(all)-maxShown)
	}
}

// printable replaces control characters other than newline and tab, so that a node's output is safe
// to print on a terminal.
func printable(text string) string {
	return names.ReplaceControls(text, "\n\t", unicode.ReplacementChar)
}
