package comparison

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorumlab/lab"

	"quorumlab/plots"
)

// Aspect is one property by which protocols are compared.
type Aspect struct {
	Name  string
	Title string // in one line
	Setup string // the cluster, the load, and what is measured
	Cases []string
	// Metrics are measured in each case. The report lists them in this order.
	Metrics []Metric
	// Trials is the number of seeds for each case. If there are more than three cases, those without
	// an experiment get half as many.
	Trials int

	// brief is the Setup in a few words, for the line below a picture.
	brief string
	// measure runs one trial. The result depends only on its arguments.
	measure func(p lab.Protocol, at trial) (numbers, error)
	// where names a case in a sentence: "with 5 servers".
	where func(which string) string
	// needAdditions are the cases that the protocols of the papers can't run safely.
	needAdditions []string
	// noun is what the cases are, in the plural.
	noun string
	// results are the metrics that are compared. The other ones only describe the runs.
	results []result
	// counts are the metrics that count events, which may be rare.
	counts []string
	// typical is the case that stands for the aspect, with the first of the results.
	typical     string
	experiments []experiment
	// explain describes the measurements of each protocol. It may be nil.
	explain func(t *Table) []string
	draw    func(t *Table) []Picture
}

// result is a metric that matters to users of a cluster.
type result struct {
	metric string
	high   bool // whether the larger number is the better one
}

// Metric is a measured number.
type Metric struct {
	Name string // in JSON
	Unit string // empty for a plain count
	// Median summarises the trials by their median instead of their mean. It suits
	// distributions with a long tail.
	Median bool
	// Label is the name in tables and pictures. If it is empty, they show Name.
	Label string
}

// String returns the name and the unit, as in JSON.
func (m Metric) String() string { return withUnit(m.Name, m.Unit) }

// label returns the name for readers.
func (m Metric) label() string { return cmp.Or(m.Label, m.Name) }

func withUnit(name, unit string) string {
	if unit == "" {
		return name
	}
	return fmt.Sprintf("%s (%s)", name, unit)
}

// numbers are the results of one trial, by metric name. A missing number or NaN means
// that the event to measure did not happen.
type numbers map[string]float64

// Picture is a figure and the name of its file, without the extension.
type Picture struct {
	Name   string
	Figure *plots.Figure
}

// Aspects lists all aspects.
func Aspects() []Aspect {
	return []Aspect{cost, load, reads, size, distance, failOver, partitions, recovery}
}

// ByName finds an aspect.
func ByName(name string) (Aspect, error) {
	all := Aspects()
	if i := slices.IndexFunc(all, func(a Aspect) bool { return a.Name == name }); i >= 0 {
		return all[i], nil
	}
	return Aspect{}, fmt.Errorf("aspect: %q is unknown; want one of %s", name, strings.Join(Names(), ", "))
}

// Names lists the names of all aspects.
func Names() (names []string) {
	for _, a := range Aspects() {
		names = append(names, a.Name)
	}
	return names
}

// trials returns the number of seeds for a case.
func (a Aspect) trials(which string) int {
	if len(a.Cases) <= 3 || slices.ContainsFunc(a.experiments, func(e experiment) bool { return slices.Contains(e.cases, which) }) {
		return a.Trials
	}
	return (a.Trials + 1) / 2
}

// measures reports whether the aspect has the metric.
func (a Aspect) measures(name string) bool {
	return slices.ContainsFunc(a.Metrics, func(m Metric) bool { return m.Name == name })
}

// median reports whether the metric is summarised by its median.
func (a Aspect) median(name string) bool {
	i := slices.IndexFunc(a.Metrics, func(m Metric) bool { return m.Name == name })
	return i >= 0 && a.Metrics[i].Median
}

// metric finds a metric by name.
func (a Aspect) metric(name string) Metric {
	i := slices.IndexFunc(a.Metrics, func(m Metric) bool { return m.Name == name })
	if i < 0 {
		panic(fmt.Sprintf("comparison: %s does not measure %q", a.Name, name))
	}
	return a.Metrics[i]
}
