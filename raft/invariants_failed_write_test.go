package raft

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
)

// A handler keeps running after a write has failed and it has called Exit, so its state changes
// although nothing reaches the disk. The write is not counted either, which makes the journal appear
// to have nothing left to sync.

var errDiskFull = errors.New("the disk is full")

// If the invariants took the new term for durable, they would require too much of a later repair.
func TestInvariantsDoNotTreatFailedVoteAsDurable(t *testing.T) {
	f := bootWith(t, 1, 3, 2)
	inv := NewInvariants()
	require.NoError(t, inv.Check(1, f.Server))

	f.env.disk.Broken = errDiskFull
	f.expire(ElectionTimer)
	require.ErrorIs(t, f.env.exit, errDiskFull)
	require.Equal(t, Term(3), f.Term())
	require.NoError(t, inv.Check(1, f.Server))
	require.Equal(t, voteRecord{term: 2}, inv.recorded(1).voteOnDisk())
}

// If the invariants took the repair for durable, they would treat the same corruption as new after
// the restart.
func TestInvariantsDoNotTreatFailedRepairAsDurable(t *testing.T) {
	f := corruptedFollower(t, 3)
	f.ask(1, AppendEntries{Term: 4, PrevLogIndex: 2, PrevLogTerm: 1})
	inv := NewInvariants()
	var h recorded
	require.NoError(t, inv.checkRepairing(&h, f.Server, true))

	f.env.disk.Broken = errDiskFull
	f.receive(1, AppendEntries{Term: 4, PrevLogIndex: 2, PrevLogTerm: 1, Entries: testEntries(3, 4)})
	require.ErrorIs(t, f.env.exit, errDiskFull)
	require.False(t, f.Repairing())
	require.NoError(t, inv.checkRepairing(&h, f.Server, false))
	require.True(t, h.repairing)
}
