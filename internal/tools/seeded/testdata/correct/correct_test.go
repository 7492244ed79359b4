// Package correct has tests that must pass with every seed.
package correct

import (
	"encoding/gob"
	"flag"
	"io"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

var (
	greeting = flag.String("greeting", "", "is logged")
	started  = time.Now()
	ticks    = make(chan int)
	prepared bool
)

func init() {
	go func() {
		for i := 0; ; i++ {
			time.Sleep(time.Minute)
			ticks <- i
		}
	}()
}

func TestMain(m *testing.M) {
	time.Sleep(time.Minute)
	prepared = true
	os.Exit(m.Run())
}

func TestMainAndInit(t *testing.T) {
	t.Log(*greeting)
	<-ticks
	<-ticks
	if took := time.Since(started); !prepared || took < 2*time.Minute || took > 2*time.Minute+time.Second {
		t.Fatal(prepared, took)
	}
}

func TestParallel(t *testing.T) {
	t.Parallel()
	meeting := make(chan bool)
	t.Run("sends", func(t *testing.T) {
		t.Parallel()
		select {
		case meeting <- true:
		case <-time.After(time.Minute):
			t.Log("alone")
		}
	})
	t.Run("receives", func(t *testing.T) {
		t.Parallel()
		<-meeting
	})
}

func TestClocksMove(t *testing.T) {
	for _, d := range []time.Duration{1, time.Microsecond, 1500, time.Millisecond, time.Second} {
		first, second := time.Now(), time.Now()
		if !second.After(first) || second.UnixNano() <= first.UnixNano() {
			t.Fatal(first, second)
		}
		time.Sleep(d)
		if took := time.Since(second); took <= d {
			t.Fatal(d, took)
		}
	}
}

func TestPolls(t *testing.T) {
	var mu sync.Mutex
	var stage int32
	go func() {
		time.Sleep(50 * time.Millisecond)
		atomic.StoreInt32(&stage, 1)
		time.Sleep(50 * time.Millisecond)
		mu.Lock()
		stage = 2
		mu.Unlock()
	}()
	for atomic.LoadInt32(&stage) == 0 {
	}
	for done := false; !done; {
		mu.Lock()
		done = stage == 2
		mu.Unlock()
	}
}

// TestWorkTakesTimeAfterUnlock: if it took time with the lock, a server could fall behind its heartbeats.
func TestWorkTakesTimeAfterUnlock(t *testing.T) {
	entries := make([]interface{}, 10000)
	for i := range entries {
		entries[i] = i
	}
	var mu sync.Mutex
	mu.Lock()
	start := time.Now()
	for i := 0; i < 2; i++ {
		gob.NewEncoder(io.Discard).Encode(entries)
	}
	locked := time.Since(start)
	mu.Unlock()
	if all := time.Since(start); locked > time.Microsecond || all < 6*time.Millisecond || all > 200*time.Millisecond {
		t.Fatal(locked, all)
	}
}

var garbage []byte

func TestGarbageIsCollected(t *testing.T) {
	for i := 0; i < 50; i++ {
		garbage = make([]byte, 1<<20)
		time.Sleep(time.Millisecond)
	}
	runtime.GC()
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	if memory.HeapAlloc > 10<<20 || memory.NumGC < 2 {
		t.Fatal(memory.HeapAlloc, memory.NumGC)
	}
}

func TestFiles(t *testing.T) {
	path := t.TempDir() + "/file"
	t.Log(path)
	if err := os.WriteFile(path, []byte("text"), 0o644); err != nil {
		t.Fatal(err)
	}
}

// TestLeaksNothing looks at all goroutines, as goleak does.
func TestLeaksNothing(t *testing.T) {
	stacks := make([]byte, 1<<20)
	stacks = stacks[:runtime.Stack(stacks, true)]
	for _, stack := range strings.Split(string(stacks), "\n\n") {
		if !strings.Contains(stack, "correct_test.go") {
			t.Error(stack)
		}
	}
}

func TestSkips(t *testing.T) { t.Skip() }

func TestSubtests(t *testing.T) {
	skip := func(t *testing.T) { t.Skip() }
	t.Run("skips", skip)
	t.Run("nested", func(t *testing.T) { t.Run("skips", skip) })
	t.Run("passes", func(*testing.T) {})
}
