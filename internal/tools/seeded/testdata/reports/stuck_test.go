package reports

import (
	"context"
	"log"
	"sync"
	"testing"
	"time"
)

// deadlock leaves two goroutines that wait for each other, and two that work.
func deadlock() {
	var a, b sync.Mutex
	lock := func(first, second *sync.Mutex) {
		first.Lock()
		time.Sleep(50 * time.Millisecond)
		second.Lock()
	}
	go lock(&a, &b)
	go lock(&b, &a)
	keepWorking()
	time.Sleep(3 * time.Second)
}

func keepWorking() {
	work := make(chan time.Time)
	go func() {
		for now := range time.Tick(100 * time.Millisecond) {
			work <- now
		}
	}()
	go func() {
		for range work {
		}
	}()
}

func TestStuckThenFails(t *testing.T) {
	deadlock()
	t.Run("subtest", func(t *testing.T) { t.Fatal("no agreement") })
}

func TestStuckThenPanics(t *testing.T) {
	deadlock()
	panic("no agreement")
}

func TestStuckThenExits(t *testing.T) {
	deadlock()
	log.Fatal("no agreement")
}

func TestStuckThenUnlocks(t *testing.T) {
	deadlock()
	new(sync.Mutex).Unlock()
}

func TestLeakInDeadlock(t *testing.T) { deadlock() }

func TestLeakLater(t *testing.T) {
	time.AfterFunc(time.Hour, func() { make(chan int) <- 1 })
}

func TestLeakNoneWhileWorking(t *testing.T) { keepWorking() }

func TestLeakNoneWithTimers(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
	go func() {
		defer cancel()
		<-ctx.Done()
	}()
	go func() { <-time.After(1000 * time.Hour) }()
}

func TestLeakNoneWithDistantTimers(t *testing.T) {
	keepWorking()
	ctx, cancel := context.WithTimeout(context.Background(), 1000*time.Hour)
	done := make(chan bool)
	go func() {
		defer cancel()
		<-ctx.Done()
		time.Sleep(time.Hour)
		<-time.After(time.Hour)
		close(done)
	}()
	go func() { <-done }()
}

func TestLeakUnknownAfterWatchdog(t *testing.T) {
	time.AfterFunc(time.Minute, func() { panic("too slow") })
}

// A worker of the package is no leak of a test.
func init() {
	go func() { <-time.Tick(0) }()
}
