package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"

	"quorumlab/node"
)

// A log that has lost its tail is indistinguishable from one that was never longer, and a server
// that has lost all of its files looks like a new server. This file implements the mechanisms that
// detect such losses using information stored outside the log.

// Numbers is implemented by disks that can store named, increasing counters very cheaply. A counter
// survives the exit of the process, but after a power failure it may revert to an earlier value or
// to zero.
//
// On such a disk, the log stores the number of its last durable record after each sync, before it
// sends the messages that were waiting for that sync. Open reports corruption if the log ends
// before that record.
type Numbers interface {
	Number(name string) uint64
	Raise(name string, to uint64)
}

// EndName returns the name of the [Numbers] counter in which a log stores the number of its last
// durable record.
func EndName(log string) string { return log + "-end" }

// End describes where a log ends, in terms of record numbers.
type End struct {
	Last    uint64 // the last readable record
	Durable uint64 // the last record known to have been durable; exceeds Last if the log has lost its tail
}

// FindEnd returns the end of a log without modifying it.
func FindEnd(disk node.Disk, log string) (End, error) {
	r, _, err := readSegments(disk, log)
	return End{r.last(), max(r.durable(), r.recordedEnd)}, err
}

// LostFile is the name of an empty marker file in a queue server's data directory. It indicates
// that the server has lost votes or promises, and must obtain a Loss from the other servers before
// it opens its log.
const LostFile = "lost"

// Loss is an upper bound on the state that a server may have lost, as determined by all of the
// other servers.
type Loss struct {
	Round   uint64 // the highest term or ballot in which the server may have voted
	Slot    uint64 // Paxos only: the highest slot in which the server may have accepted a value
	Records uint64 // the last record that the server reported as durable
}

// MarkLoss records a loss on the disk. Until Restart replaces the log, Open fails with a
// CorruptError that contains this loss.
func MarkLoss(disk node.Disk, log string, loss Loss) error {
	content, err := binary.Append(nil, binary.LittleEndian, loss)
	if err != nil {
		return err
	}
	return disk.Replace(lossFile(log), WithChecksum(content))
}

func lossFile(log string) string { return log + "-loss" }

func readLoss(disk node.Disk, log string) (*Loss, error) {
	content, err := ReadFile(disk, lossFile(log))
	if err != nil {
		return nil, err
	}
	loss := new(Loss)
	if _, err := binary.Decode(content, binary.LittleEndian, loss); err != nil {
		return nil, fmt.Errorf("%w: file %s", ErrCorrupt, lossFile(log))
	}
	return loss, nil
}

// CheckCopies checks both copies of a file, and returns the names of those that are corrupt and
// those that are missing.
func CheckCopies(disk node.Disk, name string) (corrupt, missing []string) {
	for _, file := range copyFiles(name) {
		switch _, err := readCopy(disk, file); {
		case errors.Is(err, ErrCorrupt):
			corrupt = append(corrupt, file)
		case errors.Is(err, fs.ErrNotExist):
			missing = append(missing, file)
		}
	}
	return corrupt, missing
}
