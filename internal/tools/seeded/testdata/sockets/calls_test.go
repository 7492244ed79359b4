package sockets

import (
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

func is(t *testing.T, err, wanted error) {
	t.Helper()
	if !errors.Is(err, wanted) {
		t.Fatalf("got %v, want %v", err, wanted)
	}
}

func connection(t *testing.T, network string) (client, server net.Conn) {
	address := "127.0.0.1:0"
	if network == "unix" {
		address = t.TempDir() + "/s"
	}
	listener, err := net.Listen(network, address)
	check(t, err)
	defer listener.Close()
	client, err = net.Dial(network, listener.Addr().String())
	check(t, err)
	server, err = listener.Accept()
	check(t, err)
	return client, server
}

func read(c net.Conn) error {
	_, err := c.Read(make([]byte, 1))
	return err
}

func write(c net.Conn) error {
	_, err := c.Write([]byte("x"))
	return err
}

func dial(path string) error {
	_, err := net.Dial("unix", path)
	return err
}

func TestShutdownOfFile(t *testing.T) {
	client, server := connection(t, "unix")
	file, err := server.(*net.UnixConn).File()
	check(t, err)
	check(t, syscall.Shutdown(int(file.Fd()), syscall.SHUT_WR))
	is(t, write(server), syscall.EPIPE)
	is(t, read(client), io.EOF)
	check(t, server.Close())
	check(t, write(client)) // the file keeps the socket open
	check(t, file.Close())
	is(t, write(client), syscall.EPIPE)
}

func TestShutdownInControl(t *testing.T) {
	client, server := connection(t, "tcp")
	raw, err := server.(*net.TCPConn).SyscallConn()
	check(t, err)
	check(t, raw.Control(func(fd uintptr) { check(t, syscall.Shutdown(int(fd), syscall.SHUT_RDWR)) }))
	is(t, read(client), io.EOF)
}

// TestProbes makes package net open real sockets. With a current go line, Multipath TCP is the default.
func TestProbes(t *testing.T) {
	var config net.ListenConfig
	config.SetMultipathTCP(true)
	_, err := config.Listen(t.Context(), "tcp", "127.0.0.1:0")
	check(t, err)
	_, err = net.InterfaceByName("lo")
	check(t, err)
}

func TestLinger(t *testing.T) {
	client, server := connection(t, "tcp")
	check(t, server.(*net.TCPConn).SetLinger(0))
	check(t, server.Close())
	is(t, read(client), syscall.ECONNRESET)
}

func TestEchoUntilDeadline(t *testing.T) {
	client, server := connection(t, "tcp")
	go io.Copy(server, server)
	err := client.SetDeadline(time.Now().Add(50 * time.Millisecond))
	for err == nil {
		write(client)
		err = read(client)
	}
	is(t, err, os.ErrDeadlineExceeded)
}

func TestDatagramToClosedPort(t *testing.T) {
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	check(t, err)
	client, err := net.Dial("udp", server.LocalAddr().String())
	check(t, err)
	check(t, server.Close())
	check(t, write(client))
	is(t, read(client), syscall.ECONNREFUSED)
}

func TestSocketFiles(t *testing.T) {
	folder := t.TempDir() + "/d/"
	_, err := net.Listen("unix", folder+"a")
	is(t, err, syscall.ENOENT)
	check(t, os.Mkdir(folder, 0o755))
	listener, err := net.Listen("unix", folder+"a")
	check(t, err)
	defer listener.Close()
	check(t, os.Chmod(folder+"a", 0o600))
	check(t, os.Link(folder+"a", folder+"b"))
	is(t, os.Remove(folder), syscall.ENOTEMPTY)
	check(t, os.WriteFile(folder+"c", nil, 0o600))
	is(t, os.Link(folder+"a", folder+"c"), syscall.EEXIST)
	check(t, os.Rename(folder+"a", folder+"c"))
	check(t, os.Symlink("c", folder+"d"))
	is(t, dial(folder+"a"), syscall.ENOENT)
	names, _ := filepath.Glob(folder + "*")
	if len(names) != 3 {
		t.Fatal(names)
	}
	for _, name := range names {
		check(t, dial(name))
		if info, err := os.Stat(name); err != nil || info.Mode() != os.ModeSocket|0o600 {
			t.Fatal(info, err)
		}
	}
	check(t, os.RemoveAll(folder))
	check(t, os.Mkdir(folder, 0o755))
	is(t, dial(folder+"b"), syscall.ENOENT)
}

func TestFileLock(t *testing.T) {
	folder := t.TempDir()
	for i := 0; i < 2; i++ {
		file, err := os.Open(folder)
		check(t, err)
		check(t, syscall.Flock(int(file.Fd()), syscall.LOCK_EX))
		time.AfterFunc(10*time.Millisecond, func() { file.Close() })
	}
}
