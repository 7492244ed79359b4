package lab

import (
	"math"
	"testing"
	"time"

	"quorumlab/internal/testing/testflags"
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
	if testflags.CurrentFilter().Restricts(t.Name()) {
		protocols = 1 // -run or -skip may exclude all the others
	}
	left := time.Until(deadline)
	if testflags.For > (left-reportTime)/time.Duration(protocols) {
		t.Fatalf("-for: each protocol needs %v, and a report %v, but go test stops in %v; add -timeout 0", testflags.For, reportTime, left.Round(time.Second))
	}
}

// testFor runs seeds for the given time.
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
	t.Logf("-for: %d further seeds passed and %d failed in %v", search.passed, search.failed, time.Since(search.began).Round(time.Second))
}

// timedSearch counts the seeds of -for.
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
