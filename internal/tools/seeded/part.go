package seeded

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"quorumlab/internal/system/shard"
	"quorumlab/internal/text/shell"
)

// Part describes one shard of a sweep. It is stored as the first line of the shard's results file.
type Part struct {
	Format    string   `json:"format"`
	Version   int      `json:"version"`
	Program   string   `json:"program"`   // identifies the quorumlab build
	Plan      []string `json:"plan"`      // command-line arguments that all shards have in common
	Arguments []string `json:"arguments"` // additional arguments for the test binary
	Shard     int      `json:"shard"`
	Shards    int      `json:"shards"`

	Report *Report `json:"-"`
}

// CommandLine returns a quorumlab command line, followed by any arguments for the test binary.
func CommandLine(words, arguments []string) string {
	if len(arguments) > 0 {
		words = slices.Concat(words, []string{"--"}, arguments)
	}
	return shell.Quorumlab(words...)
}

// isComplete reports whether the shard ran to completion without being interrupted.
func (p Part) isComplete() bool { return p.Report != nil && !p.Report.Interrupted }

// matches returns an error unless both shards come from the same build and the same command.
func (p Part) matches(other Part) error {
	switch {
	case p.Program != other.Program:
		return errors.New("the file was written by a different build of quorumlab; use the same build everywhere")
	case !slices.Equal(p.Plan, other.Plan) || !slices.Equal(p.Arguments, other.Arguments) || p.Shards != other.Shards:
		return fmt.Errorf("the file belongs to a different command: %s, with %d shards", CommandLine(p.Plan, p.Arguments), p.Shards)
	}
	return nil
}

// Merge reads the results files of multiple shards, and returns a combined report for all their
// seeds.
func Merge(paths []string) (*Report, error) {
	plan, parts, files, err := readParts(paths)
	if err != nil {
		return nil, err
	}
	all := &Report{Tests: []*Result{}, allOutput: slices.Contains(plan.Plan, "--verbose")}
	for number := 1; number <= plan.Shards; number++ {
		part := parts[number]
		if !part.isComplete() {
			name := shard.Shard{Number: number, Count: plan.Shards}.String()
			words := slices.Concat(plan.Plan, []string{"--shard", name, "--results", files.Choose(number)})
			all.Missing = append(all.Missing, shard.Missing{Shard: name, Command: CommandLine(words, plan.Arguments)})
		}
		if part.Report != nil {
			all.add(part.Report)
		}
	}
	all.Verdict = all.verdict()
	return all, nil
}

// readParts reads results files that belong to the same sweep. If a shard appears in more than one
// file, only one copy is used.
func readParts(paths []string) (first Part, parts map[int]Part, files shard.Files, err error) {
	parts = map[int]Part{}
	files = shard.NewFiles()
	var tested *Report // first report seen so far
	err = files.Read(paths, PartFormat, func(r shard.Results) error {
		part, err := parsePart(r.Text)
		if err != nil {
			return err
		}
		if len(parts) == 0 {
			first = part
		}
		if err := part.matches(first); err != nil {
			return err
		}
		tested = cmp.Or(tested, part.Report)
		if part.Report != nil && !part.Report.hasSameCode(tested) {
			return errors.New("this shard tested different code or used a different Go version from the other files; run all shards with the same code and version")
		}
		if part.rank() < parts[part.Shard].rank() {
			return nil
		}
		parts[part.Shard] = part
		if !r.Joined {
			files.Set(part.Shard, r.Path)
		}
		return nil
	})
	return first, parts, files, err
}

// rank returns a priority for choosing between duplicate results files for the same shard, of which
// the highest is used. The order ensures that a passing copy never hides a failure.
func (p Part) rank() int {
	switch {
	case p.Report == nil:
		return 0
	case p.Report.verdict() == VerdictViolation && p.isComplete():
		return 5
	case p.Report.verdict() == VerdictViolation:
		return 4
	case !p.isComplete():
		return 1
	case p.Report.verdict() == VerdictUnknown:
		return 3
	}
	return 2
}

// hasSameCode reports whether two reports cover the same tests and the same source code.
func (r *Report) hasSameCode(other *Report) bool {
	return slices.EqualFunc(r.Tests, other.Tests, func(a, b *Result) bool { return a.Test == b.Test && a.Source == b.Source })
}

// add merges in the report of the next shard, which must have tested the same code.
func (r *Report) add(part *Report) {
	if len(r.Tests) == 0 {
		r.Notes = part.Notes
		for _, t := range part.Tests { // take the output and notes from the shard that has the first seed
			r.Tests = append(r.Tests, &Result{Package: t.Package, Test: t.Test, Source: t.Source, Output: t.Output, Notes: t.Notes, Causes: []*Cause{}})
		}
	}
	for i, t := range r.Tests {
		t.add(part.Tests[i])
	}
}

func (r *Result) add(part *Result) {
	r.Seeds += part.Seeds
	r.Failed += part.Failed
	r.Unknown += part.Unknown
	r.Skipped += part.Skipped
	r.Problem = cmp.Or(r.Problem, part.Problem)
	r.Verdict = r.verdict()
	for _, c := range part.Causes {
		at := slices.IndexFunc(r.Causes, func(known *Cause) bool { return known.Verdict == c.Verdict && known.Kind == c.Kind })
		if at < 0 {
			r.Causes = append(r.Causes, c)
			continue
		}
		known := r.Causes[at]
		seeds := slices.Sorted(slices.Values(slices.Concat(known.Seeds, c.Seeds)))
		// As in tally.add, use the run with the fewest goroutine switches as the example of this
		// failure.
		if cmp.Or(cmp.Compare(c.Switches, known.Switches), cmp.Compare(c.Seed, known.Seed)) < 0 {
			r.Causes[at] = c
		}
		r.Causes[at].Seeds = seeds
	}
	slices.SortFunc(r.Causes, func(a, b *Cause) int { return mostFrequentFirst(a.Seeds, b.Seeds) })
}
