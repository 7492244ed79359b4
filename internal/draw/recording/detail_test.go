package recording

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func recordLink(t *testing.T, text string) *Run {
	t.Helper()
	link, err := ParseLink(text)
	require.NoError(t, err)
	run, err := link.Record()
	require.NoError(t, err)
	return run
}

// laggingFollower makes S5 miss a command, which the leader's next heartbeat reveals.
const laggingFollower = "/1?v=8&set=duration=1s&faults=crash,start=390ms,end=700ms,target=S5;request,at=400ms,from=C1,to=S1"

func TestOnlyHeartbeatsAndTheirAcknowledgementsAreRoutine(t *testing.T) {
	for protocol, want := range map[string]struct{ routine, catchUp []string }{
		"raft":  {[]string{"AppendEntries", "AppendEntriesReply"}, []string{"rejection"}},
		"paxos": {[]string{"Heartbeat", "HeartbeatReply"}, []string{"CatchUpRequest", "CatchUp"}},
	} {
		routine, shown := make(map[string]bool), make(map[string]bool)
		for _, e := range recordLink(t, "sandbox/"+protocol+laggingFollower).Detail(1, maxDetailEvents).Events {
			name := e.Name
			if e.Refusal {
				name = "rejection"
			}
			switch {
			case e.Kind != "sent":
			case e.Beat:
				routine[name] = true
			default:
				shown[name] = true
			}
		}
		assert.Len(t, routine, len(want.routine), routine)
		assert.Subset(t, routine, want.routine)
		assert.Subset(t, shown, want.catchUp)
	}
}

func TestMessageTextDescribesCommands(t *testing.T) {
	for _, protocol := range []string{"raft", "paxos"} {
		described := 0
		for _, e := range recordLink(t, "sandbox/"+protocol+laggingFollower).Detail(1, maxDetailEvents).Events {
			if e.Name != "Reply" {
				assert.NotRegexp(t, `\d{10}`, e.Text, "a client's ID must not stand for its command")
			}
			if e.Name != "Request" && strings.Contains(e.Text, "x←1") {
				described++
			}
		}
		assert.Positive(t, described, protocol)
	}
}
