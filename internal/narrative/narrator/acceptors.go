package narrator

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/text/names"
	"quorumlab/node"
	"quorumlab/sim"
)

// A Paxos server must preserve its promises and accepted proposals, but may forget the values that
// it has only learned. This file distinguishes the two kinds of state.

// explainLostPromises shows each promise that an acceptor lost before it accepted a lower ballot at
// index, along with the call that lost the promise.
func (n *narrator) explainLostPromises(changes []causal.Index, index uint64, distance int) {
	for _, loss := range slices.Sorted(maps.Keys(n.LostPromises)) {
		for _, p := range n.LostPromises[loss] {
			i := slices.IndexFunc(changes, func(call causal.Index) bool {
				return call >= loss && n.MachineOf(call) == n.MachineOf(loss) && n.breaksPromise(call, index, p.Promise)
			})
			if i < 0 {
				continue
			}
			n.stepOf(changes[i], distance).remark("It had promised %s.", n.ballot(p.Ballot))
			n.explainLostPromise(loss, p, distance)
		}
	}
}

func (n *narrator) explainLostPromise(loss causal.Index, p causal.SentPromise, distance int) {
	for _, m := range n.SentIn(0, loss) {
		if m.ID == p.MessageID {
			s := n.stepOf(m.Cause, distance)
			s.sent = names.AppendNew(s.sent, m)
		}
	}
	if n.isRestart(loss) {
		n.explainRestart(loss, distance)
		return
	}
	s := n.stepOf(loss, distance)
	s.showsTrigger = true
	s.remark("Its promise drops below %s.", n.ballot(p.Ballot))
}

// breaksPromise reports whether a call that changes the log at index accepts a ballot that p rules out.
func (n *narrator) breaksPromise(call causal.Index, index uint64, p node.Promise) bool {
	entry := n.Entry(call, index)
	accepts := !isEmpty(entry) && !n.isRestart(call) && !n.learns(call, index)
	return accepts && coversSlot(p, index) && entry.Term < p.Ballot
}

func coversSlot(p node.Promise, index uint64) bool { return p.OnlySlot == 0 || p.OnlySlot == index }

// lostBallot returns the highest ballot whose promise a call loses, or zero. It ignores promises
// that are limited to a slot outside the timeline.
func (n *narrator) lostBallot(call causal.Index) (ballot uint64) {
	for _, p := range n.LostPromises[call] {
		if p.OnlySlot == 0 || slices.Contains(n.indexes, p.OnlySlot) {
			ballot = max(ballot, p.Ballot)
		}
	}
	return ballot
}

// ballot names a ballot as the servers do, as in "ballot 3.1".
func (n *narrator) ballot(number uint64) string {
	for call := range n.last + 1 {
		if status := n.StatusAfter(call); status.Term == number && status.TermName != "" {
			return status.TermName
		}
	}
	return fmt.Sprintf("ballot %d", number)
}

// learns reports whether a call that changes the log at index records a chosen value instead of
// accepting a proposal. LogEntry returns either, but only an acceptance needs a disk sync.
func (n *narrator) learns(call causal.Index, index uint64) bool {
	isChosen := n.HasPromises && index <= decided(n.StatusAfter(call)) && !isEmpty(n.Entry(call, index))
	return isChosen && n.Calls[call].Event == sim.Delivered && !n.BegunSyncs[call]
}

// explainHiddenAcceptances shows each ballot that a server accepts at index after it has learned the
// chosen value there. Its reported log does not change, but its response still counts towards a quorum.
func (n *narrator) explainHiddenAcceptances(index uint64, distance int) {
	if !n.hasSlots() {
		return
	}
	type acceptance struct {
		server node.ID
		ballot uint64
	}
	shown := make(map[acceptance]bool)
	for _, response := range n.SentIn(0, n.last) {
		if !response.BetweenServers() || decided(n.StatusAfter(response.Cause)) < index {
			continue
		}
		request := n.RequestOf(response)
		if request == nil || !request.Delivered() || !n.proposes(request, index) || !n.Acknowledges(response, index) {
			continue
		}
		call := request.Received
		a := acceptance{request.To, n.StatusAfter(request.Cause).Term}
		held := n.entryBefore(call, index)
		isHidden := decided(n.StatusBefore(call)) >= index && isIdentical(held, n.Entry(call, index))
		if !isHidden || held.Term == a.ballot || shown[a] {
			continue
		}
		shown[a] = true
		s := n.stepOf(call, distance)
		s.showsTrigger, s.hiddenAccept = true, true
		if a.ballot < held.Term { // the acceptor may now report this proposal instead of the chosen one
			s.distance = min(s.distance, distance-1)
		}
		s.remark("It acknowledges the proposal, having already learned the value in %s.", n.position(index))
	}
}

// proposes reports whether m is a leader's request to accept a value at index.
func (n *narrator) proposes(m *causal.Journey, index uint64) bool {
	if !n.LeadsAfter(m.Cause) || decided(n.StatusAfter(m.Cause)) >= index {
		return false
	}
	if n.Label(m).Last != 0 {
		return n.Covers(m, index)
	}
	body := reflect.ValueOf(m.Body)
	return slices.Contains(commandsIn(body, 0), n.Entry(n.SenderState(m), index).Command) && hasInteger(body, index, 0)
}

// lastAccepted returns the last proposal at index that a call's server is known to have accepted.
func (n *narrator) lastAccepted(call causal.Index, index uint64) node.LogEntry {
	for ; call != causal.None; call = n.previousState(call) {
		entry := n.Entry(call, index)
		if isIdentical(entry, n.entryBefore(call, index)) {
			continue
		}
		if !n.learns(call, index) {
			return entry
		}
	}
	return node.LogEntry{}
}

// forgetsOnlyLearned reports whether a restart forgets a learned value at index, but preserves the
// accepted proposal. The learned value may have hidden the acceptance of a higher ballot.
func (n *narrator) forgetsOnlyLearned(boot causal.Index, index uint64) bool {
	if !n.HasPromises || index <= decided(n.StatusAfter(boot)) || index > decided(n.StatusAfter(n.previousState(boot))) {
		return false
	}
	accepted := n.lastAccepted(n.previousState(boot), index)
	entry := n.Entry(boot, index)
	if entry.Term > accepted.Term {
		return n.wasStoredElsewhere(boot, index, entry)
	}
	return isIdentical(entry, accepted)
}

// wasStoredElsewhere reports whether another server held the proposal at index before the given call.
func (n *narrator) wasStoredElsewhere(call causal.Index, index uint64, proposal node.LogEntry) bool {
	for earlier := range call {
		id := n.MachineOf(earlier)
		if causal.IsServer(id) && id != n.MachineOf(call) && isIdentical(n.Entry(earlier, index), proposal) {
			return true
		}
	}
	return false
}

// losesTail reports whether a restart shortens the log by more than holes and learned values.
func (n *narrator) losesTail(boot causal.Index) bool {
	before := n.StatusAfter(n.previousState(boot))
	for index := before.Last; index > n.StatusAfter(boot).Last; index-- {
		if !n.HasPromises || !n.HasLogs() || index < before.First {
			return true
		}
		if !isEmpty(n.entryBefore(boot, index)) && !n.forgetsOnlyLearned(boot, index) {
			return true
		}
	}
	return false
}
