//go:build pauses

package sockets

import (
	"testing"
	"time"
)

// TestManyRequests has a new goroutine for each request, as RPC servers do. It takes a moment with go test.
func TestManyRequests(t *testing.T) {
	began := time.Now()
	for i := 0; i < 50000; i++ {
		done := make(chan bool, 4)
		go func() {
			for j := 0; j < cap(done); j++ {
				done <- true
			}
			close(done)
		}()
		for range done {
		}
	}
	if took := time.Since(began); took > 12*time.Second {
		t.Fatal("it took", took)
	}
}
