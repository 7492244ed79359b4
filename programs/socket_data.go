//go:build quorumlab

package programs

import (
	"io"
	"net/netip"
	"os"
	"slices"
	"syscall"
)

// Read implements net.LabSocket.
func (s *socket) Read(p []byte) (n int, err error) {
	if s.id == 0 {
		n, _, err = s.ReadFrom(p)
	} else {
		n, err = s.read(p[:min(len(p), maxRead)])
	}
	if n > 0 {
		s.reach("receiving")
	}
	return n, err
}

// Linux's limits: the initial size of a connection's receive buffer, and the maximum UDP payload
// over IPv4.
const (
	maxRead     = 128 << 10
	maxDatagram = 65507
)

// reach gives any armed crash points a chance to interrupt the program after a socket operation,
// which did describes.
func (s *socket) reach(did string) {
	if inc := s.kernel.current(); inc != nil {
		s.kernel.reach(inc, did)
	}
}

func (s *socket) read(p []byte) (int, error) {
	err := s.await(reading, func() bool { return len(s.buffer) > 0 || s.finished || s.err != 0 || len(p) == 0 })
	defer s.mu.Unlock()
	switch {
	case err != nil:
		return 0, err
	case len(s.buffer) > 0:
		n := copy(p, s.buffer)
		s.buffer = s.buffer[n:]
		s.reportCongestion()
		return n, nil
	case s.finished || s.reported:
		return 0, io.EOF
	case s.err != 0:
		s.reported = true
		return 0, os.NewSyscallError("read", s.err)
	}
	return 0, nil
}

// Write implements net.LabSocket.
func (s *socket) Write(p []byte) (written int, err error) {
	if s.id == 0 {
		return s.WriteTo(p, s.remote)
	}
	for written < len(p) && err == nil {
		if err = s.await(writing, s.writable); err == nil {
			err = s.writeError()
		}
		if err == nil {
			n := min(int64(len(p)-written), s.sendWindow)
			s.sendWindow -= n
			s.do(send, slices.Clone(p[written:written+int(n)]))
			written += int(n)
		}
		s.mu.Unlock()
	}
	if written > 0 {
		s.reach("sending")
	}
	return written, err
}

// writable reports whether a write would return without blocking.
func (s *socket) writable() bool { return s.sendWindow > 0 || s.err != 0 || s.shut }

// writeError returns the error that a write would fail with, or nil if the connection is still
// writable.
func (s *socket) writeError() error {
	if s.err == 0 && !s.shut {
		return nil
	}
	if s.err == 0 || s.reported {
		return os.NewSyscallError("write", syscall.EPIPE)
	}
	s.reported = true
	return os.NewSyscallError("write", s.err)
}

// ReadFrom implements net.LabSocket.
func (s *socket) ReadFrom(p []byte) (int, netip.AddrPort, error) {
	err := s.await(reading, func() bool { return len(s.packets) > 0 })
	defer s.mu.Unlock()
	if err != nil {
		return 0, netip.AddrPort{}, err
	}
	first := s.packets[0]
	s.packets = s.packets[1:]
	return copy(p, first.data), first.from, nil
}

// WriteTo implements net.LabSocket.
func (s *socket) WriteTo(p []byte, to netip.AddrPort) (int, error) {
	if a := to.Addr(); a.IsLoopback() || a.IsUnspecified() {
		to = netip.AddrPortFrom(addressOf(s.incarnation.machine.id), to.Port())
	}
	err := s.await(writing, func() bool { return true })
	s.mu.Unlock()
	if err != nil {
		return 0, err
	} else if len(p) > maxDatagram {
		return 0, os.NewSyscallError("sendto", syscall.EMSGSIZE)
	}
	s.kernel.do(record{Kind: transmit, Life: s.incarnation.number, Number: int64(s.local.Port()), Data: packAddress(to, p)})
	s.reach("sending")
	return len(p), nil
}
