package experiment

import (
	"context"
	"fmt"
	"hash/fnv"
	"slices"

	"quorumlab/internal/system/parallel"
)

// Options configures [Run]. The zero value runs the experiment's default cases with its default
// number of trials, using all CPU cores.
type Options struct {
	Cases   []string // names of the cases to run; if empty, Experiment.Cases is used
	Trials  int      // trials per case; if zero, Experiment.Trials is used
	Seed    uint64
	Workers int // number of trials to run in parallel; zero means one per core
	// Progress, if non-nil, is called periodically with the number of completed batches of trials
	// and the total. It is never called concurrently.
	Progress func(done, all int)
}

// Result is the outcome of running an experiment. It is deterministic for a given experiment, list
// of cases, number of trials and seed.
type Result struct {
	Experiment Experiment
	Trials     int
	Seed       uint64
	Rows       []Row

	cases   []Case
	samples []Sample // one per case
}

// Run runs an experiment. It stops early only if a trial returns an error or ctx is done. If
// multiple trials fail, Run returns the error from the first. Values that are out of tolerance are
// not errors; use [Result.OK] to check for them.
func Run(ctx context.Context, e Experiment, o Options) (*Result, error) {
	if o.Trials == 0 {
		o.Trials = e.Trials
	}
	if len(o.Cases) == 0 {
		o.Cases = e.Cases
	}
	r := &Result{Experiment: e, Trials: o.Trials, Seed: o.Seed}
	var batches []batch
	for i, name := range o.Cases {
		c, err := e.Case(name)
		if err != nil {
			return nil, err
		}
		trials := o.Trials
		if c.limit > 0 {
			trials = min(trials, c.limit)
		}
		r.cases = append(r.cases, c)
		r.samples = append(r.samples, Sample{c.width, make([]float64, trials*c.width)})
		batches = append(batches, splitIntoBatches(i, c, trials)...)
	}
	if err := r.run(ctx, batches, o); err != nil {
		return nil, err
	}
	for i, c := range r.cases {
		for _, row := range c.rows(r.samples[i]) {
			row.Case = c.Name
			r.Rows = append(r.Rows, row)
		}
	}
	return r, nil
}

// batch is a group of trials that run in one simulation. It covers the trial numbers [from, to) of
// the experiment case with index which.
type batch struct{ which, from, to int }

// splitIntoBatches divides a case's trials into batches.
func splitIntoBatches(which int, c Case, trials int) []batch {
	var all []batch
	for from := 0; from < trials; from += c.batch {
		all = append(all, batch{which, from, min(from+c.batch, trials)})
	}
	return all
}

// seedOf returns the seed for a batch. It is derived from the experiment's seed and name, the case
// name and the trial number, so it is unaffected by other cases or the number of workers.
func (r *Result) seedOf(b batch) uint64 {
	h := fnv.New64a()
	fmt.Fprintf(h, "%d %s/%s %d", r.Seed, r.Experiment.Name, r.cases[b.which].Name, b.from)
	return h.Sum64()
}

// batchesPerTask is the number of simulations that a worker goroutine claims at a time. It is small
// enough to balance the load at the end of an experiment, and large enough to keep contention low.
const batchesPerTask = 16

// run runs the batches in parallel.
func (r *Result) run(ctx context.Context, batches []batch, o Options) error {
	tasks := slices.Collect(slices.Chunk(batches, batchesPerTask))
	return parallel.For(ctx, o.Workers, len(tasks), func(i int) error {
		for _, b := range tasks[i] {
			if err := r.runBatch(b); err != nil {
				return err
			}
		}
		return nil
	}, func(done int) {
		if o.Progress != nil {
			o.Progress(min(done*batchesPerTask, len(batches)), len(batches))
		}
	})
}

func (r *Result) runBatch(b batch) error {
	c := r.cases[b.which]
	values := r.samples[b.which].values[b.from*c.width : b.to*c.width]
	if err := c.measure(r.seedOf(b), values); err != nil {
		return fmt.Errorf("%s, case %s, trial %d: %w", r.Experiment.Name, c.Name, b.from, err)
	}
	return nil
}

// OK reports whether all checked rows are within tolerance.
func (r *Result) OK() bool { return len(r.Failed()) == 0 }

// Failed returns the rows that are out of tolerance.
func (r *Result) Failed() []Row {
	var failed []Row
	for _, row := range r.Rows {
		if row.OK != nil && !*row.OK {
			failed = append(failed, row)
		}
	}
	return failed
}
