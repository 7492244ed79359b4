package broker

import "time"

// A batch costs the cluster as much processor time as a hundred short commands. If each were
// proposed as soon as the last one is answered, a stream of commands would travel in short batches,
// which take the processor from its client. So after a full batch, the next ones linger until they
// are full too. Clients that wait for their answers never fill a batch, unless there are hundreds.
const (
	fullBatch = 256 // commands
	// A batch lingers for at most maxTicks, and only as long as it grows in each.
	lingerTick = time.Millisecond
	maxTicks   = 5
	// After so many batches in a row that have not become full, the stream has ended.
	maxShortBatches = 3
)

// linger is the part of a member that decides when a batch is proposed.
type linger struct {
	lingerCredits int // the number of batches that may still linger in vain
	ticks         int // that the waiting batch has begun; zero if none lingers
	commands      int // that it had at the beginning of the tick
}

// next proposes the next batch, unless one is under way.
func (m *member) next() {
	if m.batch != nil {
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

// proposeIf proposes the next batch if it has at least so many commands. Otherwise it returns how
// many are waiting.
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
