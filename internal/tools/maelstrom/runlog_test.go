package maelstrom

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
)

func TestReportedRunKeepsItsDriver(t *testing.T) {
	test := fakeTest(t.Context(), t, small("echo"), correct)
	log := new(runLog)
	s, p := test.scenario(log), test.protocol(test.Options, test.program.runner, log)
	var context workload.Context
	create := s.Workload.Driver
	inspectDriver := func() { create(context) }
	fixed := s.Vary(1)
	fixed.Workload.Driver = func(ctx workload.Context) workload.Driver {
		context = ctx
		return create(ctx)
	}
	s.Vary = func(uint64) lab.Scenario { return fixed }

	lab.Run(s, p, 2)
	inspectDriver()
	reported := lab.Run(s, p, 1)
	inspectDriver()
	lab.Run(s, p, 3)
	inspectDriver()

	r := log.runOf(reported)
	require.NoError(t, r.Err)
	require.NotEmpty(t, r.Operations)
	assert.Equal(t, r.Operations, r.driver.recorder.Operations())
	assert.Same(t, r.cluster, r.driver.cluster)

	unchecked := log.runOf(&lab.Result{Verdict: linearizability.VerdictOK})
	assert.Equal(t, linearizability.VerdictUnknown, unchecked.verdict())
	assert.Error(t, unchecked.Err)
}
