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

// Batch specifies the seeds for [RunBatch] to run, and where to save their results. It covers Count
// consecutive seeds, starting at First.
type Batch struct {
	First uint64
	Count int
	// For limits the wall-clock time of the sweep. When it expires, the summary covers the seeds
	// that have run so far. If zero, there is no limit.
	For time.Duration
	// Shard and Shards split the seeds among multiple processes. For example, shard 1 of 3 runs the
	// first seed, the fourth, and so on. If both are zero, the sweep is not sharded.
	Shard, Shards int
	// Results is the path of a file that stores a summary of each seed as one JSON object per line.
	// Seeds that are already in the file are skipped, so an interrupted sweep can be resumed. It is
	// an error if the file was written by a different program or is in use by another process. A
	// file in the format of an earlier release is summarised but not extended; see [Sweep]. If
	// empty, no file is written.
	Results string
	// Program identifies this program in the results file. Two programs may share an identifier
	// only if they produce identical runs. If empty, it defaults to a hash of the executable.
	Program string
}

// maxSeeds is the maximum number of seeds in a sweep, which keeps a few numbers per seed in memory.
const maxSeeds = 10_000_000

// Validate returns an error for the first invalid field.
func (b Batch) Validate() error {
	switch {
	case b.Count < 1:
		return fmt.Errorf("seeds: %d is not positive", b.Count)
	case b.Count > maxSeeds:
		return fmt.Errorf("seeds: %d exceeds the maximum of %d; split them into multiple sweeps", b.Count, maxSeeds)
	case b.Shards < 0 || b.Shard < 0 || b.Shard > b.Shards || b.Shards > 0 && b.Shard == 0:
		return fmt.Errorf("shard: %d/%d is not between 1/%d and %d/%d", b.Shard, b.Shards, b.Shards, b.Shards, b.Shards)
	}
	return nil
}

// Size returns the number of seeds in the batch, or in its shard if it is sharded.
func (b Batch) Size() int {
	if b.Shards == 0 {
		return b.Count
	}
	return (b.Count - b.Shard + b.Shards) / b.Shards
}

// seeds iterates over the batch's seeds. They are generated lazily, because a time-limited sweep
// may run only a few of its millions of seeds.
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

// RunBatch is like [RunSeeds], but supports sharding, a time limit and a results file, as specified
// by b. It returns an error if b is invalid, or if the results file belongs to a different sweep or
// cannot be read or written.
func RunBatch(ctx context.Context, s Scenario, p Protocol, b Batch, progress func(*Sweep)) (*Sweep, error) {
	if err := b.Validate(); err != nil {
		return nil, err
	}
	sweep := newSweep(s, p, Batch{First: b.First, Count: b.Count, Shard: b.Shard, Shards: b.Shards})
	untimed := ctx
	if b.For > 0 {
		timed, stop := context.WithTimeout(ctx, b.For)
		defer stop()
		ctx = timed
		defer func() { sweep.requested.Count = min(b.Count, sweep.Seeds*max(b.Shards, 1)) }()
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

// ReadResults returns a summary of the results file at path. It doesn't run any seeds, so it
// accepts files that were written by a different program.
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
		return nil, fmt.Errorf("%s: the file contains no results", path)
	}
	sweep := newSweep(s, p, batchOf(seeds, kept.head.Plan))
	for _, seed := range seeds {
		sweep.add(kept.seeds[seed])
	}
	sweep.scatter.sort()
	sweep.judge()
	return sweep, nil
}

// batchOf returns the batch that repeats the given seeds, which must be in ascending order. The batch
// is sharded if the seeds are the first seeds of the plan's shard.
func batchOf(seeds []uint64, plan batchPlan) Batch {
	sharded := Batch{First: plan.First, Count: min(plan.Count, len(seeds)*plan.Shards), Shard: plan.Shard, Shards: plan.Shards}
	if plan.Shards > 1 && slices.Equal(slices.Collect(sharded.seeds), seeds) {
		return sharded
	}
	return Batch{First: seeds[0], Count: len(seeds)}
}
