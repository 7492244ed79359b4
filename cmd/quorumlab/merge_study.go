package main

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"quorumlab"
	"quorumlab/internal/study"
	"quorumlab/internal/tools/cli"
)

// mergeStudy merges the shards of a study and reports the result in the same way as the compare
// command.
func (f *mergeFlags) mergeStudy(c *cobra.Command, paths []string) error {
	if f.open != "" {
		return errors.New("--open: applies only to sweeps, but these files contain study results; remove the flag")
	}
	table, origin, err := study.Merge(paths, quorumlab.ID())
	if origin.OtherBuild {
		fmt.Fprintln(c.ErrOrStderr(), "These results come from a different build of quorumlab; "+runWithOtherBuild+". "+
			"This build may produce different measurements; CHANGELOG.md lists the results to obtain again.")
	}
	compare := compareFlags{out: f.out, json: f.json, details: f.details, study: origin.Request}
	if incomplete, is := errors.AsType[*study.Incomplete](err); is {
		return errors.Join(f.printIncomplete(c, incomplete), verdictError(exitUnknown))
	}
	if errors.Is(err, study.ErrNotDeterministic) || errors.Is(err, study.ErrOtherBuild) {
		fmt.Fprintf(c.ErrOrStderr(), "no verdict: %v\n", err)
		return verdictError(exitUnknown)
	}
	if err != nil {
		return compare.reportFailedStudy(c, err)
	}
	if err := cli.MakeFolder(f.out); err != nil {
		return err
	}
	return compare.reportStudy(c, table)
}

func (f *mergeFlags) printIncomplete(c *cobra.Command, incomplete *study.Incomplete) error {
	if f.json {
		return json.NewEncoder(c.OutOrStdout()).Encode(map[string]any{"verdict": "unknown", "missing": incomplete.Missing})
	}
	fmt.Fprintln(c.OutOrStdout(), "The study is incomplete, so there are no results to show yet.")
	printMissing(c.OutOrStdout(), incomplete.Missing)
	return nil
}
