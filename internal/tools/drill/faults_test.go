package drill

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/sim"
)

func servers(ids ...node.ID) []node.ID { return ids }

func TestGeneratedSchedules(t *testing.T) {
	for seed := range uint64(200) {
		random := func() *rand.Rand { return rand.New(rand.NewPCG(seed, 0)) }
		chosen, length := kinds[seed%4:], Shortest+time.Duration(seed)*time.Second
		schedule := generateSchedule(chosen, 3, length, random())
		require.Equal(t, schedule, generateSchedule(chosen, 3, length, random()))
		steps, err := stepsOf(schedule, 3, random())
		require.NoError(t, err)
		assert.LessOrEqual(t, steps[len(steps)-1].end, length)
		first := make(map[*kind]step)
		for _, s := range steps[:len(chosen)] {
			first[s.kind] = s
		}
		assert.Len(t, first, len(chosen))
		assert.Equal(t, servers(1, 2, 3), first[power].servers)
	}
}

func TestUserSpecifiedSchedules(t *testing.T) {
	const span = `"start":"1s","end":"2s",`
	read := func(faults string) ([]step, error) {
		schedule, err := sim.ReadSchedule(strings.NewReader(`{"version":1,"faults":[` + faults + `]}`))
		require.NoError(t, err)
		return stepsOf(schedule, 3, rand.New(rand.NewPCG(1, 0)))
	}
	steps, err := read(`{"kind":"crash","start":"3s","end":"4s","target":"majority"},{"kind":"crash-point",` + span + `"target":"S3+S1","by":"kill"}`)
	require.NoError(t, err)
	assert.Equal(t, step{kill, time.Second, 2 * time.Second, servers(1, 3)}, steps[0])
	assert.Same(t, power, steps[1].kind)
	assert.Len(t, steps[1].servers, 2)

	for faults, want := range map[string]string{
		``: "no faults",
		`{"kind":"crash","start":"1s","target":"S1"}`:                                           "with an end",
		`{"kind":"wipe",` + span + `"target":"S1"}`:                                             "want a crash",
		`{"kind":"partition",` + span + `"side":"S1","direction":"inward"}`:                     `a partition with only "side"`,
		`{"kind":"partition",` + span + `"side":"all"}`:                                         "the target is empty",
		`{"kind":"pause",` + span + `"target":"S1+leader"}`:                                     "name the servers explicitly",
		`{"kind":"pause",` + span + `"target":"S4"}`:                                            "no S4",
		`{"kind":"pause",` + span + `"target":"S1"},{"kind":"crash",` + span + `"target":"S2"}`: "overlap",
	} {
		_, err := read(faults)
		assert.ErrorContains(t, err, want, faults)
	}
}
