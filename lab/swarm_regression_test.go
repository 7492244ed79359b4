package lab

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/simulation/narrator"
	"quorumlab/lab/internal/options"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/scenarios/insync"
	"quorumlab/sim"
)

// A triggerMatcher returns a function that receives every event in a run, and reports whether the
// run has reached the condition that triggered a past failure.
type triggerMatcher func(e *simulation) func(event *sim.Event) bool

// TestRareFailureRegressions replays shrunk runs of failures that occurred once in thousands of
// seeds. Each run must now pass, and must still reach the condition that triggered the failure.
func TestRareFailureRegressions(t *testing.T) {
	for file, subject := range map[string]triggerMatcher{
		"durable-index":         startDropsLog,
		"change-starves-1":      changeRequestedBeforeReply,
		"change-starves-2":      requestSharesNoOps,
		"change-starves-3":      requestSharesNoOps,
		"follower-starves":      newServerWaitsForQuorum,
		"transfer-starves":      transferBeforeLeaderDetected,
		"queue-answer":          batchCommitsDescribedGroup,
		"kafka-answer":          exitOnUnreadableSnapshot,
		"diverges-before-start": divergesBeforeLogStart,
		"repair-not-written":    exitDuringRepair,
		"damage-vanishes":       corruptionReverts,
		"vote-not-written":      exitAsCandidate,
		"long-promises":         promiseOutlastsHeartbeat,
		"promise-goes-down":     exitOnUnreadableCopy("paxos-promise-2"),
		"mark-lags":             detectsCorruptionWithoutGroupCommit,
	} {
		t.Run(file, func(t *testing.T) {
			frozen, err := ReadReplayFile("testdata/regressions/" + file + ".json")
			require.NoError(t, err)
			base, err := ByName(frozen.Scenario)
			require.NoError(t, err)
			p := map[string]Protocol{"raft": Raft, "paxos": withoutTieOrder(Paxos), "insync": InSync}[frozen.Protocol]
			e := setUp(frozen.scenarioFrom(base), p, frozen.Seed)
			reaches, reached := subject(e), false
			e.world.Observe(sim.ObserverFunc(func(event *sim.Event) { reached = reached || reaches(event) }))
			r := e.judge(e.run())
			assert.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
			assert.True(t, reached, "the run no longer reaches the condition that triggered the failure")
		})
	}
}

// detectsCorruptionWithoutGroupCommit matches a Paxos server that restarts with bit rot in a record
// that waited for several syncs. The corruption goes unnoticed if the marker of durable data lags
// behind those syncs.
func detectsCorruptionWithoutGroupCommit(e *simulation) func(*sim.Event) bool {
	return func(event *sim.Event) bool {
		s, running := e.world.Handler(event.Machine).(*paxos.Server)
		return e.plan.Settings.NoBatching && running && s.Damaged()
	}
}

// promiseOutlastsHeartbeat matches a Promise that takes more than 50 ms to send over a 1 MB/s link.
// Each retransmitted Prepare used to trigger another copy, so every Promise arrived too late.
func promiseOutlastsHeartbeat(*simulation) func(*sim.Event) bool {
	return func(event *sim.Event) bool {
		promise, ok := event.Message.(paxos.Promise)
		return ok && promise.Size() > 64<<10
	}
}

// startDropsLog matches a Raft server that starts with a snapshot from the leader and discards a
// longer log. The server used to treat the discarded entries as durable.
func startDropsLog(e *simulation) func(*sim.Event) bool {
	before := make(map[node.ID]node.Status)
	started := make(map[node.ID]bool)
	return func(event *sim.Event) bool {
		id := event.Machine
		if event.Kind == sim.Started {
			started[id] = true
		}
		if event.Kind != sim.Synced {
			return false
		}
		was, now := before[id], narrator.StatusOf(e.world.Handler(id))
		dropped := started[id] && now.Applied > was.Applied && now.Applied == now.Last && now.Last < was.Last
		before[id], started[id] = now, false
		return dropped
	}
}

// changeRequestedBeforeReply matches a Paxos leader that receives a membership change when the
// previous change has taken effect but has not been acknowledged. The leader used to leave the
// previous change without a response.
func changeRequestedBeforeReply(e *simulation) func(*sim.Event) bool {
	return func(event *sim.Event) bool {
		m, asked := event.Message.(rsm.ChangeMembership)
		earlier := e.starvation.Change()
		return asked && event.Kind == sim.Delivered && event.Machine == e.starvation.Leader() && earlier != nil &&
			m.ID > earlier.ID && slices.Equal(narrator.StatusOf(e.world.Handler(event.Machine)).Members, earlier.Servers)
	}
}

// requestSharesNoOps matches a Paxos leader without pipelining that has a client request waiting
// when it must fill its window for a membership change. The leader used to fill the window with
// client requests, at a rate of one per round trip.
func requestSharesNoOps(e *simulation) func(*sim.Event) bool {
	return func(event *sim.Event) bool {
		m, _ := event.Message.(paxos.Accept)
		return e.plan.Settings.Plain && len(m.Requests) > 100 && m.Requests[0].Client != 0 && len(m.Requests[1].Command) == 0
	}
}

// newServerWaitsForQuorum matches a Paxos leader that sends nothing to a new server for two seconds,
// because the old members cannot choose the membership change. The checker used to report the new
// server as a starving follower.
func newServerWaitsForQuorum(e *simulation) func(*sim.Event) bool {
	var asked time.Duration
	addressed := make(map[node.ID]time.Duration)
	return func(event *sim.Event) bool {
		s := e.starvation
		if s.Change() == nil {
			asked = event.At
			return false
		}
		if event.Kind == sim.Sent && event.Machine == s.Leader() {
			addressed[event.Peer] = event.At
		}
		leader := narrator.StatusOf(e.world.Handler(s.Leader()))
		return slices.ContainsFunc(s.Change().Servers, func(id node.ID) bool {
			silent := event.At - max(asked, addressed[id])
			return !slices.Contains(leader.Members, id) && narrator.StatusOf(e.world.Handler(id)).Applied < leader.Committed && silent > 2*time.Second
		})
	}
}

// transferBeforeLeaderDetected matches a new leader that begins a leadership transfer before the
// checker has detected its election, and then rejects a second transfer. The checker used to
// consider that rejection unjustified.
func transferBeforeLeaderDetected(e *simulation) func(*sim.Event) bool {
	var unseen node.ID
	return func(event *sim.Event) bool {
		switch m := event.Message.(type) {
		case rsm.TransferLeadership:
			if event.Kind == sim.Delivered && event.Machine == e.world.Leader() && event.Machine != e.starvation.Leader() && m.To != event.Machine {
				unseen = event.Machine
			}
		case rsm.AdminReply:
			return event.Machine == unseen && m.Reason == "another hand-over is under way"
		}
		return false
	}
}

// batchCommitsDescribedGroup matches a batch that describes a consumer group and then commits an
// offset for it. The commit used to modify the reference model's earlier response.
func batchCommitsDescribedGroup(*simulation) func(*sim.Event) bool {
	return func(event *sim.Event) bool {
		request, _ := event.Message.(rsm.Request)
		command, _ := mq.Decode(request.Command)
		batch, _ := command.(mq.Batch)
		var described mq.DescribeGroup
		for _, c := range batch.Commands() {
			switch c := c.(type) {
			case mq.DescribeGroup:
				described = c
			case mq.Commit:
				return described == mq.DescribeGroup{Log: c.Log, Group: c.Group}
			}
		}
		return false
	}
}

// exitOnUnreadableSnapshot matches a leader that is the first to apply a command, and then exits
// because it cannot read a snapshot file while hashing its state. The reference model used to
// receive that command twice.
func exitOnUnreadableSnapshot(e *simulation) func(*sim.Event) bool {
	return func(event *sim.Event) bool {
		return event.Kind == sim.Exited && event.Machine == e.starvation.Leader() && strings.Contains(event.Err.Error(), "raft-snapshot~")
	}
}

// divergesBeforeLogStart matches a follower that must truncate its log to an offset that retention
// has already removed. The follower used to keep its start offset, and fetch the same offset forever.
func divergesBeforeLogStart(e *simulation) func(*sim.Event) bool {
	return func(event *sim.Event) bool {
		m, _ := event.Message.(insync.Fetched)
		if event.Kind != sim.Delivered || !m.Diverges {
			return false
		}
		return m.Offset < e.world.Handler(event.Machine).(*insync.Broker).Replica().Start
	}
}

// exitOnUnreadableCopy matches a server that exits on startup because it cannot read the newer copy
// of its promise or vote. The server used to fall back to the other copy, whose last write had been
// lost.
func exitOnUnreadableCopy(file string) triggerMatcher {
	return func(*simulation) func(*sim.Event) bool {
		return func(event *sim.Event) bool {
			return event.Kind == sim.Exited && strings.Contains(event.Err.Error(), file)
		}
	}
}

// corruptionReverts matches a Raft server that fails to record that its disk is corrupt, after which
// the corrupt bit flips back. The invariant used to ignore the entries that had reappeared.
func corruptionReverts(e *simulation) func(*sim.Event) bool {
	var damaged node.ID
	repaired := false
	return func(event *sim.Event) bool {
		if event.Kind == sim.Noted && event.Note == raft.MarkDamaged {
			damaged = event.Machine
		}
		repaired = repaired || event.Kind == sim.Noted && event.Note == raft.MarkRepaired
		s, runs := e.world.Handler(damaged).(*raft.Server)
		return runs && !repaired && s.LastIndex() > 0 && !s.Repairing()
	}
}

// exitDuringRepair matches a corrupt Raft server whose disk is full when it receives the entry that
// completes its repair. The invariant used to treat the repair as durable, and so reported the same
// corruption as new after the restart.
func exitDuringRepair(e *simulation) func(*sim.Event) bool {
	var exited *raft.Server // the server that exited during its repair
	return func(event *sim.Event) bool {
		if s, ok := e.world.Handler(event.Machine).(*raft.Server); ok && s.Repairing() && event.Kind == sim.Exited {
			exited = s
		}
		return exited != nil && !exited.Repairing() // the handler kept running after the call to Exit
	}
}

// exitAsCandidate matches a Raft server that starts an election while its disk is full. The
// invariant used to treat the new term as durable, and so required too much of a later repair.
func exitAsCandidate(e *simulation) func(*sim.Event) bool {
	return func(event *sim.Event) bool {
		s, ok := e.world.Handler(event.Machine).(*raft.Server)
		return ok && s.Role() == raft.Candidate && event.Kind == sim.Exited
	}
}

// Without group commit, each no-op that fills the Paxos window costs a sync. With a window of 4,096
// slots, this caused Paxos to be wrongly reported as failing.
func TestSwarmLimitsWindowWithoutGroupCommit(t *testing.T) {
	s, err := ByName("swarm")
	require.NoError(t, err)
	for seed := range uint64(500) {
		if options := s.draft(seed).Settings; options.EqualTerms && options.NoBatching {
			assert.Positive(t, options.InFlight, "seed %d", seed)
		}
	}
}

// withoutTieOrder returns a copy of p that does not break ties by seed, so that it uses the same
// ballots as when the failures were found.
func withoutTieOrder(p Protocol) Protocol {
	server := p.Server
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, s Settings) node.Factory {
		return server(servers, machine, options.WithTies(s, 0, 0))
	}
	return p
}
