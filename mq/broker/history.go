package broker

import (
	"hash/crc32"
	"slices"
	"time"

	"quorumlab/rsm"
)

// Raft and Paxos assume that a term and a log index identify one command forever. Restoring from a
// backup breaks this assumption, because the cluster rolls back and reuses the same terms and
// indexes for different commands. Replicas therefore keep a running hash of the commands that they
// have applied, and compare their hashes (see divergence.go).
//
// Two replicas are rarely at the same index, but histories can diverge only at the start of a
// leader's term, because a restore terminates the leader's process. It is therefore enough to keep
// the hash after each leader's first command. That command contains a nanosecond timestamp, so its
// hash differs even if clients repeat the same operations.

// checkpoint is a running hash of the commands that a replica has applied up to some point.
type checkpoint struct {
	Commands uint64        `json:"commands"`
	Hash     uint64        `json:"hash"`
	Time     time.Duration `json:"time"` // the queue's time after these commands
}

func (c checkpoint) hasSameCommands(other checkpoint) bool {
	return c.Commands == other.Commands && c.Hash == other.Hash
}

// isShorterButLater reports whether c has fewer commands than other but a later time. This is
// impossible within one history, because the queue's time never decreases. It happens after a
// restore, because the restored queue's time includes the age of the backup.
func (c checkpoint) isShorterButLater(other checkpoint) bool {
	return c.Commands < other.Commands && c.Time > other.Time
}

// history summarises a sequence of committed commands. It is stored and transmitted as JSON. Adding
// commands to a history does not affect earlier copies of it.
type history struct {
	Leaders []checkpoint `json:"leaders"` // checkpoint after each leader's first command, oldest first
	End     checkpoint   `json:"end"`
	Term    uint64       `json:"term"` // term in the last command's timestamp
}

// maxCheckpoints is the maximum number of hashes that a command history retains, one for each
// leader's first command.
const maxCheckpoints = 256

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (h *history) isEmpty() bool { return len(h.Leaders) == 0 }

// add appends a command that was proposed in the given term. The now argument is the queue's time
// after applying the command.
func (h *history) add(term uint64, command []byte, now time.Duration) {
	h.End.Time = now
	h.End.Commands++
	h.End.Hash = rsm.HashWord(h.End.Hash, uint64(crc32.Checksum(command, castagnoli))) // CRC-32C is hardware accelerated
	if term != h.Term || h.isEmpty() {
		kept := h.Leaders[max(0, len(h.Leaders)+1-maxCheckpoints):]
		h.Leaders = append(slices.Clip(kept), h.End)
		h.Term = term
	}
}

// lastLeader returns the running hash as of the most recent leader's first command, or the zero
// value if the history is empty.
func (h *history) lastLeader() checkpoint {
	if h.isEmpty() {
		return checkpoint{}
	}
	return h.Leaders[len(h.Leaders)-1]
}

// contradicts reports whether the two histories conflict, meaning that neither can be a prefix of
// the other. If one history ends before the other's oldest retained checkpoint, a conflict can be
// detected only by comparing their times.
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
