package broker

import (
	"slices"

	"quorumlab/internal/wal"
)

// The protocols repair a damaged log or snapshot, and a damaged copy of a small file. The member logs
// that, and finds the losses that they can't repair alone (witness.go).

// corruption is the part of a member that logs damage and repairs.
type corruption struct {
	damaged bool     // as the protocol reported after the last call
	copies  []string // that were damaged; the first sync repairs them
}

// inspect logs what is wrong with the folder before the protocol opens it. It reports whether the
// server has forgotten votes.
func (m *member) inspect() (lost bool, err error) {
	disk, log := m.disk, m.config.Protocol // the log has the name of the protocol
	files, err := disk.List()
	if err != nil {
		return false, err
	}
	end, err := wal.FindEnd(disk, log)
	if err != nil {
		return false, err
	}
	m.records = max(end.Last, end.Durable)
	m.loadHistory(files)
	if err := m.loadCredentials(files); err != nil {
		return false, err
	}
	if end.Last < end.Durable {
		m.log.Error("records of the log are damaged or missing", "lastRecord", end.Last, "expected", end.Durable)
	}
	lost = slices.Contains(files, wal.LostFile)
	for _, name := range []string{voteFiles[log], log + "-cluster"} {
		damaged, missing := wal.CheckCopies(disk, name)
		if end.Durable > 0 { // before that, a crash can leave none
			damaged = append(damaged, missing...)
		}
		switch {
		case len(damaged) == 1:
			m.log.Error("one of two copies is damaged or missing", "file", damaged[0])
			m.copies = append(m.copies, damaged[0])
		case len(damaged) == 2 && name == voteFiles[log]:
			m.log.Error("both copies of the vote are damaged or missing", "files", damaged)
			lost = true
		}
	}
	return lost, nil
}

// checkSnapshot logs if the protocol has started without its snapshot. It may not need a repair,
// because the log can still have all commands.
func (m *member) checkSnapshot() {
	files, _ := m.env.Disk().List()
	name := m.config.Protocol + "-snapshot"
	if length, _ := m.SnapshotState(); length == 0 && slices.Contains(files, name) {
		m.log.Error("the snapshot can't be used", "file", name)
	}
}

// logRepairedCopies is called after a successful sync.
func (m *member) logRepairedCopies() {
	for _, file := range m.copies {
		m.log.Info("the copy is repaired", "file", file)
	}
	m.copies = nil
}

// logCorruption logs when a repair by the other servers begins and ends, and tells the peers.
func (m *member) logCorruption() {
	damaged := m.Damaged()
	if damaged == m.damaged {
		return
	}
	if damaged {
		m.log.Error("data is damaged or lost; this server doesn't vote until the others have repaired it")
	} else {
		m.log.Info("the data is repaired; this server votes again")
	}
	m.damaged = damaged
	m.greet()
}
