package broker

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/host"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/testing/testport"
	"quorumlab/node"
	"quorumlab/rsm"
)

// scriptedLeader responds to each membership change request with the next status in its script.
type scriptedLeader struct {
	suspended
	env    node.Env
	script []rsm.Status
}

func (l *scriptedLeader) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case identify:
		l.env.Send(from, identity{})
	case rsm.ChangeMembership:
		if len(l.script) > 0 {
			l.env.Send(from, rsm.AdminReply{ID: m.ID, Status: l.script[0], Reason: "the copy has stalled"})
			l.script = l.script[1:]
		}
	}
}

// A long copy takes many requests, so Join must limit only the number of rejections.
func TestJoinLimitsOnlyRejections(t *testing.T) {
	testflags.OnlySlow(t)
	for name, test := range map[string]struct {
		status   rsm.Status
		count    int
		succeeds bool
	}{
		"no decision":         {rsm.NotLeader, maxRejections + 1, true},
		"last attempt":        {rsm.Refused, maxRejections - 1, true},
		"too many rejections": {rsm.Refused, maxRejections, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			script := append(slices.Repeat([]rsm.Status{test.status}, test.count), rsm.OK)
			servers := make(map[node.ID]string)
			for id, script := range map[node.ID][]rsm.Status{1: script, 2: nil} {
				l := testport.Listen(t)
				servers[id] = l.Addr().String()
				handler := func(env node.Env) node.Handler { return &scriptedLeader{env: env, script: script} }
				s, err := host.Start(host.Config{ID: id, Listener: l, Messages: messages, Handler: handler})
				require.NoError(t, err)
				t.Cleanup(func() { require.NoError(t, s.Stop()) })
			}
			err := Join(t.Context(), 1000, 2, servers, nil)
			if test.succeeds {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, "the copy has stalled")
			}
		})
	}
}
