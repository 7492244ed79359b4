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

// Isolated machines have separate networks but share a file system, so we relay traffic through one
// Unix socket per port. The supervisor of the server that owns a port forwards that socket to its
// server. Every other supervisor listens on the same port in its own network namespace and forwards
// connections to the socket. As a result, all servers can use 127.0.0.1, and the originating
// supervisor knows both ends of each connection.

func (c Config) socket(port int) string { return filepath.Join(c.Root, fmt.Sprint(port, ".sock")) }

func loopback(port int) string { return fmt.Sprint("127.0.0.1:", port) }

// Dial connects a client to one of the drill's ports. It returns an error for any other port.
func (c Config) Dial(ctx context.Context, port int) (net.Conn, error) {
	var d net.Dialer
	switch {
	case c.Ports[port] == "":
		return nil, fmt.Errorf("port %d does not belong to the drill", port)
	case c.Isolation == Shared:
		return d.DialContext(ctx, "tcp", loopback(port))
	}
	return d.DialContext(ctx, "unix", c.socket(port))
}

// links relays a machine's network connections, and blocks them during a partition.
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

// open starts relaying all of the drill's ports.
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

// pass blocks while peer is partitioned from this machine, and then counts the messages in data. As
// with real TCP, a partition delays data rather than dropping it, unless one end closes the
// connection.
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
