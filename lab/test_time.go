package lab

import (
	"math"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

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
	var lock sync.Mutex // of end, next, passed and failed
	next, passed := first, 0
	take := func() (seed uint64, ok bool) {
		lock.Lock()
		defer lock.Unlock()
		if len(failed) >= enoughFailures || next == math.MaxUint64 || !time.Now().Before(end) {
			return 0, false
		}
		next++
		return next - 1, true
	}
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for seed, ok := take(); ok; seed, ok = take() {
				var r *Result
				err := s.guarded(testLimits(), func(s Scenario) { r = Run(s.longEnough(seed), p, seed) })
				ok := err == nil && r.Verdict == linearizability.VerdictOK && r.Scenario.Bites(r) == nil
				if ok {
					found.add(r)
				}
				lock.Lock()
				if ok {
					passed++
				} else {
					failed = append(failed, seed)
				}
				if err != nil {
					end = began // a handler that doesn't return would block every core
				}
				lock.Unlock()
			}
		})
	}
	workers.Wait()
	t.Logf("-for: %d seeds passed and %d failed in %v", passed, len(failed), time.Since(began).Round(time.Second))
	slices.Sort(failed)
	return failed
}
