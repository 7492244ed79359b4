package machine

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"sync"
)

// Isolated machines share no network, but they share files. So each port has a Unix socket, which
// the keeper of its machine forwards to the server. All other keepers listen on that port in their
// own network, and forward to the socket. No server needs another address, and the keeper that
// opens a connection knows both of its ends.

func (c Config) socket(port int) string { return filepath.Join(c.Root, fmt.Sprint(port, ".sock")) }

func loopback(port int) string { return fmt.Sprint("127.0.0.1:", port) }

// Dial connects a client to a port of any machine of the drill, and to nothing else.
func (c Config) Dial(ctx context.Context, port int) (net.Conn, error) {
	var d net.Dialer
	switch {
	case c.Ports[port] == "":
		return nil, fmt.Errorf("the port %d is not one of the drill", port)
	case c.Isolation == Shared:
		return d.DialContext(ctx, "tcp", loopback(port))
	}
	return d.DialContext(ctx, "unix", c.socket(port))
}

// links are the connections of a machine.
type links struct {
	mu      sync.Mutex
	changed *sync.Cond
	blocked []string
	relayed map[string]int
}

func newLinks() *links {
	l := &links{relayed: make(map[string]int)}
	l.changed = sync.NewCond(&l.mu)
	return l
}

// open begins to forward all ports.
func (l *links) open(c Config) error {
	for port, owner := range c.Ports {
		from, to := [2]string{"tcp", loopback(port)}, [2]string{"unix", c.socket(port)}
		if owner == c.Name {
			from, to = to, from
		}
		listener, err := net.Listen(from[0], from[1])
		if err != nil {
			return err
		}
		go func() {
			for near, err := listener.Accept(); err == nil; near, err = listener.Accept() {
				go l.forward(near, to[0], to[1], owner)
			}
		}()
	}
	return nil
}

func (l *links) forward(near net.Conn, network, address, peer string) {
	defer near.Close()
	l.pass(peer, nil)
	far, err := net.Dial(network, address)
	if err != nil {
		return
	}
	defer far.Close()
	var both sync.WaitGroup
	both.Go(func() { l.copy(far, near, peer) })
	l.copy(near, far, peer)
	both.Wait()
}

func (l *links) copy(to, from net.Conn, peer string) {
	for buffer := make([]byte, 32<<10); ; {
		n, err := from.Read(buffer)
		l.pass(peer, buffer[:n])
		if err == io.EOF {
			_ = to.(interface{ CloseWrite() error }).CloseWrite()
			return
		}
		if err == nil {
			_, err = to.Write(buffer[:n])
		}
		if err != nil {
			_, _ = to.Close(), from.Close()
			return
		}
	}
}

// pass waits while a peer is cut off. As with TCP, data arrives late unless one end gives up.
func (l *links) pass(peer string, data []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for slices.Contains(l.blocked, peer) {
		l.changed.Wait()
	}
	l.relayed[peer] += bytes.Count(data, []byte(Marker))
}

func (l *links) cut(peers []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.blocked = peers
	l.changed.Broadcast()
}

func (l *links) traffic() map[string]int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.relayed)
}
