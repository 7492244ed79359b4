package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"

	"quorumlab/node"
)

// A log that has lost its end looks as if it had never been longer, and a server that has lost all its
// files looks new. This file has what reveals such losses from outside of the log.

// Numbers is implemented by disks that keep growing numbers at almost no cost. A number survives the
// end of the process. After a loss of power it may be lower than it was, or zero.
//
// On such a disk, a log notes its last durable record after each sync, before it sends what waited for
// it. Open reports damage if the log is shorter.
type Numbers interface {
	Number(name string) uint64
	Raise(name string, to uint64)
}

// EndName is the name of the number in which a log notes its last durable record.
func EndName(log string) string { return log + "-end" }

// End says how long a log is, in numbers of records.
type End struct {
	Last    uint64 // the last record that can be read
	Durable uint64 // the last one that is known to have been durable; higher if the log has lost its end
}

// FindEnd reads a log without changing it.
func FindEnd(disk node.Disk, log string) (End, error) {
	r, _, err := readSegments(disk, log)
	return End{r.last(), max(r.durable(), r.recordedEnd)}, err
}

// LostFile is an empty file in the folder of a server of the queue. It says that the server has
// forgotten votes or promises, and must ask the others for a Loss before it opens its log.
const LostFile = "lost"

// Loss is the most that a server can have forgotten, according to all other servers.
type Loss struct {
	Round   uint64 // the highest term or ballot in which it can have voted
	Slot    uint64 // Paxos: the highest slot in which it can have accepted a value
	Records uint64 // the last record that it has reported as durable
}

// MarkLoss makes Open report damage with this loss, until Restart has replaced the log.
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

// CheckCopies returns the copies of a file that are damaged, and those that are missing.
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
