package lab

import (
	"flag"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"quorumlab/internal/system/parallel"
	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
)

const (
	// enoughFailures ends a search before its time is over.
	enoughFailures = 10
	// reportTime is what a test needs to report a failure after a search.
	reportTime = time.Minute
)

// requireTime ends a test if go test would stop it before some protocols have had the time of -for. All tests of
// a package share one timeout. A search that was cut short would pass without having done what the user asked for.
func requireTime(t *testing.T, protocols int) {
	t.Helper()
	deadline, limited := t.Deadline()
	if !limited || testflags.For == 0 {
		return
	}
	if strings.Contains(flag.Lookup("test.run").Value.String(), "/") {
		protocols = 1 // it may select only one
	}
	left := time.Until(deadline)
	if testflags.For > (left-reportTime)/time.Duration(protocols) {
		t.Fatalf("-for: each protocol needs %v, and a report %v, but go test stops in %v; add -timeout 0", testflags.For, reportTime, left.Round(time.Second))
	}
}

// search runs seeds on all cores for the given time. It returns those that failed, which Test runs
// again to report them, and adds the others to the findings.
func (s Scenario) search(t *testing.T, p Protocol, first uint64, length time.Duration, found *findings) (failed []uint64) {
	t.Helper()
	began := time.Now()
	end := began.Add(length)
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
		err := s.guarded(testLimits(), func(s Scenario) { r = s.withCrashPoints(Run(s, p, seed), p) })
		ok := err == nil && r.Verdict == linearizability.VerdictOK && r.bitesInTest() == nil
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
	t.Logf("-for: %d further seeds passed and %d failed in %v", passed, len(failed), time.Since(began).Round(time.Second))
	slices.Sort(failed)
	return failed
}
