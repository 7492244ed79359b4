package etcdraft

import (
	"errors"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"quorumlab/node"
)

// The first byte of a record in the write-ahead log says what follows (record.go). Snapshots are in
// the same file as the entries, so a crash can't leave the two in different states.
const (
	kindChange   = 'c'
	kindSnapshot = 's'
)

var errCorrupt = errors.New("etcdraft: the journal is corrupt")

// journal saves the server's persistent state, and holds back messages until it is
// durable.
type journal struct {
	env     node.Env
	wal     *wal
	hard    hard   // the newest hard state
	scratch []byte // the encoded record; its memory is used again
	held    []held // oldest first
}

// held is a message to the server itself that waits until this much is durable.
type held struct {
	written uint64
	message *pb.Message
}

// persistent is the state that survives a restart: a snapshot, and a log whose first
// entry follows base.
type persistent struct {
	hard
	snapshot       snapshot
	base, baseTerm uint64
	entries        []entry
}

// Every log begins as if its first entry had added the servers to the cluster. etcd's
// documentation recommends this way to start a cluster.
const foundingIndex, foundingTerm = 1, 1

// openJournal reads the state from the disk. None of it counts as durable before the
// journal's first sync.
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

// load applies the next record to the state. The write-ahead log has already checked
// the checksums, so a malformed record is no torn write.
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

// replay applies a change.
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
		return fmt.Errorf("%w: entries from index %d for a log from %d to %d",
			errCorrupt, first, p.base+1, p.base+uint64(len(p.entries)))
	}
	p.entries = append(p.entries[:first-p.base-1], r.entries...)
	return nil
}

// rebase makes the log begin after an entry, and reports whether it has that entry. If
// so, the entries after it remain.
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

// settle makes the log begin where the snapshot ends. It reports whether the log must
// be written again because it did not reach that far: the server had saved a leader's
// snapshot, and crashed before it changed the log.
func (p *persistent) settle() (behind bool, err error) {
	s := p.snapshot
	if p.base > s.index {
		return false, fmt.Errorf("%w: the log begins behind index %d, the snapshot ends at %d", errCorrupt, p.base, s.index)
	}
	behind = !p.rebase(s.index, s.term)
	last, lastTerm := s.index, s.term
	if n := len(p.entries); n > 0 {
		last, lastTerm = p.entries[n-1].index, p.entries[n-1].term
	}
	if lastTerm > p.term {
		p.term, p.vote = lastTerm, 0 // the crash took the newer hard state, so the server has promised nothing in that term
	}
	p.commit = min(max(p.commit, s.index), last)
	return behind, nil
}

// save saves a new hard state and entries, if there are any.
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

// rewrite replaces the journal by a snapshot and the entries after it.
func (j *journal) rewrite(s snapshot, rest []entry) {
	b := begin([]byte{kindChange}, j.hard, s.index, s.term, len(rest))
	for _, e := range rest {
		b = e.encode(b)
	}
	j.wal.replace(snapshotRecord(s), b)
}

// saveSnapshot adds a snapshot. It returns how much must be durable before the
// snapshot is.
func (j *journal) saveSnapshot(s snapshot) uint64 {
	j.wal.append(snapshotRecord(s))
	return j.wal.written
}

func snapshotRecord(s snapshot) []byte { return append([]byte{kindSnapshot}, s.encode()...) }

// promise sends a message once everything saved so far is durable. The receiver may be
// the server itself.
func (j *journal) sendWhenDurable(m *pb.Message) {
	if id := node.ID(to(m)); id != j.env.ID() {
		j.wal.send(id, Message{m})
		return
	}
	j.held = append(j.held, held{j.wal.written, m})
}

// due returns the next message to the server itself whose data is durable, if there is
// one.
func (j *journal) nextDurable() (*pb.Message, bool) {
	if len(j.held) == 0 || !j.wal.covers(j.held[0].written) {
		return nil, false
	}
	m := j.held[0].message
	j.held[0] = held{}
	j.held = j.held[1:]
	return m, true
}
