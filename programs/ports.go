//go:build quorumlab

package programs

import (
	"net/netip"
	"os"
	"strings"
	"syscall"
)

// ports maps port numbers to a program's listening or datagram sockets. Multiple sockets can share
// a port if they are bound to different addresses, or if they all set SO_REUSEPORT.
type ports map[uint16][]*socket

var loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

func (inc *incarnation) portsOf(s *socket) ports {
	if s.stream {
		return inc.ports
	}
	return inc.datagrams
}

// freePort returns an ephemeral port to which no socket is bound.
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

// bind binds a socket to its local address. If the port is 0, bind chooses a free port.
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

// release unbinds a socket. It does nothing if the socket is not bound.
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

// announce tells the simulator whether the socket's port accepts connections, and from which
// machines.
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

// at returns the socket that should receive an incoming connection or datagram, or nil if there is
// none. If multiple sockets share the port, number selects one of them.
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

// atPath returns the port number that represents the path of a Unix socket. For a listening socket,
// it also creates the socket file.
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
