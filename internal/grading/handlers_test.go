package grading_test

import (
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/grading"
	"quorumlab/internal/grading/cluster"
	raftgrader "quorumlab/internal/grading/raft"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// reportingServer contains the methods that the graders require of a solution.
type reportingServer interface {
	node.Handler
	node.Leader
	node.StatusReporter
	node.LogReporter
}

// incomparable is a server that causes a panic if it is compared or used as a map key.
type incomparable struct {
	reportingServer
	_ []int
}

// incomparableAcceptor is like incomparable, but for Paxos.
type incomparableAcceptor struct {
	incomparable
	node.Acceptor
}

func TestCorrectServerNeedNotBeComparable(t *testing.T) {
	grading.NotNow(t)
	for _, g := range graders {
		newServer := func(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) node.Handler {
			h := g.solution(env, servers, machine, snapshotEvery)
			server := incomparable{reportingServer: h.(reportingServer)}
			if acceptor, ok := h.(node.Acceptor); ok {
				return incomparableAcceptor{server, acceptor}
			}
			return server
		}
		for _, s := range g.exercise.Stages {
			seed, rule := g.exercise.First(s.Name, newServer, 3)
			assert.Zero(t, seed, "%s %s: %s", g.name, s.Name, rule)
		}
	}
}

// startCounter is a checker that counts how often the servers of its run start.
type startCounter struct {
	starts int
	atEnd  func(starts, servers int)
}

func (c *startCounter) Check(s *cluster.Server) error {
	if s.Started {
		c.starts++
	}
	return nil
}

func (c *startCounter) CheckEnd(all []*cluster.Server) error {
	c.atEnd(c.starts, len(all))
	return nil
}

// ticking is a server that is called once more after it starts.
type ticking struct {
	idle
	env node.Env
}

func (s ticking) Start() { s.env.SetTimer(0, time.Millisecond) }

// Seeds run concurrently, and their handlers may be equal across servers, restarts and runs.
func TestCheckerSeesEachStartOfItsOwnRun(t *testing.T) {
	grading.NotNow(t)
	handlers := map[string]func(node.Env) node.Handler{
		"empty struct":            func(node.Env) node.Handler { return idle{} },
		"pointer to empty struct": func(node.Env) node.Handler { return &idle{} },
		"struct":                  func(env node.Env) node.Handler { return ticking{env: env} },
		"pointer":                 func(env node.Env) node.Handler { return &ticking{env: env} },
	}
	restartAll := func(*rand.Rand, sim.Span) sim.Fault {
		return sim.Crash{Span: sim.Between(time.Second, cluster.FaultsEnd), Target: sim.All}
	}
	const seeds = 20
	for name, newHandler := range handlers {
		t.Run(name, func(t *testing.T) {
			var runs atomic.Int32
			atEnd := func(starts, servers int) {
				runs.Add(1)
				assert.Equal(t, 2*servers, starts)
			}
			exercise := cluster.Exercise{Name: "test", Stages: []*cluster.Stage{{
				Name:   "restart",
				Faults: []cluster.Fault{restartAll},
				Judge:  func() cluster.Judge { return &startCounter{atEnd: atEnd} },
			}}}
			newServer := func(env node.Env, _ []node.ID, _ rsm.StateMachine, _ int) node.Handler { return newHandler(env) }
			seed, rule := exercise.First("restart", newServer, seeds)
			require.Zero(t, seed, rule)
			assert.EqualValues(t, seeds, runs.Load())
		})
	}
}

// exiting is a server that exits before the grader can check it.
type exiting struct {
	idle
	env node.Env
}

func (s exiting) Start() { s.env.Exit(assert.AnError) }

func TestServerThatAlwaysExitsViolatesLiveness(t *testing.T) {
	grading.NotNow(t)
	exercise := raftgrader.Exercise
	newServer := func(env node.Env, _ []node.ID, _ rsm.StateMachine, _ int) node.Handler { return exiting{env: env} }
	_, rule := exercise.First(exercise.Stages[0].Name, newServer, 1)
	assert.Equal(t, cluster.ServiceResumes, rule)
}
