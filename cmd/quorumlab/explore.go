package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorumlab/internal/text/names"
	"quorumlab/internal/text/shell"
	"quorumlab/play"
	"quorumlab/scenarios/explore"
)

// exploreResult is the result of checking one property, as printed by "explore --json".
type exploreResult struct {
	Fact      string   `json:"fact"`
	Claim     string   `json:"claim"`
	Verdict   string   `json:"verdict"` // "ok" (no violation within the bounds) or "violation"
	States    int      `json:"states"`
	Depth     int      `json:"depth"`
	Exhausted bool     `json:"exhausted"`
	Walks     int      `json:"walks,omitempty"`
	Seed      uint64   `json:"seed,omitempty"` // seed of the random walk that failed
	Violation string   `json:"violation,omitempty"`
	Schedule  []string `json:"schedule,omitempty"`
	Seconds   float64  `json:"seconds"`
}

// exploreFlags holds the flags of the explore command.
type exploreFlags struct {
	bounds         explore.Bounds
	walks, changes int
	first          seed
	asJSON         bool
}

func newExplore() *cobra.Command {
	var f exploreFlags
	c := &cobra.Command{
		Use:   "explore [FACT ...]",
		Short: "Check every possible schedule of a tiny cluster",
		Long: `Check a property of a tiny cluster under every possible order of events. At each
step, any message can arrive, any timer can expire, and any server can crash.
FACT names a property from "list facts". By default, all properties are checked,
which takes one or two minutes.

The search is breadth-first, so it finds the shortest violation. It stops after
--depth steps, or at the end of the step in which it reaches --states states.

--walks N tries N long random schedules instead of an exhaustive search.

Exit codes: 0 no violation within the limits, 1 violation, 2 bad input,
3 interrupted.`,
		Example: `  quorumlab explore synod --depth 10
  quorumlab explore raft-election raft-command --states 50000
  quorumlab explore --walks 1000 --depth 200 --json`,
		RunE: func(c *cobra.Command, names []string) error { return f.run(c, names) },
	}
	c.ValidArgsFunction = onlyOnce(anyNumber, factWords)
	c.Flags().IntVar(&f.bounds.Depth, "depth", 60, "maximum number of steps per schedule")
	c.Flags().IntVar(&f.bounds.States, "states", 100_000, "stop after the step that reaches this number of states")
	c.Flags().IntVar(&f.walks, "walks", 0, "number of random schedules to try instead of an exhaustive search")
	c.Flags().IntVar(&f.changes, "changes", 3, "number of priority changes in each random schedule")
	c.Flags().BoolVar(&f.asJSON, "json", false, "print one JSON object per property")
	seedFlag(c, &f.first)
	return c
}

func (f *exploreFlags) validate(c *cobra.Command) error {
	switch {
	case f.bounds.Depth < 1:
		return errors.New("--depth: want at least 1")
	case f.bounds.States < 1:
		return errors.New("--states: want at least 1")
	case f.walks < 0:
		return errors.New("--walks: want at least 1, or omit the flag for an exhaustive search")
	case f.changes < 0:
		return errors.New("--changes: want at least 0")
	case f.walks > 0:
		return nil
	}
	for _, flag := range []string{"seed", "changes"} {
		if c.Flags().Changed(flag) {
			return fmt.Errorf("--%s: requires --walks", flag)
		}
	}
	return nil
}

func (f *exploreFlags) run(c *cobra.Command, names []string) error {
	if err := f.validate(c); err != nil {
		return err
	}
	facts, err := factsNamed(names)
	if err != nil {
		return err
	}
	broken := false
	encoder := json.NewEncoder(c.OutOrStdout())
	for _, fact := range facts {
		search := f.bounds
		line := newStatus(c.ErrOrStderr())
		search.Progress = searchProgress(line, fact.Name, f.bounds)
		result, report := exploreFact(fact, search, f.walks, f.changes, uint64(f.first), showProgress(c.ErrOrStderr(), fact.Name))
		line.clear()
		broken = broken || report.Failure != nil
		if f.asJSON {
			if err := encoder.Encode(result); err != nil {
				return err
			}
			continue
		}
		fmt.Fprintf(c.OutOrStdout(), "%s: %s\n  %s\n", fact.Name, fact.Claim,
			strings.ReplaceAll(result.text(report), "\n", "\n  "))
		if link := stepsLink(fact, report); link != "" {
			fmt.Fprintf(c.OutOrStdout(), "  To watch it: %s\n", shell.Quorumlab("play", link))
		}
	}
	if broken {
		return verdictError(exitViolation)
	}
	return nil
}

// stepsLink returns a player link that steps through the violating schedule. It returns "" if there
// is no violation, or if this build contains a planted bug, because the player always runs the
// correct code.
func stepsLink(f explore.Fact, report explore.Report) string {
	if report.Failure == nil || plantedBug != "" {
		return ""
	}
	return play.StepsTo(f.Trace, append([]string{fmt.Sprintf("cluster n=%d", len(f.System.Machines))}, report.Commands...))
}

// factsNamed looks up the named properties. If chosen is empty, it returns all properties.
func factsNamed(chosen []string) ([]explore.Fact, error) {
	all := explore.Facts()
	if len(chosen) == 0 {
		return all, nil
	}
	var known []string
	for _, f := range all {
		known = append(known, f.Name)
	}
	var found []explore.Fact
	for _, name := range chosen {
		i := slices.Index(known, name)
		if i < 0 {
			return nil, fmt.Errorf("unknown property %q; %s", name, names.Suggest(name, known))
		}
		found = append(found, all[i])
	}
	return found, nil
}

// searchProgress returns a callback that displays the progress of a state-space search. The final
// depth is not known in advance, so the callback shows how many states have been visited out of the
// maximum allowed.
func searchProgress(line *status, fact string, bounds explore.Bounds) func(explore.Progress) {
	return func(p explore.Progress) {
		if line.due() {
			line.show("%s: step %d (%.0f %% done), %d of at most %d states, %v",
				fact, p.Depth, 100*p.Part, p.States, bounds.States, line.elapsed().Round(time.Second))
		}
	}
}

// exploreFact checks a property. If walks is zero, it performs a breadth-first search. Otherwise it
// tries up to that many random schedules and stops at the first violation.
func exploreFact(f explore.Fact, bounds explore.Bounds, walks, changes int, first uint64, walked func(done, all int)) (exploreResult, explore.Report) {
	start := time.Now()
	result := exploreResult{Fact: f.Name, Claim: f.Claim, Verdict: "ok"}
	var report explore.Report
	if walks == 0 {
		report = explore.Search(f.System, bounds)
		result.States = report.States
		result.Depth = report.Depth
		result.Exhausted = report.Exhausted
	}
	for result.Walks < walks && report.Failure == nil {
		result.Seed = first + uint64(result.Walks)
		report = explore.Walk(f.System, result.Seed, bounds.Depth, changes)
		result.Walks++
		walked(result.Walks, walks)
		result.States += report.States
		result.Depth = max(result.Depth, report.Depth)
	}
	if report.Failure != nil {
		result.Verdict = "violation"
		result.Violation = report.Failure.Error()
		result.Schedule = report.Schedule
	} else {
		result.Seed = 0
	}
	result.Seconds = time.Since(start).Seconds()
	return result, report
}

// text returns a human-readable description of the result.
func (r exploreResult) text(report explore.Report) string {
	switch {
	case r.Walks == 0:
		return fmt.Sprintf("%v, %.1f s", report, r.Seconds)
	case report.Failure == nil:
		return fmt.Sprintf("no violation in %d random schedules of up to %d steps, %.1f s", r.Walks, r.Depth, r.Seconds)
	}
	return fmt.Sprintf("random schedule from seed %d, after shrinking: %v", r.Seed, report)
}
