package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"quorumlab/internal/tools/cli"
	"quorumlab/internal/tools/hunt"
	"quorumlab/internal/tools/lookup"
	"quorumlab/lab"
	"quorumlab/scenarios/planted"
)

// bugsFlags holds the flags of the bugs command.
type bugsFlags struct {
	dir  string
	seed seed
	hunt.Options
	list     bool
	json     bool
	markdown bool
}

func newBugs() *cobra.Command {
	f := bugsFlags{Options: hunt.Options{Budget: lab.Budget{Runs: 10_000, CPUSeconds: 60}}}
	c := &cobra.Command{
		Use:   "bugs [NAME ...]",
		Short: "Plant known bugs and verify that the checkers catch them",
		Long: `Plant a known bug in a copy of this program, run swarm seeds until a checker
catches the bug, and shrink the failing run. The same seeds must pass without
the bug; otherwise the failure is a false alarm. If no NAME is specified, every
bug is tested in turn.

--dir DIR uses your own patches instead of the built-in bugs. It reads every
NAME.patch and NAME.diff file under DIR, in git diff or diff -u format.

This command requires the Go toolchain, but not a checkout, because the source
is embedded in the program. If interrupted, it prints the results so far.

Exit codes: 0 all bugs caught, 1 missed bug or false alarm, 2 bad input,
3 interrupted.`,
		Example: `  quorumlab bugs --list
  quorumlab bugs vote-not-persisted --out out
  quorumlab bugs --dir my-patches --json`,
		RunE: func(c *cobra.Command, names []string) error { return f.run(c, names) },
	}
	c.ValidArgsFunction = onlyOnce(anyNumber, bugWords)
	flags := c.Flags()
	flags.StringVar(&f.dir, "dir", "", "use the patches in `DIR` instead of the built-in bugs")
	seedFlag(c, &f.seed)
	flags.IntVar(&f.Budget.Runs, "seeds", f.Budget.Runs, "maximum number of seeds per bug")
	flags.Float64Var(&f.Budget.CPUSeconds, "cpu-seconds", f.Budget.CPUSeconds, "maximum CPU time per bug, in seconds, excluding building and shrinking")
	flags.StringArrayVar(&f.Set, "set", nil, setUsage)
	flags.StringVar(&f.Out, "out", "", "write replay files for the shrunk runs to `DIR`")
	flags.BoolVar(&f.Outside, "outside", false, "disable the protocols' invariant checks, and use only the history and liveness checks")
	flags.BoolVar(&f.Shrink, "shrink", true, "shrink each failing run; disable with --shrink=false")
	flags.BoolVar(&f.list, "list", false, "describe the bugs without running them")
	flags.BoolVar(&f.json, "json", false, "print the result as JSON")
	flags.BoolVar(&f.markdown, "markdown", false, "print the results as Markdown tables")
	c.MarkFlagsMutuallyExclusive("json", "markdown")
	return c
}

func (f *bugsFlags) run(c *cobra.Command, names []string) error {
	if err := validateBudget("seeds", f.Budget.Runs, f.Budget.CPUSeconds); err != nil {
		return err
	}
	if _, err := lookup.Scenario("swarm", f.Set); err != nil {
		return err
	}
	chosen, readErr := f.chosen(names)
	if len(chosen) == 0 {
		return readErr
	}
	for _, bug := range chosen {
		readErr = errors.Join(readErr, errors.Join(bug.Complaints...))
	}
	if f.list {
		return errors.Join(f.printList(c.OutOrStdout(), chosen), readErr)
	}
	if f.Out != "" {
		if err := cli.MakeFolder(f.Out); err != nil {
			return err
		}
	}
	work, root, err := unpackSource()
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	ctx, stop := untilStopped()
	defer stop()
	started := time.Now()
	f.Seed, f.Working = uint64(f.seed), func(tried int, doing fmt.Stringer) func() {
		if tried == len(chosen) {
			return showActivity(c.ErrOrStderr(), "running the same seeds without bugs")
		}
		return showActivity(c.ErrOrStderr(), fmt.Sprintf("bug %d of %d%s: %s", tried+1, len(chosen), describeSpeed(tried, len(chosen)-tried, time.Since(started)), chosen[tried].Name), doing)
	}
	report, interrupted := hunt.Bugs(ctx, root, huntedBugs(chosen), f.Options)
	switch {
	case f.json:
		err = json.NewEncoder(c.OutOrStdout()).Encode(report)
	case f.markdown:
		err = f.printMarkdown(c.OutOrStdout(), report)
	default:
		err = f.printReport(c.OutOrStdout(), report)
	}
	if interrupted != nil {
		return errors.Join(err, readErr, interrupted)
	}
	verdict, notPlanted := report.Verdict()
	return errors.Join(err, readErr, cmp.Or(notPlanted, exitWith(verdict)))
}

// chosen returns the named bugs, or all bugs if names is empty. In the latter case, it may return
// both the bugs that it could read and an error that lists the unreadable patches.
func (f *bugsFlags) chosen(names []string) (bugs []planted.Bug, readErr error) {
	if len(names) == 0 {
		return bugsIn(f.dir)
	}
	for _, name := range names {
		bug, err := bugNamed(name, f.dir)
		if err != nil {
			return nil, err
		}
		bugs = append(bugs, bug)
	}
	return bugs, nil
}

// huntedBugs converts planted bugs to the form that package hunt expects.
func huntedBugs(bugs []planted.Bug) []hunt.Bug {
	var all []hunt.Bug
	for _, b := range bugs {
		all = append(all, hunt.Bug{
			Name: b.Name, Breaks: b.Breaks, SeenIn: b.SeenIn, CaughtBy: b.CaughtBy,
			Scenarios: b.Scenarios(), Protocols: b.Protocols, Set: b.Set, Apply: b.Apply,
		})
	}
	return all
}

// printList prints the name and description of each bug, for the --list flag.
func (f *bugsFlags) printList(out io.Writer, bugs []planted.Bug) error {
	if f.json {
		return json.NewEncoder(out).Encode(listOf(bugs))
	}
	for _, b := range bugs {
		fmt.Fprintf(out, "%s\n\n%s\n\n", b.Name, b.Story)
	}
	return nil
}
