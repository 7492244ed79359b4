package grading_test

import (
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/docs/exercises/paxos/paper"
	paxosgrader "quorumlab/internal/grading/paxos"
	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/rsm"
)

// leaderless is a typical solution after the second stage: every server runs both phases
// for each of its clients' commands, and loses all its state in a crash.
type leaderless struct {
	paper.State
	waiting  []rsm.Request // client commands that have not been chosen yet
	proposed paper.Proposal
	accepted map[node.ID]bool
	quirk    quirk
	promised map[uint64]uint64 // by instance
}

// quirk selects a correct or incorrect variant of leaderless.
type quirk int

const (
	learnsOnlyTheValue quirk = iota + 1
	promisesPerInstance
	learnsNoValue
	skipsInstances
	forgetsPromises
	dropsCommands
)

// promise raises an instance's promised ballot to at least ballot, and returns the result.
func (s *leaderless) promise(instance, ballot uint64) (promised uint64) {
	switch s.quirk {
	case forgetsPromises:
		return ballot
	case promisesPerInstance:
		s.promised[instance] = max(s.promised[instance], ballot)
		return s.promised[instance]
	}
	s.Promised = max(s.Promised, ballot)
	return s.Promised
}

func (q quirk) server(env node.Env, servers []node.ID, machine rsm.StateMachine, _ int) node.Handler {
	return &leaderless{State: paper.New(env, servers, machine, 0), quirk: q, promised: make(map[uint64]uint64)}
}

func (s *leaderless) Start() {}

func (s *leaderless) Timeout(node.Timer) { s.prepare() }

func (s *leaderless) prepare() {
	if len(s.waiting) == 0 {
		return
	}
	s.Ballot = (max(s.Ballot, s.promise(s.Applied+1, 0))/10+1)*10 + uint64(s.Env.ID())
	s.Promises, s.proposed = make(map[node.ID]paper.Promise), paper.Proposal{}
	s.Broadcast(paper.Prepare{Ballot: s.Ballot, Instance: s.Applied + 1})
	s.Env.SetTimer(paper.AttemptTimer, 10*time.Millisecond+s.Env.Rand().N(90*time.Millisecond))
}

func (s *leaderless) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case rsm.Request:
		if s.Machine.Admit(from, m) && (s.quirk != dropsCommands || m.Sequence < 3) {
			s.waiting = append(s.waiting, m)
			if len(s.waiting) == 1 {
				s.prepare()
			}
		}
	case paper.Prepare:
		if m.Ballot < s.promise(m.Instance, m.Ballot) {
			return
		}
		p := paper.Promise{Ballot: m.Ballot}
		if e := s.Entry(m.Instance); e.Ballot > 0 {
			p.Accepted = []paper.Proposal{e.Proposal}
		}
		s.Env.Send(from, p)
	case paper.Promise:
		if m.Ballot == s.Ballot && s.proposed.Ballot == 0 && len(s.waiting) > 0 {
			s.Promises[from] = m
			if len(s.Promises) > len(s.Servers)/2 {
				s.propose()
			}
		}
	case paper.Accept:
		if m.Ballot >= s.promise(m.Instance, m.Ballot) {
			if e := s.Entry(m.Instance); !e.Chosen {
				e.Proposal = m.Proposal
			}
			s.Env.Send(from, paper.Accepted{Ballot: m.Ballot, Instance: m.Instance})
		}
	case paper.Accepted:
		if m.Ballot == s.proposed.Ballot {
			s.accepted[from] = true
			if len(s.accepted) == len(s.Servers)/2+1 {
				s.Broadcast(paper.Chosen{Proposal: s.proposed})
			}
		}
	case paper.Chosen:
		s.learn(m.Proposal)
	}
}

func (s *leaderless) propose() {
	s.proposed = paper.Proposal{Instance: s.Applied + 1, Ballot: s.Ballot, Value: s.waiting[0]}
	newest := uint64(0)
	for _, id := range s.Servers {
		for _, p := range s.Promises[id].Accepted {
			if p.Instance == s.proposed.Instance && p.Ballot > newest {
				newest, s.proposed.Value = p.Ballot, p.Value
			}
		}
	}
	s.accepted = make(map[node.ID]bool)
	s.Broadcast(paper.Accept{Proposal: s.proposed})
}

func (s *leaderless) learn(p paper.Proposal) {
	before := s.Applied
	switch e := s.Entry(p.Instance); s.quirk {
	case learnsOnlyTheValue:
		e.Value, e.Chosen = p.Value, true
	case learnsNoValue:
		e.Chosen = true
	case skipsInstances:
		s.Applied = max(s.Applied, p.Instance-1)
		fallthrough
	default:
		*e = paper.Entry{Proposal: p, Chosen: true}
	}
	for s.Applied < s.Last() && s.Entry(s.Applied+1).Chosen {
		s.Applied++
		value := s.Entry(s.Applied).Value
		s.Machine.Apply(value)
		if len(s.waiting) > 0 && s.waiting[0].Client == value.Client && s.waiting[0].Sequence == value.Sequence {
			s.waiting = s.waiting[1:]
		}
	}
	if s.Applied > before {
		s.prepare()
	}
}

// Solutions without a leader, written in different styles, pass the first two stages.
func TestLeaderlessPaxosPassesEarlyStages(t *testing.T) {
	testflags.OnlySlow(t)
	quirks := map[quirk][]string{0: {"one-value", "log"}, learnsOnlyTheValue: {"log"}, promisesPerInstance: {"log"}}
	for q, stages := range quirks {
		for _, stage := range stages {
			seed, rule := paxosgrader.Exercise.First(stage, q.server, 200)
			assert.Zero(t, seed, "quirk %d, %s: %s", q, stage, rule)
			seed, rule = paxosgrader.Exercise.FirstWrongStep(stage, q.server, 50)
			assert.Zero(t, seed, "quirk %d, %s: %s", q, stage, rule)
		}
	}
	seed, rule := paxosgrader.Exercise.First("leader", quirk(0).server, 1)
	assert.NotZero(t, seed, rule)
}

// If an operation receives no response, the report names it and lists the events after its invocation.
func TestReportIdentifiesOperationThatGotNoResponse(t *testing.T) {
	testflags.OnlySlow(t) // shrinking the failing run is slow
	t.Chdir(t.TempDir())
	err := paxosgrader.Exercise.Parts(dropsCommands.server)[1].Try()
	require.ErrorContains(t, err, "Liveness: an operation")
	call := regexp.MustCompile(`Operation without a response: (.*)\.`).FindStringSubmatch(err.Error())
	require.NotNil(t, call, err)
	assert.Contains(t, err.Error(), " ms  "+call[1]+"\n")
	assert.Regexp(t, `Final server states:\n  S1: .*\n  S2: .*\n  S3: `, err.Error())
	assert.NotContains(t, err.Error(), "Last step")
}

func TestLeaderlessPaxosMistakes(t *testing.T) {
	testflags.OnlySlow(t)
	for q, want := range map[quirk]string{
		learnsNoValue: "What a Learner Learns", skipsInstances: "What a Learner Learns", forgetsPromises: "An Acceptor Keeps Its Promise",
	} {
		_, rule := paxosgrader.Exercise.FirstWrongStep("log", q.server, 100)
		assert.Equal(t, want, rule, "quirk %d", q)
	}
}

// A solution without a leader must also pass the steered runs, in which the grader controls message
// delivery. These include the runs that measure a solution's limits, and the runs with long backlogs.
func TestLeaderlessPaxosPassesGraderControlledRuns(t *testing.T) {
	testflags.OnlySlow(t)
	x := *paxosgrader.Exercise
	x.Stages = x.Stages[:2]
	stage, rule, _ := x.FirstLoss(quirk(0).server, 10)
	assert.Empty(t, stage, rule)
}
