package trace_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/trace"
)

func doAll(t *testing.T, w *trace.World, commands ...string) trace.View {
	for _, command := range commands {
		_, err := w.Do(command)
		require.NoError(t, err)
	}
	return w.View()
}

func TestChosenRequiresMajorityInOneBallot(t *testing.T) {
	w := trace.New(trace.Synod)
	doAll(t, w, "cluster n=4 proposers=1", "deliver max=6", "duplicate from=1 to=2", "deliver from=1 to=2", "drop")
	v := doAll(t, w, "timeout server=1", "deliver max=6", "deliver from=1 to=3")
	assert.Contains(t, v.Servers[1].Text, "accepted 1.1=A")
	assert.Contains(t, v.Servers[2].Text, "accepted 2.1=A")
	assert.Equal(t, []trace.Choice{}, v.Chosen)

	v = doAll(t, w, "deliver from=1 to=4", "deliver")
	assert.Equal(t, []trace.Choice{{Value: "A", AcceptedBy: []string{"S3", "S4"}, KnownTo: []string{"S1"}}}, v.Chosen)
	v = doAll(t, w, "stop server=1", "stop server=3")
	assert.Equal(t, []trace.Choice{{Value: "A", AcceptedBy: []string{"S3", "S4"}, KnownTo: []string{}}}, v.Chosen)
}

// A draft protocol must report a violation if and only if it chooses two values, and the safe drafts never do.
func TestDraftsUnderRandomSteps(t *testing.T) {
	for draft, isSafe := range map[string]bool{
		"": true, "draft=keep-first": true,
		"draft=keep-last": false, "draft=ask-first": false, "draft=first-report": false, "draft=no-disk": false,
	} {
		for seed := range testflags.Amount[uint64](3, 20) {
			r := rand.New(rand.NewPCG(seed, 1))
			w := trace.New(trace.Synod)
			v := doAll(t, w, "cluster n=6 learners=1 "+draft)
			for range 60 {
				choices := slices.Concat(v.Timers, v.Actions)
				for _, m := range v.Messages {
					choices = append(choices, trace.Action{Do: m.Do}, trace.Action{Do: m.Duplicate})
				}
				v = doAll(t, w, choices[r.IntN(len(choices))].Do)
			}
			assert.Equal(t, len(v.Chosen) > 1, v.Broken != "", "%s, seed %d: %s", draft, seed, v.Broken)
			if isSafe {
				assert.Empty(t, v.Broken, "%s, seed %d", draft, seed)
			}
		}
	}
}

func TestSynodRejectsInvalidSettings(t *testing.T) {
	_, err := trace.New(trace.Synod).Do("cluster n=5 learners=3")
	assert.ErrorContains(t, err, "learners is 3; want a number between 0 and 2")
	_, err = trace.New(trace.Synod).Do("cluster draft=first")
	assert.ErrorContains(t, err, "want draft=keep-first or")
}
