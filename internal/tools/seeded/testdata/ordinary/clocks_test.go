//go:build go1.26

// Package ordinary has small tests that must get the same verdict with go test and from a seed. Those whose
// names begin with TestWrong have a bug. All others are correct.
package ordinary

import (
	"context"
	"flag"
	"testing"
	"time"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestDeadline(t *testing.T) {
	deadline, _ := t.Deadline()
	timeout := flag.Lookup("test.timeout").Value.(flag.Getter).Get().(time.Duration)
	if left := time.Until(deadline); left <= 0 || left > timeout {
		t.Fatal(left, timeout)
	}
}

func TestClockNeverRepeats(t *testing.T) {
	last := time.Now()
	for i := range 100_000 {
		if i%7000 == 0 {
			time.Sleep(1)
		}
		now := time.Now()
		if !now.After(last) || now.UnixNano() == last.UnixNano() {
			t.Fatal(i, last, now)
		}
		last = now
	}
}

func TestSleepAfterManyReadings(t *testing.T) {
	var start time.Time
	for range 20_000 {
		start = time.Now()
	}
	time.Sleep(5 * time.Microsecond)
	if took := time.Since(start); took < 5*time.Microsecond {
		t.Fatal(took)
	}
}

func TestContextEndsAfterItsDeadline(t *testing.T) {
	for range 5000 {
		time.Now()
	}
	deadline := time.Now().Add(8 * time.Microsecond)
	ctx, cancel := context.WithDeadline(t.Context(), deadline)
	defer cancel()
	<-ctx.Done()
	if time.Now().Before(deadline) {
		t.Fatal("too early")
	}
}

func TestTickerAndReset(t *testing.T) {
	late := time.AfterFunc(time.Minute, func() { t.Error("it has expired") })
	defer late.Stop()
	ticks := time.Tick(time.Millisecond)
	for range 5 {
		<-ticks
		late.Reset(time.Minute)
	}
}
