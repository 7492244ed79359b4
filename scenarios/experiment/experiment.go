package experiment

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
	"quorumlab/sim"
)

// Experiment is a published result that the simulator measures again.
type Experiment struct {
	Name   string
	Title  string // what is measured, in a line
	Source string // who published it, and where
	// Story explains the setup, the measurements and the result to a student, in Markdown.
	Story string
	// Trials is the default number of trials for each case.
	Trials int
	// Cases are the cases of the source, which run by default.
	Cases []string
	// Family describes the names of further cases. It is empty if there are none.
	Family string

	parse func(name string) (Case, error)
	draw  func(r *Result) []Picture
}

// Case is one setting of an experiment: a line of a table, or a curve.
type Case struct {
	Name string

	batch int // trials that one world makes; zero means 1
	width int // numbers of each trial; zero means 1
	limit int // maximum number of trials; zero means no limit
	// measure runs one batch of trials and puts the results into values, width numbers for each trial. It
	// depends only on the seed, and may be called from several goroutines at once.
	measure func(seed uint64, values []float64) error
	// rows summarises all trials.
	rows func(s Sample) []Row
	// trace makes one trial and returns the events that a reader should see. It may be nil.
	trace func(seed uint64) ([]sim.Event, error)
}

// Trace makes one trial and returns its most telling events, or none if the case keeps none.
func (c Case) Trace(seed uint64) ([]sim.Event, error) {
	if c.trace == nil {
		return nil, nil
	}
	return c.trace(seed)
}

// record keeps the events of some kinds, as long as there are fewer than a reader will read.
func record(w *sim.World, events *[]sim.Event, kinds ...sim.Kind) {
	const maxEvents = 300
	w.Observe(observer(func(e *sim.Event) {
		if len(*events) < maxEvents {
			*events = append(*events, *e)
		}
	}), kinds...)
}

// Case returns the case with a name, which need not be one of Cases.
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

// fixedCases is the parser of an experiment whose cases are a list.
func fixedCases(cases ...Case) func(name string) (Case, error) {
	return func(name string) (Case, error) {
		i := slices.IndexFunc(cases, func(c Case) bool { return c.Name == name })
		if i < 0 {
			return Case{}, fmt.Errorf("it is unknown")
		}
		return cases[i], nil
	}
}

// namesOf lists the names of cases.
func namesOf(cases []Case) []string {
	var names []string
	for _, c := range cases {
		names = append(names, c.Name)
	}
	return names
}

// ByName finds an experiment.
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
