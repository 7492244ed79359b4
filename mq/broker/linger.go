package broker

import "time"

// Replicating a batch costs the cluster as much CPU time as a hundred small commands. If each batch
// were proposed as soon as the previous batch completed, a stream of commands would be split into
// many small batches, taking CPU time away from the client. After a full batch, subsequent batches
// therefore linger until they are full too. Synchronous clients never fill a batch, and so are not
// delayed, unless there are hundreds of them.
const (
	fullBatch = 256 // number of commands in a full batch
	// A batch waits for more commands for at most maxTicks intervals of lingerTick, and only as
	// long as it grows during each interval.
	lingerTick = time.Millisecond
	maxTicks   = 5
	// After maxShortBatches consecutive batches have waited without filling up, the burst of
	// commands is assumed to have ended, and batches stop waiting.
	maxShortBatches = 3
)

// linger holds the state that a member uses to decide when to propose a batch.
type linger struct {
	lingerCredits int // how many more batches may wait in vain to fill up before batches stop waiting
	ticks         int // number of lingerTick intervals that the next batch has started waiting; zero if it is not waiting
	commands      int // number of commands in the waiting batch when the current interval began
}

// next proposes the next batch, unless a batch is already in flight or commands are being held.
func (m *member) next() {
	if m.batch != nil || m.holdsCommands() {
		return
	}
	m.paused = m.snapshotIsLate() && m.outbox.awaitUrgent()
	if m.paused {
		return
	}
	minCommands := 1
	if m.lingerCredits > 0 {
		minCommands = fullBatch
	}
	if commands := m.proposeIf(minCommands); commands > 0 && m.ticks == 0 {
		m.beginTick(commands)
	}
}

func (m *member) beginTick(commands int) {
	m.ticks, m.commands = m.ticks+1, commands
	m.env.SetTimer(lingerTimer, lingerTick)
}

func (m *member) endTick() {
	switch commands := m.proposeIf(fullBatch); {
	case commands == 0:
	case commands > m.commands && m.ticks < maxTicks:
		m.beginTick(commands)
	default:
		m.lingerCredits--
		m.proposeIf(1)
	}
}

// proposeIf proposes the next batch if it contains at least minCommands commands or cannot grow any
// further. Otherwise, it returns the number of commands waiting.
func (m *member) proposeIf(minCommands int) (waiting int) {
	m.batch, waiting = m.outbox.take(minCommands)
	if m.batch == nil {
		return waiting
	}
	if len(m.batch.done) >= fullBatch {
		m.lingerCredits = maxShortBatches
	}
	m.ticks = 0
	m.env.StopTimer(lingerTimer)
	m.propose()
	return 0
}
