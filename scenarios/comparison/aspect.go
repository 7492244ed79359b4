package comparison

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorumlab/lab"

	"quorumlab/plots"
)

// Aspect is a built-in comparison: a fixed benchmark that compares two protocols in one respect,
// such as throughput under load or fail-over time. Use [Aspects] or [ByName] to obtain an Aspect,
// because the zero value cannot be run. To shorten a comparison, reduce Cases or Trials before
// passing it to [Run].
type Aspect struct {
	// Name identifies the comparison in [ByName] and on the command line.
	Name string
	// Title is a one-line description of the comparison.
	Title string
	// Setup describes the cluster, the client workload and the measurements.
	Setup string
	// Cases names the configurations to measure, such as "n=5" or "leader crash".
	Cases []string
	// Metrics lists the quantities measured in each case, in the order in which reports show them.
	Metrics []Metric
	// Trials is the number of seeds to run for each case. If there are more than three cases, the
	// cases without a control experiment use half as many seeds, rounded up.
	Trials int

	// brief is a short version of Setup, for use in figure captions.
	brief string
	// measure runs one trial. Its result depends only on its arguments.
	measure func(p lab.Protocol, at trial) (numbers, error)
	// where returns a phrase that identifies a case in a sentence, such as "with 5 servers".
	where func(which string) string
	// needAdditions lists the cases that are unsafe unless our extensions to the published
	// protocols are enabled.
	needAdditions []string
	// noun is the plural noun that reports use for the cases, such as "cluster sizes".
	noun string
	// results lists the metrics on which the protocols are compared. The remaining metrics are
	// informational.
	results []result
	// counts lists the metrics that count events. They need a different confidence interval,
	// because the events may be rare.
	counts []string
	// typical names a representative benchmark case. If the protocols are equivalent in this case
	// on the main metric, the summary shows it as an example.
	typical     string
	experiments []experiment
	// explain, if not nil, returns additional sentences that interpret each protocol's
	// measurements.
	explain func(t *Table) []string
	draw    func(t *Table) []Picture
}

// result identifies a user-visible metric on which the protocols are compared.
type result struct {
	metric string
	high   bool // whether higher values are better
	// dependsOnElections indicates that a few split votes can change the metric, so that equivalence
	// needs at least 50 trials.
	dependsOnElections bool
}

// Metric describes a quantity that a built-in comparison measures. Studies use [Measure] instead.
type Metric struct {
	// Name identifies the metric in JSON and CSV output, and in the methods of [Table].
	Name string
	// Unit is the unit of measurement, such as "ms". It is empty for counts.
	Unit string
	// Median specifies that trials are summarised by their median instead of their mean, which
	// suits long-tailed distributions.
	Median bool
	// Label is the name shown in tables and figures. If empty, Name is used.
	Label string
}

// String returns the metric's name followed by its unit, such as "latency (ms)". JSON and CSV
// output use this form.
func (m Metric) String() string { return withUnit(m.Name, m.Unit) }

// label returns the metric's display name.
func (m Metric) label() string { return cmp.Or(m.Label, m.Name) }

func withUnit(name, unit string) string {
	if unit == "" {
		return name
	}
	return fmt.Sprintf("%s (%s)", name, unit)
}

// numbers holds the results of one trial, keyed by metric name. A missing entry or NaN means that
// the event being measured did not occur.
type numbers map[string]float64

// Picture is a named figure. Name is suitable as a file name, and has no extension.
type Picture struct {
	Name   string
	Figure *plots.Figure
}

// Aspects returns all built-in comparisons, in the order in which reports show them.
func Aspects() []Aspect {
	return []Aspect{cost, load, reads, size, distance, failOver, partitions, recovery}
}

// ByName returns the built-in comparison with the given name. If the name is unknown, it returns an
// error that lists the valid names.
func ByName(name string) (Aspect, error) {
	all := Aspects()
	if i := slices.IndexFunc(all, func(a Aspect) bool { return a.Name == name }); i >= 0 {
		return all[i], nil
	}
	return Aspect{}, fmt.Errorf("aspect: unknown comparison %q; want one of %s", name, strings.Join(Names(), ", "))
}

// Names returns the names of all built-in comparisons.
func Names() (names []string) {
	for _, a := range Aspects() {
		names = append(names, a.Name)
	}
	return names
}

// trials returns the number of seeds to run for the given case.
func (a Aspect) trials(which string) int {
	if len(a.Cases) <= 3 || slices.ContainsFunc(a.experiments, func(e experiment) bool { return slices.Contains(e.cases, which) }) {
		return a.Trials
	}
	return (a.Trials + 1) / 2
}

// measures reports whether a.Metrics contains the named metric.
func (a Aspect) measures(name string) bool {
	return slices.ContainsFunc(a.Metrics, func(m Metric) bool { return m.Name == name })
}

// median reports whether the named metric is summarised by its median.
func (a Aspect) median(name string) bool {
	i := slices.IndexFunc(a.Metrics, func(m Metric) bool { return m.Name == name })
	return i >= 0 && a.Metrics[i].Median
}

// metric returns the metric with the given name. It panics if there is no such metric.
func (a Aspect) metric(name string) Metric {
	i := slices.IndexFunc(a.Metrics, func(m Metric) bool { return m.Name == name })
	if i < 0 {
		panic(fmt.Sprintf("comparison: %s does not measure %q", a.Name, name))
	}
	return a.Metrics[i]
}
