package report

import (
	"testing"

	"quorumlab/internal/simulation/runrecord"

	"github.com/stretchr/testify/assert"

	"quorumlab/node"
)

// A new leader is drawn in a different shade from the previous leader, even if the ballots between
// them were skipped or had no leader.
func TestLeadersHaveDifferentShades(t *testing.T) {
	term := func(number uint64, role node.Role) runrecord.Turn {
		return runrecord.Turn{View: runrecord.View{Up: true, Kind: role, Reign: number}}
	}
	for _, c := range []struct {
		name  string
		track []runrecord.Turn
	}{
		{"ballots 1.2 and 2.1", []runrecord.Turn{term(1002, node.LeaderRole), term(2001, node.LeaderRole)}},
		{"terms 1 and 6", []runrecord.Turn{term(1, node.LeaderRole), term(6, node.LeaderRole)}},
		{"four candidates in between", []runrecord.Turn{
			term(1, node.LeaderRole), term(2, node.CandidateRole), term(3, node.CandidateRole),
			term(4, node.CandidateRole), term(5, node.CandidateRole), term(6, node.LeaderRole),
		}},
	} {
		o := &runrecord.Overview{Tracks: [][]runrecord.Turn{c.track}}
		shades := shadesOf(o)
		for i := 1; i < len(c.track); i++ {
			assert.NotEqual(t, shades[c.track[i-1].View.Reign], shades[c.track[i].View.Reign], c.name)
		}
		assert.NotEqual(t, shades[c.track[0].View.Reign], shades[c.track[len(c.track)-1].View.Reign], c.name)
	}
}
