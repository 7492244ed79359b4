package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorumlab"
	"quorumlab/internal/study"
	"quorumlab/internal/system/shard"
	"quorumlab/internal/text/names"
	"quorumlab/internal/text/shell"
	"quorumlab/internal/text/table"
	"quorumlab/internal/tools/seeded"
	"quorumlab/lab"
	"quorumlab/linearizability"
)

// mergeFlags holds the flags of the merge command.
type mergeFlags struct {
	open    string
	out     string
	json    bool
	details bool

	allowNoEvidence bool
}

// mergeReport is the output of "merge --json" for sweeps.
type mergeReport struct {
	Sweeps []*lab.Merged `json:"sweeps"`
	// Open lists the failures that remain in the --open file. Removed lists the failures that this
	// merge removed from that file, because they need no more passing seeds.
	Open    []lab.OpenFailure `json:"open,omitempty"`
	Removed []lab.OpenFailure `json:"fixed,omitempty"`
}

func newMerge() *cobra.Command {
	var f mergeFlags
	c := &cobra.Command{
		Use:   "merge FILE...",
		Short: "Merge sweep, study or test results from multiple machines",
		Long: `Combine the files that "run --results" wrote on any number of machines. For each
kind of failure, merge prints the number of occurrences, a 95 % confidence
interval for the failure rate, and the smallest failing run. A seed that appears
in multiple files is counted once.

For files from "compare --results", merge prints the study's table and writes
its figure to --out. For files from "test --results", it prints the test report.

Each file records which seeds were planned. If a shard is missing, there is no
verdict, and merge prints the command that runs the missing shard.

--open FILE tracks open failures across sweeps, one per line. A failure is
removed from the file once enough seeds have passed to show, with 95 %
confidence, that its rate has fallen.

` + exitCodes,
		Example: `  quorumlab merge sweep-*.jsonl
  quorumlab merge sweep-*.jsonl --open failures.jsonl
  quorumlab merge study-*.jsonl --out out`,
		Args: func(c *cobra.Command, arguments []string) error {
			if len(arguments) == 0 {
				return fmt.Errorf("merge takes one or more files written by \"run --results\"; see %s --help", c.CommandPath())
			}
			return nil
		},
		RunE: func(c *cobra.Command, arguments []string) error { return f.run(c, expandPatterns(arguments)) },
	}
	c.ValidArgsFunction = files("jsonl")
	c.Flags().StringVar(&f.open, "open", "", "update the list of open failures in `FILE`")
	c.Flags().StringVar(&f.out, "out", "out", "write a study's figure to `DIR`")
	c.Flags().BoolVar(&f.details, "details", false, "print all of a study's tables, with its method and checks")
	c.Flags().BoolVar(&f.json, "json", false, "print the result as JSON")
	evidenceFlag(c, &f.allowNoEvidence)
	return c
}

func (f *mergeFlags) run(c *cobra.Command, paths []string) error {
	format, err := formatOfResults(paths)
	if err != nil {
		return err
	}
	switch format {
	case study.PartFormat:
		return f.mergeStudy(c, paths)
	case seeded.PartFormat:
		return f.mergeTests(c, paths)
	}
	return f.mergeSweeps(c, paths)
}

// expandPatterns expands glob patterns such as sweep-*.jsonl. Windows shells pass patterns to the
// program unexpanded.
func expandPatterns(arguments []string) (paths []string) {
	for _, argument := range arguments {
		matches, _ := filepath.Glob(argument)
		if _, err := os.Stat(argument); err == nil || len(matches) == 0 {
			matches = []string{argument}
		}
		paths = append(paths, matches...)
	}
	return paths
}

// writerOf maps each results file format to the command that writes it.
var writerOf = map[string]string{"quorumlab sweep": "run", study.PartFormat: "compare", seeded.PartFormat: "test"}

// formatOfResults returns the format shared by the results files, or "" if no file has a
// recognisable format. It returns an error if the formats differ.
func formatOfResults(paths []string) (common string, err error) {
	firstPath := ""
	for _, path := range paths {
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
			continue // skip pipes, which can be read only once
		}
		switch format := formatOfFile(path); {
		case writerOf[format] == "" || format == common:
		case common == "":
			common = format
			firstPath = path
		default:
			return "", fmt.Errorf("%s contains %q results, but %s contains %q results; merge them separately",
				firstPath, writerOf[common], path, writerOf[format])
		}
	}
	return common, nil
}

// formatOfFile returns the format named in the first line of a results file, or "" on any error.
// Errors are reported later, when the whole file is read.
func formatOfFile(path string) string {
	file, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer file.Close()
	line, _ := bufio.NewReader(io.LimitReader(file, 1<<20)).ReadString('\n')
	var head struct{ Format string }
	_ = json.Unmarshal([]byte(strings.TrimPrefix(line, "\ufeff")), &head)
	return head.Format
}

func (f *mergeFlags) mergeSweeps(c *cobra.Command, paths []string) error {
	sweeps, err := lab.MergeResults(paths...)
	if err != nil {
		return err
	}
	if f.allowNoEvidence {
		for _, m := range sweeps {
			m.AllowNoEvidence()
		}
	}
	r := mergeReport{Sweeps: sweeps}
	if f.open != "" {
		if r.Open, r.Removed, err = lab.UpdateOpenFailures(f.open, sweeps); err != nil {
			return fmt.Errorf("--open: %w", err)
		}
	}
	if f.json {
		err = json.NewEncoder(c.OutOrStdout()).Encode(r)
	} else {
		err = r.print(c.OutOrStdout())
	}
	return errors.Join(err, exitWith(r.verdict()))
}

// verdict returns the worst verdict of all the merged sweeps.
func (r mergeReport) verdict() linearizability.Verdict {
	worst := linearizability.VerdictOK
	for _, m := range r.Sweeps {
		switch v := m.Verdict(); {
		case v == linearizability.VerdictViolation:
			return v
		// If a seed has conflicting results, the discarded result may have been a failure.
		case v != linearizability.VerdictOK || m.Seeds == 0 || len(m.Differing) > 0:
			worst = linearizability.VerdictUnknown
		case len(m.Missing) > 0:
			worst = linearizability.VerdictUnknown
		}
	}
	return worst
}

func (r mergeReport) print(w io.Writer) error {
	for i, m := range r.Sweeps {
		if i > 0 {
			fmt.Fprintln(w)
		}
		if slices.ContainsFunc(r.Sweeps[:i], func(earlier *lab.Merged) bool { return titleOf(earlier) == titleOf(m) }) {
			fmt.Fprintln(w, "From a different build of quorumlab, or with a different fault schedule:")
		}
		if err := printMerged(w, m); err != nil {
			return err
		}
	}
	if len(r.Open)+len(r.Removed) == 0 {
		return nil
	}
	t := table.New("OPEN FAILURE", "SCENARIO", "FAILED BEFORE", "PASSED SINCE", "NEEDED FOR 95 %")
	for _, o := range append(r.Open, r.Removed...) {
		t.Add(o.Kind(), o.Scenario+" on "+o.Protocol, fmt.Sprintf("%d of %d", o.Times, o.Runs), o.Clean, seedsNeeded(o))
	}
	fmt.Fprintln(w)
	return t.WriteText(w)
}

func titleOf(m *lab.Merged) string { return m.Scenario + " on " + m.Protocol + m.Flags }

func printMerged(w io.Writer, m *lab.Merged) error {
	built := ""
	if m.Commit != "" {
		built = ", commit " + m.Commit
	}
	rate := ""
	if m.Failing.Runs > 0 {
		rate = fmt.Sprintf("; failure rate %v", m.Failing)
	}
	fmt.Fprintf(w, "%s: %s, %d failed%s%s\n", titleOf(m), names.Count(m.Seeds, "seed"), m.Failing.Times, rate, built)
	if len(m.Kinds) > 0 {
		t := table.New("FAILED", "RATE", "KIND", "SMALLEST RUN")
		t.Indent = 2
		for _, k := range m.Kinds {
			t.Add(k.Times, k.Rate, k, fmt.Sprintf("seed %d, %s", k.Smallest.Seed, names.Count(len(k.Smallest.Faults), "fault")))
		}
		if err := t.WriteText(w); err != nil {
			return err
		}
	}
	printEvidence(w, m.Sweep)
	if m.Seeds == 0 {
		printField(w, "no verdict", "no seeds have run; to resume the sweep, repeat the command that started it")
	}
	if len(m.NotReached) > 0 {
		printField(w, "not reached", strings.Join(m.NotReached, ", "))
	}
	if len(m.Differing) > 0 {
		printField(w, "mismatch", fmt.Sprintf("seed %d produced different results when it was rerun, so the program is not deterministic", m.Differing[0]))
	}
	if m.Unplanned {
		printField(w, "no plan", "files from go test and from releases before 0.4 do not record the planned seeds, so check the seed count yourself")
	}
	if !m.Unplanned && m.Program != quorumlab.ID() {
		printField(w, "other build", "these results come from a different build of quorumlab; "+runWithOtherBuild)
	}
	if len(m.Kinds) > 0 {
		fmt.Fprintf(w, "  To inspect the first failure: %s%s --out out\n", shell.Quorumlab("run", m.Scenario, "--protocol", m.Protocol, "--seed", fmt.Sprint(m.Kinds[0].Smallest.Seed)), m.Flags)
	}
	var parts []shard.Missing
	for _, part := range m.Missing {
		parts = append(parts, shard.Missing{Shard: part.Shard, Seeds: part.Seeds, Command: part.Command, Timed: part.Timed})
	}
	printMissing(w, parts)
	return nil
}

// runWithOtherBuild is the advice for the commands that merge prints about another build's results.
const runWithOtherBuild = "run any commands below with that build, because only it can add results, and its seeds may produce different runs"

// maxMissingShown is the maximum number of missing shards listed in a report.
const maxMissingShown = 20

func printMissing(w io.Writer, parts []shard.Missing) {
	for _, part := range parts[:min(len(parts), maxMissingShown)] {
		fmt.Fprintf(w, "  Shard %v. To finish it:\n    %s\n", part, part.Command)
	}
	if more := len(parts) - maxMissingShown; more > 0 {
		fmt.Fprintf(w, "  %d more shards are missing; use --json to list them all.\n", more)
	}
}

// seedsNeeded describes how many more seeds must pass before a failure is removed from the --open
// file.
func seedsNeeded(o lab.OpenFailure) string {
	if more := o.SeedsNeeded(); more > 0 {
		return names.Count(more, "more seed")
	}
	return "none; removed from the file"
}
