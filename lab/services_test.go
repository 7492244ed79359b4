package lab_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testflags"
	"quorumlab/lab"
	"quorumlab/linearizability"
)

// TestServices runs the swarms of the log with in-sync replicas and of MQTT.
//
//	go test ./lab -run 'TestServices/insync-swarm' -seed 7 -artifacts
func TestServices(t *testing.T) {
	testflags.Long(t)
	for _, p := range []lab.Protocol{lab.InSync, lab.MQTT} {
		t.Run(p.Scenario, func(t *testing.T) {
			t.Parallel()
			s, err := lab.ByName(p.Scenario)
			require.NoError(t, err)
			require.NoError(t, lab.Prove(s, p, 1))
			for _, seed := range chosenSeeds(t, s) {
				testSeed(t, s, p, seed)
			}
		})
	}
}

// TestServicesReplay: a run of each service can be frozen and replayed.
func TestServicesReplay(t *testing.T) {
	testflags.Long(t)
	for _, p := range []lab.Protocol{lab.InSync, lab.MQTT} {
		s, err := lab.ByName(p.Scenario)
		require.NoError(t, err)
		r := lab.Run(s, p, 3)
		require.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
		assert.Equal(t, r.Fingerprint, r.Freeze().Run(s, p).Fingerprint)
	}
}

// TestSuits: a scenario runs only on services that understand its clients.
func TestSuits(t *testing.T) {
	steady, err := lab.ByName("steady")
	require.NoError(t, err)
	swarm, err := lab.ByName("insync-swarm")
	require.NoError(t, err)
	assert.NoError(t, steady.Suits(lab.Raft))
	assert.NoError(t, swarm.Suits(lab.InSync))
	assert.ErrorContains(t, steady.Suits(lab.MQTT), "only scenario mqtt-swarm runs")
	assert.ErrorContains(t, swarm.Suits(lab.Raft), "runs on insync only")
}
