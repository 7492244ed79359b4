//go:build linux

package programs_test

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"quorumlab/programs"
	"quorumlab/sim"
)

// TestNetwork checks that sockets, name resolution and deadlines work as they do on a real machine.
// S2 runs the checks against S1, and serves clients only if they all pass.
func TestNetwork(t *testing.T) {
	slow(t) // builds the standard library
	programs.Test(t, programs.Cluster{
		Servers: 2, Seeds: 2,
		Faults: func(*rand.Rand, int) sim.Schedule { return nil },
		Client: func(*programs.Machine) func(programs.Operation) (any, error) { return storeClientAt("s2:7000") },
		Main: func(m *programs.Machine) error {
			if m.Number() == 1 {
				os.Setenv("ONLY_S1", "yes")
				if err := os.WriteFile("/tmp/other", nil, 0o644); err != nil {
					return err
				}
				if _, err := net.Listen("tcp", "127.0.0.1:7102"); err != nil {
					return err
				}
				go serveUpperCaseDatagrams()
				go serveDefaults(m)
				return serveUpperCase()
			}
			time.Sleep(100 * time.Millisecond)
			serveDefaults(m)
			for what, try := range map[string]func() error{
				"half-close": halfClose, "refused": refused, "deadline": deadline, "datagrams": datagrams, "names": names, "used port": usedPort, "files": files(m),
				"raw connections": rawConnections, "shared port": sharedPort, "Unix sockets": unixSockets(m), "loopback": loopback, "places": privatePaths(m), "process": process, "system calls": systemCalls(m), "current folder": currentFolder(m),
			} {
				if err := try(); err != nil {
					panic(fmt.Sprintf("%s: %v", what, err))
				}
			}
			return store(m)
		},
	})
}

// Data written during a partition of several seconds must all arrive soon after the partition
// heals, rather than one write per retransmission timeout.
func TestBufferedWritesArriveSoonAfterPartition(t *testing.T) {
	partition := sim.Schedule{sim.Partition{Span: sim.Between(1100*time.Millisecond, 4*time.Second), Side: "S1", Other: "clients"}}
	simulate(t, programs.Cluster{Main: func(*programs.Machine) error { return serveUpperCase() }}, partition, func() error {
		c, err := net.Dial("tcp", "s1:7100")
		if err != nil {
			return err
		}
		c.SetDeadline(time.Now().Add(7 * time.Second))
		for range 300 {
			c.Write([]byte("x"))
			time.Sleep(10 * time.Millisecond)
		}
		c.(*net.TCPConn).CloseWrite()
		text, err := io.ReadAll(c)
		return errors.Join(err, want(len(text), 300))
	})
}

// serveUpperCase is a TCP server that reads each stream to its end, and echoes it in upper case.
func serveUpperCase() error {
	l, err := net.Listen("tcp", ":7100")
	if err != nil {
		return err
	}
	for {
		c, err := l.Accept()
		if err != nil {
			return err
		}
		go func() {
			text, _ := io.ReadAll(c)
			fmt.Fprint(c, strings.ToUpper(string(text)))
			c.Close()
		}()
	}
}

func serveUpperCaseDatagrams() {
	c, err := net.ListenPacket("udp", ":7101")
	if err != nil {
		panic(err)
	}
	b := make([]byte, 100)
	for {
		n, from, err := c.ReadFrom(b)
		if err != nil {
			panic(err)
		}
		if _, err := c.WriteTo([]byte(strings.ToUpper(string(b[:n]))), from); err != nil {
			panic(err)
		}
	}
}

func want(got, wanted any) error {
	if got != wanted {
		return fmt.Errorf("got %v, want %v", got, wanted)
	}
	return nil
}

func halfClose() error {
	c, err := net.Dial("tcp", "s1:7100")
	if err != nil {
		return err
	}
	long := strings.Repeat("long ", 1<<20) // more data than can be in flight
	if _, err := io.WriteString(c, long); err != nil {
		return err
	}
	if err := c.(*net.TCPConn).CloseWrite(); err != nil {
		return err
	}
	text, err := io.ReadAll(c)
	return errors.Join(err, want(string(text) == strings.ToUpper(long), true), c.Close())
}

func refused() error {
	_, err := net.Dial("tcp", "s1:9")
	return want(errors.Is(err, syscall.ECONNREFUSED), true)
}

func deadline() error {
	c, err := net.Dial("tcp", "10.0.0.1:7100")
	if err != nil {
		return err
	}
	defer c.Close()
	start := time.Now()
	if err := c.SetReadDeadline(start.Add(50 * time.Millisecond)); err != nil {
		return err
	}
	_, err = c.Read(make([]byte, 1))
	took := time.Since(start)
	if err := c.SetWriteDeadline(start); err != nil {
		return err
	}
	raw, rawErr := c.(*net.TCPConn).SyscallConn()
	called := false
	late := raw.Write(func(uintptr) bool { called = true; return true })
	return errors.Join(rawErr, want(errors.Is(err, os.ErrDeadlineExceeded), true), want(took, 50*time.Millisecond),
		want(errors.Is(late, os.ErrDeadlineExceeded), true), want(called, false))
}

func datagrams() error {
	c, err := net.Dial("udp", "s1:7101")
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := c.Write([]byte("hello")); err != nil {
		return err
	}
	b := make([]byte, 100)
	n, err := c.Read(b)
	return errors.Join(err, want(string(b[:n]), "HELLO"), want(c.RemoteAddr().String(), "10.0.0.1:7101"))
}

func names() error {
	all, err := net.LookupHost("s1")
	_, unknown := net.LookupHost("example.com")
	var missing *net.DNSError
	host, _ := os.Hostname()
	return errors.Join(err, want(fmt.Sprint(all), "[10.0.0.1]"), want(errors.As(unknown, &missing) && missing.IsNotFound, true), want(host, "s2"))
}

func usedPort() error {
	l, err := net.Listen("tcp", ":7200")
	if err != nil {
		return err
	}
	_, err = net.Listen("tcp", ":7200")
	return errors.Join(want(errors.Is(err, syscall.EADDRINUSE), true), l.Close())
}

func files(m *programs.Machine) func() error {
	return func() error {
		f, err := os.Create(m.Folder() + "/file")
		if err != nil {
			return err
		}
		_, err = f.WriteString("content")
		start := time.Now()
		err = errors.Join(err, f.Sync(), f.Close())
		text, _ := os.ReadFile(m.Folder() + "/file")
		return errors.Join(err, want(string(text), "content"), want(time.Since(start) > 0, true))
	}
}
