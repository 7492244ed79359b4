package exam

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// overlapping is a model of single-slot Paxos in which proposers may use old promises arbitrarily late.
type overlapping struct {
	promised, accepted [3]byte
	proposed           [5]byte    // indexed by ballot
	reports            [5][3]byte // by ballot and server: the reported accepted ballot plus one, or zero if no promise
}

func (o overlapping) next(ballots byte) (all []overlapping) {
	for ballot := byte(1); ballot <= ballots; ballot++ {
		for i := range 3 {
			after := o
			after.promised[i] = ballot
			switch {
			case o.promised[i] > ballot:
			case o.proposed[ballot] != 0:
				all = append(all, after)
				after.accepted[i] = ballot
				all = append(all, after)
			case o.promised[i] < ballot:
				after.reports[ballot][i] = o.accepted[i] + 1
				all = append(all, after)
			}
			first, second := o.reports[ballot][i], o.reports[ballot][(i+1)%3]
			if first == 0 || second == 0 {
				continue
			}
			for _, value := range []byte("AB") {
				if reported := o.proposed[max(first, second)-1]; reported == 0 || reported == value {
					after = o
					after.proposed[ballot] = value
					after.reports[ballot] = [3]byte{}
					all = append(all, after)
				}
			}
		}
	}
	return all
}

func (o overlapping) disks() (s State) {
	for i, ballot := range o.accepted {
		s = append(s, Server{Term: BallotOf(uint64(o.promised[i]), 0), Log: Log{BallotOf(uint64(ballot), 0)}, Values: []string{string(o.proposed[ballot])}})
	}
	return s
}

// The search must find a way to choose B if and only if some run with the same disk contents can go on to choose B.
func TestCandidateSearchMatchesModel(t *testing.T) {
	ballots := testflags.Amount[byte](3, 4)
	reportsB := func(s State) bool {
		return slices.ContainsFunc(s.Quorums(1), func(q Quorum) bool { return q.Value == "" || q.Value == "B" })
	}
	canChooseB := make(map[overlapping]bool)
	var visit func(o overlapping) bool
	visit = func(o overlapping) bool {
		can, seen := canChooseB[o]
		if seen {
			return can
		}
		can = reportsB(o.disks())
		for _, after := range o.next(ballots) {
			can = after != o && visit(after) || can
		}
		canChooseB[o] = can
		return can
	}
	visit(overlapping{})

	byDisks := make(map[overlapping]bool)
	for o, can := range canChooseB {
		disks := overlapping{promised: o.promised, accepted: o.accepted}
		for _, ballot := range o.accepted {
			disks.proposed[ballot] = o.proposed[ballot]
		}
		byDisks[disks] = byDisks[disks] || can
	}
	needCandidate := 0
	for o, want := range byDisks {
		s := o.disks()
		helps := func(a Accept) bool {
			after := slices.Clone(s)
			for _, i := range s.Receivers(a) {
				after[i].accept(1, a.Ballot, a.Value)
			}
			return reportsB(after)
		}
		found := reportsB(s) || slices.ContainsFunc(s.LateAccepts(1, "B"), helps)
		if !found && slices.ContainsFunc(s.Candidacies(1, "B"), func(c Candidacy) bool { return !c.Unsure && helps(c.Last()) }) {
			found = true
			needCandidate++
		}
		require.Equal(t, want, found, "%+v", s)
	}
	require.Positive(t, needCandidate)
}
