// Package reports has failures whose reports must lead to the cause.
package reports

import (
	"math/rand"
	"sync"
	"testing"
	"time"
)

func expectFirst(t *testing.T, want string) {
	applied := make(chan string, 2)
	go func() { applied <- "entry" }()
	go func() { applied <- "snapshot" }()
	if <-applied != want {
		t.Fatal("applied out of order")
	}
}

func TestOrderOfStart(t *testing.T) { expectFirst(t, "entry") }

func TestOrderReversed(t *testing.T) { expectFirst(t, "snapshot") }

// exchange stands for servers on a network with random delays. Any switch changes all later numbers.
func exchange() (last int) {
	random := rand.New(rand.NewSource(time.Now().UnixNano()))
	var mu sync.Mutex
	var all sync.WaitGroup
	for server := 0; server < 3; server++ {
		all.Add(1)
		go func(draws int) {
			defer all.Done()
			for start := time.Now(); time.Since(start) < time.Second; {
				mu.Lock()
				delay := random.Perm(5 + draws)[0]
				mu.Unlock()
				time.Sleep(time.Duration(1+delay) * 20 * time.Millisecond)
			}
		}(server)
	}
	all.Wait()
	return random.Int()
}

func TestOrderInTheMiddle(t *testing.T) {
	exchange()
	defer exchange()
	expectFirst(t, "entry")
}

func TestOrderIsInnocent(t *testing.T) {
	if exchange()%8 == 0 {
		t.Fatal("the last message is lost")
	}
}
