//go:build go1.26

package ordinary

import (
	"context"
	"encoding/gob"
	"encoding/json"
	"io"
	"os"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// together runs a function in four goroutines.
func together(f func(id int)) {
	var all sync.WaitGroup
	for id := range 4 {
		all.Go(func() { f(id) })
	}
	all.Wait()
}

// poll calls done without a pause, until it has seen what a timer does.
func poll(finish func(), done func() bool) {
	time.AfterFunc(3*time.Millisecond, finish)
	for !done() {
	}
}

func TestPollsContextWithValue(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	ctx = context.WithValue(context.WithValue(ctx, t, 1), t, 2)
	poll(cancel, func() bool { return ctx.Err() != nil })
}

func TestPollsCause(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	poll(cancel, func() bool { return context.Cause(ctx) != nil })
}

func TestPollsLength(t *testing.T) {
	c := make(chan int, 1)
	poll(func() { c <- 1 }, func() bool { return len(c) > 0 })
}

func TestPollsMethodValue(t *testing.T) {
	var done atomic.Bool
	poll(func() { done.Store(true) }, done.Load)
}

func TestPollsBits(t *testing.T) {
	var bits atomic.Uintptr
	poll(func() { bits.Or(2) }, func() bool { return bits.And(2) != 0 })
}

func TestPollsRange(t *testing.T) {
	var m sync.Map
	poll(func() { m.Store(1, 1) }, func() bool {
		for range m.Range {
			return true
		}
		return false
	})
}

func TestPollsByReflection(t *testing.T) {
	c := make(chan int)
	cases := []reflect.SelectCase{{Dir: reflect.SelectRecv, Chan: reflect.ValueOf(c)}, {Dir: reflect.SelectDefault}}
	poll(func() { close(c) }, func() bool {
		chosen, _, _ := reflect.Select(cases)
		return chosen == 0
	})
}

func TestPollsFile(t *testing.T) {
	path := t.TempDir() + "/ready"
	poll(func() { os.Mkdir(path, 0o755) }, func() bool {
		_, err := os.Stat(path)
		return err == nil
	})
}

func TestYieldsInTurns(t *testing.T) {
	var turn atomic.Int32
	together(func(id int) {
		for int(turn.Load()) != 3-id {
			runtime.Gosched()
		}
		turn.Add(1)
	})
}

func TestCopiesUntilClosed(t *testing.T) {
	r, w := io.Pipe()
	go io.Copy(io.Discard, r)
	poll(func() { r.Close() }, func() bool {
		_, err := w.Write([]byte("x"))
		return err != nil
	})
}

// appendAndEncode is a server that saves its whole log for each request of its busy clients.
func appendAndEncode(encode func(log []string)) {
	const most = 20_000 // far more than a real machine gets done
	var mu sync.Mutex
	var log []string
	start := time.Now()
	together(func(int) {
		for time.Since(start) < 20*time.Millisecond {
			mu.Lock()
			log = append(log, strings.Repeat("x", 50))
			if len(log) > most {
				panic("the clock stands still")
			}
			encode(log)
			mu.Unlock()
		}
	})
}

func TestBusyWithGob(t *testing.T) {
	appendAndEncode(func(log []string) { gob.NewEncoder(io.Discard).Encode(log) })
}

func TestBusyWithJSON(t *testing.T) {
	appendAndEncode(func(log []string) { json.Marshal(log) })
}

func TestWorksBesideSpinner(t *testing.T) {
	var count atomic.Int32
	start := time.Now()
	go func() {
		for range 100_000 {
			count.Add(1)
		}
	}()
	for count.Load() < 100_000 {
		if time.Since(start) > time.Minute {
			t.Fatal("the worker starves")
		}
	}
}

func TestThousandGoroutines(t *testing.T) {
	results := make(chan int)
	for i := range 1000 {
		go func() { results <- i }()
	}
	sum := 0
	for range 1000 {
		sum += <-results
	}
	if sum != 999*1000/2 {
		t.Fatal(sum)
	}
}

type counter struct {
	n int
	sync.Mutex
}

// increment releases the lock between reading and writing.
//
//go:noinline
func increment(n *int, lock sync.Locker) {
	lock.Lock()
	next := *n + 1
	lock.Unlock()
	lock.Lock()
	*n = next
	lock.Unlock()
}

func TestWrongEmbeddedLock(t *testing.T) {
	var c counter
	together(func(int) {
		for range 500 {
			increment(&c.n, &c)
		}
	})
	if c.n != 2000 {
		t.Fatal("an update is lost")
	}
}

func TestWrongOrderOfGoroutines(t *testing.T) {
	c := make(chan int, 4)
	together(func(id int) { c <- id })
	if <-c != 0 {
		t.Fatal("another goroutine was first")
	}
}
