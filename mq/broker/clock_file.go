package broker

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"strconv"
	"strings"
	"time"

	"quorumlab/mq"
)

const (
	// clockFile has the wall clock's reading, in Unix nanoseconds, at which the queue's time was zero. A
	// second line has a checksum; release 0.3 neither writes nor reads it. The file exists only if all
	// members understand mq.KnownTime.
	clockFile = "clock"
	// clockSlack is added to that reading, so that the file need not follow every small delay. Any
	// error makes things expire later.
	clockSlack = 100 * time.Millisecond
	// clockSaveInterval is the time between two writes of the file that make things expire a little sooner.
	clockSaveInterval = time.Second
)

// clockFileState is what a timedMachine knows about its file.
type clockFileState struct {
	saved    time.Time
	nextSave time.Duration // by Env.Now
}

func encodeClock(zero time.Time) []byte {
	line := fmt.Appendln(nil, zero.UnixNano())
	return fmt.Appendf(line, "%08x\n", crc32.ChecksumIEEE(line))
}

func decodeClock(content []byte) (zero time.Time, ok bool) {
	number, checksum, complete := strings.Cut(string(content), "\n")
	nanoseconds, err := strconv.ParseInt(number, 10, 64)
	zero = time.Unix(0, nanoseconds)
	return zero, err == nil && complete && (checksum == "" || string(encodeClock(zero)) == string(content))
}

// load makes the first estimate after a start. Without a valid file, this server has none.
func (m *timedMachine) load() {
	content, err := m.env.Disk().Read(clockFile)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	zero, ok := decodeClock(content)
	if !ok {
		m.log.Error("a file is damaged, so this server doesn't know its downtime", "file", clockFile)
		return
	}
	estimate := time.Since(zero)
	if estimate < -largeJump {
		m.log.Warn("the clock of this server was set back, so it doesn't know its downtime; check the clocks")
	}
	m.known, m.saved = true, zero
	m.offset = min(max(1, estimate), mq.KnownTime/2) - m.env.Now()
}

// save writes the file if it differs too much from the state machine's time.
func (m *timedMachine) save() {
	now := m.env.Now()
	zero := time.Now().Round(0).Add(clockSlack - m.seen)
	late := m.saved.Sub(zero) // by how much the file would make things expire later
	if late.Abs() <= clockSlack || late > 0 && late < clockSaveInterval && now < m.nextSave {
		return
	}
	if m.env.Disk().Replace(clockFile, encodeClock(zero)) == nil {
		m.saved, m.nextSave = zero, now+clockSaveInterval
	}
}
