package study

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"quorumlab/internal/system/parallel"
	"quorumlab/internal/system/shard"
	"quorumlab/internal/text/shell"
)

// Part is a shard of a study. A run depends only on its settings and its seed. So the outcomes of all parts give
// the same table as one machine.
type Part struct {
	Request Request
	Shard   shard.Shard
	Program string // identifies the code that makes the runs
	Path    string // of the file of results
}

// Run makes the runs of a part that its file doesn't have yet, and returns how many the part has in all, and how
// many of them have no verdict. Errors are those of [Run].
func (part Part) Run(ctx context.Context, workers int, progress func(done, all int)) (runs, unchecked int, err error) {
	err = part.Request.withPlan(func(plan *Plan) error {
		file, saved, err := openShard(part)
		if err != nil {
			return fmt.Errorf("--results: %s: %w", part.Path, err)
		}
		numbers := plan.runsOf(part.Shard)
		runs = len(numbers)
		numbers = slices.DeleteFunc(numbers, func(number int) bool { return saved[number] != nil && saved[number].NoVerdict == "" })
		err = plan.runAndSave(ctx, workers, numbers, file, progress)
		for protocol := range plan.names {
			unchecked += plan.count(protocol, func(o *outcome) bool { return o.NoVerdict != "" })
		}
		return errors.Join(err, file.Close())
	})
	return runs, unchecked, err
}

func (r Request) withPlan(do func(*Plan) error) error {
	s, err := r.Study()
	if err != nil {
		return err
	}
	return s.withPlan(do)
}

// shardOf returns the number of the shard that has a run. Each gets all kinds of points, because some are slower.
func (p *Plan) shardOf(number, shards int) int {
	seed, point := number/p.RunsPerSeed(), number%p.RunsPerSeed()
	return 1 + (seed+point)%shards
}

func (p *Plan) runsOf(s shard.Shard) (numbers []int) {
	for number := range p.Runs() {
		if p.shardOf(number, s.Count) == s.Number {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

func (p *Plan) runAndSave(ctx context.Context, workers int, numbers []int, file *shard.Journal, progress func(done, all int)) error {
	return parallel.For(ctx, workers, len(numbers), func(i int) error {
		number := numbers[i]
		err := p.Run(number)
		return errors.Join(err, file.Append(saveRun(number, p.outcomes[number])))
	}, func(done int) { progress(done, len(numbers)) })
}

// Incomplete is the error for a study that lacks the results of some shards.
type Incomplete struct{ Missing []shard.Missing }

func (e *Incomplete) Error() string { return fmt.Sprintf("%d parts are missing", len(e.Missing)) }

// ErrNotDeterministic means that a run had different results on two machines, so the study has no verdict.
var ErrNotDeterministic = errors.New("the program is not deterministic")

// ErrOtherBuild means that a run has failed with the program that wrote the results, and passes with this one.
var ErrOtherBuild = errors.New("it has failed with the build of quorumlab that wrote the files; merge them with that build, or run the study again")

// Origin says how the files of a study were made.
type Origin struct {
	Request Request
	// OtherBuild means that another program has made the runs and measured them.
	OtherBuild bool
}

// Merge reads the files of a study's parts, and returns its table. Errors are those of [Run], an *Incomplete,
// [ErrNotDeterministic] or [ErrOtherBuild].
func Merge(paths []string, program string) (table *Table, origin Origin, err error) {
	head, saved, files, err := readShards(paths)
	if err != nil {
		return nil, origin, err
	}
	origin = Origin{Request: head.Request, OtherBuild: head.Program != program}
	err = head.Request.withPlan(func(plan *Plan) error {
		if err := plan.restore(saved, origin); err != nil {
			return err
		}
		if missing := plan.missingShards(head, files); len(missing) > 0 {
			return &Incomplete{missing}
		}
		if err := plan.checkAllRuns(); err != nil {
			return err
		}
		table = plan.Table()
		return nil
	})
	return table, origin, err
}

// restore takes saved outcomes. It makes a run that has failed again, because a report needs the whole run.
func (p *Plan) restore(saved outcomes, origin Origin) (differing error) {
	for _, number := range slices.Sorted(maps.Keys(saved)) {
		o := saved[number]
		switch {
		case number >= p.Runs() || o != nil && len(o.values) != len(p.study.Measure):
			return fmt.Errorf("run %d doesn't belong to the study; make its file again", number)
		case o != nil:
			p.outcomes[number] = o
			continue
		}
		if err := p.Run(number); err != nil {
			return err
		}
		if differing == nil && p.outcomes[number].NoVerdict == "" { // a later run may still show a failure
			differing = origin.passesHere(number)
		}
	}
	return differing
}

// passesHere returns the error for a saved failure that this program can't repeat.
func (o Origin) passesHere(run int) error {
	if o.OtherBuild {
		return fmt.Errorf("run %d passes here, but %w", run, ErrOtherBuild)
	}
	return fmt.Errorf("run %d has failed on another machine, but passes here: %w", run, ErrNotDeterministic)
}

func (p *Plan) missingShards(head shardHeader, files shard.Files) (missing []shard.Missing) {
	lacking := map[int]int{}
	for number, o := range p.outcomes {
		if o == nil {
			lacking[p.shardOf(number, head.Shards)]++
		}
	}
	for _, number := range slices.Sorted(maps.Keys(lacking)) {
		name := shard.Shard{Number: number, Count: head.Shards}.String()
		arguments := append(head.Request.arguments(), "--shard", name, "--results", files.Choose(number))
		missing = append(missing, shard.Missing{Shard: name, Runs: lacking[number], Command: shell.Quorumlab(arguments...)})
	}
	return missing
}
