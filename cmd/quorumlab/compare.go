package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"quorumlab/internal/study"
	"quorumlab/internal/system/shard"
	"quorumlab/internal/text/names"
	"quorumlab/internal/text/table"
	"quorumlab/internal/tools/cli"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/report"
	"quorumlab/scenarios/comparison"
)

// compareFlags holds the flags of the compare command.
type compareFlags struct {
	seed    seed
	workers int
	out     string
	details bool
	plain   bool
	json    bool
	study   study.Request
	shard   string
	results string
}

func newCompare() *cobra.Command {
	var f compareFlags
	c := &cobra.Command{
		Use:   "compare [SCENARIO or ASPECT ...]",
		Short: "Compare Raft and Paxos",
		Long: `With --vary or --measure, compare runs a study of one scenario. It varies a
setting, and measures Raft and Paxos with many seeds at each value. It says
whether the protocols are alike, different or undecided, and prints a table with
95 % intervals. It writes a figure as SVG, PNG and PDF, its numbers as CSV, and
a text file with the method and the checks, which --details also prints.
--why splits each time into its parts, such as network, disk or failed
elections, and names what limits the throughput. To find a cause, it repeats the
seeds without a fault, or with one rule changed. --distribution and --timeline
add a figure and a table each. --group-by splits a latency by kind of operation
or by the client's region.
"list settings" and "list measures" show the names. With --json it prints an
object with the fields verdict, study and artifacts. To split a study among
machines, give each a --shard and a file for --results, and then use merge.

Without these flags, compare runs scenarios on both protocols with the same
seed, and measures how they differ in fixed aspects: the cost of a command,
latency under load, fail-over time and more.
Without arguments, compare runs all scenarios and measures all aspects; "list
scenarios" and "list aspects" show them.

Compare first says where the protocols are alike. It gives advice only where a
paper names the cause of a difference and an experiment confirms it. Other
differences may be only those of our implementations. --details prints all
measurements.

Both protocols run on equal terms, with PreVote, CheckQuorum, back-off,
pipelining and parallel writes. --plain measures without these additions, and
leaves out lease reads, which need them.

The page index.html in --out shows pictures of everything, and both runs of each
scenario event by event. It is a single file that you can send to others. The
next comparison overwrites it, but a copy remains under a name with the seed.

Without arguments, it takes about 25 seconds of CPU time. The same seed always
gives the same results, with any number of --workers.

With --json it prints an object with the fields seed, runs (the objects that
"run --json" prints), aspects and summary.

` + exitCodes,
		Example: `  quorumlab compare steady --vary servers=3,5,7,9 --measure p50,p99 --out out
  quorumlab compare leader-crash --set servers=3 --vary latency=1ms,10ms,20ms --measure gap --why
  quorumlab compare leader-crash --vary election-timeout=50ms,150ms --measure leaderless,gap
  quorumlab compare queue-simple --vary publish-rate=5,10,15 --vary consumers=1,2 --protocol raft
  quorumlab compare
  quorumlab compare leader-crash lossy --seed 7 --out out/seed7
  quorumlab compare load fail-over --json`,
		RunE: func(c *cobra.Command, arguments []string) error {
			if c.Flags().Changed("workers") && (f.workers < 1 || f.workers > 1000) {
				return fmt.Errorf("--workers: %d is not from 1 to 1000", f.workers)
			}
			if isStudy(c) {
				if f.plain {
					f.study.Set = append(f.study.Set, "pre-vote=off", "check-quorum=off")
				}
				return f.runStudy(c, arguments)
			}
			chosen, aspects, err := parseCompared(arguments)
			if err != nil {
				return err
			}
			if f.plain && len(arguments) > 0 && len(chosen) > 0 {
				return fmt.Errorf("--plain: the scenario %s has its own options; name only aspects, such as partitions", chosen[0].Name)
			}
			if f.plain {
				chosen = nil
			}
			if err := cli.MakeFolder(f.out); err != nil {
				return err
			}
			return f.run(c, chosen, aspects)
		},
	}
	c.ValidArgsFunction = onlyOnce(anyNumber, comparedWords)
	seedFlag(c, &f.seed)
	addStudyFlags(c, &f.study)
	c.Flags().StringVar(&f.shard, "shard", "", shard.Usage)
	c.Flags().StringVar(&f.results, "results", "", "save the runs of a study to `FILE`, for merge")
	c.Flags().IntVar(&f.workers, "workers", 0, "number of runs at the same time (default: number of cores)")
	c.Flags().StringVar(&f.out, "out", "out", "write the page and plots to `DIR`")
	c.Flags().BoolVar(&f.details, "details", false, "print all measurements and runs")
	c.Flags().BoolVar(&f.plain, "plain", false, "measure the protocols of the papers, as with additions=off")
	c.Flags().BoolVar(&f.json, "json", false, "print one JSON object")
	return c
}

// comparedWords returns the shell completions for the arguments of the compare command.
func comparedWords() (names []cobra.Completion) {
	return append(scenarioWords(), comparison.Names()...)
}

// parseCompared looks up each name as a built-in comparison or a scenario. If chosenNames is empty,
// it returns all scenarios and all built-in comparisons.
func parseCompared(chosenNames []string) (chosen []lab.Scenario, aspects []comparison.Aspect, err error) {
	if len(chosenNames) == 0 {
		return lab.Catalogue(), comparison.Aspects(), nil
	}
	for i, name := range chosenNames {
		if slices.Contains(chosenNames[:i], name) {
			return nil, nil, fmt.Errorf("compare: %q is named twice", name)
		}
		if a, err := comparison.ByName(name); err == nil {
			aspects = append(aspects, a)
			continue
		}
		s, err := lab.ByName(name)
		if err != nil {
			known := comparison.Names()
			for _, s := range lab.Catalogue() {
				known = append(known, s.Name)
			}
			return nil, nil, fmt.Errorf("scenario or aspect: %q is unknown; %s", name, names.Suggest(name, known))
		}
		chosen = append(chosen, s)
	}
	return chosen, aspects, nil
}

func (f *compareFlags) run(c *cobra.Command, chosen []lab.Scenario, aspects []comparison.Aspect) error {
	results := compareResults{Comparison: &report.Comparison{Seed: uint64(f.seed)}, Report: &comparison.Report{Seed: uint64(f.seed)}}
	var err error
	figureDir := f.out
	// Running every scenario produces so many figures that index.html would be hard to find, so put
	// the figures in a subdirectory.
	if len(chosen) > 0 && c.Flags().NArg() == 0 {
		figureDir = filepath.Join(f.out, "scenarios")
		if err := cli.MakeFolder(figureDir); err != nil {
			return err
		}
	}
	if len(chosen) > 0 {
		if results.Comparison, err = report.Compare(chosen, uint64(f.seed), f.workers, figureDir, showProgress(c.ErrOrStderr(), "scenarios")); err != nil {
			return err
		}
	}
	if len(aspects) > 0 {
		ctx, stop := untilStopped()
		defer stop()
		o := comparison.Options{Aspects: aspects, Plain: f.plain, Seed: uint64(f.seed), Workers: f.workers, Progress: showProgress(c.ErrOrStderr(), "measurements")}
		if results.Report, err = comparison.Run(ctx, o); err != nil {
			return err
		}
	}
	parts := slices.Clone(c.Flags().Args())
	if f.plain {
		parts = append(parts, "plain")
	}
	name := pageName("compare", parts, uint64(f.seed))
	if err := writePage(f.out, append([]string{name}, pageNames...), results); err != nil {
		return err
	}
	if f.json {
		err = json.NewEncoder(c.OutOrStdout()).Encode(results)
	} else {
		err = results.print(c.OutOrStdout(), f.details)
		fmt.Fprintf(c.OutOrStdout(), "Pictures and details: %s\n", filepath.Join(f.out, "index.html"))
		if figureDir != f.out {
			fmt.Fprintf(c.OutOrStdout(), "That page has everything. For slides, each aspect has a figure beside it,\nand those of single runs are in %s.\n", figureDir)
		}
	}
	return errors.Join(err, exitWith(results.Comparison.Verdict()))
}

// compareResults holds the scenario runs and the measurements produced by the compare command.
type compareResults struct {
	Comparison *report.Comparison
	Report     *comparison.Report
}

// MarshalJSON implements json.Marshaler. For compatibility, fields may be added but never renamed.
func (c compareResults) MarshalJSON() ([]byte, error) {
	runs := []lab.Summary{}
	for _, pair := range c.Comparison.Pairs {
		for _, r := range pair.Results {
			runs = append(runs, r.Summary())
		}
	}
	aspects := c.Report.Tables
	if aspects == nil {
		aspects = []*comparison.Table{}
	}
	return json.Marshal(map[string]any{"seed": c.Comparison.Seed, "runs": runs, "aspects": aspects, "summary": c.Report.Summary()})
}

// print writes a summary of the results to w, or the full results if details is set.
func (c compareResults) print(w io.Writer, details bool) error {
	if details {
		return errors.Join(c.Report.WriteSummary(w), c.printRuns(w), c.Report.WriteText(w), c.printFailures(w))
	}
	err := c.Report.WriteSummary(w)
	if len(c.Comparison.Pairs) > 0 && len(c.Comparison.Pairs) <= maxListedScenarios {
		err = errors.Join(err, c.printRuns(w))
	}
	return errors.Join(err, c.printFailures(w))
}

// maxListedScenarios is the maximum number of scenarios whose runs are listed without --details. A
// longer table would not fit on one screen.
const maxListedScenarios = 6

// printRuns prints a table with one row for each scenario and protocol.
func (c compareResults) printRuns(w io.Writer) error {
	if len(c.Comparison.Pairs) == 0 {
		return nil
	}
	rows := table.New("SCENARIO", "PROTOCOL", "VERDICT", "OK", "P50", "P99", "GAP", "START", "LEADERS")
	for _, pair := range c.Comparison.Pairs {
		for _, r := range pair.Results {
			s := r.Summary()
			rows.Add(s.Scenario, s.Protocol, s.Verdict, s.Operations.OK, s.Percentile(50), s.Percentile(99),
				s.Gap(), s.FirstLeader(), s.LeaderChanges)
		}
	}
	if len(c.Report.Tables) > 0 {
		fmt.Fprintln(w)
	}
	if err := rows.WriteText(w); err != nil {
		return err
	}
	_, err := fmt.Fprint(w, `
P50, P99 and GAP leave out the calls before the first leader, elected at START.
Each is a single run with the scenario's own options, so a difference may be
chance or an option. A "-" means too few operations.
`)
	return err
}

// printFailures prints a report for each run that did not pass, or a single line if all runs
// passed.
func (c compareResults) printFailures(w io.Writer) error {
	failed := 0
	for _, pair := range c.Comparison.Pairs {
		for _, r := range pair.Results {
			if r.Verdict != linearizability.VerdictOK {
				failed++
				fmt.Fprintf(w, "%s on %s: %v. %s\n\n", r.Scenario.Name, r.Protocol.Name, r.Verdict, cmp.Or(r.Account(), r.Command()))
			}
		}
	}
	if len(c.Comparison.Pairs) > 0 && failed == 0 {
		fmt.Fprintln(w, "Both protocols passed every scenario.")
	}
	return nil
}
