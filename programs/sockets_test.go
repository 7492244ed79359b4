//go:build linux

package programs_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"quorumlab/programs"
)

// These checks cover less common operations on sockets, files and the process. TestNetwork runs
// them on S2.

// connected returns both ends of a connection on this machine.
func connected(network, address string) (client, server net.Conn, err error) {
	l, err := net.Listen(network, address)
	if err != nil {
		return nil, nil, err
	}
	defer l.Close()
	if client, err = net.Dial(network, l.Addr().String()); err == nil {
		server, err = l.Accept()
	}
	return client, server, err
}

// rawConnections uses the raw socket in the way that gRPC, go-redis and database drivers do: to set
// socket options, and to check whether an idle connection is still open.
func rawConnections() error {
	client, server, err := connected("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	raw, err := client.(*net.TCPConn).SyscallConn()
	if err != nil {
		return err
	}
	const userTimeout = 18
	var value int
	err = errors.Join(raw.Control(func(fd uintptr) {
		_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, userTimeout, 5000)
		value, _ = syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, userTimeout)
	}), want(value, 5000), client.(*net.TCPConn).SetReadBuffer(1<<16))
	check := func() (result string) {
		_ = raw.Read(func(fd uintptr) bool {
			b := make([]byte, 3)
			n, err := syscall.Read(int(fd), b)
			result = fmt.Sprint(string(b[:max(n, 0)]), err)
			return true
		})
		return result
	}
	err = errors.Join(err, want(check(), "resource temporarily unavailable"))
	fmt.Fprint(server, "hello")
	var first string
	err = errors.Join(err, raw.Read(func(fd uintptr) bool { // blocks until data arrives
		b := make([]byte, 3)
		n, _ := syscall.Read(int(fd), b)
		first = string(b[:max(n, 0)])
		return n > 0
	}), want(first, "hel"))
	rest := make([]byte, 2)
	_, failed := io.ReadFull(client, rest)
	err = errors.Join(err, failed, want(string(rest), "lo"), raw.Write(func(fd uintptr) bool {
		_, err := syscall.Write(int(fd), []byte("hey"))
		return err == nil
	}), client.(*net.TCPConn).CloseWrite())
	all, failed := io.ReadAll(server)
	err = errors.Join(err, failed, want(string(all), "hey"), server.Close())
	time.Sleep(10 * time.Millisecond)
	return errors.Join(err, want(check(), "<nil>"), client.Close())
}

// sharedPort listens twice on the same port, which requires setting SO_REUSEPORT before binding.
func sharedPort() error {
	const reusePort = 15
	c := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, reusePort, 1) })
	}}
	a, err := c.Listen(context.Background(), "tcp", ":7300")
	if err != nil {
		return err
	}
	b, err := c.Listen(context.Background(), "tcp", ":7300")
	if err != nil {
		return err
	}
	_, err = net.Listen("tcp", ":7300")
	return errors.Join(want(errors.Is(err, syscall.EADDRINUSE), true), a.Close(), b.Close())
}

func unixSockets(m *programs.Machine) func() error {
	return func() error {
		path := m.Folder() + "/socket"
		client, server, err := connected("unix", path)
		if err != nil {
			return err
		}
		fmt.Fprint(client, "hello")
		client.Close()
		text, err := io.ReadAll(server)
		_, gone := net.Dial("unix", path)
		return errors.Join(err, want(string(text), "hello"), want(errors.Is(gone, syscall.ENOENT), true), want(client.RemoteAddr().String(), path))
	}
}

// loopback checks that a listener bound to 127.0.0.1 is unreachable from other machines.
func loopback() error {
	_, err := net.Dial("tcp", "s1:7102")
	return want(errors.Is(err, syscall.ECONNREFUSED), true)
}

// privatePaths checks that relative paths and /tmp are private to the machine, and that the machine can
// read the test's testdata directory.
func privatePaths(m *programs.Machine) func() error {
	return func() error {
		err := errors.Join(os.WriteFile("own", []byte(m.Name()), 0o644), os.WriteFile("/tmp/own", []byte(m.Name()), 0o644))
		text, failed := os.ReadFile(m.Folder() + "/own")
		_, missing := os.Stat("/tmp/other")
		folder, _ := os.Getwd()
		_, given := os.Stat("testdata/broken")
		return errors.Join(err, failed, want(string(text), m.Name()), want(os.IsNotExist(missing), true), want(folder, m.Folder()), given)
	}
}

// process checks environment variables, signals and attempts to start other programs.
func process() error {
	before := os.Getenv("ONLY_S1")
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	stop()
	<-ctx.Done()
	err := exec.Command("true").Run()
	return errors.Join(want(before, ""), want(err != nil && !errors.Is(err, exec.ErrNotFound), true))
}
