package paxos

import (
	"errors"
	"fmt"
	"io/fs"

	"quorumlab/internal/wal"
	"quorumlab/node"
	"quorumlab/rsm"
)

// WriteLog writes accepted proposals to an empty disk, and up to which slot they are
// known to be chosen. It is for experiments that don't begin with an empty cluster,
// such as the example of Howard and Mortier. Call it before the server starts, for
// example in a node.Factory. When the server boots again, the disk has a log, and
// WriteLog does nothing.
//
// Sort the proposals by slot, leave out holes, and give each a ballot. The server has
// then promised the highest of these ballots. Its cluster has no name, and is in its
// first configuration. The written data becomes durable with the server's first sync.
// Invariants records these proposals when they become durable, but can't know what was
// chosen before. So if you use Invariants, chosen must be zero.
//
// The error names the invalid proposal, or comes from the disk.
func WriteLog(env node.Env, chosen Slot, accepted ...Proposal) error {
	return WriteLogAndPromise(env, 0, chosen, accepted...)
}

// WriteLogAndPromise is like WriteLog, for a server that may have promised a higher ballot than
// it has accepted.
func WriteLogAndPromise(env node.Env, promised Ballot, chosen Slot, accepted ...Proposal) error {
	var before Slot
	for i, p := range accepted {
		if p.Slot <= before {
			return fmt.Errorf("paxos: accepted[%d] is of slot %d: it has to be more than %d", i, p.Slot, before)
		}
		if p.Ballot == 0 {
			return fmt.Errorf("paxos: accepted[%d] has no ballot", i)
		}
		before, promised = p.Slot, max(promised, p.Ballot)
	}
	if chosen > before {
		return fmt.Errorf("paxos: chosen is %d: the last slot is %d", chosen, before)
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
