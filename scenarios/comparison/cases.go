package comparison

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"quorumlab/lab"
)

// Users select cases by listing their names in Aspect.Cases. This file maps each name to the
// parameters of the case.

// trial identifies a single run of a case.
type trial struct {
	which   string
	without cause // the cause that a control experiment removes; zero for a normal trial
	seed    uint64
	plain   bool // see Options.Plain
	// onRun, if not nil, is called with the cluster configuration of each of the trial's runs.
	onRun func(lab.Scenario)
}

// namedCases maps the name of each case to its parameters.
type namedCases[T any] map[string]T

func (c namedCases[T]) find(which string) (T, error) {
	parameters, ok := c[which]
	if !ok {
		return parameters, fmt.Errorf("cases: unknown case %q; want one of %q", which, slices.Sorted(maps.Keys(c)))
	}
	return parameters, nil
}

// numberedCases is the format string, such as "n=%g", for the names of cases that differ in one
// numeric parameter. Parsing ignores trailing text, so "%g session" also matches "4 sessions".
type numberedCases string

func (c numberedCases) find(which string) (number float64, err error) {
	_, err = fmt.Sscanf(which, string(c), &number)
	if err != nil || !(number > 0) {
		return 0, fmt.Errorf("cases: unknown case %q; want a name such as %q", which, fmt.Sprintf(string(c), 1.0))
	}
	return number, nil
}

// count returns the number in a case name such as "n=5", or an error if it is not an integer.
func (c numberedCases) count(which string) (int, error) {
	number, err := c.find(which)
	if number != math.Trunc(number) {
		return 0, fmt.Errorf("cases: the number in %q must be an integer", which)
	}
	return int(number), err
}

// among returns the benchmark cases whose names match the format c, such as "n=%g", along with the
// number in each name.
func (c numberedCases) among(cases []string) (numbers []float64, names []string) {
	for _, which := range cases {
		if number, err := c.find(which); err == nil {
			numbers = append(numbers, number)
			names = append(names, which)
		}
	}
	return slices.Clip(numbers), names
}
