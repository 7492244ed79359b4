package critical

import (
	"quorumlab/internal/measure/served"
	"quorumlab/internal/narrative/causal"
	"quorumlab/sim"
)

// Recorder holds the causal record of a run, and the periods in which clients were partitioned.
type Recorder struct {
	*causal.Record
	world *sim.World
	cuts  map[clientLink][]served.Span
}

// Record starts recording w, which must not have started running. Recording does not affect the
// run.
func Record(w *sim.World) *Recorder {
	r := &Recorder{Record: causal.NewRecord(w), world: w, cuts: make(map[clientLink][]served.Span)}
	w.Observe(r.Record, causal.Kinds...)
	return r
}

// Release returns the recorder's buffers to a pool for reuse. Neither r nor its Run may be used
// afterwards. Release does nothing if r is nil.
func (r *Recorder) Release() {
	if r != nil {
		r.Record.Release()
	}
}
