// Package hunt does the work of the command bugs. [Bugs] builds the program hunter with each planted
// bug, and that program runs a [Search]. It asks the program without the bug whether a failing run
// passes there: see [ServeControl].
//
// The hunter imports this package, so each import here makes each build slower. Package planted is
// left out for that reason: it contains the whole source.
package hunt

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"quorumlab/internal/tools/cli"
	"quorumlab/internal/tools/lookup"
	"quorumlab/internal/tools/patched"
	"quorumlab/lab"
)

// Bug is what a hunt needs of a planted.Bug.
type Bug struct {
	Name, Breaks, SeenIn string
	CaughtBy             []lab.Class // the checkers that must each catch it; empty: any checker
	Scenarios            []string    // to run until one catches it
	Protocols            []string
	Set                  []string // field=value for the random configuration
	// Apply returns the files that the bug changes in the source in root.
	Apply func(root string) (map[string][]byte, error)
}

// build compiles the hunter with the bug into dir.
func (b Bug) build(ctx context.Context, root, dir string) (program string, err error) {
	changed, err := b.Apply(root)
	if err != nil {
		return "", err
	}
	files := patched.Files(changed)
	if err := files.RequireSource(); err != nil {
		return "", fmt.Errorf("%s: %w", b.Name, err)
	}
	program, err = files.Build(ctx, root, "internal/tools/hunter", dir)
	if err != nil {
		return "", fmt.Errorf("%s: %w", b.Name, err)
	}
	return program, nil
}

// ExitError is the exit code of the hunter after an error. After a crash, Go exits with 2.
const ExitError = 4

// Options are the flags of the command bugs, and the way to reach its user.
type Options struct {
	Seed    uint64     // the first one
	Budget  lab.Budget // for each checker that must Catch a bug
	Set     []string   // field=value for the random configuration
	Outside bool       // find each bug only by what clients see
	Shrink  bool       // shrink the failing runs
	Out     string     // folder for the shrunk runs, or empty

	// Working is called before each bug, with the number of those that were tried, and once more
	// before the runs without bugs. Doing says at any time how far the search for the bug has come.
	Working func(tried int, doing fmt.Stringer) (done func())

	output *output
}

// Bugs plants one bug after the other in the source in root, and then runs the clean code. If it is
// interrupted, it returns the results so far.
func Bugs(ctx context.Context, root string, chosen []Bug, f Options) (*Report, error) {
	report := &Report{Bugs: []BugRow{}, Clean: []CleanRow{}}
	clean := make(map[string]CleanRow) // runs that the clean code must pass, by protocol and settings
	for i, bug := range chosen {
		f.output = &output{}
		done := f.Working(i, f.output)
		row, err := f.huntOne(ctx, root, bug)
		done()
		if ctx.Err() != nil {
			return report, fmt.Errorf("%w: %d of %d bugs were tried", cli.ErrInterrupted, i, len(chosen))
		}
		if err != nil {
			row.Error = err.Error()
		}
		report.Bugs = append(report.Bugs, row)
		for _, found := range row.All {
			for _, p := range bug.Protocols {
				key := strings.Join(append([]string{found.Scenario, p}, bug.Set...), " ")
				clean[key] = CleanRow{Scenario: found.Scenario, Protocol: p, Set: append([]string{}, bug.Set...), Seeds: max(clean[key].Seeds, found.Seeds)}
			}
		}
	}
	defer f.Working(len(chosen), nil)()
	for _, key := range slices.Sorted(maps.Keys(clean)) {
		row, err := f.runClean(ctx, clean[key])
		if err != nil {
			return report, err
		}
		report.Clean = append(report.Clean, row)
	}
	return report, nil
}

// huntOne builds the program with a bug and runs it once for each checker that must catch the
// bug.
func (o Options) huntOne(ctx context.Context, root string, bug Bug) (BugRow, error) {
	row := BugRow{Name: bug.Name, Breaks: bug.Breaks, SeenIn: bug.SeenIn, All: []Catch{}}
	row.Sentences = []string{}
	wanted := bug.CaughtBy
	row.Wanted = Wanted(bug.CaughtBy)
	if o.Outside {
		wanted, row.Wanted = []lab.Class{{Judge: anyOutside}}, string(anyOutside)
	}
	row.wanted = wanted
	if len(wanted) == 0 {
		wanted = []lab.Class{{}}
	}
	work, err := os.MkdirTemp("", "quorumlab-")
	if err != nil {
		return row, err
	}
	defer os.RemoveAll(work)
	program, err := bug.build(ctx, root, work)
	if err != nil {
		return row, err
	}
	for _, class := range wanted {
		found, err := o.search(ctx, program, bug, class, work)
		if err != nil {
			return row, err
		}
		row.All = append(row.All, found)
	}
	row.Catch = row.All[0]
	for _, found := range row.All {
		row.Caught = row.Caught && found.Caught
	}
	return row, nil
}

// initialSeeds is the number of seeds that each of several scenarios gets before one gets the whole budget.
const initialSeeds = 100

// search runs the scenarios of a bug until one catches it. The CPU time is that of all of them.
func (o Options) search(ctx context.Context, program string, bug Bug, class lab.Class, work string) (found Catch, err error) {
	budgets := []int{o.Budget.Runs}
	if len(bug.Scenarios) > 1 && o.Budget.Runs > 2*initialSeeds {
		budgets = []int{initialSeeds, o.Budget.Runs}
	}
	search := Search{
		Bug: bug.Name, Protocols: bug.Protocols, Set: slices.Concat(o.Set, bug.Set), Seed: o.Seed, Budget: o.Budget,
		Judge: class.Judge, Invariant: class.Invariant, Out: cmp.Or(o.Out, work), Unshrunk: !o.Shrink,
	}
	for _, seeds := range budgets {
		for _, scenario := range bug.Scenarios {
			search.Scenario = scenario
			search.Budget.Runs = seeds
			before := found.CPUSeconds
			found, err = o.runHunter(ctx, program, search)
			found.Scenario = scenario
			found.CPUSeconds += before
			if err != nil || found.Caught {
				return found, err
			}
		}
	}
	return found, nil
}

// runHunter runs a search in the program with the bug.
func (o Options) runHunter(ctx context.Context, program string, search Search) (found Catch, err error) {
	argument, err := json.Marshal(search)
	if err != nil {
		return found, err
	}
	hunt := Command(ctx, program, string(argument))
	var stderr bytes.Buffer
	o.output.rest = nil
	o.output.last.Store(nil)
	hunt.Stdout, hunt.Stderr = o.output, &stderr
	// The program ends when this pipe closes, even if this process is killed.
	stdin, err := hunt.StdinPipe()
	if err != nil {
		return found, err
	}
	defer stdin.Close()
	err = hunt.Run()
	found, done := o.output.line().Catch, o.output.line().Done
	switch {
	case ctx.Err() != nil:
		return found, ctx.Err()
	case hunt.ProcessState.ExitCode() == ExitError:
		return found, fmt.Errorf("%s: the program with the bug: %.2000s", search.Bug, strings.TrimSpace(stderr.String()))
	case (err != nil || !done) && !found.Caught:
		return found.afterCrash(search, err, stderr.String())
	case !found.Caught:
		return found, nil
	}
	if err != nil || !done {
		found.Unshrunk = "the program ended during shrinking: " + cli.HowEnded(err, stderr.String())
	} else {
		_, _ = stderr.WriteTo(os.Stderr) // it says which of the user's files were renamed
	}
	if found.Replay == "" {
		return found, nil // the run did not end
	}
	replay, err := lab.ReadReplayFile(found.Replay)
	if err != nil {
		return found, err
	}
	found.CleanOK, err = passesReplay(replay)
	if o.Out == "" {
		found.Replay = "" // the temporary folder is deleted
	}
	return found, err
}

// runClean runs the code without bugs.
func (o Options) runClean(ctx context.Context, row CleanRow) (CleanRow, error) {
	s, err := lookup.Scenario(row.Scenario, append(slices.Clone(o.Set), row.Set...))
	if err != nil {
		return row, err
	}
	p, err := lookup.Protocol(s, row.Protocol)
	if err != nil {
		return row, err
	}
	sweep := lab.RunSeeds(ctx, s, p, o.Seed, row.Seeds, func(*lab.Sweep) {})
	if ctx.Err() != nil {
		return row, fmt.Errorf("%w: all bugs were tried, but not the code without bugs", cli.ErrInterrupted)
	}
	row.OK, row.FailedSeed = sweep.OK, sweep.FailedSeeds
	return row, nil
}
