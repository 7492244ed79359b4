package admin

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/sim"
)

type statusServer struct {
	workload.Idle
	status node.Status
}

func (s *statusServer) Status() node.Status { return s.status }

func TestChangeCompletesOnlyIfCommitted(t *testing.T) {
	old, grown := []node.ID{1}, []node.ID{1, 2}
	servers := []*statusServer{{}, {}}
	w := sim.New(sim.Config{})
	for _, s := range servers {
		w.AddServer(func(node.Env) node.Handler { return s })
	}
	require.NoError(t, w.Run(time.Millisecond))
	grow, undo := sim.Membership{Members: "S1+S2"}, sim.Membership{Members: "S1"}
	log := &Log{changes: []sim.Fault{grow, undo}}
	c := Completions{Cluster: Cluster{World: w, Log: log}, Initial: old}

	for _, step := range []struct {
		why              string
		committed, last  uint64
		leader, follower []node.ID
		want             []sim.Fault
	}{
		{"the old members are no change", 4, 4, old, nil, nil},
		{"the entry is not committed", 4, 5, grown, grown, nil},
		{"only half of the members agree", 5, 6, grown, nil, nil},
		{"later entries need not be committed", 5, 6, grown, grown, []sim.Fault{grow}},
		{"a deposed leader reports the old members", 4, 4, old, grown, []sim.Fault{grow}},
		{"the old members return", 7, 7, old, grown, []sim.Fault{grow, undo}},
	} {
		servers[0].status = node.Status{Role: node.LeaderRole, Term: 1, Committed: step.committed, Last: step.last, Members: step.leader}
		servers[1].status.Members = step.follower
		c.AfterCall(servers[0])
		assert.Equal(t, step.want, log.Granted, step.why)
	}
}
