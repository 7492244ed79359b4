package known

import (
	"math"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/scenarios/comparison"
)

// result holds a study of one protocol, and compares its numbers with the limits of their true values.
type result struct {
	*comparison.Results
	t     *testing.T
	setup setup
}

func study(t *testing.T, s setup, options comparison.Study, metrics ...comparison.Measure) result {
	t.Helper()
	options.Scenario, options.Measure = s.scenario(t), metrics
	options.Protocols = []lab.Protocol{s.protocol}
	results, err := options.Run(t.Context())
	require.NotNil(t, results, "%v: %v", s, err)
	return result{results, t, s}
}

func (r result) at(m comparison.Measure) comparison.Estimate { return r.At(r.setup.protocol, m) }

// overlaps requires a measured interval to overlap the interval of the true value.
func (r result) overlaps(what string, e comparison.Estimate, low, high float64) {
	r.t.Helper()
	const roundingError = 1e-6
	if e.Low <= high+roundingError && low-roundingError <= e.High {
		return
	}
	r.t.Errorf("%s = %.4g (%.4g to %.4g); want %.4g to %.4g\n\tcompare %v", what, e.Value, e.Low, e.High, low, high, r.setup)
}

func (r result) value(what string, value, low, high float64) {
	r.t.Helper()
	r.overlaps(what, comparison.Estimate{Value: value, Low: value, High: value}, low, high)
}

// about checks a metric, and allows for its confidence interval.
func (r result) about(m comparison.Measure, low, high float64) {
	r.t.Helper()
	r.overlaps(m.String(), r.at(m), low, high)
}

// exactly checks a metric whose limits already allow for any sampling error.
func (r result) exactly(m comparison.Measure, low, high float64) {
	r.t.Helper()
	r.value(m.String(), r.at(m).Value, low, high)
}

func (r result) component(m comparison.Measure, name string, low, high float64) {
	r.t.Helper()
	r.value(m.String()+": "+name, r.Part(r.setup.protocol, m, name).Value, low, high)
}

// isDown checks the availability, given the limits of the downtime in a run of the given length.
func (r result) isDown(minDowntime, maxDowntime, length float64) {
	r.t.Helper()
	r.about(comparison.Availability, max(0, 100*(1-maxDowntime/(length-maxElection))), 100*(1-minDowntime/length))
}

var recoveryCell = regexp.MustCompile(`([0-9.]+) (m?s) \(`)

// recovery returns the median recovery time of "throughput" or "backlog" in seconds. It returns
// infinity if the runs do not recover, and zero if the report states no time.
func (r result) recovery(of string) float64 {
	row := regexp.MustCompile(`(?m)^` + of + ` \(.*\) around .*\n.*\n(.*)`).FindStringSubmatch(r.String())
	if row == nil {
		return 0
	}
	cell := recoveryCell.FindStringSubmatch(row[1])
	switch {
	case cell == nil && strings.Contains(row[1], "not reached"):
		return math.Inf(1)
	case cell == nil:
		return 0
	}
	length, err := time.ParseDuration(cell[1] + cell[2])
	require.NoError(r.t, err)
	return length.Seconds()
}

func (r result) recovers(of string, low, high float64) {
	r.t.Helper()
	r.value(of+" recovery", r.recovery(of), low, high)
}

// recoversOrIsSilent accepts a report that states no time, because the effect may be too small to see.
func (r result) recoversOrIsSilent(of string, low, high float64) {
	r.t.Helper()
	if r.recovery(of) != 0 {
		r.recovers(of, low, high)
	}
}
