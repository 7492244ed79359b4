package grading_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	paxos "quorumlab/docs/exercises/grading/paxos/solution"
	"quorumlab/docs/exercises/paxos/paper"
	"quorumlab/internal/grading"
	paxosgrader "quorumlab/internal/grading/paxos"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/trace"
)

// An acceptor that knows the chosen value acknowledges an Accept without storing the proposal. If a
// crash then erased the chosen value, the acceptor would have nothing to report in its promises.
func TestPaxosSolutionRemembersChosenValueThatItAcknowledged(t *testing.T) {
	c := newPaxosCluster(t, 5)

	// S1 proposes A with ballot 11, but its Accept to itself is delayed. S2 starts ballot 12.
	c.elect(1, 1, 3, 4)
	c.do("request server=1 value=A")
	exchange[paper.Accept, paper.Accepted](c, 1, 3, 4)
	c.elect(2, 2, 5)

	// S3 gets A chosen with ballot 23, and S1 learns the value.
	c.elect(3, 3, 4, 5)
	exchange[paper.Accept, paper.Accepted](c, 3, 3, 4, 5)
	deliver[paper.Chosen](c, 3, 1)

	// S1 completes the majority for ballot 11, which replaces ballot 23 in S3's log.
	exchange[paper.Accept, paper.Accepted](c, 1, 1)
	deliver[paper.Chosen](c, 1, 3)

	// S1 restarts and promises ballot 12. Unless the promise reports A, S2 proposes B in its place.
	c.do("crash server=1")
	exchange[paper.Prepare, paper.Promise](c, 2, 1)
	c.do("request server=2 value=B")
	deliver[paper.Accept](c, 2, 2)

	// S1 exceeds ballot 23 at its second attempt, and adopts S2's value.
	c.elect(1)
	c.elect(1, 1, 2, 3)
	exchange[paper.Accept, paper.Accepted](c, 1, 1, 2, 3)
	deliver[paper.Chosen](c, 1, 2)

	require.Equal(t, c.chosenCommand(3), c.chosenCommand(2))
}

// forgetfulPaxos acknowledges an Accept for a chosen instance without persisting the chosen value.
type forgetfulPaxos struct{ *paxos.Server }

func newForgetfulPaxos(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) node.Handler {
	return forgetfulPaxos{paxos.New(env, servers, machine, snapshotEvery).(*paxos.Server)}
}

func (s forgetfulPaxos) Receive(from node.ID, m node.Message) {
	accept, ok := m.(paper.Accept)
	isInLog := ok && accept.Instance > s.Log[0].Instance && accept.Instance <= s.Last()
	if isInLog && accept.Ballot == s.Promised && s.Entry(accept.Instance).Chosen {
		s.Env.Send(from, paper.Accepted{Ballot: accept.Ballot, Instance: accept.Instance})
		return
	}
	s.Server.Receive(from, m)
}

// The grader's runs do not find the violation that the previous test stages, so it must at least warn.
func TestGraderWarnsAboutUnsavedChosenValue(t *testing.T) {
	grading.NotNow(t)
	t.Chdir(t.TempDir())
	parts := paxosgrader.Exercise.Parts(newForgetfulPaxos)
	persistence := parts[slices.IndexFunc(parts, func(p grading.Part) bool { return p.Name == "persistence" })]
	warning := persistence.Warn()
	t.Log(warning)
	require.Contains(t, warning, "Stable Storage")
	require.Contains(t, warning, "neither the proposal nor the chosen value")
}

// paxosCluster runs the reference solution, and delivers its messages only on request.
type paxosCluster struct {
	t       *testing.T
	world   *trace.World
	servers map[node.ID]*paxos.Server
}

func newPaxosCluster(t *testing.T, size int) *paxosCluster {
	c := &paxosCluster{t: t, servers: make(map[node.ID]*paxos.Server)}
	c.world = trace.New(trace.Protocol{
		Cluster: func(members []node.ID, _ map[string]string) (trace.Cluster, error) {
			server := func(env node.Env) node.Handler {
				s := paxos.New(env, members, rsm.NewKeyValue(), 0).(*paxos.Server)
				c.servers[env.ID()] = s
				return s
			}
			return trace.Cluster{Server: server}, nil
		},
	})
	c.do("cluster n=%d", size)
	return c
}

// do executes a trace command.
func (c *paxosCluster) do(format string, arguments ...any) {
	c.t.Helper()
	_, err := c.world.Do(fmt.Sprintf(format, arguments...))
	require.NoError(c.t, err)
}

// elect starts a new ballot, and collects promises from the given acceptors.
func (c *paxosCluster) elect(proposer node.ID, acceptors ...node.ID) {
	c.t.Helper()
	c.do("fire server=%d timer=attempt", proposer)
	exchange[paper.Prepare, paper.Promise](c, proposer, acceptors...)
}

// chosenCommand returns the command that a server has learned for the first instance.
func (c *paxosCluster) chosenCommand(server node.ID) string {
	c.t.Helper()
	e := c.servers[server].Entry(1)
	require.True(c.t, e.Chosen, "S%d has not learned the first value", server)
	return string(e.Value.Command)
}

// exchange delivers a proposer's requests to each of the acceptors, and then the responses.
func exchange[Request, Response any](c *paxosCluster, proposer node.ID, acceptors ...node.ID) {
	c.t.Helper()
	for _, acceptor := range acceptors {
		deliver[Request](c, proposer, acceptor)
		deliver[Response](c, acceptor, proposer)
	}
}

// deliver delivers every message of type M that is in flight from one server to another.
func deliver[M any](c *paxosCluster, from, to node.ID) {
	c.t.Helper()
	for {
		onLink := slices.DeleteFunc(slices.Clone(c.world.Messages()), func(m trace.Message) bool {
			return m.From != from || m.To != to
		})
		i := slices.IndexFunc(onLink, func(m trace.Message) bool {
			_, ok := m.Message.(M)
			return ok
		})
		if i < 0 {
			return
		}
		c.do("deliver from=%d to=%d nth=%d", from, to, i+1)
	}
}
