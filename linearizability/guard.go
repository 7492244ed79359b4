package linearizability

import (
	"sync/atomic"

	"github.com/anishathalye/porcupine"

	"quorumlab/internal/system/watchdog"
)

// MaxSearchMemory is the number of bytes, including garbage, that a search may add to
// the heap. If a search needs more, the verdict is VerdictUnknown.
const MaxSearchMemory = 2 << 30

// guard ends a search that uses too much memory. Porcupine remembers every state that
// it has seen and can't be stopped, but it ends when no further step is possible.
type guard struct {
	limit, before uint64
	steps         int
	full          atomic.Bool // atomic, because it is read after a timeout while the search may still run
}

// guarded returns a model that behaves like m until the memory is used up.
func guarded(m porcupine.Model, limit uint64) (porcupine.Model, *guard) {
	g := &guard{limit: limit, before: watchdog.HeapBytes()}
	step := m.Step
	m.Step = func(state, input, output any) (bool, any) {
		if g.exceeded() {
			return false, state
		}
		return step(state, input, output)
	}
	return m, g
}

// heapCheckInterval is the number of steps between two checks of the heap.
const heapCheckInterval = 1 << 10

func (g *guard) exceeded() bool {
	g.steps++
	if g.steps%heapCheckInterval == 0 && watchdog.HeapBytes() > g.before+g.limit {
		g.full.Store(true)
	}
	return g.full.Load()
}
