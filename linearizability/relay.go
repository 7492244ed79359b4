package linearizability

import (
	"runtime"
	"time"

	"github.com/anishathalye/porcupine"

	"quorumlab/internal/system/watchdog"
)

// relayPanics calls a function that searches with Porcupine. Porcupine calls the model in goroutines of its own.
// There, a panic of a user's model would end the process, and t.FailNow would leave the search waiting. So
// relayPanics abandons the search, and repeats either in the calling goroutine.
func relayPanics(m porcupine.Model, search func(porcupine.Model)) {
	ended := make(chan watchdog.Ending, 2) // for the model and for the search
	abandon := func(e watchdog.Ending) {
		if !e.Returned {
			ended <- e
			runtime.Goexit()
		}
	}
	step, hash := m.Step, m.Hash
	m.Step = func(state, input, output any) (ok bool, next any) {
		watchdog.Observe(func() { ok, next = step(state, input, output) }, abandon)
		return ok, next
	}
	m.Hash = func(state any) (sum uint64) { // it panics if an interface in the state holds a slice or a map
		watchdog.Observe(func() { sum = hash(state) }, abandon)
		return sum
	}
	go watchdog.Observe(func() { search(m) }, func(e watchdog.Ending) { ended <- e })
	ending := <-ended
	ending.Repeat()
}

// checkOperations is Porcupine's check. A limit of zero means no limit.
func checkOperations(m porcupine.Model, operations []porcupine.Operation, limit time.Duration) (verdict porcupine.CheckResult) {
	relayPanics(m, func(m porcupine.Model) { verdict = porcupine.CheckOperationsTimeout(m, operations, limit) })
	return verdict
}

// checkOperationsVerbose also returns the longest orders that the search has found.
func checkOperationsVerbose(m porcupine.Model, operations []porcupine.Operation, limit time.Duration) (verdict porcupine.CheckResult, found porcupine.LinearizationInfo) {
	relayPanics(m, func(m porcupine.Model) { verdict, found = porcupine.CheckOperationsVerbose(m, operations, limit) })
	return verdict, found
}
