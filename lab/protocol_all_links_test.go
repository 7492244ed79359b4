package lab

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/internal/schedules"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// withoutPreVote returns a user's protocol that behaves like p without PreVote and CheckQuorum.
func withoutPreVote(p Protocol, g Guarantees) Protocol {
	server := func(servers []node.ID, machine func() rsm.StateMachine, _ Settings) node.Factory {
		return p.Server(servers, machine, Settings{NoPreVote: true, NoCheckQuorum: true})
	}
	return Protocol{Name: "mine", Server: server, Guarantees: g}
}

func TestProtocolThatNeedsAllLinksPassesSwarm(t *testing.T) {
	testflags.OnlySlow(t)
	for _, theme := range []string{"deaf", "deposed"} {
		s, err := SwarmScenario(map[string]string{"theme": theme, "servers": "3", "duration": "1s"})
		require.NoError(t, err)
		for _, p := range []Protocol{Raft, Paxos} {
			r := Run(s, withoutPreVote(p, Guarantees{NeedsAllLinks: true}), 1)
			require.Equal(t, linearizability.VerdictOK, r.Verdict, "%s, %s: %s", theme, p.Name, r.Violation)
			assert.Equal(t, 1, r.Evidence().Resumed, "liveness must still be checked")
			assert.Equal(t, r.Fingerprint, r.Freeze().Run(s, r.Protocol).Fingerprint)
		}
		if theme == "deaf" {
			assert.Contains(t, reporterOf(Run(s, withoutPreVote(Raft, Guarantees{}), 1)).adviseOnLinks(), "NeedsAllLinks")
		}
	}
}

// Every server is either healed or down when the recovery phase begins, and some runs still keep
// servers down.
func TestNeedsAllLinksHealsRunningServers(t *testing.T) {
	testflags.OnlySlow(t)
	keptDown := 0
	for seed := range uint64(300) {
		p := planOf(namedSwarm(), Protocol{Guarantees: Guarantees{NeedsAllLinks: true}}, seed)
		healed, heals := schedules.HealedTarget(p.schedule)
		var down sim.Target
		for _, f := range p.schedule {
			if schedules.IsEndless(f) {
				require.False(t, !heals && sim.TraitsOf(f).Affects == sim.PartLinks, "seed %d: %v", seed, f)
				down += "+" + sim.TraitsOf(f).Stops
			}
		}
		for _, id := range schedules.Servers(p.Servers) {
			if heals && !healed.Includes(sim.All) && !healed.Includes(sim.Machine(id)) {
				require.True(t, down.Includes(sim.Machine(id)), "seed %d: %v", seed, p.schedule)
				keptDown++
			}
		}
	}
	assert.Positive(t, keptDown)
}

// needsS3 is a Raft server that ignores its clients unless it has recently heard from S3.
type needsS3 struct {
	node.Handler
	env   node.Env
	heard time.Duration
}

func (s *needsS3) Receive(from node.ID, m node.Message) {
	if from == 3 || s.env.ID() == 3 {
		s.heard = s.env.Now()
	}
	if _, isRequest := m.(rsm.Request); !isRequest || s.env.Now()-s.heard < time.Second {
		s.Handler.Receive(from, m)
	}
}

func TestReportSuggestsNeedsAllLinks(t *testing.T) {
	testflags.OnlySlow(t)
	forever := sim.Between(time.Second, 0)
	cut := sim.Partition{Span: forever, Side: "S3"}
	for _, c := range []struct {
		name        string
		faults      sim.Schedule
		due         time.Duration
		blamesLinks bool
	}{
		{"S3 is partitioned", sim.Schedule{cut}, 0, true},
		{"S3 is partitioned, with a deadline", sim.Schedule{cut}, 4 * time.Second, true},
		{"S3 is down", sim.Schedule{sim.Crash{Span: forever, Target: "S3"}}, 0, false},
		{"S3 is down, and S5 is partitioned", sim.Schedule{sim.Crash{Span: forever, Target: "S3"}, sim.Partition{Span: forever, Side: "S5"}}, 0, false},
	} {
		p := Protocol{Name: "mine", Server: func(servers []node.ID, machine func() rsm.StateMachine, s Settings) node.Factory {
			return func(env node.Env) node.Handler {
				return &needsS3{Handler: Raft.Server(servers, machine, s)(env), env: env}
			}
		}}
		s := Scenario{Servers: 5, Schedule: c.faults, Due: c.due, Duration: 10 * time.Second, Clients: []Load{{Sessions: 1, Think: 100 * time.Millisecond}}}
		r := Run(s, p, 1)
		require.Equal(t, livenessFailure, r.Failure, c.name)
		assert.Equal(t, c.blamesLinks, reporterOf(r).adviseOnLinks() != "", c.name)

		s.Guarantees.NeedsAllLinks = true
		r = Run(s, p, 1)
		if c.blamesLinks {
			require.Equal(t, linearizability.VerdictOK, r.Verdict, "%s: %s", c.name, r.Violation)
			assert.Contains(t, fmt.Sprint(r.Evidence().Notes), "NeedsAllLinks", c.name)
		} else {
			assert.Equal(t, livenessFailure, r.Failure, "%s: NeedsAllLinks must excuse only outages caused by broken links", c.name)
		}
	}
}
