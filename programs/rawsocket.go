//go:build quorumlab

package programs

import (
	"errors"
	"net"
	"os"
	"slices"
	"syscall"
)

// Some programs access a socket's file descriptor directly: to set options that package net does
// not expose, to check whether an idle connection is still open, or to wait for data without
// allocating a buffer. We give them a real descriptor, and the simulator copies data to and from
// it.

// reusePort is the SO_REUSEPORT socket option.
const reusePort = 15

// Control implements syscall.RawConn. The descriptor belongs to a real socket that never connects
// to the network, and exists only to store socket options.
func (s *socket) Control(f func(fd uintptr)) error {
	if s.closed {
		return net.ErrClosed
	}
	if s.unix {
		if err := s.makePair(); err != nil {
			return err
		}
		f(uintptr(s.pair[0]))
		return nil
	}
	if s.options == 0 {
		kind := syscall.SOCK_STREAM
		if !s.stream {
			kind = syscall.SOCK_DGRAM
		}
		fd, err := syscall.Socket(syscall.AF_INET, kind|syscall.SOCK_CLOEXEC|syscall.SOCK_NONBLOCK, 0)
		if err != nil {
			return os.NewSyscallError("socket", err)
		}
		s.options = fd
	}
	f(uintptr(s.options))
	return nil
}

// reusesPort reports whether the program has set SO_REUSEPORT on the socket.
func (s *socket) reusesPort() bool {
	if s.options == 0 {
		return false
	}
	v, err := syscall.GetsockoptInt(s.options, syscall.SOL_SOCKET, reusePort)
	return err == nil && v != 0
}

// makePair creates a real socket pair, with one end for the program and the other for the
// simulator, unless the pair already exists.
func (s *socket) makePair() (err error) {
	if s.pair == [2]int{} {
		s.pair, err = syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC|syscall.SOCK_NONBLOCK, 0)
	}
	return os.NewSyscallError("socketpair", err)
}

var errRawDatagrams = errors.New("the simulator has no raw access to datagrams; use the methods of net.UDPConn, or hide SyscallConn by wrapping the connection")

// RawRead implements syscall.RawConn. The data received so far can be read from the descriptor that
// is passed to f.
func (s *socket) RawRead(f func(fd uintptr) bool) error {
	if !s.stream {
		return errRawDatagrams
	}
	if err := s.makePair(); err != nil {
		return err
	}
	ready := func() bool { return true }
	for {
		if err := s.await(reading, ready); err != nil {
			s.mu.Unlock()
			return err
		}
		moved, _ := syscall.Write(s.pair[1], s.buffer)
		if s.finished && moved >= len(s.buffer) || s.err != 0 {
			_ = syscall.Shutdown(s.pair[1], syscall.SHUT_WR)
		}
		s.mu.Unlock()
		done := f(uintptr(s.pair[0]))
		s.mu.Lock()
		left := 0 // bytes that the program did not read, which stay in the buffer
		for b := make([]byte, 4096); left < moved; {
			n, err := syscall.Read(s.pair[0], b)
			if n <= 0 || err != nil {
				break
			}
			left += n
		}
		s.buffer = s.buffer[max(moved, 0)-left:]
		s.reportCongestion()
		s.mu.Unlock()
		if done {
			return nil
		}
		ready = func() bool { return len(s.buffer) > 0 || s.finished || s.err != 0 }
	}
}

// RawWrite implements syscall.RawConn. It sends the data that f writes to the descriptor.
func (s *socket) RawWrite(f func(fd uintptr) bool) error {
	if !s.stream {
		return errRawDatagrams
	}
	if err := s.makePair(); err != nil {
		return err
	}
	ready := func() bool { return true }
	for {
		err := s.await(writing, ready)
		if err == nil {
			err = s.writeError()
		}
		full := s.sendWindow <= 0
		s.mu.Unlock()
		if err != nil {
			return err // like package net, do not call f
		}
		for full && err == nil { // fill the real socket, so that the program's write fails with EAGAIN
			_, err = syscall.Write(s.pair[0], rawBuffer[:])
		}
		done := f(uintptr(s.pair[0]))
		for {
			n, err := syscall.Read(s.pair[1], rawBuffer[:])
			if n <= 0 || err != nil {
				break
			}
			if !full {
				s.sendWindow -= int64(n)
				s.do(send, slices.Clone(rawBuffer[:n]))
			}
		}
		if done {
			return nil
		}
		ready = s.writable
	}
}

// rawBuffer is shared by all sockets, which is safe because no goroutine blocks while using it.
var rawBuffer [1 << 16]byte

// closeRaw closes the socket's real file descriptors.
func (s *socket) closeRaw() {
	if s.options != 0 {
		syscall.Close(s.options)
	}
	if s.pair != [2]int{} {
		syscall.Close(s.pair[0])
		syscall.Close(s.pair[1])
	}
	s.options, s.pair = 0, [2]int{}
}
