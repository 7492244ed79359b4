package raft

import (
	"errors"
	"fmt"
	"io/fs"

	"quorumlab/internal/wal"
	"quorumlab/node"
)

// WriteLog initialises an empty disk with the given term and log entries, and no vote. Use it to
// start an experiment from a state other than an empty cluster. Call it before the server starts,
// for example in a node.Factory. It does nothing if the disk already contains a log, as it does
// after a restart. The data becomes durable with the server's first sync.
//
// WriteLog returns an error if the terms are out of order or the disk fails.
func WriteLog(env node.Env, term Term, entries ...Entry) error {
	return WriteLogAndVote(env, term, 0, entries...)
}

// WriteLogAndVote is like [WriteLog], but also records a vote for votedFor in the given term.
func WriteLogAndVote(env node.Env, term Term, votedFor node.ID, entries ...Entry) error {
	before := Term(1)
	for i := range entries {
		if entries[i].Term < before {
			return fmt.Errorf("raft: entries[%d] has term %d: it must be at least %d", i, entries[i].Term, before)
		}
		before = entries[i].Term
	}
	if len(entries) > 0 && term < before {
		return fmt.Errorf("raft: term is %d: it must be at least the last entry's term (%d)", term, before)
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
