package lab

import (
	"sync"

	"quorumlab/sim"
)

// effectLog records the faults that have taken effect in some seed of a test, sweep or study, so
// that later seeds can skip the experiment. It is safe for concurrent use. A nil log records
// nothing.
type effectLog struct{ effective sync.Map }

type effectKey struct {
	protocol string
	fault    sim.Fault
}

func (l *effectLog) add(p Protocol, f sim.Fault) {
	if l != nil {
		l.effective.Store(effectKey{p.Name, f}, true)
	}
}

func (l *effectLog) contains(p Protocol, f sim.Fault) bool {
	if l == nil {
		return false
	}
	_, found := l.effective.Load(effectKey{p.Name, f})
	return found
}
