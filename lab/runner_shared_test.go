package lab

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// sharedMetrics is safe for concurrent use.
type sharedMetrics struct {
	mu      sync.Mutex
	counts  map[string]int
	seen    time.Time
	lastErr error
}

// meteredServer is a journalServer that records its messages in metrics that all servers share.
type meteredServer struct {
	metrics *sharedMetrics
	node.Handler
}

func (s *meteredServer) Receive(from node.ID, m node.Message) {
	s.metrics.mu.Lock()
	s.metrics.counts[fmt.Sprintf("%T", m)]++
	s.metrics.seen, s.metrics.lastErr = time.Now(), errors.New("none")
	s.metrics.mu.Unlock()
	if _, isRequest := m.(rsm.Request); isRequest {
		s.Handler.Receive(from, m)
	}
}

// The race detector fails this test if the exploration reads the metrics.
func TestParallelTestsShareLockedObject(t *testing.T) {
	testflags.OnlySlow(t)
	metrics := &sharedMetrics{counts: make(map[string]int)}
	p := protocolOf("metered", func(env node.Env, m rsm.StateMachine) node.Handler {
		journal := rsm.NewJournal(env)
		return &meteredServer{metrics, &journalServer{Journal: journal, executor: rsm.NewExecutor(journal, m)}}
	})
	for i := range 3 {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Parallel()
			Test(t, Scenario{Protocols: []Protocol{p}, Servers: 1, Seeds: 3})
		})
	}
}

func TestServerWithoutSnapshotsNeedsNoSnapshotMethod(t *testing.T) {
	p := implementation(func(env node.Env) node.Handler {
		return &copier{env: env, executor: rsm.NewExecutor(env, unsnapshotted{rsm.NewKeyValue()}), resends: true}
	}, nil)
	r := Run(Scenario{Clients: []Load{{Rate: 20}}, Schedule: sim.Schedule{}}, p, 1)
	require.Equal(t, linearizability.VerdictOK, r.Verdict, "%v %v", r.Err, r.Violation)
}

type unsnapshotted struct{ rsm.StateMachine }

func (unsnapshotted) Snapshot() []byte { panic("not supported") }

// The catch-up check takes a server's state machine from its only executor. If there is no such
// executor, the notes must report that the check was skipped.
func TestCatchUpCheckFindsStateMachine(t *testing.T) {
	type wrappedEnv struct{ node.Env }
	s := Scenario{Clients: []Load{{Rate: 20}}}
	s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 2*time.Second), Target: "S3"}}
	for _, c := range []struct {
		name    string
		prepare func(node.Env) node.Env // returns the environment for the server's executor
		checked bool
	}{
		{"one executor", func(env node.Env) node.Env { return env }, true},
		{"wrapped environment", func(env node.Env) node.Env { return wrappedEnv{env} }, false},
		{"temporary executor", func(env node.Env) node.Env {
			rsm.NewExecutor(env, rsm.NewKeyValue())
			return env
		}, false},
	} {
		for _, resends := range []bool{true, false} {
			r := Run(s, implementation(func(env node.Env) node.Handler {
				return &copier{env: env, executor: rsm.NewExecutor(c.prepare(env), rsm.NewKeyValue()), resends: resends}
			}, nil), 1)
			require.NoError(t, r.Err)
			require.Equal(t, c.checked && !resends, r.Failure.Invariant == leftBehind, "%s: %s", c.name, r.Violation)
			require.Equal(t, !c.checked, slices.Contains(skippedIn(r), leftBehind), c.name)
		}
	}
}
