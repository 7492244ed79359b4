package raft

import (
	"errors"
	"fmt"
	"io/fs"

	"quorumlab/internal/wal"
	"quorumlab/node"
)

// WriteLog writes a log and a term to an empty disk, without a vote in that term. It is
// for experiments that don't begin with an empty cluster. Call it before the server
// starts, for example in a node.Factory. When the server boots again, the disk has a
// log, and WriteLog does nothing. What it writes becomes durable with the server's
// first sync.
//
// The error names the invalid entry, or comes from the disk.
func WriteLog(env node.Env, term Term, entries ...Entry) error {
	return WriteLogAndVote(env, term, 0, entries...)
}

// WriteLogAndVote is like WriteLog, for a server that has voted in its term.
func WriteLogAndVote(env node.Env, term Term, votedFor node.ID, entries ...Entry) error {
	before := Term(1)
	for i := range entries {
		if entries[i].Term < before {
			return fmt.Errorf("raft: entries[%d] is of term %d: it has to be at least %d", i, entries[i].Term, before)
		}
		before = entries[i].Term
	}
	if len(entries) > 0 && term < before {
		return fmt.Errorf("raft: term is %d: the last entry is of term %d", term, before)
	}
	if _, err := wal.ReadCopies(env.Disk(), voteName); !errors.Is(err, fs.ErrNotExist) {
		return nil // the disk already has a log
	}
	log, records, err := wal.Open(env, journalName)
	if err != nil || len(records) > 0 {
		return err
	}
	if err := log.ReplaceCopies(voteName, voteRecord{term, votedFor}.encode(nil)); err != nil {
		return err
	}
	for first := Index(1); len(entries) > 0; {
		n := chunk(entries)
		if err := log.Append(entriesRecord{first, entries[:n]}.encode(nil)); err != nil {
			return err
		}
		first, entries = first+Index(n), entries[n:]
	}
	return nil
}
