package rsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"

	"quorumlab/internal/wal"
	"quorumlab/node"
)

// Journal is a list of records on a server's disk. It is also the server's environment, with one difference:
// its Send waits until the disk holds all earlier records. So append first, and then send.
//
// After a crash, Load returns the records as they were at some moment since the last message left: a record is
// whole, or gone with all later ones. If the disk fails, or is found damaged, the journal ends the process
// with Exit. The messages that still wait are then never sent.
//
// A server calls Load in its method Start, and passes each call of its method Synced on. If it embeds
// the journal, it has that method already. The names of the journal's files begin with "journal".
type Journal struct {
	node.Env
	loaded bool
	log    *wal.Log // nil before Load, and after an error

	// Each Replace begins a generation. The snapshot and each record begin with the number of theirs, because a crash
	// may keep the write of one file and lose that of another.
	generation uint64
	highest    uint64 // of all generations on the disk
	buffer     []byte
}

const (
	journalName  = "journal"
	snapshotName = "journal-snapshot"
)

// NewJournal returns the journal of a server that boots. It doesn't use env yet, so a [node.Factory] may call it.
// Pass the journal to [NewExecutor] as its environment, so that the answers to clients wait for the disk too.
func NewJournal(env node.Env) *Journal { return &Journal{Env: env} }

// Load returns the records that have survived, oldest first. Call it once, in Start. The caller may keep the
// records, but must not change them.
func (j *Journal) Load() [][]byte {
	if j.loaded {
		panic("rsm: Journal.Load was called twice; call it once, in Start")
	}
	j.loaded = true
	records, err := j.open()
	if !j.flush(err) {
		return nil
	}
	return records
}

// open writes again what it reads, because after a failed sync that may be only in the machine's memory.
func (j *Journal) open() (records [][]byte, err error) {
	var appended [][]byte
	j.log, appended, err = wal.Open(j.Env, journalName)
	if err != nil {
		return nil, err
	}
	snapshot, err := j.log.OpenFile(snapshotName)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if err == nil {
		d := NewDecoder(snapshot)
		j.generation = d.Number()
		for d.More() {
			records = append(records, d.Bytes())
		}
		if d.Failed() {
			return nil, fmt.Errorf("the file %s is not a snapshot of a journal", snapshotName)
		}
	}
	j.highest = j.generation
	for _, record := range appended {
		d := NewDecoder(record)
		generation := d.Number()
		j.highest = max(j.highest, generation)
		if generation == j.generation {
			records = append(records, d.Rest())
		}
	}
	return records, nil
}

// maxRecordBytes leaves room for the generation.
const maxRecordBytes = wal.MaxRecordBytes - binary.MaxVarintLen64

// Append adds a copy of a record, which must be shorter than 64 MiB. It doesn't wait for the disk.
func (j *Journal) Append(record []byte) {
	if !j.isOpen("Append") {
		return
	}
	if len(record) > maxRecordBytes { // after Exit, the server would restart and do the same again
		panic(fmt.Sprintf("rsm: Journal.Append got a record of %d bytes; split it into records of at most %d", len(record), maxRecordBytes))
	}
	encoded := binary.AppendUvarint(j.buffer[:0], j.generation)
	encoded = append(encoded, record...)
	j.buffer = wal.Reusable(encoded)
	j.flush(j.log.Append(encoded))
}

// Replace replaces all records by copies of the given ones, such as a snapshot and the entries after it. After a crash,
// the journal has all of them or none. They may have any length.
func (j *Journal) Replace(records ...[]byte) {
	if !j.isOpen("Replace") {
		return
	}
	j.highest++
	j.generation = j.highest
	encoded := binary.AppendUvarint(j.buffer[:0], j.generation)
	for _, record := range records {
		encoded = binary.AppendUvarint(encoded, uint64(len(record)))
		encoded = append(encoded, record...)
	}
	j.buffer = wal.Reusable(encoded)
	err := j.log.ReplaceFile(snapshotName, encoded)
	j.log.Cut()
	j.log.Drop(j.log.Appended() + 1)
	j.flush(err)
}

// Send sends a message once the disk holds all that was loaded, appended or replaced before. Messages leave in
// the order of the calls.
func (j *Journal) Send(to node.ID, m node.Message) {
	switch {
	case j.log != nil:
		j.log.Send(to, m)
	case !j.loaded:
		j.Env.Send(to, m)
	}
}

// Synced is the method of [node.Handler]. It sends the messages that have waited for a sync.
func (j *Journal) Synced(s node.Sync, err error) {
	if j.log != nil {
		err = j.log.Synced(s, err)
	}
	j.exitOn(err)
}

// isOpen reports whether the journal can be written.
func (j *Journal) isOpen(method string) bool {
	if !j.loaded {
		panic("rsm: Journal." + method + " was called before Load; call Load in Start")
	}
	return j.log != nil
}

// flush starts a sync after a write with the given result. It reports whether the process goes on.
func (j *Journal) flush(err error) bool {
	if err == nil {
		j.log.Flush()
		err = j.log.Err()
	}
	j.exitOn(err)
	return err == nil
}

func (j *Journal) exitOn(err error) {
	if err != nil {
		j.log = nil
		j.Exit(err)
	}
}
