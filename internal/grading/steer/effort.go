package steer

import "quorumlab/node"

// effort estimates what a long run costs. Its steps take more time the longer the logs are, and a grade must
// not depend on a clock.
type effort struct {
	nanoseconds int
	memory      int // in bytes, of the messages
}

// These times are rough, and only their ratios matter. A byte that is saved or sent counts as a nanosecond.
const (
	stepNanoseconds    = 4000 // in a short run
	callNanoseconds    = 1500
	pendingNanoseconds = 10 // for each entry that a server has not applied, in each call

	messageBytes = 200
	entryBytes   = 64
)

// exhausted reports whether a run has to end.
func (e *effort) exhausted() bool { return e.nanoseconds > 1e9 || e.memory > 256<<20 }

func (e *effort) addCall(s node.Status, padding int) {
	pending := max(int(s.Last)-int(s.Applied), 0)
	e.nanoseconds += callNanoseconds + pending*(pendingNanoseconds+padding/8)
}

func (e *effort) addMessage(body node.Message) {
	p := payloadOf(body)
	size := messageBytes + p.entries*entryBytes
	e.memory += size + p.bytes/8 // most messages share their snapshot
	e.nanoseconds += size
}

func (e *effort) addWrite(bytes int) { e.nanoseconds += bytes }
