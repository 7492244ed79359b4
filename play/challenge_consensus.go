package play

import (
	"bytes"
	"slices"
	"time"

	"quorumlab/internal/draw/recording"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
	"quorumlab/trace"
)

// challenges contains the challenge for each lesson in docs/course, keyed by the lesson's file name
// without its number and extension.
var challenges = map[string]challenge{
	"one-message":     {linkPrefix: "sandbox/raft/", reached: answeredByThree, hint: missingForThree, solved: "Three of five servers are enough."},
	"a-bad-network":   {linkPrefix: "sandbox/raft/", reached: sentThreeTimes, hint: missingRepetition, solved: "The request arrived three times but was applied only once."},
	"what-is-correct": {linkPrefix: "sandbox-reads/backup/", reached: lostWrite, hint: missingLostWrite, solved: "A write was acknowledged, but a later read found no value."},
	"one-value":       {linkPrefix: "step/synod/", stepsSolved: chosenDespiteA, stepHint: missingChoice, solved: "B is chosen. A was accepted, but never by a majority."},
	"a-leader":        {linkPrefix: "sandbox/raft/", reached: twoLeaders, hint: missingSecondLeader, solved: "Two servers each believe that they are the leader, in different terms."},
	"raft":            {linkPrefix: "sandbox/raft/", reached: overwritten, hint: missingOverwrite, solved: "A leader replaced an entry that was never committed."},
	"paxos":           {linkPrefix: "sandbox/paxos/", reached: electedWithoutValue, hint: missingElection, solved: "The new leader learns the missing command from the acceptors."},
	"cut-off":         {linkPrefix: "sandbox-reads/raft/", reached: readWaits, hint: missingWaitingRead, solved: "The old leader cannot confirm that it is still the leader, so it does not respond."},
	"snapshots":       {linkPrefix: "step/raft/", stepsSolved: firstLeaderInstallsSnapshot, stepHint: missingSnapshot, solved: "S1's state now reflects commands whose log entries it never received."},
	"members":         {linkPrefix: "step/raft/", stepsSolved: committedWithoutOldMembers, stepHint: missingCommit, solved: "The cluster works without any of its three original servers."},

	"why-queues":         {linkPrefix: "queue-simple/", backlogHint: overloadIsHandled, solved: "A short queue keeps wait times low, and the producer knows which orders were rejected."},
	"a-queue":            {linkPrefix: "queue-", reached: processedTwice, hint: missingSecondProcessing, solved: "One message was processed twice: delivery is at least once, not exactly once."},
	"a-replicated-queue": {linkPrefix: "queue-", reached: outlivesLeader, hint: missingSurvivor, solved: "The message outlived the leader that confirmed it."},
	"routing":            {linkPrefix: "queue-playground/", reached: copiedByDirect, hint: missingCopy, solved: "Two bindings with the same key produced two copies."},
	"mqtt":               {linkPrefix: "mqtt-playground/", reached: processedTwice, hint: missingSecondProcessing, solved: "The subscriber received one message twice, as QoS 1 allows."},
	"a-log":              {linkPrefix: "log-playground/", reached: processedTwice, hint: missingSecondProcessing, solved: "The consumer group resumed from its last committed offset."},
}

// turnAt returns a server's role and term at the given time.
func turnAt(turns []recording.Turn, at time.Duration) (now recording.Turn) {
	for _, t := range turns {
		if t.At <= at {
			now = t
		}
	}
	return now
}

// countServers returns the number of servers whose state at the given time satisfies the predicate.
func countServers(r *recording.Run, at time.Duration, is func(recording.Turn) bool) (servers int) {
	for _, turns := range r.Roles {
		if is(turnAt(turns, at)) {
			servers++
		}
	}
	return servers
}

func leads(t recording.Turn) bool  { return t.Up && t.Role == node.LeaderRole }
func isDown(t recording.Turn) bool { return !t.Up }

func answered(o lab.Operation) bool { return o.Outcome == linearizability.OutcomeOK }

func isRead(o lab.Operation) bool { return o.Input == linearizability.Read{} }

// writtenBetween reports whether a write was acknowledged between from and to.
func writtenBetween(r *recording.Run, from, to time.Duration) bool {
	return slices.ContainsFunc(r.Result.Operations, func(o lab.Operation) bool {
		return !isRead(o) && answered(o) && o.Ended > from && o.Ended < to
	})
}

// answeredByThree looks for a successful reply that is sent or delivered while at least two servers
// are down.
func answeredByThree(r *recording.Run) (time.Duration, bool) {
	for _, e := range r.CloseUp.Events {
		reply, ok := e.Message.(rsm.Reply)
		if !ok || e.Kind != sim.Delivered || reply.Status != rsm.OK {
			continue
		}
		sent := r.SendEvent(e.MessageID)
		if countServers(r, sent.At, isDown) >= 2 || countServers(r, e.At, isDown) >= 2 {
			return e.At, true
		}
	}
	return 0, false
}

// sentThreeTimes looks for a request that a leader has acknowledged three times.
func sentThreeTimes(r *recording.Run) (time.Duration, bool) {
	confirmed := make(map[[2]uint64]int)
	for _, e := range r.CloseUp.Events {
		if reply, ok := e.Message.(rsm.Reply); ok && e.Kind == sim.Sent && reply.Status == rsm.OK {
			request := [2]uint64{uint64(reply.Client), reply.Sequence}
			confirmed[request]++
			if confirmed[request] == 3 {
				return e.At, true
			}
		}
	}
	return 0, false
}

func lostWrite(r *recording.Run) (time.Duration, bool) {
	for _, o := range r.Result.Operations {
		if isRead(o) && answered(o) && o.Output == nil && writtenBetween(r, 0, o.Called) {
			return o.Ended, true
		}
	}
	return 0, false
}

func hasAcceptedA(s Steps) bool {
	return slices.ContainsFunc(s.View.Servers, func(server trace.Server) bool { return lastState(server).Accepted == "A" })
}

func chosenDespiteA(s Steps) bool {
	chosen := s.View.Chosen
	return hasAcceptedA(s) && len(chosen) == 1 && chosen[0].Value == "B"
}

// lastState returns a server's current state or, if it has crashed, the state on its disk.
func lastState(s trace.Server) trace.Server {
	if s.Disk != nil {
		return *s.Disk
	}
	return s
}

func twoLeaders(r *recording.Run) (time.Duration, bool) {
	for _, m := range r.Marks {
		if m.Kind == "election" && countServers(r, m.At, leads) >= 2 {
			return m.At, true
		}
	}
	return 0, false
}

// readWaits looks for a read that reaches a deposed leader and receives no response, after a newer
// leader has acknowledged a write.
func readWaits(r *recording.Run) (time.Duration, bool) {
	const long = 300 * time.Millisecond // several times the normal read latency
	for _, e := range r.CloseUp.Events {
		request, ok := e.Message.(rsm.Request)
		if !ok || e.Kind != sim.Delivered || !bytes.Equal(request.Command, rsm.Get("x")) {
			continue
		}
		until := e.At + long
		old := turnAt(r.Roles[r.MachineIndex(e.Machine)], until)
		replaced := slices.ContainsFunc(slices.Concat(r.Roles...), func(t recording.Turn) bool {
			return leads(t) && t.At > old.At && writtenBetween(r, t.At, e.At)
		})
		waits := slices.ContainsFunc(r.Result.Operations, func(o lab.Operation) bool { return isRead(o) && o.Called < e.At && o.Ended > until })
		if leads(old) && replaced && waits {
			return until, true
		}
	}
	return 0, false
}
