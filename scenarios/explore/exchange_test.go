package explore_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/scenarios/explore"
	"quorumlab/sim"
)

// With Exchanges, a proposer's entire attempt counts as one step.
func TestExchanges(t *testing.T) {
	s := amnesia()
	s.Exchanges = true
	r := explore.Search(s, explore.Bounds{Depth: 3})
	require.ErrorContains(t, r.Failure, "Acceptance Stands")
	require.Len(t, r.Schedule, 2, "%v", r)

	connected := s
	connected.Crashes = 0
	r = explore.Search(connected, explore.Bounds{Depth: 3})
	require.NoError(t, r.Failure, "%v", r)
	require.Equal(t, 3, r.Depth)
}

// A heartbeat does not produce a new state, so an idle cluster has few states.
func TestIdleClusterHasFewStates(t *testing.T) {
	s := explore.Raft(3, 0, 0, 0)
	s.Exchanges, s.Connected, s.Punctual = true, true, true
	s.Judge = func() explore.Judge { return anything{} }
	r := explore.Search(s, explore.Bounds{Depth: 50})
	require.True(t, r.Exhausted, "%v", r)
	require.Less(t, r.States, 10)
}

// anything is a checker that accepts everything.
type anything struct{}

func (anything) Sent(explore.Letter) error          { return nil }
func (anything) Called(node.ID, node.Handler) error { return nil }

// sleeper has one timer. The late server pings the early one, which records whether its timer has fired.
type sleeper struct {
	env             node.Env
	fired, isPinged bool
}

func (s *sleeper) Start()                        { s.env.SetTimer(0, time.Duration(s.env.ID())*time.Second) }
func (s *sleeper) Receive(node.ID, node.Message) { s.isPinged = true }
func (s *sleeper) Synced(node.Sync, error)       {}
func (s *sleeper) TimerName(node.Timer) string   { return "alarm" }

func (s *sleeper) Timeout(node.Timer) {
	s.fired = true
	if s.env.ID() == 2 {
		s.env.Send(1, "ping")
	}
}

// noPings is a checker that fails when a sleeper is pinged after its timer has fired.
type noPings struct{ anything }

func (noPings) Called(_ node.ID, h node.Handler) error {
	if s := h.(*sleeper); s.fired && s.isPinged {
		return errors.New("pinged")
	}
	return nil
}

func TestStepNamesOverdueTimers(t *testing.T) {
	boot := func(env node.Env) node.Handler { return &sleeper{env: env} }
	s := explore.System{Exchanges: true, Connected: true, Machines: []node.Factory{boot, boot}}
	s.Judge = func() explore.Judge { return noPings{} }
	r := explore.Search(s, explore.Bounds{Depth: 1})
	require.Equal(t, []string{"S2's alarm fires. S1's alarm is overdue, so it also fires"}, r.Schedule)
}

// counter sends consecutive numbers from S2 to S1, which records whether it has missed any.
type counter struct {
	env       node.Env
	last      int
	hasMissed bool
}

func (c *counter) Start() {
	if c.env.ID() == 2 {
		c.env.SetTimer(0, time.Second)
	}
}

func (c *counter) Timeout(node.Timer) {
	c.last++
	c.env.Send(1, c.last)
	c.Start()
}

func (c *counter) Receive(_ node.ID, m node.Message) {
	c.hasMissed = m.(int) != c.last+1
	c.last = m.(int)
}

func (c *counter) Synced(node.Sync, error) {}

// noGaps is a checker that fails when a counter has missed a number.
type noGaps struct{ anything }

func (noGaps) Called(_ node.ID, h node.Handler) error {
	if h.(*counter).hasMissed {
		return errors.New("missed a number")
	}
	return nil
}

func TestPartitionPrecedesTheMessagesOfItsStep(t *testing.T) {
	boot := func(env node.Env) node.Handler { return &counter{env: env} }
	s := explore.System{Exchanges: true, Machines: []node.Factory{boot, boot}}
	s.Judge = func() explore.Judge { return noGaps{} }
	r := explore.Walk(s, 1, 100, 0)
	require.Error(t, r.Failure)

	var kinds []sim.Kind
	explore.Replay(s, r.Steps, sim.ObserverFunc(func(e *sim.Event) {
		if e.Kind != sim.Started {
			kinds = append(kinds, e.Kind)
		}
	}))
	require.Equal(t, []sim.Kind{sim.FaultBegan, sim.Expired, sim.Sent, sim.Dropped, sim.FaultEnded}, kinds[:5])
}
