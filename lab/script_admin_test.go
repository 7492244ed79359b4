package lab

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

func withSpare(p Protocol) Scenario {
	return Scenario{Protocols: []Protocol{p}, Spares: 1, Set: map[string]string{"leader": "S1"}}
}

func TestFaultDuringRequestFromBegin(t *testing.T) {
	requests := []sim.Fault{
		sim.Membership{Members: "S2+S3"}, sim.Membership{Members: "followers+S4"},
		sim.Transfer{Target: "S2"}, sim.Transfer{Instant: sim.At(time.Hour), Target: sim.Follower},
	}
	faults := []sim.Fault{sim.Crash{Target: "S1"}, sim.Pause{Target: "S2"}, sim.Partition{Side: "S1"}}
	delays := []time.Duration{2 * time.Millisecond, 0, 4 * time.Millisecond, 8 * time.Millisecond}
	for _, p := range []Protocol{Raft, Paxos} {
		for _, request := range requests {
			for _, fault := range faults[:testflags.Amount(1, len(faults))] {
				for _, delay := range delays[:testflags.Amount(1, len(delays))] {
					name := fmt.Sprint(p.Name, " ", request, " ", fault, " ", delay)
					var script *Script
					scenario := withSpare(p)
					scenario.AllowNoEvidence = delay > 2*time.Millisecond // S1 may already have left the cluster
					r, complaint := playScript(scenario, func(s *Script) {
						script = s
						s.Put("x", "1")
						s.WaitForSameState()
						before := s.Now()
						s.Begin(request)
						assert.Equal(t, before, s.Now(), "Begin must not wait")
						s.Wait(delay)
						s.Begin(fault)
						s.Wait(time.Second)
						s.Heal()
						s.Put("x", "2")
						assert.Equal(t, "2", s.Get("x"), name)
					})
					require.Empty(t, complaint, name)
					assert.Equal(t, script.sim.world.Fingerprint(), repeatedFingerprint(r), "%s: the repeated run differs", name)
				}
			}
		}
	}
}

func TestRequestFromBeginCompletes(t *testing.T) {
	for _, p := range []Protocol{Raft, Paxos} {
		_, complaint := playScript(withSpare(p), func(s *Script) {
			s.Put("x", "1")
			s.ChangeMembership(1, 2, 4)
			s.Begin(sim.Membership{Members: "S1+S2+S3"})
			s.Wait(time.Second)
			assert.Equal(t, []node.ID{1, 2, 3}, s.Status(1).Members)
			assert.Equal(t, []node.ID{1, 2, 3}, s.sim.currentMembers())
			s.Begin(sim.Transfer{Target: "S3"})
			assert.Equal(t, node.ID(3), s.WaitForLeader(1))
			client := s.Client()
			client.Put("x", "2")
			assert.Equal(t, fmt.Sprint("C", client.number), sim.Name(client.env.ID()))
			s.Begin(sim.Transfer{Target: "S2"}) // completes after the script has ended
		})
		assert.Empty(t, complaint, p.Name)
	}
}

func TestUnacknowledgedChangeUpdatesMembers(t *testing.T) {
	for _, p := range []Protocol{Raft, Paxos} {
		_, complaint := playScript(withSpare(p), func(s *Script) {
			s.Put("x", "1")
			s.Begin(sim.Filter{Types: "AdminReply", Drop: 1})
			s.Begin(sim.Membership{Members: "S1+S2"})
			s.Wait(time.Second)
			s.Crash("S3")
			s.Put("x", "2")
			s.WaitForSameState()
		})
		assert.Empty(t, complaint, p.Name)
	}
}

func TestLaterChangeReplacesRequestFromBegin(t *testing.T) {
	_, complaint := playScript(withSpare(Raft), func(s *Script) {
		s.Put("x", "1")
		end := s.Begin(sim.Filter{Types: "ChangeMembership", Drop: 1})
		s.Begin(sim.Membership{Members: "S1+S2"})
		s.Wait(10 * time.Millisecond)
		end()
		s.ChangeMembership(1, 2, 3, 4)
		s.Wait(time.Second)
		assert.Equal(t, []node.ID{1, 2, 3, 4}, s.Status(1).Members)
	})
	assert.Empty(t, complaint)
}

func TestLaterTransferReplacesRequestFromBegin(t *testing.T) {
	_, complaint := playScript(withSpare(Raft), func(s *Script) {
		s.Put("x", "1")
		end := s.Begin(sim.Filter{Types: "TransferLeadership", Drop: 1})
		s.Begin(sim.Transfer{Target: "S2"})
		s.Wait(10 * time.Millisecond)
		end()
		s.TransferLeadership(3)
		s.Wait(time.Second)
		assert.Equal(t, node.ID(3), s.Leader())
	})
	assert.Empty(t, complaint)
}

func TestPointlessRequestFromBegin(t *testing.T) {
	for request, want := range map[sim.Fault]string{
		sim.Membership{Members: "S1+S2+S3"}: "already had this membership",
		sim.Membership{Members: "S1+S2+S6"}: "server 6 does not exist; set the scenario's Spares to 3",
		sim.Membership{Members: "S1+S1"}:    "distinct servers",
		sim.Transfer{Target: "S1"}:          "already the leader",
		sim.Transfer{Target: "S4"}:          "did not become the leader",
		sim.Transfer{Target: "C1"}:          "not a single server",
	} {
		_, complaint := playScript(withSpare(Raft), func(s *Script) {
			s.Put("x", "1")
			s.Begin(request)
		})
		assert.Contains(t, strings.Join(strings.Fields(complaint), " "), want)
	}
}

// deafToRequests is a server that ignores leadership transfers and membership changes.
type deafToRequests struct{ node.Handler }

func (d deafToRequests) Status() node.Status { return d.Handler.(node.StatusReporter).Status() }

func (d deafToRequests) Receive(from node.ID, m node.Message) {
	switch m.(type) {
	case rsm.TransferLeadership, rsm.ChangeMembership:
	default:
		d.Handler.Receive(from, m)
	}
}

func TestFaultExcusesOnlyRequestThatSucceedsWithoutIt(t *testing.T) {
	testflags.OnlySlow(t)
	deaf := Protocol{Name: "deaf", Guarantees: Guarantees{ChangesMembers: true}}
	deaf.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings Settings) node.Factory {
		server := Raft.Server(servers, machine, settings)
		return func(env node.Env) node.Handler { return deafToRequests{server(env)} }
	}
	undeclared := Raft
	undeclared.Name, undeclared.Guarantees = "undeclared", Guarantees{}
	transfer, change := sim.Transfer{Target: sim.Follower}, sim.Membership{Members: "S1+S2"}
	blocking := sim.Filter{Types: "TransferLeadership+ChangeMembership", Drop: 1}
	harmless := sim.SlowNetwork{Target: sim.All, Latency: sim.Constant(2 * time.Millisecond)}
	crash := sim.Crash{Target: sim.All}
	for _, c := range []struct {
		protocol Protocol
		members  []node.ID // of an earlier membership change
		faults   sim.Schedule
		want     string
	}{
		{Raft, nil, sim.Schedule{blocking, transfer}, ""},
		{Paxos, nil, sim.Schedule{blocking, change}, ""},
		{Raft, []node.ID{1, 2, 4}, sim.Schedule{crash, sim.Transfer{Target: "S4"}}, ""},
		{Raft, nil, sim.Schedule{crash, sim.Membership{Members: "S1+S2+S4"}, sim.Transfer{Target: "S4"}}, ""},
		{Raft, nil, sim.Schedule{harmless, sim.Transfer{Target: "S4"}}, "did not become the leader"},
		{deaf, nil, sim.Schedule{harmless, transfer}, "did not become the leader"},
		{deaf, nil, sim.Schedule{harmless, change}, "membership did not change"},
		{deaf, nil, sim.Schedule{change, crash}, "membership did not change"},
		{undeclared, nil, sim.Schedule{change}, ""},
		{undeclared, nil, sim.Schedule{crash, change}, "Guarantees exclude"},
	} {
		scenario := Scenario{Protocols: []Protocol{c.protocol}, Spares: oneIf(c.protocol.Name == Raft.Name)}
		_, complaint := playScript(scenario, func(s *Script) {
			s.Put("x", "1")
			if c.members != nil {
				s.ChangeMembership(c.members...)
			}
			for _, f := range c.faults {
				s.Begin(f)
			}
			s.Wait(3 * time.Second)
			s.Heal()
		})
		about := fmt.Sprint(c.protocol.Name, c.faults)
		assert.Equal(t, c.want == "", complaint == "", "%s: %s", about, complaint)
		assert.Contains(t, strings.Join(strings.Fields(complaint), " "), c.want, about)
	}
}

// worldKeeper is a watcher that keeps its world after the run.
type worldKeeper struct {
	*overviewRecorder
	kept *sim.World
}

func (k *worldKeeper) begin(w observed, state func(node.ID) string) {
	k.kept = w.(*sim.World)
	k.overviewRecorder.begin(w, state)
}

// repeatedFingerprint returns the fingerprint of the run that a report would show.
func repeatedFingerprint(r *Result) uint64 {
	keeper := &worldKeeper{overviewRecorder: newOverviewRecorder(r.Scenario, r.Length)}
	r.watched(keeper)
	return keeper.kept.Fingerprint()
}
