package lab

import (
	"math"
	"testing"
	"time"

	"quorumlab/internal/testing/testflags"
)

const (
	// enoughFailures is the number of failing seeds that ends a -for search early.
	enoughFailures = 10
	// reportTime is the time reserved for shrinking and reporting a failure after a -for search.
	reportTime = time.Minute
)

// requireTime fails the test immediately if the go test timeout would expire before the given
// number of protocols have each run for the -for duration. All tests in a package share that
// timeout. Shortening the search instead would let the test pass without doing what the user
// requested.
func requireTime(t *testing.T, protocols int) {
	t.Helper()
	deadline, limited := t.Deadline()
	if !limited || testflags.For == 0 {
		return
	}
	if testflags.CurrentFilter().Restricts(t.Name()) {
		protocols = 1 // -run or -skip may exclude all the other protocols
	}
	left := time.Until(deadline)
	if testflags.For > (left-reportTime)/time.Duration(protocols) {
		t.Fatalf("-for: the test needs %v per protocol plus %v for reporting, but go test will time out in %v; add -timeout 0", testflags.For, reportTime, left.Round(time.Second))
	}
}

// testFor runs consecutive seeds, starting at first, for the given wall-clock time.
func (pt *protocolTest) testFor(t *testing.T, first uint64, length time.Duration) {
	t.Helper()
	if testflags.FailFast() && t.Failed() {
		return
	}
	if testflags.CurrentFilter().Restricts(t.Name()) {
		t.Log("-for: running only the seeds that -run and -skip select")
	}
	search := timedSearch{began: time.Now(), length: length}
	pt.testSeries(t, search.series(first))
	t.Logf("-for: %d additional seeds passed and %d failed in %v", search.passed, search.failed, time.Since(search.began).Round(time.Second))
}

// timedSearch counts the seeds that pass and fail during a -for search.
type timedSearch struct {
	began          time.Time
	length         time.Duration
	passed, failed int
}

func (s *timedSearch) series(first uint64) series {
	return series{seeds: seedsBetween(first, math.MaxUint64-1), deadline: s.began.Add(s.length), isEnough: func(o seedOutcome) bool {
		if o.fails() {
			s.failed++
		} else {
			s.passed++
		}
		return s.failed == enoughFailures
	}}
}
