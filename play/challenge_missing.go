package play

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/worlds/picture"
	"quorumlab/lab"
	"quorumlab/trace"
)

// The hint functions in this file describe the first requirement that an unsolved challenge does
// not meet. For a timed run, they examine the whole run as it would continue if the student took no
// further action.

const noRequest = "The client has sent no request."

// elections returns the role changes in which a server becomes leader.
func (r *Run) elections() []Turn {
	return slices.DeleteFunc(slices.Concat(r.Roles...), func(t Turn) bool { return !leads(t) })
}

func (r *Run) hasNewLeader() bool { return len(r.elections()) > 1 }

func (r *Run) hasStep(kind picture.Kind) bool {
	for _, s := range r.Steps() {
		if s.Kind == kind {
			return true
		}
	}
	return false
}

func missingForThree(r *Run) string {
	maxDown := 0
	for _, t := range slices.Concat(r.Roles...) {
		if t.At > 0 {
			maxDown = max(maxDown, r.count(t.At, isDown))
		}
	}
	switch {
	case maxDown < 2:
		return "Two servers have to be down at once."
	case len(r.result.Operations) == 0:
		return noRequest
	case r.count(r.Length, isDown) > 2:
		return "Too many servers are down for a majority."
	}
	return "No request is answered while two servers are down."
}

func missingRepetition(r *Run) string {
	if len(r.result.Operations) == 0 {
		return noRequest
	}
	return "No request is confirmed three times. The client repeats one only while it has no answer."
}

func missingLostWrite(r *Run) string {
	readsLater := func(o lab.Operation) bool { return isRead(o) && answered(o) && r.writtenBetween(0, o.Called) }
	switch {
	case !r.writtenBetween(0, r.Length):
		return "No write is confirmed."
	case !slices.ContainsFunc(r.result.Operations, readsLater):
		return "A write is confirmed, but no read after it is answered."
	}
	return "The read finds a value. It has to go to a server that no write has reached."
}

func missingChoice(s Steps) string {
	switch {
	case slices.ContainsFunc(s.View.Chosen, func(c trace.Choice) bool { return c.Value != "B" }):
		return "Another value than B is chosen, and stays chosen. Go back, or start again."
	case !hasAcceptedA(s):
		return "No acceptor has the value A."
	}
	return "An acceptor has A, but no majority has accepted B."
}

func missingSecondLeader(r *Run) string {
	if !r.hasNewLeader() {
		return "No second leader is elected."
	}
	return "The old leader has crashed or stepped down before the new one is elected."
}

func missingOverwrite(r *Run) string {
	switch {
	case len(r.result.Operations) == 0:
		return noRequest
	case !r.hasNewLeader():
		return "No new leader is elected, and a leader never replaces its own entries."
	}
	return "The new leader has to lack an entry, and then reach a server that has it."
}

func missingElection(r *Run) string {
	c := r.candidacies()
	switch {
	case !c.chosen:
		return "No command is chosen."
	case c.loser != "" && c.winner != "" && c.winner != c.loser:
		return fmt.Sprintf("%s lacks a command and runs for election, but %s wins. Go back, and expire the timer of %[1]s at another moment.", c.loser, c.winner)
	case c.loser != "":
		return c.loser + " lacks a command and runs for election, but doesn't win that attempt."
	case c.caughtUp != "":
		return c.caughtUp + " gets the command before it runs for election. Keep it away until the old leader is down."
	case c.passedOver != "":
		return c.passedOver + " lacks a command, but another server is elected before it runs. Expire its timers until it prepares a ballot."
	case c.early != "":
		return c.early + " is elected before any command is chosen. Wait until the client has its answer, and only then crash the leader."
	}
	return "No server that lacks a chosen command runs for election."
}

func missingWaitingRead(r *Run) string {
	elections := r.elections()
	writes := slices.ContainsFunc(elections, func(t Turn) bool {
		return r.count(t.At, leads) >= 2 && r.writtenBetween(t.At, r.Length)
	})
	if _, two := twoLeaders(r); !two {
		return missingSecondLeader(r)
	}
	if !writes {
		return "The new leader confirms no write."
	}
	return "After the write, a read has to reach the old leader, and wait there."
}

func missingSnapshot(s Steps) string {
	first, others := s.View.Servers[0], s.View.Servers[1:]
	i := slices.IndexFunc(others, func(server trace.Server) bool { return server.Role == "leader" })
	kept := lastState(first)
	switch {
	case i < 0:
		return "Another server than S1 has to lead."
	case others[i].First <= kept.First+uint64(len(kept.Entries)):
		return others[i].Name + " has to take a snapshot of entries that S1 lacks."
	case !first.Up:
		return "S1 is down."
	}
	return others[i].Name + " has the snapshot, and its messages have to reach S1."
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
		return "Of the first three servers, these still run: " + strings.Join(running, ", ") + "."
	case !slices.ContainsFunc(servers, func(server trace.Server) bool { return server.Role == "leader" }):
		return "No new server leads. One can win only if the change of members was complete."
	}
	return "The leader has committed nothing since the last old server crashed."
}

const noMessage = "No message is published."

func missingSecondProcessing(r *Run) string {
	switch {
	case !r.hasStep(picture.Published):
		return noMessage
	case !r.hasStep(picture.Processed):
		return "No message is processed."
	}
	return "No message is processed again. That needs a sender that doesn't learn of its first success."
}

func missingSurvivor(r *Run) string {
	switch {
	case !r.hasStep(picture.Stored):
		return "No message is stored."
	case !r.leaderCrashes(0, r.Length):
		return "No leader crashes."
	}
	return "A message has to be stored before the leader crashes, and delivered afterwards."
}

func missingCopy(r *Run) string {
	for _, s := range r.Steps() {
		if s.Kind == picture.Stored && slices.Contains(s.Route, "exchange direct") {
			return "The exchange direct puts each message into only one queue."
		}
	}
	return "No message reaches a queue through the exchange direct."
}
