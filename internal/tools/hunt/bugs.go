// Package hunt implements the "quorumlab bugs" command. For each planted bug, [Bugs] builds the
// hunter program with that bug, and the hunter runs a [Search] for a failing seed. The hunter uses
// the original, bug-free program as a control to verify that a failing run passes without the bug;
// see [ServeControl].
//
// The hunter imports this package, so every import here slows down each of those builds. In
// particular, this package avoids package planted, which embeds the entire source tree.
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

// Bug contains the fields of a planted.Bug that this package needs.
type Bug struct {
	Name, Breaks, SeenIn string
	CaughtBy             []lab.Class // checkers that must all catch the bug; if empty, any checker will do
	Scenarios            []string    // scenarios to try until one exposes the bug
	Protocols            []string
	Set                  []string // field=value overrides for the swarm configuration
	// Apply applies the bug's patch to the source tree at root, and returns the new contents of the
	// changed files.
	Apply func(root string) (map[string][]byte, error)
}

// build compiles the program that searches for a failing seed (internal/tools/hunter) with this bug
// patched in, and writes the executable to dir.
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

// ExitError is the exit code with which the seed search subprocess reports an error. It is distinct
// from 2, which the Go runtime uses for a crash.
const ExitError = 4

// Options holds the flags of the bugs command and a callback for reporting progress.
type Options struct {
	Seed    uint64     // first seed to try
	Budget  lab.Budget // search budget for each checker that must catch a bug
	Set     []string   // field=value overrides for the swarm configuration
	Outside bool       // disable invariant checks, and rely on what clients observe
	Shrink  bool       // shrink the failing runs
	Out     string     // directory for the shrunk replay files, or empty

	// Working is called before each bug with the number of bugs tried so far, and once more before
	// the bug-free runs. The doing argument can be formatted at any time to describe the progress
	// of the search.
	Working func(tried int, doing fmt.Stringer) (done func())

	output *output
}

// Bugs plants each chosen bug in turn in the source tree at root and searches for a failing run. It
// then runs the same seeds without any bug. If ctx is cancelled, Bugs returns the results so far
// along with an error.
func Bugs(ctx context.Context, root string, chosen []Bug, f Options) (*Report, error) {
	report := &Report{Bugs: []BugRow{}, Clean: []CleanRow{}}
	clean := make(map[string]CleanRow) // runs that the bug-free code must pass, by scenario, protocol and settings
	for i, bug := range chosen {
		f.output = &output{}
		done := f.Working(i, f.output)
		row, err := f.huntOne(ctx, root, bug)
		done()
		if ctx.Err() != nil {
			return report, fmt.Errorf("%w after testing %d of %d bugs", cli.ErrInterrupted, i, len(chosen))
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

// huntOne builds a copy of the simulator with one bug patched in. For each checker that must catch
// the bug, it then searches for a seed on which that checker fails.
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

// initialSeeds is the number of seeds to try in each scenario that might expose a planted bug,
// before spending the full search budget on any one of them.
const initialSeeds = 100

// search tries each of the bug's scenarios until one exposes the bug. The reported CPU time is the
// total for all scenarios tried.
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

// runHunter searches for a failing seed in a subprocess that runs program, a build that contains
// the planted bug.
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
	// The subprocess exits when this pipe closes, so it cannot outlive this process even if this
	// process is killed.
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
		return found, fmt.Errorf("%s: error in the build with the bug: %.2000s", search.Bug, strings.TrimSpace(stderr.String()))
	case (err != nil || !done) && !found.Caught:
		return found.afterCrash(search, err, stderr.String())
	case !found.Caught:
		return found, nil
	}
	if err != nil || !done {
		found.Unshrunk = "the process exited during shrinking: " + cli.HowEnded(err, stderr.String())
	} else {
		_, _ = stderr.WriteTo(os.Stderr) // forward any notices about renamed user files
	}
	if found.Replay == "" {
		return found, nil // the run hung, so there is no replay file
	}
	replay, err := lab.ReadReplayFile(found.Replay)
	if err != nil {
		return found, err
	}
	found.CleanOK, err = passesReplay(replay)
	if o.Out == "" {
		found.Replay = "" // the file is in a temporary directory that will be deleted
	}
	return found, err
}

// runClean runs the seeds described by row without any planted bug, and fills in the results.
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
		return row, fmt.Errorf("%w after testing all bugs, but before the bug-free runs finished", cli.ErrInterrupted)
	}
	row.OK, row.FailedSeed = sweep.OK, sweep.FailedSeeds
	return row, nil
}
