//go:build wrong

package sockets

import (
	"io"
	"net"
	"syscall"
	"testing"
)

// The tests named TestBug… often fail with go test. The others get no verdict.

func TestBugMixedFrames(t *testing.T) {
	client, server := connection(t, "tcp")
	for id := byte(0); id < 4; id++ {
		go func(part []byte) {
			client.Write(part)
			client.Write(part)
		}([]byte{id})
	}
	frames := make([]byte, 8)
	io.ReadFull(server, frames)
	if frames[0] != frames[1] || frames[2] != frames[3] {
		t.Fatal("a header has the body of another frame")
	}
}

func TestBugOneReadForTwoWrites(t *testing.T) {
	client, server := connection(t, "tcp")
	go func() {
		write(client)
		write(client)
	}()
	if n, _ := server.Read(make([]byte, 2)); n != 2 {
		t.Fatal("half a message")
	}
}

func TestBugOneReadForLongWrite(t *testing.T) {
	client, server := connection(t, "unix")
	go client.Write(make([]byte, 1<<20))
	if n, _ := server.Read(make([]byte, 1<<20)); n != 1<<20 {
		t.Fatal("half a message")
	}
}

func TestRefusedWriteToFile(t *testing.T) {
	client, _ := connection(t, "tcp")
	file, _ := client.(*net.TCPConn).File()
	file.WriteString("x")
}

func TestRefusedFileConn(t *testing.T) {
	client, _ := connection(t, "tcp")
	file, _ := client.(*net.TCPConn).File()
	net.FileConn(file)
}

func TestRefusedOwnSocket(t *testing.T) {
	fd, _ := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	syscall.Connect(fd, &syscall.SockaddrUnix{Name: t.TempDir() + "/s"})
}

func TestRefusedUnixDatagrams(t *testing.T) {
	_, err := net.ListenPacket("unixgram", t.TempDir()+"/s")
	check(t, err)
}
