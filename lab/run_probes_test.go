package lab

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

type reportingServer interface {
	node.Handler
	node.Leader
	node.StatusReporter
}

// localReader is a Raft server that, as a follower, serves reads from its own state until the
// given time.
type localReader struct {
	reportingServer
	env     node.Env
	machine rsm.StateMachine
	until   time.Duration
}

func (s *localReader) Receive(from node.ID, m node.Message) {
	request, isRequest := m.(rsm.Request)
	if _, leads := s.Leads(); isRequest && request.ReadOnly && !leads && s.env.Now() < s.until {
		s.env.Send(from, rsm.Reply{Client: request.Client, Sequence: request.Sequence, Result: s.machine.Read(request.Command)})
		return
	}
	s.reportingServer.Receive(from, m)
}

// staleAfterRestart returns a protocol whose servers read locally for the given time after a restart.
func staleAfterRestart(length time.Duration) Protocol {
	server := func(servers []node.ID, newMachine func() rsm.StateMachine, settings Settings) node.Factory {
		return func(env node.Env) node.Handler {
			s := &localReader{env: env}
			if env.Now() > 0 {
				s.until = env.Now() + length
			}
			keep := func() rsm.StateMachine {
				s.machine = newMachine()
				return s.machine
			}
			s.reportingServer = Raft.Server(servers, keep, settings)(env).(reportingServer)
			return s
		}
	}
	return Protocol{Name: "stale", Server: server}
}

func TestProbesFindStaleReadsAfterRestart(t *testing.T) {
	testflags.OnlySlow(t)
	schedules := map[string]sim.Schedule{
		"the crash ends": {sim.Crash{Span: sim.Between(time.Second, 2*time.Second), Target: sim.Follower}},
		"a recovery ends the crash": {
			sim.Crash{Span: sim.Between(time.Second, 0), Target: sim.Follower},
			sim.Recovery{Instant: sim.At(2030 * time.Millisecond), Target: sim.All, Of: sim.PartPower},
		},
	}
	for name, schedule := range schedules {
		s := Scenario{Duration: 3 * time.Second, Clients: []Load{{Rate: 100}}, Schedule: schedule}
		s.purpose = forTest
		found := 0
		for seed := range uint64(5) {
			assert.Empty(t, Run(s, staleAfterRestart(0), seed).Violation, name)
			if Run(s, staleAfterRestart(20*time.Millisecond), seed).Failure.Invariant == "Linearizability" {
				found++
			}
		}
		// The restarted server is stale only until the leader's next message arrives.
		assert.GreaterOrEqual(t, found, 3, name)
	}
}
