package paxos

import (
	"errors"
	"fmt"
	"io/fs"

	"quorumlab/internal/wal"
	"quorumlab/node"
	"quorumlab/rsm"
)

// WriteLog initialises an empty disk with the given accepted proposals, of which those up to slot
// chosen are known to be chosen. Use it to start an experiment from a state other than an empty
// cluster, as in the example by Howard and Mortier. Call it before the server starts, for example
// in a node.Factory. It does nothing if the disk already contains a log, as it does after a
// restart.
//
// The proposals must be sorted by slot and have nonzero ballots; omit any holes. The server starts
// out having promised the highest of these ballots, in the first configuration of an unnamed
// cluster. The data becomes durable with the server's first sync. [Invariants] records the
// proposals at that point, but cannot know which values were chosen earlier, so chosen must be zero
// if the run uses Invariants.
//
// WriteLog returns an error if the arguments are invalid or the disk fails.
func WriteLog(env node.Env, chosen Slot, accepted ...Proposal) error {
	return WriteLogAndPromise(env, 0, chosen, accepted...)
}

// WriteLogAndPromise is like [WriteLog], but also records a promise, which may be higher than the
// ballot of any accepted proposal.
func WriteLogAndPromise(env node.Env, promised Ballot, chosen Slot, accepted ...Proposal) error {
	var before Slot
	for i, p := range accepted {
		if p.Slot <= before {
			return fmt.Errorf("paxos: accepted[%d] has slot %d: it must be greater than %d", i, p.Slot, before)
		}
		if p.Ballot == 0 {
			return fmt.Errorf("paxos: accepted[%d] has no ballot", i)
		}
		before, promised = p.Slot, max(promised, p.Ballot)
	}
	if chosen > before {
		return fmt.Errorf("paxos: chosen is %d: it must not exceed the last accepted slot (%d)", chosen, before)
	}
	if _, err := wal.ReadCopies(env.Disk(), promiseName); !errors.Is(err, fs.ErrNotExist) {
		return nil // the disk already has a log
	}
	log, records, err := wal.Open(env, logName)
	if err != nil || len(records) > 0 {
		return err
	}
	if err := log.ReplaceCopies(promiseName, appendPromise(nil, promised, before)); err != nil {
		return err
	}
	for _, p := range accepted {
		record := appendAccepted(nil, p.Ballot, 1, chosen, p.Slot, []rsm.Request{p.Request})
		if err := log.Append(record); err != nil {
			return err
		}
	}
	return nil
}
