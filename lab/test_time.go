package lab

import (
	"math"
	"slices"
	"sync"
	"testing"
	"time"

	"quorumlab/internal/system/parallel"
	"quorumlab/linearizability"
)

const (
	// enoughFailures ends a search before its time is over.
	enoughFailures = 10
	// reportTime is what a test needs to report a failure after a search.
	reportTime = time.Minute
)

// endOf returns when a search of the given length ends, so that go test doesn't stop it.
func endOf(t *testing.T, length time.Duration) time.Time {
	t.Helper()
	end := time.Now().Add(length)
	if limit, ok := t.Deadline(); ok && limit.Add(-reportTime).Before(end) {
		t.Logf("-for: go test would stop this test in %v; add -timeout 0", time.Until(limit).Round(time.Second))
		return limit.Add(-reportTime)
	}
	return end
}

// search runs seeds on all cores for the given time. It returns those that failed, which Test runs
// again to report them, and adds the others to the findings.
func (s Scenario) search(t *testing.T, p Protocol, first uint64, length time.Duration, found *findings) (failed []uint64) {
	t.Helper()
	began := time.Now()
	end := endOf(t, length)
	var lock sync.Mutex // of end, passed and failed
	passed := 0
	goesOn := func() bool {
		lock.Lock()
		defer lock.Unlock()
		return len(failed) < enoughFailures && time.Now().Before(end)
	}
	parallel.Each(0, func(yield func(uint64) bool) {
		for seed := first; seed < math.MaxUint64 && goesOn() && yield(seed); seed++ {
		}
	}, func(seed uint64) {
		var r *Result
		err := s.guarded(testLimits(), func(s Scenario) { r = Run(s, p, seed) })
		ok := err == nil && r.Verdict == linearizability.VerdictOK && r.Scenario.Bites(r) == nil
		lock.Lock()
		defer lock.Unlock()
		if ok {
			found.add(r)
			passed++
		} else {
			failed = append(failed, seed)
		}
		if err != nil && !fillsMemory(err) {
			end = began // a handler that doesn't return would block every core
		}
	})
	t.Logf("-for: %d seeds passed and %d failed in %v", passed, len(failed), time.Since(began).Round(time.Second))
	slices.Sort(failed)
	return failed
}
