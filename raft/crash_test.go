package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/simulation/fakedisk"
	"quorumlab/node"
)

// Whenever a server crashes, and whichever unsynced writes survive, it restarts with every
// term, vote, entry and snapshot that it has reported to other servers.
func TestAcknowledgedStateSurvivesAnyCrash(t *testing.T) {
	other := withSnapshot(t)
	steps := []struct {
		name string
		do   func(f *fixture)
	}{
		{"vote", func(f *fixture) { f.receive(3, RequestVote{Term: 2}) }},
		{"entries", func(f *fixture) {
			f.receive(3, AppendEntries{Term: 2, Entries: testEntries(1, 1, 1), LeaderCommit: 1})
		}},
		{"more entries", func(f *fixture) {
			f.receive(3, AppendEntries{Term: 2, PrevLogIndex: 2, PrevLogTerm: 1, Entries: testEntries(3, 2, 2, 2), LeaderCommit: 1})
		}},
		{"truncation", func(f *fixture) {
			f.receive(1, AppendEntries{Term: 3, PrevLogIndex: 3, PrevLogTerm: 2, Entries: testEntries(4, 3), LeaderCommit: 3})
		}},
		{"snapshot", func(f *fixture) { f.expire(SnapshotTimer) }},
		{"entries after the snapshot", func(f *fixture) {
			f.receive(1, AppendEntries{Term: 3, PrevLogIndex: 4, PrevLogTerm: 3, Entries: testEntries(5, 3), LeaderCommit: 4})
		}},
		{"candidacy", func(f *fixture) { f.expire(ElectionTimer) }},
		{"the leader's snapshot", func(f *fixture) {
			s := other.snapshot
			s.index, s.term = 9, 4
			f.receive(3, InstallSnapshot{Term: 5, LastIndex: 9, LastTerm: 4, Data: encodeSnapshot(s).Whole(), Done: true})
		}},
		{"entries after the leader's snapshot", func(f *fixture) {
			f.receive(3, AppendEntries{Term: 5, PrevLogIndex: 9, PrevLogTerm: 4, Entries: testEntries(10, 5), LeaderCommit: 9})
		}},
	}
	states := 0
	for _, eager := range []bool{true, false} { // whether each step's syncs complete before the next step
		config := paperConfig(3)
		config.SnapshotEntries, config.SnapshotKeep = 3, 1
		f := bootConfig(t, 2, config)
		var promised reportedState
		for _, step := range steps {
			step.do(f)
			promised.record(f)
			states += promised.requireKept(t, f, step.name)
			if !eager && step.name != "snapshot" && step.name != "the leader's snapshot" {
				continue
			}
			for f.env.disk.Syncs() > 0 {
				f.Synced(f.env.disk.EndSync(nil), nil)
				promised.record(f)
				states += promised.requireKept(t, f, step.name)
			}
		}
		f.sync()
		promised.record(f)
		require.Equal(t, reportedState{term: 5, index: 10, terms: promised.terms, applied: 9}, promised)
	}
	require.Greater(t, states, 150)
}

// reportedState is the state that a server has reported to its peers, and must therefore retain.
type reportedState struct {
	term    Term
	vote    node.ID // the vote that was cast in that term
	index   Index   // last acknowledged log index
	terms   map[Index]Term
	applied Index // last index of the acknowledged snapshot
}

// record updates p from the messages that the server has sent.
func (p *reportedState) record(f *fixture) {
	// Entries that a later leader has overwritten no longer have to be retained.
	for i, term := range p.terms {
		if i > f.LastIndex() || i > f.log.base && f.log.term(i) != term {
			delete(p.terms, i)
			p.index = min(p.index, i-1)
		}
	}
	for _, e := range f.take() {
		switch m := e.message.(type) {
		case RequestVoteReply:
			if m.Granted {
				p.term, p.vote = m.Term, e.to
			}
		case RequestVote:
			p.term, p.vote = m.Term, f.env.id
		case AppendEntriesReply:
			if m.Term > p.term {
				p.term, p.vote = m.Term, 0
			}
			if m.Success {
				p.index = m.MatchIndex
				p.terms = make(map[Index]Term)
				for i := f.FirstIndex(); i <= min(p.index, f.LastIndex()); i++ {
					p.terms[i] = f.log.term(i)
				}
			}
		case InstallSnapshotReply:
			if m.Installed {
				p.applied, p.index, p.terms = m.LastIndex, m.LastIndex, nil
			}
		}
	}
}

// requireKept restarts the server from every disk state that a crash could leave, and checks
// that it has retained p. It returns the number of disk states.
func (p *reportedState) requireKept(t *testing.T, f *fixture, step string) (states int) {
	t.Helper()
	f.env.disk.EachCrash(func(left *fakedisk.Disk) {
		states++
		again := &fixture{t: t, env: newFakeEnv(f.env.id), config: f.config}
		again.env.disk = *left
		again.env.now = time.Hour
		again.restart()
		require.NoError(t, again.env.exit, "%s: the server must restart", step)
		require.False(t, again.Repairing(), "%s: a crash must not be mistaken for corruption", step)
		require.GreaterOrEqual(t, again.Term(), p.term, "%s: term", step)
		if again.Term() == p.term && p.vote != 0 {
			require.Equal(t, p.vote, again.votedFor, "%s: vote", step)
		}
		require.GreaterOrEqual(t, again.LastApplied(), p.applied, "%s: snapshot", step)
		require.GreaterOrEqual(t, again.LastIndex(), p.index, "%s: entries", step)
		for i, term := range p.terms {
			if i > again.log.base {
				require.Equal(t, term, again.log.term(i), "%s: entry %d", step, i)
			}
		}
	})
	return states
}
