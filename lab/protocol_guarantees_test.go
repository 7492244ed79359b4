package lab

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// chainServer implements chain replication (van Renesse and Schneider 2004, §3) without the master that
// removes failed servers. Requests travel from the head to the tail, and acknowledgements travel back.
// Unlike in the paper, reads travel down the chain too, and the head responds.
type chainServer struct {
	*rsm.Journal
	executor *rsm.Executor
	tail     node.ID
	bug      chainBug
	log      []rsm.Request
	applied  int // number of requests that are known to have reached the tail
}

type chainBug int

const (
	noChainBug chainBug = iota
	savesNothing
	neverResends
)

type chainUpdate struct {
	First    int
	Requests []rsm.Request
}

type chainAck struct{ Applied int }

func chainProtocol(bug chainBug) Protocol {
	return Protocol{Name: "chain", Server: func(servers []node.ID, machine func() rsm.StateMachine, _ Settings) node.Factory {
		return func(env node.Env) node.Handler {
			journal := rsm.NewJournal(env)
			return &chainServer{Journal: journal, executor: rsm.NewExecutor(journal, machine()), tail: slices.Max(servers), bug: bug}
		}
	}}
}

func (s *chainServer) Leads() (uint64, bool) { return 1, s.ID() == 1 }

func (s *chainServer) Start() {
	for _, record := range s.Load() {
		s.log = append(s.log, rsm.NewDecoder(record).Request())
	}
	s.Timeout(0)
}

func (s *chainServer) Timeout(node.Timer) {
	if s.bug != neverResends {
		s.SetTimer(0, 50*time.Millisecond)
		s.forward(s.applied)
	}
}

func (s *chainServer) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case rsm.Request:
		if s.ID() != 1 {
			s.executor.Redirect(from, m, 1)
			return
		}
		entry, isNew := s.executor.Submit(from, m, 1)
		if isNew {
			s.extend(entry)
		}
	case chainUpdate:
		if known := len(s.log) - m.First; known >= 0 && known < len(m.Requests) {
			s.extend(m.Requests[known:]...)
		}
	case chainAck:
		s.apply(m.Applied)
	}
}

func (s *chainServer) extend(requests ...rsm.Request) {
	for _, r := range requests {
		if s.bug != savesNothing {
			s.Append(r.AppendTo(nil))
		}
	}
	s.log = append(s.log, requests...)
	s.forward(len(s.log) - len(requests))
}

func (s *chainServer) forward(first int) {
	if s.ID() == s.tail {
		s.apply(len(s.log))
	} else {
		s.Send(s.ID()+1, chainUpdate{first, slices.Clip(s.log[first:])})
	}
}

func (s *chainServer) apply(count int) {
	for ; s.applied < min(count, len(s.log)); s.applied++ {
		s.executor.Apply(s.log[s.applied])
	}
	if s.ID() != 1 {
		s.Send(s.ID()-1, chainAck{s.applied})
	}
}

func TestProtocolThatNeedsEveryServer(t *testing.T) {
	testflags.OnlySlow(t)
	scenario := func(bug chainBug, violation string) Scenario {
		return Scenario{
			Protocols:     []Protocol{chainProtocol(bug)},
			Guarantees:    Guarantees{NeedsAllLinks: true, MaxDown: 1},
			Set:           map[string]string{"wipe": "off"},
			Seeds:         40,
			WantViolation: violation,
		}
	}
	undeclared := scenario(noChainBug, "Liveness")
	undeclared.Guarantees = Guarantees{}
	for name, s := range map[string]Scenario{
		"correct":       scenario(noChainBug, ""),
		"undeclared":    undeclared,
		"saves nothing": scenario(savesNothing, "Linearizability"),
		"never resends": scenario(neverResends, "Liveness"),
	} {
		t.Run(name, func(t *testing.T) { Test(t, s) })
	}
}

func TestLivenessReportExplainsItsAssumption(t *testing.T) {
	testflags.OnlySlow(t)
	s := Scenario{Servers: 5, Schedule: sim.Schedule{sim.Partition{Span: sim.Between(time.Second, 2*time.Second), Side: "S3"}}}
	for want, g := range map[string]Guarantees{
		"any majority of its servers":               {},
		"all of its servers, once every link works": {NeedsAllLinks: true, MaxDown: 1},
		"all of its servers":                        {MaxDown: NoServer},
	} {
		s.Guarantees = g
		assert.Regexp(t, "makes progress with "+want+`\..*Guarantees`, Run(s, chainProtocol(neverResends), 1).Account())
	}
}

func TestNeedsAllLinksIsNotSuggestedAfterPartitionHeals(t *testing.T) {
	testflags.OnlySlow(t)
	cut := sim.Partition{Span: sim.Between(time.Second, 2*time.Second), Side: "S3"}
	// A permanent fault removes the final liveness deadline, so liveness is checked during the run instead.
	endless := sim.SlowDisk{Span: sim.Between(0, 0), Target: "S3", Factor: 2}
	for _, faults := range []sim.Schedule{{cut}, {cut, endless}} {
		s := Scenario{Servers: 3, Schedule: faults, Duration: 20 * time.Second, Clients: []Load{{Sessions: 1, Think: 100 * time.Millisecond}}}
		s.neverGivesUp = true
		r := Run(s, chainProtocol(neverResends), 1)
		require.Equal(t, livenessFailure, r.Failure, faults)
		require.Less(t, r.Unanswered.Called, 2*time.Second)
		assert.Empty(t, reporterOf(r).adviseOnLinks(), faults)
	}
}

func TestLeaderlessServerMayLag(t *testing.T) {
	testflags.OnlySlow(t)
	p := implementation(func(env node.Env) node.Handler {
		return &copier{env: env, executor: rsm.NewExecutor(env, rsm.NewKeyValue())}
	}, nil)
	s := Scenario{Servers: 3, Duration: 10 * time.Second, Clients: []Load{{Rate: 20}}}
	s.Schedule = sim.Schedule{sim.Partition{Span: sim.Between(time.Second, 2*time.Second), Side: "S3"}}
	assert.Contains(t, Run(s, p, 1).Account(), "assumes that every healthy server keeps applying commands")

	s.Guarantees.NoLeader = true
	lazy := Run(s, p, 1)
	assert.Equal(t, linearizability.VerdictOK, lazy.Verdict, lazy.Violation)
	assert.NotContains(t, fmt.Sprint(lazy.Evidence().Notes), leftBehind)
	s.wanted = "left behind"
	wanted := Run(s, p, 1)
	assert.Equal(t, Class{Live, leftBehind}, wanted.Failure)
	assert.Equal(t, wanted.Length, lazy.Length)
	assert.Equal(t, wanted.Fingerprint, lazy.Fingerprint)
}
