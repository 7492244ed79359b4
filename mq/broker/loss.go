package broker

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/wal"
	"quorumlab/node"
)

// A log that has lost its end looks as if it had never been longer. So a server notes the end of
// its log in a file of its own: when the log begins, at each start, and when it stops. If the log
// is shorter at the next start, the protocol treats it as damaged, and doesn't vote until the
// others have repaired it.

// logEndFile holds a logEnd as text.
const logEndFile = "log-end"

// logEnd is the newest segment of a log, and its length. The zero value means no log.
type logEnd struct {
	segment string
	bytes   int
}

// findLogEnd returns the end of the log on the disk. The log has the name of the protocol.
func (m *member) findLogEnd() (end logEnd, err error) {
	files, err := m.env.Disk().List()
	files = slices.DeleteFunc(files, func(file string) bool { return !strings.HasPrefix(file, m.identity.Protocol+".") })
	if err != nil || len(files) == 0 {
		return end, err
	}
	end.segment = slices.MaxFunc(files, compareSegments)
	content, err := m.env.Disk().Read(end.segment)
	end.bytes = len(content)
	return end, err
}

// compareSegments compares names that end with numbers.
func compareSegments(a, b string) int {
	if len(a) != len(b) {
		return len(a) - len(b)
	}
	return strings.Compare(a, b)
}

// checkLogEnd marks the log as damaged if it ends before the noted end.
func (m *member) checkLogEnd() error {
	var noted logEnd
	text, _ := m.env.Disk().Read(logEndFile) // older releases wrote none
	if _, err := fmt.Sscan(string(text), &noted.segment, &noted.bytes); err != nil {
		return nil
	}
	end, err := m.findLogEnd()
	if order := compareSegments(end.segment, noted.segment); err != nil || order > 0 || order == 0 && end.bytes >= noted.bytes {
		return err
	}
	m.log.Error("the end of the log is lost", "file", noted.segment, "bytes", noted.bytes, "newestFile", end.segment, "newestBytes", end.bytes)
	return wal.MarkIncomplete(m.env.Disk(), m.identity.Protocol)
}

// noteLogEnd writes the file. It becomes durable with the next sync, but not before the log.
func (m *member) noteLogEnd() {
	// Without a new note the old one stays, and the protocol reports a failing disk itself.
	if end, err := m.findLogEnd(); err == nil && end.segment != "" {
		m.notedEnd = m.env.Disk().Replace(logEndFile, fmt.Appendln(nil, end.segment, end.bytes)) == nil
	}
}

// logDamage logs when a repair begins and ends.
func (m *member) logDamage() {
	damaged := m.protocol.(node.DamageReporter).Damaged()
	switch {
	case damaged && !m.damaged:
		m.log.Error("data is damaged or lost; this server doesn't vote until the others have repaired it")
	case m.damaged && !damaged:
		m.log.Info("the data is repaired; this server votes again")
	}
	m.damaged = damaged
}
