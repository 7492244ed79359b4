package experiment

import (
	"context"
	"fmt"
	"hash/fnv"
	"slices"

	"quorumlab/internal/system/parallel"
)

// Options configure an experiment. The zero value runs the source's cases with the experiment's own
// number of trials, on all cores.
type Options struct {
	Cases   []string // names; none means the experiment's own
	Trials  int      // of each case; zero means the experiment's own
	Seed    uint64
	Workers int // number of parallel trials; zero means one per core
	// Progress is called after some trials, from one goroutine at a time.
	Progress func(done, all int)
}

// Result is the result of an experiment. It depends only on the experiment, the cases, the number
// of trials and the seed.
type Result struct {
	Experiment Experiment
	Trials     int
	Seed       uint64
	Rows       []Row

	cases   []Case
	samples []Sample // of each case
}

// Run runs the trials of an experiment. It stops early only if a trial fails or the context ends.
// If several trials fail, it returns the error of the first.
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

// batch is a range of trials of a case. The end is exclusive.
type batch struct{ which, from, to int }

// splitIntoBatches divides the trials of a case into batches.
func splitIntoBatches(which int, c Case, trials int) []batch {
	var all []batch
	for from := 0; from < trials; from += c.batch {
		all = append(all, batch{which, from, min(from+c.batch, trials)})
	}
	return all
}

// seedOf returns the seed of a batch. It depends only on the seed of the experiment, the name of
// the case and the number of the trial. So the other cases and the number of workers make no
// difference.
func (r *Result) seedOf(b batch) uint64 {
	h := fnv.New64a()
	fmt.Fprintf(h, "%d %s/%s %d", r.Seed, r.Experiment.Name, r.cases[b.which].Name, b.from)
	return h.Sum64()
}

// batchesPerTask is the number of batches that a worker takes at a time. It is small enough to share the
// last ones evenly, and large enough that workers seldom wait for each other.
const batchesPerTask = 16

// run runs the batches on several workers.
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

// runBatch runs one batch.
func (r *Result) runBatch(b batch) error {
	c := r.cases[b.which]
	values := r.samples[b.which].values[b.from*c.width : b.to*c.width]
	if err := c.measure(r.seedOf(b), values); err != nil {
		return fmt.Errorf("%s, case %s, trial %d: %w", r.Experiment.Name, c.Name, b.from, err)
	}
	return nil
}

// OK reports whether no row is out of its tolerance.
func (r *Result) OK() bool { return len(r.Failed()) == 0 }

// Failed returns the rows that are out of their tolerance.
func (r *Result) Failed() []Row {
	var failed []Row
	for _, row := range r.Rows {
		if row.OK != nil && !*row.OK {
			failed = append(failed, row)
		}
	}
	return failed
}
