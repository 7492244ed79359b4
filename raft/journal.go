package raft

import (
	"errors"
	"fmt"
	"io/fs"

	"quorumlab/internal/blob"
	"quorumlab/internal/wal"
	"quorumlab/node"
)

// The files of a server: the segments of its write-ahead log, two copies of its term
// and vote, and its snapshot.
const (
	journalName  = "raft"
	voteName     = "raft-vote"
	snapshotName = "raft-snapshot"
)

// journal saves the "persistent state" of Figure 2. Every change of the log in memory
// is written to the journal at once. If the disk fails, the journal stops the server.
type journal struct {
	env     node.Env
	wal     *wal.Log
	scratch []byte     // the encoded record; its memory is used again
	parts   *wal.Parts // of the snapshot

	durable Index    // the log is synced to the disk up to here
	writing []extent // written entry records that are not yet synced, oldest first; last never decreases
	vote    uint64   // the vote is durable once this much is
}

// extent says that the log is durable up to index last once this many records are.
type extent struct {
	records uint64
	last    Index
}

// persistent is the state that survives a restart.
type persistent struct {
	term     Term
	votedFor node.ID
	log      log
	loss     loss
	snapshot snapshot
}

// openJournal reads the state from the disk, which must belong to a server of the same
// cluster. None of it counts as durable before the journal's first sync: see wal.Open.
func openJournal(env node.Env, j *journal, config Config) (state persistent, err error) {
	cluster := config.Cluster
	if err := wal.CheckCluster(env.Disk(), journalName, cluster); err != nil {
		return state, err
	}
	w, records, err := wal.Open(env, journalName)
	var found damage
	if corrupt, ok := errors.AsType[*wal.CorruptError](err); ok {
		records, found = corrupt.Before, damageOf(corrupt)
	} else if err != nil {
		return state, err
	}
	for _, record := range records {
		if err := state.replay(record); err != nil {
			return state, err
		}
	}
	votes := found.found || w.Durable() > 0 // the server may have made promises before
	if err := state.readVote(env, votes && found.loss == nil); err != nil {
		return state, err
	}
	if found.loss != nil && Term(found.loss.Round) >= state.term {
		state.term, state.votedFor = Term(found.loss.Round), env.ID() // it may have voted in this term
	}
	parts := wal.NewParts(env, snapshotName, config.SnapshotFileBytes)
	if err := state.readSnapshot(parts, cluster); err != nil {
		return state, err
	}
	if found.found || state.log.base > state.snapshot.index {
		if voters := state.voters(config); len(voters) == 1 && voters[0] == env.ID() {
			return state, fmt.Errorf("raft: a part of the log or the snapshot is lost, and there is no other server to bring it back: %w", ErrDamaged)
		}
		env.Note(MarkDamaged)
		state.lose(found.behind)
		if w, err = wal.Restart(env, journalName, state.records()); err != nil {
			return state, err
		}
	}
	if err := w.OpenCluster(cluster); err != nil {
		return state, err
	}
	if err := parts.Start(w); err != nil {
		return state, err
	}
	if config.NoGroupCommit {
		w.SyncEachRecord()
	}
	*j = journal{env: env, wal: w, parts: parts}
	j.writing = append(j.writing, extent{w.Appended(), state.log.lastIndex()})
	j.saveVote(state.term, state.votedFor)
	if state.snapshot.index > 0 {
		j.exitOn(parts.Write(state.snapshot.encoded))
		j.commitSnapshot() // it has no new parts
	}
	return state, nil
}

// readVote reads the term and vote. No other server can restore them if they are lost.
func (p *persistent) readVote(env node.Env, expected bool) error {
	content, err := wal.ReadCopies(env.Disk(), voteName)
	switch {
	case errors.Is(err, fs.ErrNotExist) && !expected:
	case wal.IsDiskError(err):
		return fmt.Errorf("raft: reading term and vote: %w", err)
	case err != nil:
		return fmt.Errorf("raft: term and vote are lost; this server must not take part any more: %w", err)
	default:
		vote, ok := decodeVote(content)
		if !ok {
			return fmt.Errorf("raft: %w: malformed vote of %d bytes", wal.ErrCorrupt, len(content))
		}
		p.term, p.votedFor = vote.term, vote.votedFor
	}
	if t := max(p.log.lastTerm(), p.log.baseTerm); t > p.term {
		p.term, p.votedFor = t, 0 // the entry survived a crash, but the term did not, so the server has promised nothing in it
	}
	return nil
}

// readSnapshot reads the snapshot. If the file is damaged or missing, the log shows
// whether there was one: it then begins after the snapshot.
func (p *persistent) readSnapshot(parts *wal.Parts, cluster string) error {
	content, err := parts.Read()
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, wal.ErrCorrupt):
		return nil
	case err != nil:
		return err
	}
	snap, ok := decodeSnapshot(content)
	if !ok {
		return fmt.Errorf("raft: %w: malformed snapshot of %d bytes", wal.ErrCorrupt, content.Len())
	}
	if !wal.SameCluster(snap.cluster, cluster) {
		return &ClusterError{What: "the snapshot", Server: cluster, Other: snap.cluster}
	}
	p.snapshot = snap
	if snap.term > p.term {
		p.term, p.votedFor = snap.term, 0
	}
	return nil
}

// saveVote saves the current term and the vote in it, zero for none.
func (j *journal) saveVote(t Term, votedFor node.ID) {
	j.exitOn(j.wal.ReplaceCopies(voteName, voteRecord{t, votedFor}.encode(nil)))
	j.vote = j.wal.Written()
}

// saveEntries records that the log now ends in these entries, which begin at index
// first.
func (j *journal) saveEntries(first Index, entries []Entry) {
	// A sync that is under way may cover entries that were removed here. It says
	// nothing about the new ones.
	j.cut(first - 1)
	for len(entries) > 0 {
		n := chunk(entries)
		j.append(entriesRecord{first, entries[:n]}.encode(j.scratch[:0]))
		first += Index(n)
		entries = entries[n:]
		j.writing = append(j.writing, extent{j.wal.Appended(), first - 1})
	}
}

// cut notes that no entry behind an index counts as durable.
func (j *journal) cut(index Index) {
	j.durable = min(j.durable, index)
	for i := len(j.writing) - 1; i >= 0 && j.writing[i].last > index; i-- {
		j.writing[i].last = index
	}
}

// saveLoss saves what damage may have taken, or that it has been repaired.
func (j *journal) saveLoss(l loss) { j.append(lossRecord(l).encode(j.scratch[:0])) }

// saveSnapshot begins to write the newest snapshot. It returns how much must be durable before
// the snapshot is, or before commitSnapshot is called if the snapshot has several parts.
func (j *journal) saveSnapshot(encoded blob.List) (written uint64) {
	j.exitOn(j.parts.Write(encoded))
	if encoded.Single() {
		written, _ = j.commitSnapshot()
		return written
	}
	return j.wal.Written()
}

// commitSnapshot replaces the previous snapshot by the new one. It returns false if it has
// written more parts instead. When these are durable, it must be called again.
func (j *journal) commitSnapshot() (written uint64, done bool) {
	done, err := j.parts.Commit()
	j.exitOn(err)
	return j.wal.Written(), done
}

// rewrite writes the whole log to a new segment and drops the older ones. After
// compaction, the log is short.
func (j *journal) rewrite(l *log, lost loss) { j.rewriteAfter(l.base, l, lost) }

// rewriteAfter does the same with the part of the log after an index.
func (j *journal) rewriteAfter(index Index, l *log, lost loss) {
	j.wal.Cut()
	first := j.wal.Appended() + 1
	encodeJournal(index, l, lost, j.scratch, j.append)
	j.writing = append(j.writing, extent{j.wal.Appended(), l.lastIndex()})
	j.wal.Drop(first)
}

// replaced notes that a durable snapshot has replaced the log up to index, and that the
// log now ends at last.
func (j *journal) replaced(index, last Index) {
	j.cut(last)
	j.durable = max(j.durable, index)
}

func (j *journal) append(record []byte) {
	j.scratch = wal.Reusable(record)
	j.exitOn(j.wal.Append(record))
}

func (j *journal) exitOn(err error) {
	if err != nil {
		j.env.Exit(err)
	}
}

// flush starts a sync of what was saved. If a sync is already under way, the next one
// follows it.
func (j *journal) flush() { j.wal.Flush() }

// synced handles the end of a sync. Messages that waited for it are sent.
func (j *journal) synced(sync node.Sync, err error) {
	// The error may come from starting the next sync. This one has still succeeded, and
	// its messages have been sent.
	err = j.wal.Synced(sync, err)
	done := 0
	for done < len(j.writing) && j.writing[done].records <= j.wal.Durable() {
		j.durable = max(j.durable, j.writing[done].last)
		done++
	}
	j.writing = append(j.writing[:0], j.writing[done:]...)
	j.exitOn(err) // never retry: see the package documentation
}

// voteDurable reports whether the disk holds the newest term and vote.
func (j *journal) voteDurable() bool { return j.wal.Covers(j.vote) }

// covers reports whether this much is durable.
func (j *journal) covers(written uint64) bool { return j.wal.Covers(written) }
