package narrator

import (
	"cmp"
	"fmt"
	"slices"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/text/names"
	"quorumlab/node"
	"quorumlab/sim"
)

// explainState explains where the state of a call's server came from: its last restart, the last
// snapshot that it loaded, and its election if it is the leader.
func (n *narrator) explainState(call causal.Index, distance int) {
	if call == causal.None || !causal.IsServer(n.MachineOf(call)) || !n.isNew("state", uint64(call), distance) {
		return
	}
	if elected := n.leaderBehind(call); n.LeadsAfter(call) && elected != causal.None {
		n.explainElection(elected, 0, distance+1)
		n.explainEarlierTenure(elected)
	}
	n.explainLoad(0, call, distance)
}

// explainEarlierTenure points out that a new leader may still hold state from an earlier term as the
// leader, because its process has not restarted since.
func (n *narrator) explainEarlierTenure(elected causal.Index) {
	for _, earlier := range slices.Backward(n.Elections) {
		if earlier < elected && n.bootOf(earlier) == n.bootOf(elected) && n.steps[earlier] == nil {
			n.steps[elected].remark("It was also the leader%s, and has not restarted since.", inTerm(n.StatusAfter(earlier)))
			return
		}
	}
}

// explainLoad explains the last time, between two calls, that the second call's server replaced its
// state with a copy from its disk or from another server.
func (n *narrator) explainLoad(first, call causal.Index, distance int) {
	boot := n.bootOf(call)
	for _, earlier := range slices.Backward(n.callsOf(n.MachineOf(call), max(first, boot+1), call)) {
		if !n.installsSnapshot(earlier) {
			continue
		}
		s := n.stepOf(earlier, distance)
		if m := n.Trigger(earlier); m != nil && m.BetweenServers() && m.Cause != causal.None {
			s.showsTrigger = s.showsTrigger || n.Deliveries[earlier] == m
			n.explainSnapshot(m.Cause, distance+1)
		}
		if earlier != call {
			return
		}
	}
	if boot < first || !n.isRestart(boot) {
		return
	}
	n.explainRestart(boot, distance)
	if n.StatusAfter(boot).First > 1 {
		n.explainSnapshot(n.previousState(boot), distance+1)
	}
}

// explainSnapshot shows the last snapshot that a call's server took or installed.
func (n *narrator) explainSnapshot(call causal.Index, distance int) {
	for ; call != causal.None; call = n.Calls[call].Before {
		if n.describeSnapshot(call) != "" {
			n.stepOf(call, distance)
			return
		}
	}
}

// explainHandover explains how the server that performed a call came to serve a queue message whose
// life began in the call first.
func (n *narrator) explainHandover(first, call causal.Index) {
	if elected := n.leaderBehind(call); elected > first && n.hasIncidentBefore(elected) {
		n.stepOf(elected, 2)
	}
	n.explainLoad(first, call, 2)
}

func (n *narrator) hasIncidentBefore(call causal.Index) bool {
	return len(n.Incidents) > 0 && n.Incidents[0].Next <= call
}

// installsSnapshot reports whether a call replaces the log with a snapshot of entries that the
// server has not applied itself, or with an older snapshot.
func (n *narrator) installsSnapshot(call causal.Index) bool {
	before, after := n.StatusBefore(call), n.StatusAfter(call)
	if n.Calls[call].Event == sim.Started || after.First <= 1 || after.First == before.First {
		return false
	}
	// A follower may also commit entries and compact them in one call.
	m := n.Trigger(call)
	isAhead := after.First-1 > decided(before) && (after.First-1 > before.Last || m != nil && m.BetweenServers() && hasData(m.Body))
	isAhead = isAhead && !n.LeadsAfter(call)
	return isAhead || after.First < before.First || decided(after) < decided(before)
}

// describeSnapshot returns a verb phrase for a call that takes or installs a snapshot, or "".
func (n *narrator) describeSnapshot(call causal.Index) string {
	before, after := n.StatusBefore(call), n.StatusAfter(call)
	switch {
	case n.installsSnapshot(call) && decided(after) < decided(before):
		return fmt.Sprintf("installs a snapshot up to %s, although it had reached %s", n.position(after.First-1), n.position(decided(before)))
	case n.installsSnapshot(call):
		return "installs a snapshot up to " + n.position(after.First-1)
	case n.Calls[call].Event != sim.Started && after.First > max(before.First, 1):
		return fmt.Sprintf("takes a snapshot, and discards its log up to %s", n.position(after.First-1))
	}
	return ""
}

// bootOf returns the call that started the process that performed a call.
func (n *narrator) bootOf(call causal.Index) causal.Index {
	if call == causal.None {
		return causal.None
	}
	starts := n.Machine(n.MachineOf(call)).Starts
	i, _ := slices.BinarySearch(starts, call+1)
	if i == 0 {
		return causal.None
	}
	return starts[i-1]
}

func (n *narrator) isRestart(call causal.Index) bool {
	return call != causal.None && n.Calls[call].Event == sim.Started && n.Calls[call].Before != causal.None
}

// failedToBoot reports whether a call is a restart that ended before the server had any state.
func (n *narrator) failedToBoot(call causal.Index) bool {
	after := n.StatusAfter(call)
	return n.isRestart(call) && after.Role == node.NoRole && after.Term == 0 && after.Last == 0 && after.First == 0
}

// previousState returns the last call before the given call that left its server with any state.
func (n *narrator) previousState(call causal.Index) causal.Index {
	return n.stateOf(n.MachineOf(call), call)
}

// stateOf returns a server's last call before end that left the server with any state, or None.
func (n *narrator) stateOf(id node.ID, end causal.Index) causal.Index {
	call := n.LastCallBefore(id, end)
	for n.failedToBoot(call) {
		call = n.Calls[call].Before
	}
	return call
}

// explainRestart shows a restart and the crash before it.
func (n *narrator) explainRestart(boot causal.Index, distance int) {
	n.stepOf(boot, distance)
	since := n.previousState(boot)
	for i := range n.Incidents {
		if incident := &n.Incidents[i]; incident.Kind == causal.Crashed && incident.Machine == n.MachineOf(boot) && incident.Next > since {
			n.dependOn(incident, distance)
			return
		}
	}
}

func (n *narrator) describeRestart(boot causal.Index, namesSnapshot bool) string {
	text := n.name(n.MachineOf(boot)) + " restarts"
	if n.StatusAfter(boot).First > 1 && namesSnapshot {
		text += " from a snapshot" // First does not reveal its index, because the log may retain older entries
	}
	if lost := n.lostState(boot); lost != nil {
		return fmt.Sprintf("%s: %s.", text, names.Join(lost, "and"))
	}
	return text + "."
}

// lostState returns a clause for each piece of state that a server has lost in a restart.
func (n *narrator) lostState(boot causal.Index) (lost []string) {
	if n.failedToBoot(boot) || !n.HasStatuses {
		return nil
	}
	before, after := n.StatusAfter(n.previousState(boot)), n.StatusAfter(boot)
	if ballot := n.lostBallot(boot); ballot != 0 {
		lost = append(lost, "it has forgotten its promise for "+n.ballot(ballot))
	} else if after.Term < before.Term {
		lost = append(lost, fmt.Sprintf("it has reverted from %s to %s", TermOf(before), cmp.Or(TermOf(after), "term 0")))
	}
	named := false
	for _, index := range n.indexes {
		old, entry := n.entryBefore(boot, index), n.Entry(boot, index)
		switch {
		case isIdentical(old, entry) || index < after.First || index < before.First || n.forgetsOnlyLearned(boot, index):
			continue
		case isEmpty(entry):
			lost = append(lost, fmt.Sprintf("it has lost %s in %s", n.entry(old), n.position(index)))
		default:
			lost = append(lost, fmt.Sprintf("%s has changed from %s to %s", n.position(index), n.entry(old), n.entry(entry)))
		}
		named = true
		break
	}
	if !named && n.losesTail(boot) {
		lost = append(lost, fmt.Sprintf("its log now ends at %s instead of %d", n.position(after.Last), before.Last))
	}
	return lost
}
