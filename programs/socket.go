//go:build quorumlab

package programs

import (
	"context"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"
)

// socket is a simulated socket: one endpoint of a connection, a listener, or a datagram socket. It
// implements net.LabSocket.
type socket struct {
	kernel      *kernel
	incarnation *incarnation
	stream      bool
	unix        bool
	id          uint64 // endpoint ID; zero unless the socket is part of a connection
	local       netip.AddrPort
	remote      netip.AddrPort
	shared      bool // SO_REUSEPORT was set when the socket was bound

	options int    // real socket that stores options; see rawsocket.go
	pair    [2]int // real socket pair for raw reads and writes

	mu         sync.Mutex
	changed    sync.Cond
	open       bool // the connection has been established
	buffer     []byte
	full       bool          // the receive buffer is full
	finished   bool          // no more data will arrive
	shut       bool          // the write side has been shut down
	err        syscall.Errno // non-zero if the connection is broken
	reported   bool          // err has been returned to the program; Linux reports it only once
	closed     bool
	resets     bool  // Close resets the connection, because SO_LINGER is zero
	sendWindow int64 // number of bytes that can be sent without blocking
	packets    []packet
	waiting    []*socket // established connections that Accept has not yet returned
	deadline   [2]time.Time
}

// packet is a received datagram and its sender's address.
type packet struct {
	from netip.AddrPort
	data []byte
}

// Indexes into socket.deadline.
const (
	reading = iota
	writing
)

// newSocket implements net.LabNewSocket.
func (k *kernel) newSocket(stream bool) (net.LabSocket, error) {
	inc := k.current()
	if inc == nil {
		return nil, os.NewSyscallError("socket", syscall.ENETDOWN) // the caller does not belong to a machine
	}
	return k.socketOf(inc, stream), nil
}

func (k *kernel) socketOf(inc *incarnation, stream bool) *socket {
	s := &socket{kernel: k, incarnation: inc, stream: stream, sendWindow: window}
	s.changed.L = &s.mu
	return s
}

// Open implements net.LabSocket.
func (s *socket) Open(ctx context.Context, connects bool, local, remote netip.AddrPort, path string) (netip.AddrPort, error) {
	own := addressOf(s.incarnation.machine.id)
	if path != "" {
		s.unix = true
		if path[0] != '@' && !filepath.IsAbs(path) { // a leading @ denotes an abstract socket, which has no file
			path = filepath.Join(s.incarnation.dir, path)
		}
		port, err := s.incarnation.atPath(path, connects)
		if err != nil {
			return local, err
		}
		local = netip.AddrPortFrom(loopback, port)
		if connects {
			local, remote = netip.AddrPort{}, local
		}
	}
	switch a := local.Addr(); {
	case a.IsValid() && !a.IsUnspecified() && !a.IsLoopback() && a != own:
		return local, os.NewSyscallError("bind", syscall.EADDRNOTAVAIL)
	case connects:
		local = netip.AddrPortFrom(own, local.Port())
	case !a.IsValid() || a.IsUnspecified():
		local = netip.AddrPortFrom(netip.IPv4Unspecified(), local.Port())
	}
	if a := remote.Addr(); connects && (a.IsUnspecified() || a.IsLoopback()) {
		remote = netip.AddrPortFrom(own, remote.Port())
	}
	s.local, s.remote = local, remote
	if !s.stream || !connects {
		err := s.incarnation.bind(s)
		return s.local, err
	}
	if local.Port() == 0 {
		s.local = netip.AddrPortFrom(own, s.incarnation.freePort())
	}
	return s.local, s.connect(ctx)
}

func (s *socket) do(k kind, data []byte) {
	s.kernel.do(record{Kind: k, Life: s.incarnation.number, ID: s.id, Data: data})
}

// connect initiates a connection, and blocks until it is established, it fails, or ctx is done.
func (s *socket) connect(ctx context.Context) error {
	k := s.kernel
	k.last++
	s.id = 2 * k.last
	k.sockets[s.id] = s
	k.do(record{Kind: dial, Life: s.incarnation.number, ID: s.id, Number: int64(s.local.Port()), Data: packAddress(s.remote, nil)})
	stop := context.AfterFunc(ctx, s.wake)
	defer stop()
	s.mu.Lock()
	for !s.open && s.err == 0 && ctx.Err() == nil {
		s.changed.Wait()
	}
	err := s.err
	open := s.open
	s.mu.Unlock()
	switch {
	case open:
		return nil
	case err != 0:
		delete(k.sockets, s.id)
		return os.NewSyscallError("connect", err)
	}
	s.Close()
	return ctx.Err()
}

func (s *socket) wake() {
	s.mu.Lock()
	s.changed.Broadcast()
	s.mu.Unlock()
}

// accept queues an incoming connection on the socket that listens on the port.
func (k *kernel) accept(inc *incarnation, id uint64, port uint16, from netip.AddrPort) {
	own := addressOf(inc.machine.id)
	listener := inc.ports.at(port, from.Addr() == own, id/2)
	s := k.socketOf(inc, true)
	s.local = netip.AddrPortFrom(own, port)
	s.remote = from
	s.id = id
	s.open = true
	if listener == nil {
		s.do(hangUp, nil)
		return
	}
	k.sockets[id] = s
	listener.mu.Lock()
	listener.waiting = append(listener.waiting, s)
	listener.changed.Broadcast()
	listener.mu.Unlock()
}

// handle applies a network event to the socket's connection.
func (s *socket) handle(r record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch r.Kind {
	case connected:
		s.open = true
	case arrived:
		s.buffer = append(s.buffer, r.Data...)
		s.reportCongestion()
	case finished:
		s.finished = true
	case broken:
		s.err = syscall.Errno(r.Number)
		if s.finished && s.err == syscall.ECONNRESET {
			s.err = syscall.EPIPE // the peer had already closed the connection
		}
	case credit:
		s.sendWindow += r.Number
	}
	s.changed.Broadcast()
}

// reportCongestion notifies the simulator when the receive buffer becomes full or stops being full.
func (s *socket) reportCongestion() {
	if full := len(s.buffer) >= window; full != s.full {
		r := record{Kind: congested, Life: s.incarnation.number, ID: s.id}
		s.full = full
		if full {
			r.Number = 1
		}
		s.kernel.do(r)
	}
}

// receive queues an incoming datagram. Like a real operating system, it drops the datagram if the
// queue is full.
func (s *socket) receive(p packet) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.packets) < 1000 && (!s.remote.IsValid() || s.remote == p.from) {
		s.packets = append(s.packets, p)
		s.changed.Broadcast()
	}
}

// await blocks until ready returns true, the socket is closed, or the deadline expires. It always
// returns with s.mu held.
func (s *socket) await(side int, ready func() bool) error {
	s.mu.Lock()
	for {
		d := s.deadline[side]
		switch {
		case s.closed:
			return net.ErrClosed
		case !d.IsZero() && !time.Now().Before(d):
			return os.ErrDeadlineExceeded
		case ready():
			return nil
		}
		var timer *time.Timer
		if !d.IsZero() {
			timer = time.AfterFunc(time.Until(d), s.wake)
		}
		s.changed.Wait()
		if timer != nil {
			timer.Stop()
		}
	}
}

// Accept implements net.LabSocket.
func (s *socket) Accept() (net.LabSocket, netip.AddrPort, error) {
	err := s.await(reading, func() bool { return len(s.waiting) > 0 })
	defer s.mu.Unlock()
	if err != nil {
		return nil, netip.AddrPort{}, err
	}
	c := s.waiting[0]
	s.waiting = s.waiting[1:]
	return c, c.remote, nil
}

// Shutdown implements net.LabSocket.
func (s *socket) Shutdown(read, write bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return net.ErrClosed
	} else if s.err != 0 || s.shut && s.finished {
		return os.NewSyscallError("shutdown", syscall.ENOTCONN)
	}
	if write && !s.shut {
		s.do(shutdown, nil)
	}
	s.shut, s.finished = s.shut || write, s.finished || read
	s.changed.Broadcast()
	return nil
}

// SetDeadline implements net.LabSocket.
func (s *socket) SetDeadline(t time.Time, read, write bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return net.ErrClosed
	}
	if read {
		s.deadline[reading] = t
	}
	if write {
		s.deadline[writing] = t
	}
	s.changed.Broadcast()
	return nil
}

// SetLinger implements net.LabSocket.
func (s *socket) SetLinger(seconds int) error {
	if s.closed {
		return net.ErrClosed
	}
	s.resets = seconds == 0
	return nil
}

// Close implements net.LabSocket.
func (s *socket) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return net.ErrClosed
	}
	s.closed = true
	s.changed.Broadcast()
	s.closeRaw()
	if s.id != 0 {
		s.hangUp()
		return nil
	}
	s.incarnation.release(s)
	for _, c := range s.waiting {
		c.hangUp()
	}
	return nil
}

// hangUp closes a connection. As on Linux, closing a connection with unread data resets it.
func (s *socket) hangUp() {
	if len(s.buffer) > 0 || s.resets {
		s.do(abort, nil)
	} else {
		s.do(hangUp, nil)
	}
	delete(s.kernel.sockets, s.id)
}
