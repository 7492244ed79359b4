package play

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/text/links"
)

func TestOldLinksAreTranslated(t *testing.T) {
	const first, second = "faults=crash,start=1s,target=S1", "faults=crash,start=1s,target=S2"
	for _, c := range []struct{ old, want, note string }{
		{"steady/raft/1?v=4&set=servers=3", "steady/raft/1?v=4&set=servers=3", "may have changed"},
		{"swarm/paxos/1?v=2&set=promiseLast=true;servers=3;probeFirst=false", "swarm/paxos/1?v=2&set=servers=3", "probeFirst no longer exists"},
		{"queue-swarm/paxos/1?set=slowRetransmit=true", "queue-swarm/paxos/1", "slowRetransmit no longer exists"},
		{"steady/raft/1?set=" + first + ";servers=3;" + second, "steady/raft/1?set=servers=3;" + second, ""},
		{"steady/raft/1?v=2&set=" + first + ";" + second, "steady/raft/1?v=2&set=" + first + ";" + second, ""},

		{"steady/raft/1?set=regions=Cloud+Edge:40ms", "steady/raft/1?set=regions=CloudX+Edge:40ms", "Cloud is now called CloudX"},
		{"steady/raft/1?set=regions=cloud", "steady/raft/1?set=regions=cloud", ""},
		{"steady/raft/1?set=regions=None+NoneX+None:4ms", "steady/raft/1?set=regions=NoneXX+NoneX+NoneXX:4ms", "NoneXX"},
		{
			"steady/raft/1?set=leader=Cloud;regions=Cloud+NONE/NONE:Cloud-NONE=8ms;faults=pause,start=1s,end=2s,target=region:Cloud&faults=crash,start=1s,target=NONE",
			"steady/raft/1?set=leader=CloudX;regions=CloudX+NONEX/NONEX:CloudX-NONEX=8ms;faults=pause,start=1s,end=2s,target=region:CloudX&faults=crash,start=1s,target=NONEX",
			"NONE is now called NONEX",
		},

		{"queue-simple/raft/1?set=burst=200;duration=1s", "queue-simple/raft/1?set=burst=200;duration=6s", "from 1s to 6s"},
		{"queue-simple/raft/1?set=burst=200;duration=5999ms", "queue-simple/raft/1?set=burst=200;duration=6s", "to 6s"},
		{"queue-simple/raft/1?set=burst=200;duration=7s", "queue-simple/raft/1?set=burst=200;duration=7s", ""},
		{"queue-simple/raft/1?set=duration=1s;burst=200", "queue-simple/raft/1?set=duration=1s;burst=200", ""},
		{"queue-simple/raft/1?set=burst=0;duration=1s", "queue-simple/raft/1?set=burst=0;duration=1s", ""},
	} {
		l, err := recording.ParseLink(c.old)
		require.NoError(t, err, c.old)
		assert.Equal(t, c.want, l.String())
		assert.Contains(t, l.Note(), "may have changed", c.old)
		assert.Contains(t, l.Note(), c.note, c.old)
		_, _, err = l.Setting()
		assert.NoError(t, err, c.old)
	}
}

// In a link whose release would have rejected them, the same settings are typing mistakes.
func TestNewerLinksAreNotTranslated(t *testing.T) {
	for link, want := range map[string]string{
		"swarm/paxos/1?v=8&set=promiseLast=true":            "promiseLast",
		"swarm/paxos/1?v=4&set=promiseLast=banana":          "promiseLast",
		"steady/raft/1?v=2&set=regions=Cloud":               "did you mean cloud?",
		"queue-simple/raft/1?v=2&set=burst=200;duration=1s": "too short for the burst",
	} {
		_, err := recording.ParseLink(link)
		assert.ErrorContains(t, err, want, link)
	}
}

// oldSteps relies on the immediate reply to a membership change in release 0.15.
const oldSteps = "step/raft/-1/cluster+n=3+machines=5;timeout+server=2;deliver;change+server=2+servers=(1,2,3);" +
	"change+server=2+servers=(1,2,3,5);deliver+from=2+to=5;deliver"

func TestOldStepLinkSkipsImpossibleCommand(t *testing.T) {
	for _, version := range []string{"", "?v=4"} {
		s := call[Steps](t, new(Engine), "step.link", map[string]any{"link": oldSteps + version})
		require.Len(t, s.Commands, 7)
		for i, c := range s.Commands {
			assert.Equal(t, i == 5, c.Skipped, c.Do)
		}
		assert.Contains(t, s.Note, `"deliver from=2 to=5" is no longer possible`)
		assert.Zero(t, s.Differs, "a link has no results that could differ")

		// The page continues with the returned trace, in which the command must remain skipped.
		again := call[Steps](t, new(Engine), "step", map[string]any{"protocol": "raft", "trace": s.Trace, "at": -1})
		assert.Equal(t, s.Commands, again.Commands)
	}
	_, err := StepLink(fmt.Sprint(oldSteps, "?v=", links.Version))
	assert.ErrorContains(t, err, "line 6: no message is in flight")
}

func TestOldStepLinkRejectsTypingMistakes(t *testing.T) {
	for _, command := range []string{"delivr", "deliver+from=2+to=5+nht=2", "timeout+server=9", "request+server=1+value=()", "fire+server=1+timer=electon"} {
		_, err := StepLink(oldSteps + ";" + command)
		assert.ErrorContains(t, err, "line 8", command)
	}
	_, err := StepLink(oldSteps + "?v=99")
	assert.ErrorContains(t, err, "unknown version")
}

func TestOnlyStepLinksWithOldCommandsHaveNote(t *testing.T) {
	for link, hasNote := range map[string]bool{
		"step/raft/1/cluster":       true,
		"step/raft/1/cluster?v=8":   false,
		"step/figure-7/12":          false,
		"step/lease-old-prepare":    true,
		"step/lease-old-prepare/20": true,
	} {
		s, err := new(Engine).stepsOf(link)
		require.NoError(t, err, link)
		assert.Equal(t, hasNote, strings.Contains(s.Note, "may have changed"), link)
	}
}
