package steer

import "quorumlab/node"

// effort estimates the CPU time and memory used by a run that builds up long logs, whose steps
// become slower as the logs grow. We use an estimate instead of a measurement so that grades do not
// depend on the wall clock.
type effort struct {
	nanoseconds int
	memory      int // bytes used by messages
}

// These constants estimate the CPU time and memory that a run consumes. They are rough, and only
// their ratios matter. Each byte that is saved or sent is counted as one nanosecond.
const (
	stepNanoseconds    = 4000 // cost of one step in a short run
	callNanoseconds    = 1500
	pendingNanoseconds = 10 // cost per unapplied log entry, in each handler call

	messageBytes = 200
	entryBytes   = 64
)

// exhausted reports whether the run has used up its time or memory budget and must end.
func (e *effort) exhausted() bool { return e.nanoseconds > 1e9 || e.memory > 256<<20 }

func (e *effort) addCall(s node.Status, padding int) {
	pending := max(int(s.Last)-int(s.Applied), 0)
	e.nanoseconds += callNanoseconds + pending*(pendingNanoseconds+padding/8)
}

func (e *effort) addMessage(body node.Message) {
	p := payloadOf(body)
	size := messageBytes + p.entries*entryBytes
	e.memory += size + p.bytes/8 // discounted because most messages share their snapshot data
	e.nanoseconds += size
}

func (e *effort) addWrite(bytes int) { e.nanoseconds += bytes }
