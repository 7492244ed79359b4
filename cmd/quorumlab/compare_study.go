package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"quorumlab"
	"quorumlab/internal/draw/figure"
	"quorumlab/internal/study"
	"quorumlab/internal/text/names"
	"quorumlab/internal/text/shell"
	"quorumlab/internal/tools/cli"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/node"
)

// studyJSON is the output of --json for a completed study.
type studyJSON struct {
	Artifacts []string     `json:"artifacts"`
	Study     *study.Table `json:"study"`
	Verdict   string       `json:"verdict"`
}

// shardJSON is the output of --json for one shard of a study.
type shardJSON struct {
	Runs    int    `json:"runs"`
	Shard   string `json:"shard"`
	Verdict string `json:"verdict"`
}

// failedStudyJSON is the output of --json for a study that stopped at a failed run.
type failedStudyJSON struct {
	Command string      `json:"command"`
	Run     lab.Summary `json:"run"`
	Verdict string      `json:"verdict"`
}

// studyFlags lists the flags that make the compare command run a study, which measures the
// protocols over many seeds with user-chosen settings and metrics.
var studyFlags = []string{"vary", "measure", "group-by", "set", "protocol", "seeds", "margin", "why", "allow-no-evidence", "shard", "results"}

// viewFlags lists the flags that control a study's figures. They also imply study mode.
var viewFlags = []string{"title", "subtitle", "distribution", "timeline", "align-at"}

func addStudyFlags(c *cobra.Command, r *study.Request) {
	flags := c.Flags()
	flags.StringArrayVar(&r.Vary, "vary", nil, "setting to vary, as `NAME=VALUE,VALUE`; repeat for multiple panels or curves")
	flags.StringSliceVar(&r.Measure, "measure", nil, "comma-separated `LIST` of metrics for a study (default p50,p99)")
	flags.StringVar(&r.GroupBy, "group-by", "", "group a study's latencies by `KEY`: operation (its type) or region (of the client)")
	flags.StringVar(&r.Title, "title", "", "use `TEXT` as the title of a study's figures")
	flags.StringVar(&r.Subtitle, "subtitle", "", "use `TEXT` instead of the sentence that summarises a study")
	flags.BoolVar(&r.Distribution, "distribution", false, "also show the distribution of each metric across runs, or of latency with its CDF")
	flags.BoolVar(&r.Timeline, "timeline", false, "also plot all of a study's runs over time, aligned at the fault")
	flags.IntVar(&r.AlignAt, "align-at", 0, "align the timeline at the `N`th fault (default: the first)")
	flags.StringArrayVar(&r.Set, "set", nil, "apply a setting to the whole study, as `NAME=VALUE`; repeatable")
	flags.StringSliceVar(&r.Protocol, "protocol", nil, "comma-separated `LIST` of protocols for a study (default raft,paxos)")
	flags.IntVar(&r.Seeds, "seeds", 0, fmt.Sprintf("number of seeds per data point in a study (default %d, or %d with faults)", study.DefaultSeeds, study.SeedsWithFaults))
	flags.Float64Var(&r.Margin, "margin", study.DefaultMargin, "largest relative difference that a study reports as equivalent, as a `FRACTION`")
	flags.BoolVar(&r.Why, "why", false, "break a study's durations down into components, and look for causes with control experiments")
	flags.BoolVar(&r.AllowNoEvidence, "allow-no-evidence", false, "let a study pass even if a fault cannot take effect")
}

func isStudy(c *cobra.Command) bool {
	for _, name := range slices.Concat(studyFlags, viewFlags) {
		if c.Flags().Changed(name) {
			return true
		}
	}
	return false
}

// runStudy runs a study, prints the result table, and writes the output files.
func (f *compareFlags) runStudy(c *cobra.Command, arguments []string) error {
	s, err := f.validateStudy(c, arguments)
	if err != nil {
		return err
	}
	ctx, stop := untilStopped()
	defer stop()
	if f.results != "" {
		return f.runShard(ctx, c)
	}
	table, err := study.Run(ctx, s, f.workers, showProgress(c.ErrOrStderr(), "runs"))
	if err != nil {
		return f.reportFailedStudy(c, err)
	}
	return f.reportStudy(c, table)
}

// runShard runs one shard of a study and saves the results for the merge command.
func (f *compareFlags) runShard(ctx context.Context, c *cobra.Command) error {
	which, err := parseShard(cmp.Or(f.shard, "1/1"))
	if err != nil {
		return err
	}
	part := study.Part{Request: f.study, Shard: which, Program: quorumlab.ID(), Path: f.results}
	runs, unchecked, err := part.Run(ctx, f.workers, showProgress(c.ErrOrStderr(), "runs"))
	if err != nil {
		return f.reportFailedStudy(c, err)
	}
	verdict, outcome := linearizability.VerdictOK, "passed "+names.Count(runs, "run")
	if unchecked > 0 {
		verdict = linearizability.VerdictUnknown
		outcome = fmt.Sprintf("has no verdict for %d of its %s", unchecked, names.Count(runs, "run"))
	}
	if f.json {
		err = json.NewEncoder(c.OutOrStdout()).Encode(shardJSON{Runs: runs, Shard: which.String(), Verdict: verdict.String()})
	} else {
		_, err = fmt.Fprintf(c.OutOrStdout(), "Shard %v %s. To produce the table and figure, pass the files from all shards to %s.\n",
			which, outcome, shell.Quorumlab("merge"))
	}
	return errors.Join(err, exitWith(verdict))
}

// reportStudy saves a study's figures and data files, and prints the result table.
func (f *compareFlags) reportStudy(c *cobra.Command, table *study.Table) error {
	saved, err := figure.Save(table, f.study.Command(), f.out)
	if err != nil {
		return err
	}
	verdict := linearizability.VerdictOK
	if len(table.NoVerdict()) > 0 {
		verdict = linearizability.VerdictUnknown
	}
	if f.json {
		err = json.NewEncoder(c.OutOrStdout()).Encode(studyJSON{Artifacts: saved.Paths, Study: table, Verdict: verdict.String()})
	} else {
		text := table.Summary
		if f.details {
			text = table.String
		}
		_, err = fmt.Fprintf(c.OutOrStdout(), "%s\n%v", table.Report(text()), saved)
	}
	return errors.Join(err, exitWith(verdict))
}

// validateStudy validates the flags and returns the study that they describe, so that bad input is
// rejected before any run starts.
func (f *compareFlags) validateStudy(c *cobra.Command, arguments []string) (s study.Study, err error) {
	switch {
	case len(arguments) != 1:
		return s, fmt.Errorf("a study takes one scenario, but got %d; for example: %s compare steady --vary servers=3,5,7", len(arguments), programName)
	case f.shard != "" && f.results == "":
		return s, errors.New("--shard: requires --results, the file in which to save this shard")
	case f.seed == 0:
		return s, errors.New("--seed: invalid value 0; a study's seeds start at 1")
	case c.Flags().Changed("seeds") && f.study.Seeds == 0:
		return s, fmt.Errorf("--seeds: invalid value 0; a confidence interval requires at least %d", study.FewestSeeds)
	case c.Flags().Changed("group-by") && f.study.GroupBy == "":
		return s, fmt.Errorf("--group-by: empty value; want %s or %s", study.OperationKind, study.ClientRegion)
	case f.study.Margin == 0:
		return s, errors.New("--margin: invalid value 0; want a fraction between 0 and 1, such as 0.05")
	}
	f.study.Scenario, f.study.Seed = arguments[0], uint64(f.seed)
	if s, err = f.study.Study(); err == nil {
		_, err = study.New(s)
	}
	if err != nil {
		if c.Flags().Lookup(names.FieldOf(err)) != nil {
			return s, fmt.Errorf("--%w", err)
		}
		return s, err
	}
	if f.results != "" {
		return s, nil // a shard needs no output directory, because merge writes the figure
	}
	return s, cli.MakeFolder(f.out)
}

// reportFailedStudy handles an error that aborted a study. If a run failed, it prints the failure.
// The returned error determines the exit code.
func (f *compareFlags) reportFailedStudy(c *cobra.Command, err error) error {
	failure, failed := errors.AsType[*study.Failure](err)
	_, stopped := errors.AsType[*node.Violation](err)
	switch {
	case errors.Is(err, context.Canceled):
		return cli.ErrInterrupted
	case stopped:
		fmt.Fprintf(c.ErrOrStderr(), "violation: %v\n", err)
		return verdictError(exitViolation)
	// Some --group-by errors are detected only after the runs, when the groups are known.
	case !failed && names.FieldOf(err) == "group-by" && c.Flags().Lookup("group-by") != nil:
		return fmt.Errorf("--%w", err)
	case !failed:
		return err
	}
	r := failure.Result
	if f.json {
		err = json.NewEncoder(c.OutOrStdout()).Encode(failedStudyJSON{Command: r.Command(), Run: r.Summary(), Verdict: r.Verdict.String()})
	} else {
		_, err = fmt.Fprintf(c.OutOrStdout(), "%v\n%s\nThe study produced no results. To inspect this run: %s --out out\n", failure, failure.Details(), r.Command())
	}
	return errors.Join(err, exitWith(r.Verdict))
}
