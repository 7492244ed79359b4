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
func (m Model) relayPanics(model porcupine.Model, search func(porcupine.Model)) {
	if !m.userDefined { // watching each step costs time
		search(model)
		return
	}
	ended := make(chan watchdog.Ending, 2) // for the model and for the search
	abandon := func(e watchdog.Ending) {
		if !e.Returned {
			ended <- e
			runtime.Goexit()
		}
	}
	step, hash := model.Step, model.Hash
	model.Step = func(state, input, output any) (ok bool, next any) {
		watchdog.Observe(func() { ok, next = step(state, input, output) }, abandon)
		return ok, next
	}
	model.Hash = func(state any) (sum uint64) { // it panics if an interface in the state holds a slice or a map
		watchdog.Observe(func() { sum = hash(state) }, abandon)
		return sum
	}
	go watchdog.Observe(func() { search(model) }, func(e watchdog.Ending) { ended <- e })
	ending := <-ended
	ending.Repeat()
}

// checkOperations is Porcupine's check. A limit of zero means no limit.
func (m Model) checkOperations(model porcupine.Model, operations []porcupine.Operation, limit time.Duration) (verdict porcupine.CheckResult) {
	m.relayPanics(model, func(model porcupine.Model) { verdict = porcupine.CheckOperationsTimeout(model, operations, limit) })
	return verdict
}

// checkOperationsVerbose also returns the longest orders that the search has found.
func (m Model) checkOperationsVerbose(model porcupine.Model, operations []porcupine.Operation, limit time.Duration) (verdict porcupine.CheckResult, found porcupine.LinearizationInfo) {
	m.relayPanics(model, func(model porcupine.Model) {
		verdict, found = porcupine.CheckOperationsVerbose(model, operations, limit)
	})
	return verdict, found
}
