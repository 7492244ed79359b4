package conformance

import (
	"testing"
	"time"

	"quorumlab/lab"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/rsm"
)

// stuck is a server that waits for a message that is never sent.
type stuck struct{ never chan int }

func (s stuck) Start()                        {}
func (s stuck) Timeout(node.Timer)            {}
func (s stuck) Synced(node.Sync, error)       {}
func (s stuck) Receive(node.ID, node.Message) { <-s.never }

// If a handler never returns, its run is abandoned and the remaining parts are skipped.
func TestBlockedHandlerIsAbandoned(t *testing.T) {
	never := make(chan int)
	defer close(never)
	p := lab.Protocol{
		Name: "stuck", Family: "Stuck",
		Server: func([]node.ID, func() rsm.StateMachine, lab.Settings) node.Factory {
			return func(node.Env) node.Handler { return stuck{never} }
		},
	}
	m := Parts()[1].gradeWithin(20*time.Millisecond, p)
	assert.Zero(t, m.Passed)
	assert.EqualValues(t, 1, m.Seed)
	assert.Contains(t, m.Wrong, "a handler call took more than 20ms")
	require.True(t, m.hangs)
	r := Report{hangs: true}
	assert.Contains(t, r.grade(Parts()[2], p).Wrong, "skipped, because a run in an earlier part")
	assert.Len(t, r.Marks, 1)
	assert.NotContains(t, r.String(), "seed", "no seed was run, so the report must not name one")
}
