package etcdraft

import (
	"errors"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"quorumlab/node"
)

// The first byte of each write-ahead log record identifies its type (see record.go). Snapshots are
// stored in the same file as log entries, so that a crash cannot leave them inconsistent.
const (
	kindChange   = 'c'
	kindSnapshot = 's'
)

var errCorrupt = errors.New("etcdraft: the journal is corrupt")

// journal saves the server's persistent state, and delays messages until the state that they depend
// on is durable.
type journal struct {
	env     node.Env
	wal     *wal
	hard    hard   // latest HardState
	scratch []byte // reusable buffer for encoding records
	held    []held // oldest first
}

// held is a message that the server has sent to itself, and that must not be delivered until the
// preceding write-ahead log writes are durable.
type held struct {
	written uint64
	message *pb.Message
}

// persistent is the state that survives a restart: the HardState, a snapshot, and the log entries
// after index base.
type persistent struct {
	hard
	snapshot       snapshot
	base, baseTerm uint64
	entries        []entry
}

// Every server starts from an initial snapshot at this index and term, which contains the cluster
// membership. etcd's documentation recommends this way of bootstrapping a cluster.
const foundingIndex, foundingTerm = 1, 1

// openJournal restores the persistent state from disk. The state is not considered durable until
// the journal's first sync completes.
func openJournal(env node.Env, voters []uint64) (*journal, persistent, error) {
	p := persistent{
		hard:     hard{term: foundingTerm, commit: foundingIndex},
		snapshot: snapshot{index: foundingIndex, term: foundingTerm, voters: voters},
		base:     foundingIndex, baseTerm: foundingTerm,
	}
	w, records, err := openWAL(env)
	if err != nil {
		return nil, p, err
	}
	for _, b := range records {
		if err := p.load(b); err != nil {
			return nil, p, err
		}
	}
	j := &journal{env: env, wal: w}
	behind, err := p.settle()
	j.hard = p.hard
	if err == nil && behind {
		j.rewrite(p.snapshot, p.entries)
	}
	return j, p, err
}

// load applies a write-ahead log record to the state. Checksums have already been verified, so a
// malformed record indicates corruption rather than a torn write.
func (p *persistent) load(b []byte) error {
	if len(b) > 0 && b[0] == kindChange {
		return p.replay(b[1:])
	}
	if len(b) > 0 && b[0] == kindSnapshot {
		if s, ok := decodeSnapshot(b[1:]); ok {
			p.snapshot = s
			return nil
		}
	}
	return fmt.Errorf("%w: malformed record of %d bytes", errCorrupt, len(b))
}

// replay decodes a change record and applies it to the state.
func (p *persistent) replay(b []byte) error {
	r, ok := decodeRecord(b)
	if !ok {
		return fmt.Errorf("%w: malformed record of %d bytes", errCorrupt, len(b))
	}
	if r.term > 0 {
		p.hard = r.hard
	}
	if r.base > 0 {
		p.rebase(r.base, r.baseTerm)
	}
	if len(r.entries) == 0 {
		return nil
	}
	first := r.entries[0].index
	if first <= p.base || first > p.base+uint64(len(p.entries))+1 {
		return fmt.Errorf("%w: entries start at index %d, but the log covers %d to %d",
			errCorrupt, first, p.base+1, p.base+uint64(len(p.entries)))
	}
	p.entries = append(p.entries[:first-p.base-1], r.entries...)
	return nil
}

// rebase truncates the front of the log so that it starts after the entry with the given index and
// term, and reports whether the log contained that entry. If it did not, the entire log is
// discarded.
func (p *persistent) rebase(index, term uint64) bool {
	ahead := index - p.base
	has := index == p.base && term == p.baseTerm ||
		index > p.base && ahead <= uint64(len(p.entries)) && p.entries[ahead-1].term == term
	if has {
		p.entries = p.entries[ahead:]
	} else {
		p.entries = nil
	}
	p.base, p.baseTerm = index, term
	return has
}

// settle aligns the start of the log with the end of the snapshot. It reports whether the log did
// not contain the snapshot's last entry and must be rewritten. This happens if the server saved a
// snapshot from the leader but crashed before it updated the log.
func (p *persistent) settle() (behind bool, err error) {
	s := p.snapshot
	if p.base > s.index {
		return false, fmt.Errorf("%w: the log starts after index %d, but the snapshot ends at %d", errCorrupt, p.base, s.index)
	}
	behind = !p.rebase(s.index, s.term)
	last, lastTerm := s.index, s.term
	if n := len(p.entries); n > 0 {
		last, lastTerm = p.entries[n-1].index, p.entries[n-1].term
	}
	if lastTerm > p.term {
		p.term, p.vote = lastTerm, 0 // the HardState for this term was never synced, so no vote was sent
	}
	p.commit = min(max(p.commit, s.index), last)
	return behind, nil
}

// save appends a HardState and log entries to the journal. Either may be empty.
func (j *journal) save(h hard, all entries) {
	if h.term == 0 && len(all) == 0 {
		return
	}
	if h.term > 0 {
		j.hard = h
	}
	b := begin(append(j.scratch[:0], kindChange), h, 0, 0, len(all))
	for i := range all {
		b = readEntry(all[i]).encode(b)
	}
	j.scratch = b
	j.wal.append(b)
}

// rewrite replaces the journal's contents with a snapshot and the entries that follow it.
func (j *journal) rewrite(s snapshot, rest []entry) {
	b := begin([]byte{kindChange}, j.hard, s.index, s.term, len(rest))
	for _, e := range rest {
		b = e.encode(b)
	}
	j.wal.replace(snapshotRecord(s), b)
}

// saveSnapshot appends a snapshot to the journal. It returns the number of writes that must be
// synced for the snapshot to be durable.
func (j *journal) saveSnapshot(s snapshot) uint64 {
	j.wal.append(snapshotRecord(s))
	return j.wal.written
}

func snapshotRecord(s snapshot) []byte { return append([]byte{kindSnapshot}, s.encode()...) }

// sendWhenDurable sends a message once all state saved so far is durable. The recipient may be the
// server itself.
func (j *journal) sendWhenDurable(m *pb.Message) {
	if id := node.ID(to(m)); id != j.env.ID() {
		j.wal.send(id, Message{m})
		return
	}
	j.held = append(j.held, held{j.wal.written, m})
}

// nextDurable removes and returns the oldest held message, provided that the writes it depends on
// are durable.
func (j *journal) nextDurable() (*pb.Message, bool) {
	if len(j.held) == 0 || !j.wal.covers(j.held[0].written) {
		return nil, false
	}
	m := j.held[0].message
	j.held[0] = held{}
	j.held = j.held[1:]
	return m, true
}
