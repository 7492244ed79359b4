// Package testport allocates loopback ports for tests that stop and restart servers.
//
// Port 0 does not suit these tests. While a server is down, the operating system can assign its port
// to another listener, which then receives the server's messages and prevents its restart.
package testport

import (
	"fmt"
	"net"
	"sync"
	"testing"
)

// The ports are below the ephemeral ranges of Linux, macOS and Windows.
const (
	firstPort = 10000
	endPort   = 20000
	blockSize = 100
)

var process = allocator{next: firstPort}

// Listen listens on a port that this package assigns to no other test until the process exits, even
// after the listener is closed.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := process.listen()
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// Address is like Listen, but returns an unused address for a server that opens its own listener.
func Address(t testing.TB) string {
	t.Helper()
	l := Listen(t)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	return l.Addr().String()
}

// allocator assigns each port once. Packages are tested in parallel processes, so an allocator
// reserves a block of ports by listening on the block's first port.
type allocator struct {
	mutex        sync.Mutex
	next         int
	reservations []net.Listener // the garbage collector would close an unreachable listener
}

func (a *allocator) listen() (net.Listener, error) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	for a.next < endPort {
		port := a.next
		a.next++
		startsBlock := port%blockSize == 0
		l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
		switch {
		case startsBlock && err != nil:
			a.next = port + blockSize
		case startsBlock:
			a.reservations = append(a.reservations, l)
		case err == nil:
			return l, nil
		}
	}
	return nil, fmt.Errorf("no loopback port from %d to %d is free", firstPort, endPort-1)
}
