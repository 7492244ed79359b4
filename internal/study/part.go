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

// Part is one shard of a study. Each run depends only on its settings and seed, so merging the
// results of all shards produces the same table as running the study on one machine.
type Part struct {
	Request Request
	Shard   shard.Shard
	Program string // identifies the build that performs the runs
	Path    string // path of the results file
}

// Run performs the shard's runs that are not yet in its results file. It returns the total number
// of runs in the shard, and the number without a verdict. It returns the same errors as the
// function [Run].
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

// shardOf returns the number of the shard that a run belongs to. The assignment rotates with the
// seed, so that slow data points are spread evenly across the shards.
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

// Incomplete is the error that Merge returns if the results of some shards are missing.
type Incomplete struct{ Missing []shard.Missing }

func (e *Incomplete) Error() string { return fmt.Sprintf("%d shards are missing", len(e.Missing)) }

// ErrNotDeterministic indicates that a run produced different results on two machines, so the study
// has no verdict.
var ErrNotDeterministic = errors.New("the program is not deterministic")

// ErrOtherBuild indicates that a run failed with the build that wrote the results, but passes with
// the current build.
var ErrOtherBuild = errors.New("it has failed with the build of quorumlab that wrote the files; merge them with that build, or run the study again")

// Origin describes how a study's result files were produced.
type Origin struct {
	Request Request
	// OtherBuild indicates that the runs were performed and measured by a different build.
	OtherBuild bool
}

// Merge reads the result files of a study's shards, and returns the combined table. In addition to
// the errors of [Run], it may return an *Incomplete, [ErrNotDeterministic] or [ErrOtherBuild].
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

// restore loads saved outcomes into the plan. It reruns any run that failed, because the failure
// report needs the complete run.
func (p *Plan) restore(saved outcomes, origin Origin) (differing error) {
	for _, number := range slices.Sorted(maps.Keys(saved)) {
		o := saved[number]
		switch {
		case number >= p.Runs() || o != nil && len(o.values) != len(p.study.Measure):
			return fmt.Errorf("run %d does not belong to this study; regenerate its results file", number)
		case o != nil:
			p.outcomes[number] = o
			continue
		}
		if err := p.Run(number); err != nil {
			return err
		}
		// keep going, because a later failure may still be reproducible
		if differing == nil && p.outcomes[number].NoVerdict == "" {
			differing = origin.passesHere(number)
		}
	}
	return differing
}

// passesHere returns the error for a saved failure that the current build cannot reproduce.
func (o Origin) passesHere(run int) error {
	if o.OtherBuild {
		return fmt.Errorf("run %d passes here, but %w", run, ErrOtherBuild)
	}
	return fmt.Errorf("run %d failed on another machine, but passes here: %w", run, ErrNotDeterministic)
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
