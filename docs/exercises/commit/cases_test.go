package commit

import (
	"fmt"
	"slices"

	"quorumlab/docs/exercises/grading"
)

// reference is the correct commit rule, as implemented in raft/commit.go: an entry from the
// leader's current term is committed once it is stored on a majority (Figure 2; §5.4.2).
func reference(l Leader) uint64 {
	match := slices.Clone(l.Match)
	slices.Sort(match)
	index := match[len(match)-(len(match)/2+1)]
	if index <= l.Commit || l.TermOf(index) != l.Term {
		return l.Commit
	}
	return index
}

// repeated returns a function that applies rule until the commit index stops advancing. Figure 2
// allows any N that satisfies the condition, so a correct rule may return the lowest N first.
func repeated(rule func(Leader) uint64) func(Leader) uint64 {
	return func(l Leader) uint64 {
		for {
			grading.Calling()
			next := rule(l)
			if next <= l.Commit || next > l.Last {
				return next
			}
			l.Commit = next
		}
	}
}

// leaders calls do for every leader state with up to five members, three log entries and three
// terms. It stops at the first error or panic.
func leaders(do func(l Leader, log []uint64) error) error {
	try := func(l Leader, log []uint64) (err error) {
		defer func() {
			if reason := recover(); reason != nil {
				err = fmt.Errorf("%s,\n%w", describe(l, log), grading.Panicked(reason))
			}
		}()
		grading.SetInput(func() string { return describe(l, log) })
		return do(l, log)
	}
	defer grading.SetInput(nil)
	var logs [][]uint64
	for a := range uint64(3) {
		logs = append(logs, []uint64{a + 1})
		for b := a; b < 3; b++ {
			logs = append(logs, []uint64{a + 1, b + 1})
			for c := b; c < 3; c++ {
				logs = append(logs, []uint64{a + 1, b + 1, c + 1})
			}
		}
	}
	for members := 1; members <= 5; members++ {
		for _, log := range logs {
			for _, match := range matches(members, len(log)) {
				for commit := range len(log) {
					l := Leader{
						Term: 3, Commit: uint64(commit), Last: uint64(len(log)), Match: match,
						TermOf: func(index uint64) uint64 {
							if index <= uint64(commit) || index > uint64(len(log)) {
								panic(fmt.Sprintf("TermOf(%d): index out of range; want %d to %d", index, commit+1, len(log)))
							}
							return log[index-1]
						},
					}
					if err := try(l, log); err != nil {
						return err
					}
				}
			}
		}
	}
	return nil
}

// matches returns every combination of match indexes for a cluster whose leader stores the given
// number of entries.
func matches(members, entries int) [][]uint64 {
	all := [][]uint64{{uint64(entries)}}
	for range members - 1 {
		var longer [][]uint64
		for _, m := range all {
			for index := range entries + 1 {
				longer = append(longer, append([]uint64{uint64(index)}, m...))
			}
		}
		all = longer
	}
	return all
}

func describe(l Leader, log []uint64) string {
	return fmt.Sprintf("with Term=%d, Commit=%d, Match=%v and log terms %v", l.Term, l.Commit, l.Match, log)
}

// tooLittle returns an error if rule produces a commit index that is too low for some leader. If
// ownOnly is true, it tests logs that contain only entries from the current term; otherwise, it
// tests logs that also contain older entries.
func tooLittle(rule func(Leader) uint64, ownOnly bool) error {
	return leaders(func(l Leader, log []uint64) error {
		if (log[0] == l.Term) != ownOnly {
			return nil
		}
		if got, want := rule(l), reference(l); got < want {
			return fmt.Errorf("%s,\nIndex returned %d; want %d", describe(l, log), got, want)
		}
		return nil
	})
}

// tooMuch returns an error if rule decreases the commit index of some leader, or commits an entry
// that is not stored on a majority.
func tooMuch(rule func(Leader) uint64) error {
	return leaders(func(l Leader, log []uint64) error {
		got := rule(l)
		holders := 0
		for _, m := range l.Match {
			if m >= got {
				holders++
			}
		}
		switch {
		case got < l.Commit:
			return fmt.Errorf("%s,\nIndex returned %d, but the commit index must never decrease", describe(l, log), got)
		case got > l.Commit && holders <= len(l.Match)/2:
			return fmt.Errorf("%s,\nIndex returned %d, but that entry is stored on only %d of %d members", describe(l, log), got, holders, len(l.Match))
		}
		return nil
	})
}

// tooEarly returns an error if rule commits an entry that a later leader might not have. It covers
// clusters that are too large for an exhaustive search. In each case tested, the entry is from term
// 1 and the leader's log has no entry from term 2. A member without the entry may therefore have
// been the leader in term 2, and could still win an election.
func tooEarly(rule func(Leader) uint64) error {
	return leaders(func(l Leader, log []uint64) error {
		got := rule(l)
		if got <= reference(l) || got > l.Last || log[got-1] != 1 || slices.Contains(log, 2) || slices.Min(l.Match) >= got {
			return nil
		}
		return fmt.Errorf("%s,\nIndex returned %d, but a member with an entry from term 2 could still be elected and overwrite that entry", describe(l, log), got)
	})
}
