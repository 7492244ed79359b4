package lab

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"quorumlab/internal/history/effects"
	"quorumlab/lab/internal/schedules"
	"quorumlab/linearizability"
)

// handlerWatch makes the runs of a test, and notices what no single run shows about a queue's handlers. All protocols
// and seeds of the test share it.
type handlerWatch struct {
	test *testing.T // the user's own, which a handler may fail; nil without handlers

	differs atomic.Bool // a run was not the same when it was repeated
	// These count the failing seeds.
	failsByPause, failsOtherwise atomic.Int64

	mu       sync.Mutex
	suspects []suspect
}

// suspect is a run during which something else than a seed has failed the test.
type suspect struct {
	seed     uint64
	replay   *Replay // nil for the seed's first run
	returned bool
}

// watchHandlers ends a test whose handlers keep something in a variable.
func (s Scenario) watchHandlers(t *testing.T, seed uint64) *handlerWatch {
	t.Helper()
	if s.hasPrograms() || s.Workload.Driver == nil || s.draft(seed).handlerMachines() == nil {
		return new(handlerWatch)
	}
	w := &handlerWatch{test: t}
	if err := w.requireNoState(s, s.Protocols[0], seed); err != nil {
		t.Fatalf("seed %d: %v\n%s", seed, err, seedCommand(t.Name(), seed))
	}
	return w
}

// requireNoState makes a run twice, before any other. Only the first run of a test finds the variables of a handler
// empty: later ones would repeat exactly, and tell false stories. A Go map would not even survive parallel seeds.
// The run has a redelivery, because a handler may read its variables only then.
func (w *handlerWatch) requireNoState(s Scenario, p Protocol, seed uint64) (err error) {
	planned, invalid := resolve(s, p, seed)
	if invalid != nil {
		return nil // the seed reports it
	}
	faults := planned.schedule
	if s.triesCrashPoints(seed) {
		servers := schedules.Servers(planned.Servers)
		driver := planned.Workload.Driver(planned.driverContext(servers, new(uint64), func() time.Duration { return 0 }))
		faults = slices.Concat(faults, handlersOf(driver).CrashesAtStart(restartAfter))
	}
	stopped := s.guarded(testLimits(), func(s Scenario) {
		planned.guard = s.guard
		w.watching(suspect{seed: seed}, func() {
			if !planned.simulateHandlers(faults).equals(planned.simulateHandlers(faults)) {
				err = effects.ErrOutsideState
			}
		})
	})
	if stopped != nil {
		return stopped
	}
	return err
}

// simulateSeed makes all runs of a seed, or of a replay. It returns the first that doesn't pass, or else the first.
func (w *handlerWatch) simulateSeed(s Scenario, p Protocol, seed uint64, replay *Replay) (r *Result) {
	if replay != nil {
		r = w.replayInTest(s, *replay, p)
	} else {
		w.watching(suspect{seed: seed}, func() { r = Run(s, p, seed) })
	}
	if r.handlers == nil {
		return r
	}
	first := r
	if !first.repeatsExactly() {
		return w.reject(r)
	}
	if replay == nil {
		r = w.withCrashPoints(s, first)
	}
	switch {
	case r != first && !r.repeatsExactly():
		return w.reject(r)
	case r.Verdict == linearizability.VerdictViolation && r.passesCrashes:
		w.failsByPause.Add(1)
	case r.Verdict != linearizability.VerdictOK:
		w.failsOtherwise.Add(1)
	}
	return r
}

// repeatsExactly repeats a run with handlers, unless a failure has cut it short.
func (r *Result) repeatsExactly() bool {
	ranToItsEnd := r.Verdict == linearizability.VerdictOK || r.Failure.Judge == Expected
	return !ranToItsEnd || r.unchecked().simulateHandlers(r.plan.schedule).equals(handledRun{r.Fingerprint, r.Messages.Journal})
}

func (w *handlerWatch) simulateReplay(f Replay, s Scenario, p Protocol) (r *Result) {
	w.watching(suspect{seed: f.Seed, replay: &f}, func() { r = f.Run(s, p) })
	return r
}

// watching makes a run, and records it if the test fails meanwhile. With require, the run doesn't return.
func (w *handlerWatch) watching(run suspect, simulate func()) {
	if w != nil && w.test != nil && !w.test.Failed() {
		defer func() {
			if w.test.Failed() {
				w.mu.Lock()
				defer w.mu.Unlock()
				w.suspects = append(w.suspects, run)
			}
		}()
	}
	simulate()
	run.returned = true
}

// reject returns the result of a run that was not the same when it was repeated.
func (w *handlerWatch) reject(r *Result) *Result {
	w.differs.Store(true)
	return r.plan.invalidResult(effects.ErrOutsideState)
}

// report adds what the failures of a test have in common. It reports whether a handler has failed the test itself.
func (w *handlerWatch) report(someSeedFailed bool) (failedByHandler bool) {
	t := w.test
	if t == nil {
		return false
	}
	t.Helper()
	if w.failsByPause.Load() > 0 && w.failsOtherwise.Load() == 0 && !w.differs.Load() {
		t.Error("The test passes with crashes. It fails only if a consumer pauses for longer than its lease, as in a long garbage collection.")
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, run := range w.suspects {
		if someSeedFailed && run.returned { // that seed may have failed the test
			continue
		}
		failedByHandler = true
		const advice = "In a handler, use panic instead of assert, require or t.Error. A panic gets a full report."
		if run.replay == nil {
			t.Errorf("seed %d: the test failed during this seed. %s\n%s", run.seed, advice, seedCommand(t.Name(), run.seed))
			continue
		}
		faults := fmt.Sprint(run.replay.Schedule)
		t.Errorf("seed %d: the test failed during a run with these faults:\n%s\n%s\n%s", run.seed, faults, advice, replayCommand(t.Name(), *run.replay))
	}
	return failedByHandler
}
