//go:build quorumlab

package programs

import (
	"net/netip"
	"os"
	"strings"
	"syscall"
)

// ports are the sockets of a program that accept connections, or receive datagrams, by their port.
// Several can share a port if their addresses differ, or if all have the option SO_REUSEPORT.
type ports map[uint16][]*socket

var loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

func (inc *incarnation) portsOf(s *socket) ports {
	if s.stream {
		return inc.ports
	}
	return inc.datagrams
}

// freePort returns a port that no socket uses.
func (inc *incarnation) freePort() uint16 {
	for {
		inc.lastPort++
		if inc.lastPort < 32768 {
			inc.lastPort = 32768
		}
		if inc.ports[inc.lastPort] == nil && inc.datagrams[inc.lastPort] == nil {
			return inc.lastPort
		}
	}
}

// bind adds a socket at its local address. Port 0 stands for any free one.
func (inc *incarnation) bind(s *socket) error {
	if s.local.Port() == 0 {
		s.local = netip.AddrPortFrom(s.local.Addr(), inc.freePort())
	}
	port, own := s.local.Port(), s.local.Addr()
	s.shared = s.reusesPort()
	all := inc.portsOf(s)
	for _, other := range all[port] {
		a := other.local.Addr()
		if (own == a || own.IsUnspecified() || a.IsUnspecified()) && !(s.shared && other.shared) {
			return os.NewSyscallError("bind", syscall.EADDRINUSE)
		}
	}
	all[port] = append(all[port], s)
	inc.announce(s)
	return nil
}

// release removes a socket, if it was bound.
func (inc *incarnation) release(s *socket) {
	all, port := inc.portsOf(s), s.local.Port()
	for i, other := range all[port] {
		if other != s {
			continue
		}
		all[port] = append(all[port][:i:i], all[port][i+1:]...)
		if len(all[port]) == 0 {
			delete(all, port)
		}
		inc.announce(s)
		return
	}
}

// announce tells the simulator which connections the port of a socket accepts.
func (inc *incarnation) announce(s *socket) {
	if !s.stream {
		return
	}
	r := record{Kind: unlisten, Life: inc.number, Number: int64(s.local.Port())}
	for _, other := range inc.ports[s.local.Port()] {
		r.Kind = listen
		if !other.local.Addr().IsLoopback() {
			r.ID = fromAll
		}
	}
	s.kernel.do(r)
}

// at returns the socket for a connection or datagram from a machine, or nil. The number decides
// between sockets that share the port.
func (p ports) at(port uint16, ownMachine bool, number uint64) *socket {
	var found []*socket
	for _, s := range p[port] {
		if s.local.Addr().IsLoopback() == ownMachine {
			found = append(found, s)
		}
	}
	if len(found) == 0 && ownMachine {
		found = p[port]
	}
	if len(found) == 0 {
		return nil
	}
	return found[number%uint64(len(found))]
}

// atPath returns the port that stands for the path of a Unix socket. To listen, it makes the path.
func (inc *incarnation) atPath(path string, connects bool) (uint16, error) {
	abstract := strings.HasPrefix(path, "@")
	port, known := inc.paths[path]
	if connects {
		if _, err := os.Lstat(path); err != nil && !abstract {
			return 0, os.NewSyscallError("connect", syscall.ENOENT)
		}
		if !known {
			return 0, os.NewSyscallError("connect", syscall.ECONNREFUSED)
		}
		return port, nil
	}
	if !abstract {
		if err := syscall.Mknod(path, syscall.S_IFSOCK|0o777, 0); err == syscall.EEXIST {
			return 0, os.NewSyscallError("bind", syscall.EADDRINUSE)
		} else if err != nil {
			return 0, os.NewSyscallError("bind", err)
		}
	}
	port = inc.freePort()
	inc.paths[path] = port
	return port, nil
}
