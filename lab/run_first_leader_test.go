package lab

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/node"
)

// The server named by the leader setting must win the first election and remain the leader,
// in both protocols and with any options.
func TestLeaderSettingSelectsFirstLeader(t *testing.T) {
	testflags.OnlySlow(t)
	for i, options := range [][]string{
		{}, {"terms=own"}, {"additions=off"}, {"terms=own", "additions=off"}, {"reads=lease"}, {"check-quorum=off"},
		{"regions=cloud"}, {"regions=cloud", "additions=off"}, {"regions=cloud", "terms=own"}, {"servers=9"},
	} {
		for seed := range uint64(5) {
			want := node.ID(1 + (uint64(i)+seed)%5)
			s := namedWith(t, "steady", append(options, fmt.Sprint("leader=", want), "clients=5", "duration=1s")...)
			for _, p := range Protocols() {
				r := Run(s, p, seed)
				require.Len(t, r.Leaders, 1, "%s %v", p.Name, options)
				assert.Equal(t, want, r.Leaders[0].Leader, "%s %v", p.Name, options)
				assert.NoError(t, s.Bites(r))
			}
		}
	}
}

// The other servers' election timers must be restored even if the configured first leader
// crashes immediately after its election.
func TestFailoverFromConfiguredLeader(t *testing.T) {
	s := namedWith(t, "steady", "leader=S2", "clients=1", "duration=1.5s", "faults=downfall,start=0s,end=310ms,by=crash,after=0s,length=1h")
	for _, p := range Protocols() {
		r := Run(s, p, 1)
		require.Len(t, r.Leaders, 2, p.Name)
		assert.Less(t, r.Leaders[1].At-r.Leaders[0].At, time.Second, p.Name)
	}
}

func TestUnelectableConfiguredLeaderIsReported(t *testing.T) {
	s := namedWith(t, "steady", "leader=S2", "clients=1", "faults=crash,start=0s,target=S2")
	r := Run(s, Raft, 1)
	assert.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
	assert.ErrorContains(t, s.Bites(r), "the first leader was S1, not S2")

	leaderless := Raft
	leaderless.Guarantees.NoLeader = true
	assert.ErrorContains(t, Run(s, leaderless, 1).Err, "is leaderless")
}

func TestRegionsShareLoadEqually(t *testing.T) {
	for _, settings := range [][]string{{"regions=CA+OR+VA", "rate=60"}, {"rate=60", "regions=CA+OR+VA"}, {"rate=60", "regions=cloud/CA+OR+VA"}} {
		assert.Equal(t, []Load{{Rate: 10}, {Rate: 10}, {Rate: 10}, {Rate: 10}, {Rate: 10}, {Rate: 10}}, namedWith(t, "steady", settings...).Clients)
	}
	for _, load := range namedWith(t, "steady", "clients=6", "regions=CA+OR+VA").Clients {
		assert.Equal(t, 1, load.Sessions)
	}
}
