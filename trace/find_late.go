package trace

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/paxos"
	"quorumlab/trace/internal/exam"
)

// This file extends the "find" command to late messages: messages that former leaders sent before
// the user-specified initial state, and that may still be in flight.

// withLateAccept searches for a delayed Accept from a former leader that leads to one of the values
// being chosen. Among the Accepts that are already in flight, delivering one is enough, because a
// new leader adopts only the value with the highest ballot.
func (s paxosSolver) withLateAccept(f finding, slot int, values []string) finding {
	if f.verdict == yes || !s.atInitialState {
		return f
	}
	quorums := s.state.Quorums(slot)
	for _, value := range values {
		for _, accept := range s.state.LateAccepts(slot, value) {
			if choose := s.wayToChoose(accept, quorums); choose != nil {
				return f.orLate(choose(s.rehearse()))
			}
		}
	}
	return s.withCandidate(f, slot, values, quorums)
}

// withCandidate searches for a proposer that can still complete phase 1 of an old ballot, and then
// send an Accept that leads to one of the values being chosen.
func (s paxosSolver) withCandidate(f finding, slot int, values []string, quorums []exam.Quorum) finding {
	for _, value := range values {
		for _, c := range s.state.Candidacies(slot, value) {
			choose := s.wayToChoose(c.Last(), quorums)
			if choose == nil {
				continue
			}
			if c.Unsure {
				f = f.orLate(finding{verdict: unknown}.because("the search cannot determine whether the proposer of ballot %v could still complete phase 1 and propose %s", paxos.Ballot(c.Last().Ballot), value))
				continue
			}
			r := s.rehearse()
			var narrative []string
			for _, accept := range c.Accepts[:len(c.Accepts)-1] {
				narrative = append(narrative, s.deliverAccept(r, accept, s.state.Receivers(accept)...))
			}
			late := choose(r)
			late.reasons = append(narrative, late.reasons...)
			return f.orLate(late)
		}
	}
	return f
}

// wayToChoose returns a function that delivers a former leader's delayed Accept and gets its value
// chosen, or nil if that is impossible.
func (s paxosSolver) wayToChoose(accept exam.Accept, quorums []exam.Quorum) func(*rehearsal) finding {
	receivers := s.state.Receivers(accept)
	for _, q := range quorums {
		i := slices.IndexFunc(q.Servers, func(server int) bool { return slices.Contains(receivers, server) })
		if i >= 0 && accept.Ballot > q.Ballot {
			return func(r *rehearsal) finding { return s.chooseInNewBallot(r, accept, q.Servers[i], q) }
		}
	}
	holders := s.state.Where(func(v exam.Server) bool { return v.Log.At(accept.Slot) == accept.Ballot })
	if missing := s.state.Majority() - len(holders); missing > 0 && missing <= len(receivers) {
		return func(r *rehearsal) finding { return s.chooseInOldBallot(r, accept, holders, receivers[:missing]) }
	}
	return nil
}

func (s paxosSolver) chooseInNewBallot(r *rehearsal, accept exam.Accept, receiver int, q exam.Quorum) finding {
	narrative := s.deliverAccept(r, accept, receiver)
	q.Value = accept.Value
	f := s.choose(r, q, accept.Slot, accept.Value, nil)
	f.reasons = slices.Insert(f.reasons, 0, narrative)
	return f
}

// chooseInOldBallot gets a value chosen by delivering a late Accept to enough servers to complete a
// majority. This needs no new leader, so it works even if most servers are down.
func (s paxosSolver) chooseInOldBallot(r *rehearsal, accept exam.Accept, holders, receivers []int) finding {
	narrative := s.deliverAccept(r, accept, receivers...)
	refused := slices.ContainsFunc(receivers, func(i int) bool { return r.disk(i).Log.At(accept.Slot) != accept.Ballot })
	majority := slices.Sorted(slices.Values(slices.Concat(holders, receivers)))
	return r.finish(!refused).because("%s", narrative).because("%s have then accepted that ballot, and form a majority", exam.Names(majority...))
}

// deliverAccept delivers a late Accept to the receivers, and returns a sentence that describes the
// delivery. The message is sent from the ballot's owner if possible.
func (s paxosSolver) deliverAccept(r *rehearsal, accept exam.Accept, receivers ...int) string {
	ballot := paxos.Ballot(accept.Ballot)
	entries := fmt.Sprintf("(%s%v:%s)", strings.Repeat("-,", accept.Slot-1), ballot, accept.Value)
	senders := s.state.Where(func(v exam.Server) bool { return v.Log.At(accept.Slot) == accept.Ballot })
	senders = append(senders, s.state.Where(func(v exam.Server) bool { return v.Term >= accept.Ballot })...)
	if owner := int(ballot.Server()); owner >= 1 && owner <= len(s.state) {
		senders = slices.Insert(senders, 0, owner-1)
	}
	senders = append(senders, s.state.Present()...)
	for _, receiver := range receivers {
		sender := exam.Former{Servers: senders}.Sender(receiver)
		r.do("deliver from=%d to=%d entries=%s", sender+1, receiver+1, entries)
	}
	if !s.state.MayHaveSent(accept) {
		return fmt.Sprintf("the proposer of ballot %v may hold earlier promises; it now collects the rest, and its Accept for %s reaches %s", ballot, accept.Value, exam.Names(receivers...))
	}
	sent := "has sent"
	if !slices.ContainsFunc(s.state, func(v exam.Server) bool { return v.Log.At(accept.Slot) == accept.Ballot }) {
		sent = "may have sent"
	}
	return fmt.Sprintf("the leader of ballot %v %s an Accept for %s, which now reaches %s", ballot, sent, accept.Value, exam.Names(receivers...))
}

// unusedValue returns a letter that appears on no disk, or "A" if all letters are in use.
func (s paxosSolver) unusedValue() string {
	letter := 'Z'
	for letter > 'A' && slices.ContainsFunc(s.state, func(v exam.Server) bool { return slices.Contains(v.Values, string(letter)) }) {
		letter--
	}
	return string(letter)
}

// lateBudgetDivisor limits the most expensive searches, which combine delayed messages from former
// leaders with multiple elections. They may use only 1/lateBudgetDivisor of the remaining budget of
// states to visit.
const lateBudgetDivisor = 10

// withLateEntries searches for delayed AppendEntries messages from former leaders that would allow
// a server accepted by the wanted predicate to be elected.
func (s raftSolver) withLateEntries(f finding, elections int, wanted func(int, exam.Log) bool, follow func(exam.Plan) finding) finding {
	if !s.atInitialState {
		f.omitted = ""
		return f
	}
	formers := s.search.Formers(s.state)
	guesses := s.search.WithGuesses(s.state, formers)
	if len(guesses) == 0 {
		return f
	}
	for n := 1; n <= elections; n++ {
		search := s.search
		if n > 1 {
			search.States /= lateBudgetDivisor
		}
		before := search.States
		plan := search.ElectLate(s.state, formers, n, wanted)
		if plan == nil && len(guesses) > len(formers) {
			plan = search.ElectLate(s.state, guesses, n, wanted)
		}
		s.search.States -= before - search.States
		guess := slices.IndexFunc(plan, func(r exam.Round) bool { return r.Former != nil && r.Former.Guessed })
		switch {
		// Whether this hypothetical former leader existed depends on terms that the user did not
		// specify.
		case guess >= 0 && s.hasOpenTerms():
			f.omitted = "late messages from a leader that left no entries; to search those, specify each server's term"
			return f
		case guess >= 0:
			return f.orLate(s.guessed(plan, *plan[guess].Former))
		case plan != nil:
			return f.orLate(follow(plan))
		case search.GaveUp() && n == 1:
			return f.orLate(s.gaveUp())
		case search.GaveUp():
			f.omitted = lateLimit(n-1) + "; to extend the search, increase states="
			return f
		}
	}
	return f
}

func (s raftSolver) hasOpenTerms() bool {
	return slices.ContainsFunc(s.world.initial.disks, func(v exam.Server) bool { return v.Term == exam.AnyTerm })
}

// lateLimit returns a phrase for the "not searched" line of an answer, which explains that delayed
// messages were combined with at most the given number of elections.
func lateLimit(elections int) string {
	if elections == 1 {
		return "late messages followed by more than one election"
	}
	return fmt.Sprintf("late messages followed by more than %d elections", elections)
}

func (s raftSolver) guessed(plan exam.Plan, f exam.Former) finding {
	return finding{verdict: unknown}.
		because("the disks do not show whether %s won term %d", exam.Names(f.Servers[0]), f.Term).
		because("if it did, %s", s.leaders(plan))
}

// withLateResponses handles a cluster that has too few available servers to elect a leader. An
// existing leader may still be able to commit, using responses from servers that have since become
// unavailable.
func (s raftSolver) withLateResponses(f finding, index int, wanted func(term uint64) bool) finding {
	if !s.atInitialState {
		return f
	}
	for _, former := range s.search.Formers(s.state) {
		term := former.Log.At(index)
		leader := slices.IndexFunc(former.Servers, func(i int) bool { return s.state[i].Absent == "" && s.state[i].Term == former.Term })
		able := s.state.Where(func(v exam.Server) bool { return v.Log.At(index) == term || v.Absent == "" && v.Term <= former.Term })
		if term != 0 && wanted(term) && leader >= 0 && len(able) >= s.state.Majority() {
			return f.orLate(finding{verdict: unknown}.because("%s may still be the leader of term %d, and could count responses from servers that are now unavailable",
				exam.Names(former.Servers[leader]), former.Term))
		}
	}
	return f
}

// withLateLogs searches for a run that produces the logs in goal, allowing existing leaders to
// append more entries and their delayed messages to arrive.
func (s raftSolver) withLateLogs(f finding, goal exam.State) finding {
	if !s.atInitialState || f.verdict != no {
		return f
	}
	for _, start := range s.state.GoingOn(goal) {
		plan, found := s.search.Reach(start, goal, s.search.Formers(start)...)
		if !found {
			continue
		}
		r := s.rehearse()
		narrative := s.extendLeaderLogs(r, start)
		late := s.produce(r, plan, goal)
		late.reasons = append(narrative, late.reasons...)
		return f.orLate(late)
	}
	if s.state.MayBeUnderWay(goal) {
		return f.orLate(finding{verdict: unknown}.because("these logs contain entries that are on no disk, and the disks do not show whether the leader of their term has created them or still could"))
	}
	_, found := s.search.Reach(s.state, goal, s.search.WithGuesses(s.state, s.search.Formers(s.state))...)
	switch {
	case found:
		return f.orLate(finding{verdict: unknown}.because("these logs require a former leader that left no entries, and the disks do not show whether such a leader existed"))
	case s.search.GaveUp():
		return f.orLate(s.gaveUp())
	}
	return f
}

// extendLeaderLogs rewrites the initial state to include the entries that existing leaders append,
// and returns sentences that describe these changes. The entries cannot be sent as requests,
// because every server starts as a follower.
func (s raftSolver) extendLeaderLogs(r *rehearsal, after exam.State) (narrative []string) {
	for i, disk := range after {
		if len(disk.Log) > len(s.state[i].Log) {
			narrative = append(narrative, fmt.Sprintf("%s is the leader of term %d and appends entries up to index %d", exam.Names(i), disk.Term, len(disk.Log)))
		}
	}
	if narrative == nil {
		return nil
	}
	for i, disk := range after {
		if !s.world.initial.isAssumed(i) && len(disk.Log) == len(s.state[i].Log) {
			continue
		}
		r.do("%s", s.logCommand(i, disk))
		if s.world.machines[i].Handler == nil {
			r.do("stop server=%d", i+1)
		}
	}
	r.completeDisks()
	return narrative
}

// lateMessages returns one sentence for each server that receives delayed entries from the former
// leader in the given round of a plan.
func lateMessages(round exam.Round) (all []string) {
	for server, length := range round.Copies {
		if length > 0 {
			all = append(all, fmt.Sprintf("%s receives the entries of the term %d leader up to index %d", exam.Names(server), round.Term, length))
		}
	}
	return all
}
