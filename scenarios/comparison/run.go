package comparison

import (
	"cmp"
	"context"
	"fmt"
	"hash/fnv"

	"quorumlab/internal/system/parallel"
	"quorumlab/lab"
)

// Options configures [Run]. The zero value runs every built-in comparison on Raft and Paxos, using
// all cores.
type Options struct {
	// Aspects lists the built-in comparisons to run. If empty, all of them are run.
	Aspects []Aspect
	// Protocols specifies exactly two protocols to compare. If empty, it defaults to Raft and
	// Paxos.
	Protocols []lab.Protocol
	// Seed is the base from which the seed of each trial is derived.
	Seed uint64
	// Workers is the number of trials to run concurrently. If zero, Run uses one worker per core.
	Workers int
	// Plain applies the setting additions=off, which disables the extensions to the published protocols.
	// Lease reads depend on those extensions, so they are skipped.
	Plain bool
	// Progress, if not nil, is called after each trial with the number of completed trials and the
	// total. It is never called concurrently.
	Progress func(done, all int)
}

// Report holds the results of [Run], with one table for each built-in comparison. The results are
// deterministic, and do not depend on the number of workers.
type Report struct {
	Seed   uint64
	Tables []*Table
}

// job describes one trial and holds its result.
type job struct {
	table    *Table
	which    string
	control  cause // the cause that a control experiment removes; zero for a normal trial
	protocol int
	trial    int
	measured numbers
	clusters []lab.Scenario
	err      error
}

// Run runs the built-in comparisons selected by o, and returns their results. If multiple trials
// fail, it returns the error of the first in report order, regardless of scheduling. If ctx is
// cancelled, it returns ctx.Err() and an incomplete report.
func Run(ctx context.Context, o Options) (*Report, error) {
	if len(o.Aspects) == 0 {
		o.Aspects = Aspects()
	}
	if len(o.Protocols) == 0 {
		o.Protocols = []lab.Protocol{lab.Raft, lab.Paxos}
	}
	if len(o.Protocols) != 2 {
		return nil, fmt.Errorf("protocols: got %d; want exactly 2", len(o.Protocols))
	}
	r := &Report{Seed: o.Seed}
	var jobs []*job
	for _, a := range o.Aspects {
		if len(a.Cases) == 0 {
			return nil, fmt.Errorf("%s: Cases is empty; want at least one case", a.Name)
		}
		if o.Plain {
			a = plainAspect(a)
		}
		t := &Table{Aspect: a, plain: o.Plain, values: make(map[cell][]float64), protocols: o.Protocols}
		t.seed = func(which string, trial int) uint64 { return seedOf(o.Seed, a.Name, which, trial) }
		for _, p := range o.Protocols {
			t.Protocols = append(t.Protocols, cmp.Or(p.Family, p.Name))
		}
		r.Tables = append(r.Tables, t)
		for _, which := range a.Cases {
			for i, p := range t.Protocols {
				for _, control := range append([]cause{{}}, t.controls(which, p)...) {
					for trial := range a.trials(which) {
						jobs = append(jobs, &job{table: t, which: which, control: control, protocol: i, trial: trial})
					}
				}
			}
		}
	}
	_ = parallel.For(ctx, o.Workers, len(jobs), func(i int) error { // errors are reported below
		j := jobs[i]
		at := trial{which: j.which, without: j.control, seed: j.table.seed(j.which, j.trial), plain: o.Plain}
		if j.trial == 0 {
			at.onRun = func(s lab.Scenario) { j.clusters = append(j.clusters, s) }
		}
		j.measured, j.err = j.table.Aspect.measure(o.Protocols[j.protocol], at)
		return j.err
	}, func(done int) {
		if o.Progress != nil {
			o.Progress(done, len(jobs))
		}
	})
	for _, j := range jobs {
		if j.err != nil {
			return nil, fmt.Errorf("%s, %s, %s: %w", j.table.Aspect.Name, j.which, j.table.Protocols[j.protocol], j.err)
		}
		j.table.clusters = append(j.table.clusters, j.clusters...)
		j.table.put(j.which+j.control.without, j.protocol, j.trial, j.table.Aspect.trials(j.which), j.measured)
	}
	return r, ctx.Err()
}

// seedOf derives the seed for a trial. Both protocols use the same seed, which does not depend on
// the other comparisons that are selected.
func seedOf(seed uint64, aspect, which string, trial int) uint64 {
	h := fnv.New64a()
	fmt.Fprintf(h, "%d %s/%s %d", seed, aspect, which, trial)
	return h.Sum64()
}
