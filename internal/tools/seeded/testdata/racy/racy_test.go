// Package racy has a data race that only the race detector sees.
package racy

import (
	"testing"
	"time"
)

func TestRace(t *testing.T) {
	term := 0
	go func() {
		time.Sleep(time.Second)
		term++
	}()
	time.Sleep(2 * time.Second)
	t.Log(term)
}

// TestBusyRace spends most of its virtual time computing.
func TestBusyRace(t *testing.T) {
	term := 0
	go func() { term++ }()
	term++
	time.Sleep(time.Millisecond) // the race detector would forget the write during the long loop
	for start := time.Now(); time.Since(start) < 50*time.Millisecond; {
	}
}
