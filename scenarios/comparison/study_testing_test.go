package comparison_test

import (
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/scenarios/comparison"
	"quorumlab/sim"
)

// recordingTest records the output of comparison.Test and the reason for any test failure.
type recordingTest struct {
	testing.TB
	output strings.Builder
	fatal  string
	errors []string
}

func (r *recordingTest) Output() io.Writer { return &r.output }

func (r *recordingTest) Fatalf(format string, arguments ...any) {
	r.fatal = fmt.Sprintf(format, arguments...)
	runtime.Goexit()
}

func (r *recordingTest) Errorf(format string, arguments ...any) {
	r.errors = append(r.errors, fmt.Sprintf(format, arguments...))
}

func record(t *testing.T, s comparison.Study) *recordingTest {
	r, ended := &recordingTest{TB: t}, make(chan struct{})
	go func() {
		defer close(ended)
		comparison.Test(r, s)
	}()
	<-ended
	return r
}

// A server without a disk loses acknowledged writes when it crashes.
func TestViolationFailsTheTest(t *testing.T) {
	r := record(t, comparison.Study{
		Scenario:  crash,
		Vary:      comparison.Vary("latency", time.Millisecond),
		Protocols: []lab.Protocol{lab.Raft, lab.Alone},
	})
	assert.Contains(t, r.fatal, "with latency=1ms, seed 1: violation: Linearizability")
	assert.Contains(t, r.fatal, "-seed 1 -artifacts")
	assert.Empty(t, r.output.String(), "a study with a violation must print no measurements")
}

func TestStudyRejectsANondeterministicHandler(t *testing.T) {
	seen := make(map[string]bool) // shared between runs
	consumer := lab.Consumer{Queue: "orders"}.Handle(func(job *lab.Job) {
		if !seen[job.Text] {
			seen[job.Text] = true
			job.Effect("charge")
		}
		job.Acknowledge()
	})
	s := lab.Queues{"orders": {Lease: time.Second}}.Scenario(lab.Producer{Queue: "orders", Rate: 3}, consumer, consumer)
	s.Protocols = []lab.Protocol{lab.Raft}
	s.Seeds = 1
	s.Duration = 3 * time.Second
	_, err := comparison.Study{Scenario: s, Measure: []comparison.Measure{comparison.Losses}}.Run(t.Context())
	require.Error(t, err)
	assert.Equal(t, 1, strings.Count(err.Error(), "the run differs when it is repeated"))
}

func TestMissingMeasurementFailsTheTest(t *testing.T) {
	r := &recordingTest{TB: t}
	tail := comparison.Percentile(99.9)
	results := comparison.Test(r, comparison.Study{
		Scenario: lab.Scenario{Duration: 500 * time.Millisecond, Seeds: 3},
		Measure:  []comparison.Measure{comparison.P50, tail},
	})
	results.At(lab.Raft, comparison.P50)
	require.Empty(t, r.errors)
	results.At(lab.Raft, tail)
	results.Verdict(tail)
	assert.Len(t, r.errors, 2)
}

func TestOngoingOutageIsReportedAsLowerBound(t *testing.T) {
	s := lab.Scenario{Duration: time.Second, Seeds: 3, SafetyOnly: true, AllowNoEvidence: true}
	s = s.WithFaults(sim.Schedule{sim.Crash{Span: sim.Span{Start: sim.Duration(800 * time.Millisecond)}, Target: sim.All}})
	results := comparison.Test(t, comparison.Study{Scenario: s, Measure: []comparison.Measure{comparison.LongestGap}})
	gap := results.At(lab.Raft, comparison.LongestGap)
	assert.Greater(t, gap.Value, 1e6)
	assert.InDelta(t, 2200, gap.Low, 200, "the last client gives up after 2 s")
	assert.Regexp(t, `^≥ 2\d{3}$`, gap.String())
}

func TestLegendExplainsLowerBoundsAndOverload(t *testing.T) {
	s, err := lab.ByName("queue-simple")
	require.NoError(t, err)
	s.Duration = 2 * time.Second
	results := comparison.Test(t, comparison.Study{
		Scenario: s, Vary: comparison.Vary("publish-rate", 20, 80), Protocols: []lab.Protocol{lab.Raft},
		Measure: []comparison.Measure{comparison.Mean}, Seeds: 5,
	})
	svg, err := results.Figure().SVG()
	require.NoError(t, err)
	for _, entry := range []string{"at least", "overloaded"} {
		assert.True(t, strings.Contains(string(svg), ">"+entry+"<"), "the legend is missing %q", entry)
	}
}

func TestInvalidStudyFailsTheTest(t *testing.T) {
	assert.Contains(t, record(t, comparison.Study{Vary: comparison.Vary("server", 3)}).fatal, "did you mean servers?")
}

// The manual includes study_test.go, and TestDocumentedOutputs checks its output.
func TestManualIsCurrent(t *testing.T) {
	page, err := os.ReadFile("../../docs/guide/studies.md")
	require.NoError(t, err)
	example, err := os.ReadFile("study_test.go")
	require.NoError(t, err)
	assert.True(t, strings.Contains(string(page), strings.Replace(string(example), "package comparison_test", "package mine", 1)),
		"the page must have a copy of study_test.go")
}
