//go:build linux

package programs_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/subprocess"
	"quorumlab/lab"
	"quorumlab/programs"
	"quorumlab/sim"
)

// The tests in this file run the same code on Linux and in the simulator.

// connectionCases lists checks that each receive both ends of a new connection.
var connectionCases = map[string]func(a, b *net.TCPConn) error{
	"writes block until the peer reads": func(a, b *net.TCPConn) error {
		const length = 64 << 20
		a.SetWriteDeadline(time.Now().Add(300 * time.Millisecond))
		n, err := a.Write(make([]byte, length))
		if err := is(err, os.ErrDeadlineExceeded); err != nil {
			return err
		}
		a.SetWriteDeadline(time.Time{})
		go func() {
			a.Write(make([]byte, 3<<20))
			a.CloseWrite()
		}()
		read, err := io.Copy(io.Discard, b)
		return errors.Join(err, want(int(read), n+3<<20))
	},
	"raw writes don't block": func(a, b *net.TCPConn) error {
		raw, err := a.SyscallConn()
		written, part := 0, make([]byte, 32<<10)
		for err == nil {
			raw.Write(func(fd uintptr) bool {
				var n int
				n, err = syscall.Write(int(fd), part)
				written += max(n, 0)
				return true
			})
		}
		a.CloseWrite()
		read, _ := io.Copy(io.Discard, b)
		return errors.Join(is(err, syscall.EAGAIN), want(int(read), written))
	},
	"closing with unread data resets": func(a, b *net.TCPConn) error {
		a.Write([]byte("xy"))
		b.Read(make([]byte, 1))
		b.Write([]byte("bye"))
		b.Close()
		text, err := io.ReadAll(a)
		return errors.Join(want(string(text), "bye"), is(err, syscall.ECONNRESET))
	},
	"writing to a closed peer fails": func(a, b *net.TCPConn) error {
		b.Close()
		_, err := io.ReadAll(a)
		for err == nil {
			_, err = a.Write([]byte("x"))
			time.Sleep(time.Millisecond)
		}
		return is(err, syscall.EPIPE)
	},
	"writing after CloseWrite fails": func(a, b *net.TCPConn) error {
		a.CloseWrite()
		_, err := a.Write([]byte("late"))
		text, _ := io.ReadAll(b)
		return errors.Join(is(err, syscall.EPIPE), want(string(text), ""))
	},
}

func is(err, wanted error) error {
	if !errors.Is(err, wanted) {
		return fmt.Errorf("got %v, want %v", err, wanted)
	}
	return nil
}

func tryConnections() error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer l.Close()
	for _, name := range slices.Sorted(maps.Keys(connectionCases)) {
		a, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			return err
		}
		b, err := l.Accept()
		if err == nil {
			err = connectionCases[name](a.(*net.TCPConn), b.(*net.TCPConn))
			b.Close()
		}
		if a.Close(); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func TestConnectionsOnLinux(t *testing.T) {
	slow(t)
	assert.NoError(t, tryConnections())
}

func TestConnectionsInSimulator(t *testing.T) {
	simulate(t, programs.Cluster{Main: store}, nil, tryConnections)
}

// simulate runs a single-server cluster, and calls try on a client machine after one second.
func simulate(t *testing.T, c programs.Cluster, faults sim.Schedule, try func() error) {
	slow(t)
	result := errors.New("nothing was tried")
	c.Servers, c.Seeds, c.Settle = 1, 4, time.Second
	c.Clients = []lab.Load{{Calls: []lab.Call{{At: time.Second, Number: 1}}}}
	c.Faults = func(*rand.Rand, int) sim.Schedule { return faults }
	c.Step = func(*programs.Machine, *rand.Rand) error {
		result = try()
		return nil
	}
	c.Check = func(*programs.Machine) error { return result }
	programs.Test(t, c)
}

// greet sends "hello" to one client. When the client sends anything, greet sends "bye" and exits.
func greet(l net.Listener) {
	c, err := l.Accept()
	if err != nil {
		panic(err)
	}
	c.Write([]byte("hello"))
	c.Read(make([]byte, 1))
	c.Write([]byte("bye"))
	os.Exit(0)
}

// watchEnd connects to greet and terminates its process. It then checks that the connection is
// closed after delivering lastWords, and that new connections are refused.
func watchEnd(address string, end func(net.Conn), lastWords string) error {
	c, err := net.Dial("tcp", address)
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := io.ReadFull(c, make([]byte, len("hello"))); err != nil {
		return err
	}
	end(c)
	c.SetDeadline(time.Now().Add(5 * time.Second))
	text, err := io.ReadAll(c)
	_, refused := net.DialTimeout("tcp", address, 5*time.Second)
	return errors.Join(err, want(string(text), lastWords), is(refused, syscall.ECONNREFUSED))
}

func askToExit(c net.Conn) { c.Write([]byte("x")) }

func child(t *testing.T) *exec.Cmd {
	return subprocess.Test{Flags: []string{"-test.paniconexit0=false"}}.Command(t)
}

func TestProcessExitOnLinux(t *testing.T) {
	slow(t)
	if subprocess.IsChild() {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		fmt.Println(l.Addr())
		greet(l)
	}
	for _, lastWords := range []string{"", "bye"} {
		process := child(t)
		out, err := process.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, process.Start())
		var address string
		_, err = fmt.Fscanln(out, &address)
		require.NoError(t, err)
		assert.NoError(t, watchEnd(address, func(c net.Conn) {
			if lastWords == "" {
				process.Process.Kill()
			} else {
				askToExit(c)
			}
			process.Wait()
		}, lastWords))
	}
}

func TestProcessExitInSimulator(t *testing.T) {
	main := func(*programs.Machine) error {
		l, err := net.Listen("tcp", ":7000")
		if err == nil {
			greet(l)
		}
		return err
	}
	crash := sim.Schedule{sim.Crash{Span: sim.Between(2*time.Second, 20*time.Second), Target: "S1"}}
	t.Run("exit", func(t *testing.T) {
		simulate(t, programs.Cluster{Main: main}, nil, func() error { return watchEnd("s1:7000", askToExit, "bye") })
	})
	t.Run("kill", func(t *testing.T) {
		simulate(t, programs.Cluster{Main: main, Kills: 1}, crash, func() error { return watchEnd("s1:7000", func(net.Conn) {}, "") })
	})
	t.Run("a power failure is silent", func(t *testing.T) {
		simulate(t, programs.Cluster{Main: main}, crash, func() error {
			return is(watchEnd("s1:7000", func(net.Conn) {}, ""), os.ErrDeadlineExceeded)
		})
	})
}

const smallDisk = 1 << 20

// fillDisk fills an empty disk of size smallDisk, and checks the errors and the reported free space.
func fillDisk(folder string) error {
	free := func() int {
		var s syscall.Statfs_t
		syscall.Statfs(folder, &s)
		return int(s.Bavail) * int(s.Bsize)
	}
	f, err := os.Create(filepath.Join(folder, "file"))
	if err != nil {
		return err
	}
	_, first := f.Write(make([]byte, 100_000))
	left := free()
	n, second := f.Write(make([]byte, smallDisk))
	_, overwritten := f.WriteAt([]byte("x"), 5)
	return errors.Join(first, want(left, smallDisk-25*4096), want(n, smallDisk-100_000), is(second, syscall.ENOSPC), overwritten,
		want(free(), 0), f.Close(), os.Remove(f.Name()), want(free(), smallDisk))
}

// TestFullDiskOnLinux mounts a small file system that is visible only to a subprocess.
func TestFullDiskOnLinux(t *testing.T) {
	slow(t)
	if subprocess.IsChild() {
		folder := t.TempDir()
		if err := syscall.Mount("none", folder, "tmpfs", 0, fmt.Sprint("size=", smallDisk)); err != nil || os.Getpagesize() != 4096 {
			t.Skip(err)
		}
		assert.NoError(t, errors.Join(fillDisk(folder), syscall.Unmount(folder, 0)))
		return
	}
	process := child(t)
	process.Args = append(process.Args, "-test.v")
	process.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
	}
	out, err := process.CombinedOutput()
	if process.Process == nil || bytes.Contains(out, []byte("--- SKIP")) {
		t.Skipf("can't mount a file system with pages of 4 KiB here: %v\n%s", err, out)
	}
	assert.NoError(t, err, "%s", out)
}

func TestFullDiskInSimulator(t *testing.T) {
	simulate(t, programs.Cluster{Main: store, DiskSize: smallDisk}, nil, func() error { return fillDisk("/data") })
}
