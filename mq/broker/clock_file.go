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
	// clockFile stores the wall clock time, in Unix nanoseconds, at which the queue's time was
	// zero. The second line is a checksum, which release 0.3 did not write.
	clockFile = "clock"
	// clockSlack is added to the time stored in the clock file, so that the file need not be
	// rewritten whenever the queue's clock falls slightly behind the wall clock. The resulting
	// error can only make data expire later.
	clockSlack = 100 * time.Millisecond
	// clockSaveInterval rate-limits small corrections to the clock file that make data expire
	// sooner.
	clockSaveInterval = time.Second
)

// clockFileState tracks the contents of the clock file and when it may next be rewritten.
type clockFileState struct {
	saved    time.Time
	nextSave time.Duration // local time, as returned by Env.Now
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

// load initialises the estimate of the queue's time from the clock file. If the file is missing or
// corrupt, the server starts without an estimate.
func (m *timedMachine) load() {
	content, err := m.env.Disk().Read(clockFile)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	zero, ok := decodeClock(content)
	if !ok {
		m.log.Error("the clock file is corrupt, so this server cannot determine its downtime", "file", clockFile)
		return
	}
	estimate := time.Since(zero)
	if estimate < -largeJump {
		m.log.Warn("the system clock moved backwards, so this server cannot determine its downtime; check the system clocks")
	}
	m.known, m.saved = true, zero
	m.offset = min(max(1, estimate), mq.KnownTime/2) - m.env.Now()
}

// save rewrites the clock file if it has drifted too far from the state machine's time.
func (m *timedMachine) save() {
	now := m.env.Now()
	zero := time.Now().Round(0).Add(clockSlack - m.seen)
	late := m.saved.Sub(zero) // how much later data would expire if the server restarted with the current file
	if late.Abs() <= clockSlack || late > 0 && late < clockSaveInterval && now < m.nextSave {
		return
	}
	if m.env.Disk().Replace(clockFile, encodeClock(zero)) == nil {
		m.saved, m.nextSave = zero, now+clockSaveInterval
	}
}
