package broker

import (
	"hash/crc32"
	"slices"
	"time"

	"quorumlab/rsm"
)

// Raft and Paxos assume that a term and a position in the log name one command for ever. A restore breaks
// that: the cluster goes back, and uses the same terms and positions for other commands. So replicas keep a
// running hash of the commands that they have applied, and compare it (divergence.go).
//
// Two replicas are seldom at the same position. But histories part only where a leader begins, because a
// restore ends the leader's process. So it is enough to keep the hash after each leader's first command.
// That command has a timestamp in nanoseconds, so it differs even if clients do the same again.

// checkpoint is the hash of the first commands of a history.
type checkpoint struct {
	Commands uint64        `json:"commands"`
	Hash     uint64        `json:"hash"`
	Time     time.Duration `json:"time"` // of the queue, after these commands
}

func (c checkpoint) hasSameCommands(other checkpoint) bool {
	return c.Commands == other.Commands && c.Hash == other.Hash
}

// isShorterButLater is never true within one history, because the queue's time never goes back. It is true
// after a restore, because that time includes the age of the backup.
func (c checkpoint) isShorterButLater(other checkpoint) bool {
	return c.Commands < other.Commands && c.Time > other.Time
}

// history summarises a sequence of committed commands. It is stored and sent in JSON. A copy never changes.
type history struct {
	Leaders []checkpoint `json:"leaders"` // after the first command of each, oldest first
	End     checkpoint   `json:"end"`
	Term    uint64       `json:"term"` // in the timestamp of the last command
}

// maxCheckpoints limits the length of a history.
const maxCheckpoints = 256

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (h *history) isEmpty() bool { return len(h.Leaders) == 0 }

// add appends a command of the leader of a term. The queue has applied it at the time now.
func (h *history) add(term uint64, command []byte, now time.Duration) {
	h.End.Time = now
	h.End.Commands++
	h.End.Hash = rsm.HashWord(h.End.Hash, uint64(crc32.Checksum(command, castagnoli))) // the processor has an instruction for it
	if term != h.Term || h.isEmpty() {
		kept := h.Leaders[max(0, len(h.Leaders)+1-maxCheckpoints):]
		h.Leaders = append(slices.Clip(kept), h.End)
		h.Term = term
	}
}

// lastLeader returns zero for an empty history.
func (h *history) lastLeader() checkpoint {
	if h.isEmpty() {
		return checkpoint{}
	}
	return h.Leaders[len(h.Leaders)-1]
}

// contradicts reports whether neither history can be the beginning of the other. If one ends before the
// oldest checkpoint that the other has kept, only their times can show that.
func (h *history) contradicts(other history) bool {
	if h.isEmpty() || other.isEmpty() {
		return false
	}
	if h.End.Commands == other.End.Commands {
		return h.End.Hash != other.End.Hash
	}
	if h.End.isShorterButLater(other.Leaders[0]) || other.End.isShorterButLater(h.Leaders[0]) {
		return true
	}
	first := max(h.Leaders[0].Commands, other.Leaders[0].Commands)
	last := min(h.End.Commands, other.End.Commands)
	return !slices.EqualFunc(h.leadersBetween(first, last), other.leadersBetween(first, last), checkpoint.hasSameCommands)
}

func (h *history) leadersBetween(first, last uint64) []checkpoint {
	return slices.DeleteFunc(slices.Clone(h.Leaders), func(c checkpoint) bool { return c.Commands < first || c.Commands > last })
}
