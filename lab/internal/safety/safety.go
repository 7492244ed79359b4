// Package safety checks the built-in Raft and Paxos against the definitions of their main safety
// properties: the five in Figure 3 of the Raft paper, and agreement in Paxos.
//
// The protocols' own checkers detect bugs earlier, but assume that all invariants have held so far.
// The checks in this package only compare states that servers were actually in, so they remain sound
// after any violation. They cannot examine the entries inside a Raft snapshot.
package safety

import (
	"bytes"
	"fmt"
	"slices"

	"quorumlab/internal/text/blame"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
)

// Check checks one property during one run. It must be called after every handler call of every
// server, until it returns an error, which wraps a *node.Violation.
type Check func(id node.ID, server node.Handler) error

// New returns a check for the named invariant of the built-in Raft or Paxos, or nil if the invariant
// is not one of the main properties.
func New(invariant string) Check {
	switch invariant {
	case "Election Safety":
		return named(invariant, electionSafety())
	case "Leader Append-Only":
		return named(invariant, leaderAppendOnly())
	case "Log Matching":
		return named(invariant, logMatching())
	case "Leader Completeness":
		return named(invariant, leaderCompleteness())
	case "State Machine Safety":
		return named(invariant, stateMachineSafety())
	case "Agreement":
		return named(invariant, agreement())
	}
	return nil
}

// property returns the violation in a server's latest step, or nil if there is none.
// Properties key their per-process records by the server pointer, which changes at each restart.
type property[S node.Handler] func(id node.ID, server S) *finding

type finding struct {
	detail  string
	subject blame.Subject
}

func found(format string, arguments ...any) *finding {
	return &finding{fmt.Sprintf(format, arguments...), blame.Of(arguments...)}
}

func named[S node.Handler](invariant string, p property[S]) Check {
	return func(id node.ID, server node.Handler) error {
		f := p(id, server.(S))
		if f == nil {
			return nil
		}
		return blame.Wrap(&node.Violation{Invariant: invariant, Detail: f.detail}, f.subject)
	}
}

func electionSafety() property[*raft.Server] {
	leaders := make(map[raft.Term]node.ID)
	return func(id node.ID, s *raft.Server) *finding {
		if s.Role() != raft.Leader {
			return nil
		}
		if other, ok := leaders[s.Term()]; ok && other != id {
			return found("servers %d and %d were both elected in term %d", other, id, s.Term())
		}
		leaders[s.Term()] = id
		return nil
	}
}

// leadership identifies one term of one leader process.
type leadership struct {
	server *raft.Server
	term   raft.Term
}

func leaderAppendOnly() property[*raft.Server] {
	logs := make(map[leadership]logCopy)
	return func(id node.ID, s *raft.Server) *finding {
		if s.Role() != raft.Leader {
			return nil
		}
		leader := leadership{s, s.Term()}
		log := logs[leader]
		last := raft.Index(len(log.entries))
		if changed := log.update(s); changed <= last {
			return found("server %d, the leader of term %d, deleted or replaced its entry at index %d", id, s.Term(), blame.Index(changed))
		}
		logs[leader] = log
		return nil
	}
}

// logMatching compares each entry and the term of its predecessor, which by induction covers all
// earlier entries (§5.3).
func logMatching() property[*raft.Server] {
	type position struct {
		index raft.Index
		term  raft.Term
	}
	logs := make(map[*raft.Server]logCopy)
	entries, predecessors := make(sightings[position]), make(sightings[position])
	return func(id node.ID, s *raft.Server) *finding {
		log := logs[s]
		for i := log.update(s); i <= s.LastIndex(); i++ {
			at := position{i, s.Entry(i).Term}
			other, differs := entries.add(at, id, s.Entry(i))
			if !differs && i > s.FirstIndex() {
				other, differs = predecessors.add(at, id, raft.Entry{Term: s.Entry(i - 1).Term})
			}
			if differs {
				return found("servers %d and %d both stored a term %d entry at index %d, but their logs differed at or before that entry",
					other.server, id, at.term, blame.Index(i))
			}
		}
		logs[s] = log
		return nil
	}
}

func leaderCompleteness() property[*raft.Server] {
	type commit struct {
		index raft.Index
		entry raft.Entry
		term  raft.Term // term in which the entry was committed
	}
	var commits []commit
	commitIndex := make(map[*raft.Server]raft.Index)
	checked := make(map[leadership]int) // number of commits that each leader has been checked against
	return func(id node.ID, s *raft.Server) *finding {
		leader := leadership{s, s.Term()}
		leads := s.Role() == raft.Leader
		// a leader may commit and step down in one handler call
		if _, hasLed := checked[leader]; leads || hasLed {
			for i := max(commitIndex[s]+1, s.FirstIndex()); i <= min(s.CommitIndex(), s.LastIndex()); i++ {
				commits = append(commits, commit{i, s.Entry(i), s.Term()})
			}
		}
		commitIndex[s] = s.CommitIndex()
		if !leads {
			return nil
		}
		for _, c := range commits[checked[leader]:] {
			if c.term >= s.Term() || c.index < s.FirstIndex() {
				continue
			}
			if c.index > s.LastIndex() || !sameEntry(c.entry, s.Entry(c.index)) {
				return found("server %d is the leader of term %d, but is missing the entry at index %d, which was committed in term %d",
					id, s.Term(), blame.Index(c.index), c.term)
			}
		}
		checked[leader] = len(commits)
		return nil
	}
}

func stateMachineSafety() property[*raft.Server] {
	applied := make(sightings[raft.Index])
	lastApplied := make(map[*raft.Server]raft.Index)
	return func(id node.ID, s *raft.Server) *finding {
		from, isRunning := lastApplied[s]
		lastApplied[s] = s.LastApplied()
		if !isRunning {
			from = s.State().SnapshotIndex // restored, rather than applied from the log
		}
		for i := max(from+1, s.FirstIndex()); i <= min(s.LastApplied(), s.LastIndex()); i++ {
			if other, differs := applied.add(i, id, s.Entry(i)); differs {
				return found("servers %d and %d applied different entries at index %d, from term %d and term %d",
					other.server, id, blame.Index(i), other.entry.Term, s.Entry(i).Term)
			}
		}
		return nil
	}
}

func agreement() property[*paxos.Server] {
	type learned struct {
		server node.ID
		value  rsm.Request
	}
	values := make(map[paxos.Slot]learned)
	digests := make(map[paxos.Slot]uint64)
	chosen := make(map[*paxos.Server]paxos.Slot)
	return func(id node.ID, s *paxos.Server) *finding {
		for slot := max(chosen[s]+1, s.First()); slot <= s.Chosen(); slot++ {
			p := s.At(slot)
			switch first, ok := values[slot]; {
			case p.Slot == 0: // the server has no value to compare
			case !ok:
				values[slot] = learned{id, p.Request}
			case !sameRequest(first.value, p.Request):
				return found("server %d learned a value for slot %d, but server %d had learned a different value", id, blame.Index(slot), first.server)
			}
		}
		chosen[s] = s.Chosen()
		// The digest also covers slots that were compacted before we could see them.
		slot, digest := s.Applied()
		if first, ok := digests[slot]; ok && first != digest {
			return found("the commands that server %d applied up to slot %d differ from the values learned earlier", id, blame.Index(slot))
		}
		digests[slot] = digest
		return nil
	}
}

// sightings records the distinct entries that each server has had for each key.
type sightings[K comparable] map[K][]sighting

type sighting struct {
	server node.ID
	entry  raft.Entry
}

// add records an entry, and reports whether another server has had a different entry for the key.
func (s sightings[K]) add(key K, id node.ID, e raft.Entry) (other sighting, differs bool) {
	for _, other := range s[key] {
		if other.server != id && !sameEntry(other.entry, e) {
			return other, true
		}
	}
	if !slices.ContainsFunc(s[key], func(own sighting) bool { return own.server == id && sameEntry(own.entry, e) }) {
		s[key] = append(s[key], sighting{id, e})
	}
	return sighting{}, false
}

// logCopy is a Raft log as of the server's previous step.
type logCopy struct {
	entries   []raft.Entry // indexed by log index - 1; compacted entries may be zero
	committed raft.Index
}

// update copies the server's log, and returns the first index that was added, replaced or deleted.
// To save time, it skips the committed entries that precede an unchanged committed entry.
func (l *logCopy) update(s *raft.Server) (changed raft.Index) {
	common := min(raft.Index(len(l.entries)), s.LastIndex())
	changed = max(common+1, s.FirstIndex())
	for i := common; i >= s.FirstIndex(); i-- {
		if !sameEntry(l.entries[i-1], s.Entry(i)) {
			changed = i
		} else if i <= l.committed {
			break
		}
	}
	l.entries = append(l.entries[:common], make([]raft.Entry, s.LastIndex()-common)...)
	for i := changed; i <= s.LastIndex(); i++ {
		l.entries[i-1] = s.Entry(i)
	}
	l.committed = s.CommitIndex()
	return changed
}

func sameEntry(a, b raft.Entry) bool {
	return a.Term == b.Term && sameRequest(a.Request, b.Request) && sameConfiguration(a.Configuration, b.Configuration)
}

func sameConfiguration(a, b *raft.Configuration) bool {
	if a == nil || b == nil {
		return a == b
	}
	return slices.Equal(a.Voters, b.Voters) && slices.Equal(a.Old, b.Old)
}

func sameRequest(a, b rsm.Request) bool {
	return a.Client == b.Client && a.Sequence == b.Sequence && bytes.Equal(a.Command, b.Command)
}
