package play

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
)

func counterpartOfLink(t *testing.T, link, protocol string) counterpart {
	t.Helper()
	l, err := recording.ParseLink(link)
	require.NoError(t, err)
	c, err := counterpartOf(l, protocol)
	require.NoError(t, err)
	return c
}

func TestCounterpartTranslatesOrReportsEverything(t *testing.T) {
	const raft, paxos = "sandbox/raft/3?v=8&set=duration=1s", "sandbox/paxos/3?v=8&set=duration=1s"
	for name, c := range map[string]struct{ link, protocol, want, omitted string }{
		"crash": {
			raft + ";servers=3&faults=crash,start=400ms,target=S3", "paxos",
			paxos + ";servers=3&faults=crash,start=400ms,target=S3", "",
		},
		"message types": {
			raft + "&faults=filter,start=0s,types=RequestVote+replicated,drop=1", "paxos",
			paxos + "&faults=filter,start=0s,types=Prepare+replicated,drop=1", "",
		},
		"message types in a setting": {
			paxos + ";faults=filter,start=0s,end=500ms,types=Promise,drop=1;crash,start=600ms,end=700ms,target=S1", "raft",
			raft + ";faults=filter,start=0s,end=500ms,types=RequestVoteReply,drop=1;crash,start=600ms,end=700ms,target=S1", "",
		},
		"timer": {
			raft + "&faults=expiry,at=50ms,target=S2,timer=election%20timer", "paxos",
			paxos + "&faults=expiry,at=50ms,target=S2,timer=leader%20timer", "",
		},
		"unknown message type": {
			paxos + "&faults=filter,start=0s,types=Nack,drop=1;pause,start=400ms,target=S1", "raft",
			raft + "&faults=pause,start=400ms,target=S1", "^the fault .*Nack",
		},
		"one unknown message type": {
			paxos + "&faults=filter,start=0s,types=Nack+Promise,drop=1", "raft",
			raft + "&faults=filter,start=0s,types=Nack+RequestVoteReply,drop=1", "^the message type Nack in the fault",
		},
		"unknown file":    {raft + "&faults=bit-rot,at=500ms,target=S2,file=raft-vote-1", "paxos", paxos, "^the fault .*raft-vote-1"},
		"missing message": {raft + "&faults=drop,at=1ms,from=S1,to=S2", "paxos", paxos, "^the fault .*S1.*S2"},
		"setting":         {paxos + ";write-quorum=2;servers=3", "raft", raft + ";servers=3", "^the setting write-quorum=2$"},
	} {
		t.Run(name, func(t *testing.T) {
			got := counterpartOfLink(t, c.link, c.protocol)
			assert.Equal(t, c.want, got.Link)
			if c.omitted == "" {
				assert.Empty(t, got.Omitted)
			} else if assert.Len(t, got.Omitted, 1) {
				assert.Regexp(t, c.omitted, got.Omitted[0])
			}
		})
	}
}

// Every action that is not tied to one message reaches the other run unchanged.
func TestCounterpartKeepsEveryAction(t *testing.T) {
	testflags.OnlySlow(t)
	for _, pair := range [][2]lab.Protocol{{lab.Raft, lab.Paxos}, {lab.Paxos, lab.Raft}} {
		l := recording.NewLink("sandbox", pair[0].Name, 1)
		l.Set = []string{"duration=1s"}
		run, err := l.Record()
		require.NoError(t, err)
		for _, a := range actions {
			if a.Target == "message" {
				continue
			}
			q := request{Kind: a.Kind, Peer: 1}
			if a.Target == "client" {
				q.Server = len(run.Servers)
			}
			f, err := faultOf(run, q, 400e6)
			require.NoError(t, err)
			l.Faults = append(l.Faults[:0], f)
			want := counterpart{withProtocol(l, pair[1].Name).String(), []string{}}
			assert.Equal(t, want, counterpartOfLink(t, l.String(), pair[1].Name), a.Kind)
		}
	}
}
