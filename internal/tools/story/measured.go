package story

import (
	"context"
	"strings"

	"quorumlab/lab"

	"quorumlab/internal/tools/experiment"
)

// measured returns a demonstration that runs the given cases of the named experiment and reports
// each measured value. It succeeds if every value is within the tolerance of its published
// counterpart.
func measured(name string, trials int, cases ...string) func(seed uint64) (Outcome, error) {
	return func(seed uint64) (Outcome, error) {
		e, err := experiment.ByName(name)
		if err != nil {
			return Outcome{}, err
		}
		r, err := experiment.Run(context.Background(), e, experiment.Options{Cases: cases, Trials: trials, Seed: seed})
		if err != nil {
			return Outcome{}, err
		}
		o := Outcome{Shown: r.OK()}
		if trials > 1 {
			o.Facts = append(o.Facts, fact("runs", trials))
		}
		for _, row := range r.Rows {
			prefix := ""
			if len(cases) > 1 {
				prefix = row.Case + ": "
			}
			o.Facts = append(o.Facts, fact(prefix+strings.TrimSuffix(row.Metric, ", at least"), row.Measured))
		}
		c, err := e.Case(cases[0])
		if err != nil {
			return o, err
		}
		events, err := c.Trace(seed)
		if len(events) > 0 {
			o.Account = lab.SpaceTime(events)
		}
		return o, err
	}
}
