package lab

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
)

func TestShrinkingChangesAreDescribed(t *testing.T) {
	calls := []Call{{At: 510 * time.Millisecond, Number: 1}, {At: 730 * time.Millisecond, Number: 2}}
	for kind, s := range map[string]Scenario{"queue": withParking(chargeOnce, mq.QueueOptions{}, 0), "key-value": quickScenario()} {
		s.Servers = 3
		s.Clients[0] = Load{Calls: calls}
		original := Run(s, Raft, 1)
		moves := func(f *Replay) {
			f.Clients[0].Calls = slices.Clone(calls)
			f.Clients[0].Calls[1].At = 700 * time.Millisecond
		}
		for want, edit := range map[string]func(*Replay){
			"":                                   func(f *Replay) { f.Clients[0].Calls = calls[1:] },
			"the seed to 7":                      func(f *Replay) { f.Seed = 7 },
			"the number of servers from 3 to 1":  func(f *Replay) { f.Servers = 1 },
			"the times of the clients' requests": moves,
			"the seed to 7 and the times of the clients' requests": func(f *Replay) {
				f.Seed = 7
				moves(f)
			},
		} {
			f := original.Freeze()
			edit(&f)
			shrunk := f.Run(s, Raft)
			shrunk.shrunkFrom = original
			if want == "" {
				assert.Empty(t, describeShrinkingChanges(shrunk), kind)
			} else {
				assert.Equal(t, []string{"Shrinking changed " + want + "."}, describeShrinkingChanges(shrunk), kind)
			}
		}
	}
}

func TestReportStatesThatShrinkingMovedMessages(t *testing.T) {
	testflags.OnlySlow(t)
	report, err := testInChild(t, "wrong without faults")
	require.Error(t, err, report)
	assert.Regexp(t, `(?s)0\.000 s  C1 published.*Shrinking changed [^\n]*the times of the clients' requests\.`, report)
	report, _ = testInChild(t, "wrong without faults", "-shrink=false")
	assert.NotContains(t, report, "Shrinking")
}
