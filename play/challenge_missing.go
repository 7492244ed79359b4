package play

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/simulation/picture"
	"quorumlab/internal/simulation/runrecord"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/trace"
)

// The hint functions in this file describe the first requirement that an unsolved challenge does
// not meet. For a timed run, they examine only the events up to the time shown.

// runUntil returns a copy of r that ends at the given position. It shortens everything that the hint
// functions examine, so that they cannot describe events that the student has not seen.
func runUntil(r *recording.Run, end recording.Position) *recording.Run {
	past, result, closeUp := *r, *r.Result, *r.CloseUp
	past.Result, past.CloseUp, past.Length = &result, &closeUp, end.At
	past.Marks = filtered(r.Marks, func(m recording.Mark) bool { return m.Event <= end.Event })
	past.Roles = nil
	for _, turns := range r.Roles {
		past.Roles = append(past.Roles, filtered(turns, func(t recording.Turn) bool { return t.At <= end.At }))
	}

	events := int(end.Event)
	closeUp.Events = closeUp.Events[:events]
	closeUp.States = filtered(closeUp.States, func(s runrecord.ServerState) bool { return s.Event < events })
	closeUp.Entries = filtered(closeUp.Entries, func(c runrecord.EntryChange) bool { return c.Event < events })
	if closeUp.Picture != nil {
		closeUp.Picture = new(*closeUp.Picture)
		closeUp.Picture.Steps = filtered(r.Steps(), func(s picture.Step) bool { return s.Event <= end.Event })
	}

	result.Operations = filtered(result.Operations, func(o lab.Operation) bool { return o.Called <= end.At })
	for i, o := range result.Operations {
		if o.Ended > end.At {
			result.Operations[i].Outcome = linearizability.OutcomeUnknown
		}
	}
	return &past
}

// filtered returns a new slice with the elements for which keep returns true.
func filtered[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(element T) bool { return !keep(element) })
}

const noRequest = "The client has not sent a request."

// electionsOf returns the role changes in which a server becomes leader.
func electionsOf(r *recording.Run) []recording.Turn {
	return slices.DeleteFunc(slices.Concat(r.Roles...), func(t recording.Turn) bool { return !leads(t) })
}

func hasNewLeader(r *recording.Run) bool { return len(electionsOf(r)) > 1 }

func hasStep(r *recording.Run, kind picture.Kind) bool {
	for _, s := range r.Steps() {
		if s.Kind == kind {
			return true
		}
	}
	return false
}

func missingForThree(r *recording.Run) string {
	maxDown := 0
	for _, t := range slices.Concat(r.Roles...) {
		if t.At > 0 {
			maxDown = max(maxDown, countServers(r, t.At, isDown))
		}
	}
	switch {
	case maxDown < 2:
		return "Two servers must be down at the same time."
	case len(r.Result.Operations) == 0:
		return noRequest
	case countServers(r, r.Length, isDown) > 2:
		return "Too many servers are down to form a majority."
	}
	return "No request has completed while two servers were down."
}

func missingRepetition(r *recording.Run) string {
	if len(r.Result.Operations) == 0 {
		return noRequest
	}
	return "No request has been acknowledged three times. The client only retries until it receives a response."
}

func missingLostWrite(r *recording.Run) string {
	readsLater := func(o lab.Operation) bool { return isRead(o) && answered(o) && writtenBetween(r, 0, o.Called) }
	switch {
	case !writtenBetween(r, 0, r.Length+1):
		return "No write has been acknowledged."
	case !slices.ContainsFunc(r.Result.Operations, readsLater):
		return "A write has been acknowledged, but no later read has completed."
	}
	return "The read returns a value. Send it to a server that has not received any write."
}

func missingChoice(s Steps) string {
	switch {
	case slices.ContainsFunc(s.View.Chosen, func(c trace.Choice) bool { return c.Value != "B" }):
		return "A value other than B has been chosen, and a chosen value can never change. Go back or start again."
	case !hasAcceptedA(s):
		return "No acceptor holds the value A."
	}
	return "An acceptor holds A, but B has not been accepted by a majority."
}

func missingSecondLeader(r *recording.Run) string {
	if !hasNewLeader(r) {
		return "No second leader has been elected."
	}
	return "The old leader crashes or steps down before the new leader is elected."
}

func missingOverwrite(r *recording.Run) string {
	switch {
	case len(r.Result.Operations) == 0:
		return noRequest
	case !hasNewLeader(r):
		return "No new leader has been elected, and a leader never overwrites its own entries."
	}
	return "The new leader must be missing an entry, and must then contact a server that has that entry."
}

func missingElection(r *recording.Run) string {
	c := candidaciesOf(r)
	switch {
	case !c.chosen:
		return "No command has been chosen."
	case c.loser != "" && c.winner != "" && c.winner != c.loser:
		return fmt.Sprintf("%s is missing a command and starts an election, but %s wins. Go back and expire %[1]s's timer at a different time.", c.loser, c.winner)
	case c.loser != "":
		return c.loser + " is missing a command and has started an election, but has not won it."
	case c.caughtUp != "":
		return c.caughtUp + " receives the command before it starts an election. Keep it down or isolated until the old leader has crashed."
	case c.passedOver != "":
		return c.passedOver + " is missing a command, but another server is elected first. Expire its timers until it starts a new ballot."
	case c.early != "":
		return c.early + " is elected before any command is chosen. Wait until the client receives its response before you crash the leader."
	}
	return "No server has started an election while missing a chosen command."
}

func missingWaitingRead(r *recording.Run) string {
	elections := electionsOf(r)
	writes := slices.ContainsFunc(elections, func(t recording.Turn) bool {
		return countServers(r, t.At, leads) >= 2 && writtenBetween(r, t.At, r.Length+1)
	})
	if _, two := twoLeaders(r); !two {
		return missingSecondLeader(r)
	}
	if !writes {
		return "The new leader has not acknowledged a write."
	}
	return "After the write, a read must reach the old leader and wait there."
}

func missingSnapshot(s Steps) string {
	first, others := s.View.Servers[0], s.View.Servers[1:]
	i := slices.IndexFunc(others, func(server trace.Server) bool { return server.Role == "leader" })
	kept := lastState(first)
	switch {
	case i < 0:
		return "A server other than S1 must be the leader."
	case others[i].First <= kept.First+uint64(len(kept.Entries)):
		return others[i].Name + " must take a snapshot that covers entries that S1 is missing."
	case !first.Up:
		return "S1 is down."
	}
	return others[i].Name + " has taken the snapshot. Now deliver its messages to S1."
}

func missingCommit(s Steps) string {
	servers := s.View.Servers
	if len(servers) <= oldMembers {
		return "The cluster has no new servers. Start the challenge again."
	}
	var running []string
	for _, server := range servers[:oldMembers] {
		if server.Up {
			running = append(running, server.Name)
		}
	}
	switch {
	case len(running) > 0:
		return "These original servers are still running: " + strings.Join(running, ", ") + "."
	case !slices.ContainsFunc(servers, func(server trace.Server) bool { return server.Role == "leader" }):
		return "None of the new servers is the leader. A new server can win an election only if the membership change has completed."
	}
	return "The leader has not committed anything since the last original server crashed."
}

const noMessage = "No message has been published."

func missingSecondProcessing(r *recording.Run) string {
	switch {
	case !hasStep(r, picture.Published):
		return noMessage
	case !hasStep(r, picture.Processed):
		return "No message has been processed."
	}
	return "No message has been processed twice. For that to happen, a sender must not find out that its first attempt succeeded."
}

func missingSurvivor(r *recording.Run) string {
	switch {
	case !hasStep(r, picture.Stored):
		return "No message has been stored."
	case !leaderCrashes(r, 0, r.Length+1):
		return "No leader has crashed."
	}
	return "A message must be stored before the leader crashes, and delivered afterwards."
}

func missingCopy(r *recording.Run) string {
	for _, s := range r.Steps() {
		if s.Kind == picture.Stored && slices.Contains(s.Route, "exchange direct") {
			return "The direct exchange routes each message to only one queue."
		}
	}
	return "No message has reached a queue through the direct exchange."
}
