package experiment

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
	"quorumlab/sim"
)

// Experiment reproduces a published result in the simulator.
type Experiment struct {
	Name   string
	Title  string // one-line description of what is measured
	Source string // citation for the published result
	// Story is a Markdown description of the setup, the measurements and the result, written for
	// students.
	Story string
	// Trials is the default number of trials for each case.
	Trials int
	// Cases names the cases that the source covers. They are run by default.
	Cases []string
	// Family describes the syntax of custom case names. It is empty if the experiment does not
	// accept custom cases.
	Family string

	parse func(name string) (Case, error)
	draw  func(r *Result) []Picture
}

// Case is one configuration of an experiment, such as a row in a published table or a curve in a
// figure.
type Case struct {
	Name string

	batch int // number of trials per simulation; zero means 1
	width int // number of values per trial; zero means 1
	limit int // maximum number of trials; zero means no limit
	// measure runs one simulation, which performs one or more trials, and stores each trial's
	// measurements consecutively in values. It must be deterministic for a given seed, and safe for
	// concurrent use.
	measure func(seed uint64, values []float64) error
	// rows summarises the measurements from all trials.
	rows func(s Sample) []Row
	// trace, if non-nil, runs one trial and returns the events to display.
	trace func(seed uint64) ([]sim.Event, error)
}

// Trace runs one trial and returns its most relevant events. It returns nil if the case does not
// support tracing.
func (c Case) Trace(seed uint64) ([]sim.Event, error) {
	if c.trace == nil {
		return nil, nil
	}
	return c.trace(seed)
}

// record appends events of the given kinds to events, up to a limit that keeps the trace readable.
func record(w *sim.World, events *[]sim.Event, kinds ...sim.Kind) {
	const maxEvents = 300
	w.Observe(observer(func(e *sim.Event) {
		if len(*events) < maxEvents {
			*events = append(*events, *e)
		}
	}), kinds...)
}

// Case returns the case with the given name, which may be one of e.Cases or a custom case in the
// syntax that e.Family describes. It returns an error if the name is invalid.
func (e Experiment) Case(name string) (Case, error) {
	c, err := e.parse(name)
	switch {
	case err == nil:
		c.Name = name
		c.batch, c.width = max(c.batch, 1), max(c.width, 1)
		return c, nil
	case e.Family == "":
		return c, fmt.Errorf("%s has no case %q; want one of %s", e.Name, name, strings.Join(e.Cases, ", "))
	}
	some := e.Cases
	if len(some) > 12 {
		some = append(slices.Clone(some[:12]), "...")
	}
	return c, fmt.Errorf("%s has no case %q: %w; want one of %s, or %s",
		e.Name, name, err, strings.Join(some, ", "), e.Family)
}

// fixedCases returns a case parser that accepts only the given cases.
func fixedCases(cases ...Case) func(name string) (Case, error) {
	return func(name string) (Case, error) {
		i := slices.IndexFunc(cases, func(c Case) bool { return c.Name == name })
		if i < 0 {
			return Case{}, fmt.Errorf("unknown name")
		}
		return cases[i], nil
	}
}

func namesOf(cases []Case) []string {
	var names []string
	for _, c := range cases {
		names = append(names, c.Name)
	}
	return names
}

// ByName returns the experiment with the given name, or an error if there is none.
func ByName(name string) (Experiment, error) {
	var known []string
	for _, e := range All() {
		if e.Name == name {
			return e, nil
		}
		known = append(known, e.Name)
	}
	return Experiment{}, fmt.Errorf("experiment: %q is unknown; %s", name, names.Suggest(name, known))
}
