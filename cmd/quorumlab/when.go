package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"quorumlab/internal/draw/recording"
	"quorumlab/lab"
)

// whenFlags holds the flags of the when command.
type whenFlags struct {
	runs int
	dir  string
	json bool
}

func newWhen() *cobra.Command {
	var f whenFlags
	c := &cobra.Command{
		Use:   "when FILE | LINK",
		Short: "Find out when a failing run went wrong",
		Long: `Find the point at which a failing run went wrong, which is often long before the
failure was detected. FILE is a replay file written by "run --out" or shrink.
LINK is a player link.

The command replays the run up to a chosen time, and then continues from there
many times, with new random choices and with some later faults omitted. If the
chosen time is before the cause, few of these runs fail in the same way. If it
is after the cause, many do. The command searches for the time at which the
failure rate jumps.

If the file refers to a planted bug, the command first builds a copy of this
program that contains the bug.

The exit code is 0 on success, and 2 if the input is invalid or the run does
not reproduce the recorded failure.`,
		Example: `  quorumlab when out/swarm-raft-7-replay.json
  quorumlab when out/swarm-raft-7-shrunk.json --runs 2000`,
		Args: oneFile,
		RunE: func(c *cobra.Command, arguments []string) error { return f.run(c, arguments[0]) },
	}
	c.ValidArgsFunction = files("json")
	flags := c.Flags()
	flags.IntVar(&f.runs, "runs", 600, "maximum number of runs to try")
	flags.BoolVar(&f.json, "json", false, "print the result as JSON")
	patchFlag(c, &f.dir)
	return c
}

func (f *whenFlags) run(c *cobra.Command, argument string) error {
	if f.runs < lab.LeastCauseRuns {
		return fmt.Errorf("--runs: invalid value %d; want at least %d", f.runs, lab.LeastCauseRuns)
	}
	replay, s, p, err := failingRun(c, argument)
	if err != nil {
		return err
	}
	if replay.Bug != "" && replay.Bug != plantedBug {
		return runWithBug(c, replay.Bug, f.dir, sameArguments(c, argument))
	}
	ctx, stop := untilStopped()
	defer stop()
	done := showActivity(c.ErrOrStderr(), "trying alternative runs")
	var cause *lab.Cause
	stopped := underGuard(c, s, func(s lab.Scenario) { cause, err = lab.FindCause(ctx, replay, s, p, f.runs) })
	done()
	switch {
	case stopped != nil:
		return stopped
	case err != nil:
		return fmt.Errorf("%s: %w", argument, err)
	case ctx.Err() != nil:
		return context.Canceled
	case f.json:
		return json.NewEncoder(c.OutOrStdout()).Encode(cause)
	}
	return printCause(c.OutOrStdout(), replay, cause, commandOnFile("play", argument, f.dir))
}

// failingRun loads the run identified by argument, which is either a replay file or a player link.
func failingRun(c *cobra.Command, argument string) (f lab.Replay, s lab.Scenario, p lab.Protocol, err error) {
	if isFile(argument) {
		return readReplay(argument)
	}
	link, err := recording.ParseLink(argument)
	if err != nil {
		return f, s, p, err
	}
	if s, p, err = link.Setting(); err != nil {
		return f, s, p, err
	}
	printNote(c, link.Note())
	return lab.Run(s, p, link.Seed).Freeze(), s, p, nil
}

func printCause(w io.Writer, f lab.Replay, c *lab.Cause, open string) error {
	_, err := fmt.Fprintf(w, "%v\n", f.Failure)
	printField(w, "went wrong", c.When())
	printField(w, "failure rate", c.Rates())
	if c.Finding != lab.FailsAnyway {
		fmt.Fprintf(w, "  watch it        %s --at %v\n", open, c.Position())
	}
	return err
}
