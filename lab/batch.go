package lab

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"
)

// Batch says which seeds to run and where to save the results.
type Batch struct {
	First uint64
	Count int
	// For ends the batch after this time, with the seeds that have run until then. Zero means no
	// limit.
	For time.Duration
	// Shard and Shards split a batch among several processes: shard 1 of 3 runs the first seed, the
	// fourth, and so on. Zero means no split.
	Shard, Shards int
	// Results is a file for the summary of each seed, one JSON object per line. Seeds that are
	// already in the file are not run again, so a batch that was stopped or killed continues. A
	// file of another program is refused, and so is one that another process is writing to. A file
	// of an earlier release is only summarised, see [Sweep]. Empty means no file.
	Results string
	// Program identifies this program in Results. Two programs may have the same name only if all
	// their runs are the same. The default is a hash of the executable.
	Program string
}

// maxSeeds limits a batch, because it keeps a few numbers per seed in memory.
const maxSeeds = 10_000_000

// Validate returns an error for the first invalid field.
func (b Batch) Validate() error {
	switch {
	case b.Count < 1:
		return fmt.Errorf("seeds: %d is not positive", b.Count)
	case b.Count > maxSeeds:
		return fmt.Errorf("seeds: %d are more than %d; run them in several batches", b.Count, maxSeeds)
	case b.Shards < 0 || b.Shard < 0 || b.Shard > b.Shards || b.Shards > 0 && b.Shard == 0:
		return fmt.Errorf("shard: %d/%d is not between 1/%d and %d/%d", b.Shard, b.Shards, b.Shards, b.Shards, b.Shards)
	}
	return nil
}

// Size is the number of seeds in the batch.
func (b Batch) Size() int {
	if b.Shards == 0 {
		return b.Count
	}
	return (b.Count - b.Shard + b.Shards) / b.Shards
}

// seeds yields the seeds of the batch. There may be millions, of which only a few run in time.
func (b Batch) seeds(yield func(uint64) bool) {
	for i := max(b.Shard-1, 0); i < b.Count; i += max(b.Shards, 1) {
		if !yield(b.First + uint64(i)) {
			return
		}
	}
}

// has reports whether a seed belongs to the batch.
func (b Batch) has(seed uint64) bool {
	i := seed - b.First
	return i < uint64(b.Count) && int(i)%max(b.Shards, 1) == max(b.Shard-1, 0)
}

// RunBatch runs a scenario with the seeds of a batch on all cores and returns a summary, like
// [RunSeeds]. It returns an error if the file of results belongs to other runs, or can't be read or
// written.
func RunBatch(ctx context.Context, s Scenario, p Protocol, b Batch, progress func(*Sweep)) (*Sweep, error) {
	if err := b.Validate(); err != nil {
		return nil, err
	}
	sweep := newSweep(s, p, b.First, b.Count)
	untimed := ctx
	if b.For > 0 {
		timed, stop := context.WithTimeout(ctx, b.For)
		defer stop()
		ctx = timed
		defer func() { sweep.requested = min(sweep.requested, sweep.Seeds) }()
	}
	if b.Results == "" {
		return sweep, sweep.run(ctx, s, p, b.seeds, nil, progress)
	}
	head, err := headOf(s, p, b.Program)
	if err != nil {
		return nil, err
	}
	head.Plan = b.plan()
	kept, journal, err := openResults(b.Results, head)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", b.Results, err)
	}
	defer journal.Close()
	for _, seed := range slices.Sorted(maps.Keys(kept.seeds)) {
		if b.has(seed) {
			sweep.add(kept.seeds[seed])
		}
	}
	sweep.WrittenBy = kept.head.otherThan(head)
	rest := func(yield func(uint64) bool) {
		for seed := range b.seeds {
			if _, ok := kept.seeds[seed]; !ok && (sweep.WrittenBy != "" || !yield(seed)) {
				return
			}
		}
	}
	err = sweep.run(ctx, s, p, rest, func(s Summary) error { return journal.Append(lineOf(s)) }, progress)
	if err == nil && b.For > 0 && untimed.Err() == nil && sweep.WrittenBy == "" {
		head.Plan.Ended = true
		err = journal.Append(head)
	}
	return sweep, errors.Join(err, journal.Close())
}

// ReadResults summarises a file of results. It runs nothing, so any program may have written the file.
func ReadResults(path string, s Scenario, p Protocol) (*Sweep, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	head, err := headOf(s, p, "")
	if err != nil {
		return nil, err
	}
	head.anyProgram = true
	kept, err := keepResults(file, head)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	seeds := slices.Sorted(maps.Keys(kept.seeds))
	if len(seeds) == 0 {
		return nil, fmt.Errorf("%s: the file has no results", path)
	}
	sweep := newSweep(s, p, seeds[0], len(seeds))
	for _, seed := range seeds {
		sweep.add(kept.seeds[seed])
	}
	sweep.scatter.sort()
	sweep.judge()
	return sweep, nil
}
