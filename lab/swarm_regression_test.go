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

// situation returns a function that gets every event of a run, and reports whether the run has reached
// what it is kept for.
type situation func(e *simulation) func(event *sim.Event) bool

// TestRareFailures keeps shrunk runs of failures that happen once in thousands of seeds. Each must pass,
// and must still reach the situation in which it failed.
func TestRareFailures(t *testing.T) {
	for file, subject := range map[string]situation{
		"durable-index":         startDropsLog,
		"change-starves-1":      changeAskedBeforeAnswer,
		"change-starves-2":      requestSharesNoOps,
		"change-starves-3":      requestSharesNoOps,
		"follower-starves":      newServerWaitsForQuorum,
		"transfer-starves":      transferBeginsBeforeLook,
		"queue-answer":          batchCommitsDescribedGroup,
		"kafka-answer":          exitOnUnreadableSnapshot,
		"diverges-before-start": divergesBeforeLogStart,
		"repair-not-written":    exitDuringRepair,
		"damage-vanishes":       damageVanishes,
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
			assert.True(t, reached, "the run no longer reaches its subject")
		})
	}
}

// detectsCorruptionWithoutGroupCommit matches a Paxos server that restarts with bit rot in a record
// that waited for several syncs. A durability mark that lags behind those syncs hides the corruption.
func detectsCorruptionWithoutGroupCommit(e *simulation) func(*sim.Event) bool {
	return func(event *sim.Event) bool {
		s, running := e.world.Handler(event.Machine).(*paxos.Server)
		return e.plan.Settings.NoBatching && running && s.Damaged()
	}
}

// promiseOutlastsHeartbeat: a promise needs more than 50 ms on a link of 1 MB/s. Each repeated Prepare got
// another copy, so all promises came too late.
func promiseOutlastsHeartbeat(*simulation) func(*sim.Event) bool {
	return func(event *sim.Event) bool {
		promise, ok := event.Message.(paxos.Promise)
		return ok && promise.Size() > 64<<10
	}
}

// startDropsLog: a Raft server starts with a snapshot from the leader, and drops a log that was longer.
// It took the dropped entries for durable.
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

// changeAskedBeforeAnswer: a Paxos leader is asked for a change while the last one is in force, but not
// answered yet. It never answered that one.
func changeAskedBeforeAnswer(e *simulation) func(*sim.Event) bool {
	return func(event *sim.Event) bool {
		m, asked := event.Message.(rsm.ChangeMembership)
		earlier := e.starvation.Change()
		return asked && event.Kind == sim.Delivered && event.Machine == e.starvation.Leader() && earlier != nil &&
			m.ID > earlier.ID && slices.Equal(narrator.StatusOf(e.world.Handler(event.Machine)).Members, earlier.Servers)
	}
}

// requestSharesNoOps: a request is waiting when a Paxos leader without pipelining has to fill the window
// for a change. It filled the window with requests, one in each round trip.
func requestSharesNoOps(e *simulation) func(*sim.Event) bool {
	return func(event *sim.Event) bool {
		m, _ := event.Message.(paxos.Accept)
		return e.plan.Settings.Plain && len(m.Requests) > 100 && m.Requests[0].Client != 0 && len(m.Requests[1].Command) == 0
	}
}

// newServerWaitsForQuorum: for two seconds, the old members can't choose a change, so the Paxos leader
// sends nothing to the new server. The checker took that server for a starving follower.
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

// transferBeginsBeforeLook: a new leader begins a transfer before the checker has found it, and refuses
// another one meanwhile. The checker saw no reason for the refusal.
func transferBeginsBeforeLook(e *simulation) func(*sim.Event) bool {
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

// batchCommitsDescribedGroup: a batch describes a group, and then commits an offset of it. That changed
// the reference's first answer.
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

// exitOnUnreadableSnapshot: the leader applies a command first, and exits because it can't read a file of
// its snapshot for the hash of its state. The reference got that command twice.
func exitOnUnreadableSnapshot(e *simulation) func(*sim.Event) bool {
	return func(event *sim.Event) bool {
		return event.Kind == sim.Exited && event.Machine == e.starvation.Leader() && strings.Contains(event.Err.Error(), "raft-snapshot~")
	}
}

// divergesBeforeLogStart: a follower has to truncate its log to an offset that retention has removed. It
// kept its start, and asked for the same offset forever.
func divergesBeforeLogStart(e *simulation) func(*sim.Event) bool {
	return func(event *sim.Event) bool {
		m, _ := event.Message.(insync.Fetched)
		if event.Kind != sim.Delivered || !m.Diverges {
			return false
		}
		return m.Offset < e.world.Handler(event.Machine).(*insync.Broker).Replica().Start
	}
}

// exitOnUnreadableCopy: a server starts, and its disk fails to read the newer copy of its promise or
// vote. It used the other copy, whose last write the disk had lost.
func exitOnUnreadableCopy(file string) situation {
	return func(*simulation) func(*sim.Event) bool {
		return func(event *sim.Event) bool {
			return event.Kind == sim.Exited && strings.Contains(event.Err.Error(), file)
		}
	}
}

// damageVanishes: a damaged Raft server can't save that it is damaged, and then the same bit flips back. The
// invariant didn't count the entries that had returned.
func damageVanishes(e *simulation) func(*sim.Event) bool {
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

// exitDuringRepair: a damaged Raft server gets the entry that ends its repair, and its disk is full. The
// invariant took the repair for durable, and the same damage after the restart for new damage.
func exitDuringRepair(e *simulation) func(*sim.Event) bool {
	var exited *raft.Server // while it was damaged
	return func(event *sim.Event) bool {
		if s, ok := e.world.Handler(event.Machine).(*raft.Server); ok && s.Repairing() && event.Kind == sim.Exited {
			exited = s
		}
		return exited != nil && !exited.Repairing() // its handler has gone on after the exit
	}
}

// exitAsCandidate: a Raft server begins an election, and its disk is full. The invariant took the new term for
// durable, and demanded too much of a later repair.
func exitAsCandidate(e *simulation) func(*sim.Event) bool {
	return func(event *sim.Event) bool {
		s, ok := e.world.Handler(event.Machine).(*raft.Server)
		return ok && s.Role() == raft.Candidate && event.Kind == sim.Exited
	}
}

// Without group commit, each no-op that fills a window costs a sync. With 4,096 of them, Paxos was accused.
func TestSwarmDrawsNoLargeWindowWithSingleSyncs(t *testing.T) {
	s, err := ByName("swarm")
	require.NoError(t, err)
	for seed := range uint64(500) {
		if options := s.draft(seed).Settings; options.EqualTerms && options.NoBatching {
			assert.Positive(t, options.InFlight, "seed %d", seed)
		}
	}
}

// withoutTieOrder gives a protocol the ballots with which the failures were found.
func withoutTieOrder(p Protocol) Protocol {
	server := p.Server
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, s Settings) node.Factory {
		return server(servers, machine, options.WithTies(s, 0, 0))
	}
	return p
}
