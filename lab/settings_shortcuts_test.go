package lab

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab/internal/swarm"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

var shortcutSettings = []string{"reads=local", "deduplication=off"}

func withShortcut(t *testing.T, s Scenario, settings ...string) Scenario {
	s, err := s.With(settings...)
	require.NoError(t, err)
	return s
}

func TestUnsafeSettingsViolateOnlyLinearizability(t *testing.T) {
	base := Scenario{Workload: CounterWorkload(), Duration: 2 * time.Second, Clients: []Load{{Sessions: 1}, {Sessions: 1}}}
	for _, p := range Protocols() {
		for _, faults := range []string{"none", "crash,start=1s,end=1200ms,target=leader"} {
			for _, snapshots := range []int{0, 5} {
				base.Settings.SnapshotEvery = snapshots
				s := withShortcut(t, base, "loss=5%", "faults="+faults)
				require.Empty(t, Run(s, p, 1).Violation)
				for _, setting := range shortcutSettings {
					r := Run(withShortcut(t, s, setting), p, 1)
					require.Equal(t, Class{Outside, linearizable}, r.Failure, "%s, %s, %s", p.Name, faults, setting)
					assert.Contains(t, reporterOf(r).headline(), setting)

					saved, err := r.Freeze().MarshalJSON()
					require.NoError(t, err)
					replay, err := ReadReplay(bytes.NewReader(saved))
					require.NoError(t, err)
					assert.Equal(t, r.Fingerprint, replay.Run(base, p).Fingerprint)

					study, err := withShortcut(t, s, setting).ForStudy()
					require.NoError(t, err)
					assert.Equal(t, setting == "reads=local", Run(study, p, 1).Verdict == linearizability.VerdictOK)
				}
				both, err := withShortcut(t, s, shortcutSettings...).ForStudy()
				require.NoError(t, err)
				assert.NotEmpty(t, Run(both, p, 1).Violation, "a study must still check the writes")
			}
		}
	}
}

func TestUnsafeSettingsAreNeverSilentlyIgnored(t *testing.T) {
	for seed := range uint64(500) {
		require.Empty(t, shortcutsIn(swarm.DrawSwarm(seed).Settings))
	}
	replaced := Raft
	replaced.Server = func(ids []node.ID, machine func() rsm.StateMachine, _ Settings) node.Factory {
		return Raft.Server(ids, machine, Settings{})
	}
	queue, err := ByName("queue-simple")
	require.NoError(t, err)
	var cases wantingCases
	for _, setting := range shortcutSettings {
		s := withShortcut(t, Scenario{Seeds: 1}, setting)
		cases.fail(setting+" explored", Explore, s, "is not supported")
		queue.Settings = s.Settings
		assert.ErrorContains(t, Run(queue, Raft, 1).Err, setting)
		for _, p := range []Protocol{Backup, replaced} {
			s.Protocols = []Protocol{p}
			assert.ErrorContains(t, Run(s, p, 1).Err, setting)
			for _, entry := range []string{"listed", "swarm", "RunScript"} {
				cases.fail(setting+p.Name+entry, wantingEntries[entry], s, "do not support "+setting)
			}
		}
	}
	writes := withShortcut(t, Scenario{Seeds: 1, Schedule: sim.Schedule{}}, "reads=local", "read-share=0", "duration=1s")
	cases.fail("no reads", Test, writes, "reads=local had no effect")
	reads := withShortcut(t, Scenario{Seeds: 1, Schedule: sim.Schedule{}}, "deduplication=off", "read-share=1", "duration=1s")
	cases.fail("no writes", Test, reads, "deduplication=off had no effect")
	cases.verify(t)
}

func TestScriptFinalReadsAreNotLocal(t *testing.T) {
	for _, id := range []sim.Target{"S1", "S2", "S3"} {
		withShortcut(t, Scenario{}, "reads=local").RunScript(t, func(t *testing.T, c *Script) {
			assert.Empty(t, c.Get("y"))
			c.Cut(id)
			c.Put("x", "1") // a local final read on the isolated server would miss this write
		})
	}
}

func TestReportShowsRetriedWrite(t *testing.T) {
	steady, err := ByName("steady")
	require.NoError(t, err)
	r := Run(withShortcut(t, steady, "deduplication=off", "loss=5%"), Raft, 1)
	assert.Regexp(t, `C\d sends (cas|write)\(`, reporterOf(r).account().String())
}
