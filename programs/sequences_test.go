//go:build linux

package programs_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"

	"quorumlab/programs"
)

// cause returns the innermost error, which has no path or address.
func cause(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// fileCalls makes random file system calls in a directory, and returns their results. All paths
// stay within the directory's parent.
func fileCalls(r *rand.Rand, folder string, syncs bool) (results []string) {
	note := func(call string, values ...any) {
		for i, v := range values {
			if err, ok := v.(error); ok {
				values[i] = cause(err)
			}
		}
		results = append(results, strings.ReplaceAll(fmt.Sprintln(call, values), folder, ""))
	}
	name := func() string {
		return folder + "/" + pick(r, "a", "a", "b", "b", "d", "d", "l", "d/a", "d/d", "l/a", "d/../a", "a/", "d/", "d/.", "l/", "d//d/b")
	}
	var files [3]*os.File
	for range 80 {
		i, p, q, at, b := r.IntN(len(files)), name(), name(), int64(r.IntN(10_000)), make([]byte, 1+r.IntN(pick(r, 10, 9000)))
		f, fd := files[i], int(files[i].Fd())
		for j := range b {
			b[j] = byte(r.Uint32())
		}
		switch r.IntN(24) {
		case 0, 1, 2, 3:
			flags := pick(r, os.O_RDWR, os.O_RDWR, os.O_WRONLY, os.O_RDONLY) | pick(r, 0, os.O_CREATE, os.O_CREATE, os.O_CREATE|os.O_EXCL) |
				pick(r, 0, 0, 0, os.O_TRUNC, os.O_APPEND, syscall.O_NOFOLLOW)
			opened, err := os.OpenFile(p, flags, 0o644)
			if note("open", i, p, flags, err); err == nil {
				f.Close()
				files[i] = opened
			}
		case 4, 5:
			n, err := syscall.Write(fd, b)
			note("write", i, n, err)
		case 6:
			n, err := syscall.Pwrite(fd, b, at)
			note("pwrite", i, n, err)
		case 7:
			parts := [2]syscall.Iovec{{Base: &b[0], Len: 1}, {Base: &b[0], Len: 1}}
			n, _, err := syscall.Syscall(syscall.SYS_WRITEV, uintptr(fd), uintptr(unsafe.Pointer(&parts)), 2)
			note("writev", i, int(n), err)
		case 8:
			n, err := syscall.Read(fd, b)
			note("read", i, n, crc32.ChecksumIEEE(b), err)
		case 9:
			if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
				to, err := f.Seek(at-2000, r.IntN(3))
				note("seek", i, to, err)
			}
		case 10:
			note("ftruncate", i, f.Truncate(at))
		case 11:
			note("truncate", p, os.Truncate(p, at))
		case 12:
			if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
				note("fallocate", i, syscall.Fallocate(fd, pick[uint32](r, 0, 1, 3), at, int64(len(b))))
			}
		case 13, 14:
			note("rename", p, q, syscall.Rename(p, q))
		case 15:
			note("link", p, q, os.Link(p, q))
		case 16:
			note("symlink", p, os.Symlink(pick(r, "a", "d", "d/a", "l", "d/"), p))
		case 17, 18:
			note("mkdir", p, os.Mkdir(p, 0o755))
		case 19:
			note("remove", p, os.Remove(p))
		case 20:
			info, err := pick(r, os.Stat, os.Lstat)(p)
			if note("stat", p, err); err == nil && !info.IsDir() {
				note("is", info.Mode().Type(), info.Size(), info.Sys().(*syscall.Stat_t).Nlink)
			}
		case 21:
			note("flock", i, syscall.Flock(fd, pick(r, syscall.LOCK_EX, syscall.LOCK_SH, syscall.LOCK_UN)|syscall.LOCK_NB))
		case 22:
			if info, err := f.Stat(); err == nil && info.Mode().IsRegular() && info.Size() > 0 {
				memory, err := syscall.Mmap(fd, 0, int(info.Size()), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
				if note("mmap", i, err); err == nil {
					copy(memory[at%info.Size():], b)
					syscall.Munmap(memory)
				}
			}
		case 23:
			if syncs {
				note("sync", i, pick(r, syscall.Fsync, syscall.Fdatasync)(fd))
			}
		}
	}
	for _, f := range files {
		f.Close()
	}
	return append(results, tree(folder))
}

// tree describes every entry under a directory.
func tree(folder string) string {
	var b strings.Builder
	filepath.WalkDir(folder, func(path string, e fs.DirEntry, err error) error {
		to, _ := os.Readlink(path)
		var content []byte
		if err == nil && e.Type().IsRegular() {
			content, err = os.ReadFile(path)
		}
		fmt.Fprintln(&b, path[len(folder):], to, len(content), crc32.ChecksumIEEE(content), err)
		return nil
	})
	return b.String()
}

// socketCalls makes random calls on both ends of a connection, and returns their results. It pauses
// after each call, so that the network can deliver packets.
func socketCalls(r *rand.Rand, pause time.Duration) (results []string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	defer l.Close()
	a, err := net.Dial("tcp", l.Addr().String())
	b, failed := l.Accept()
	if err = errors.Join(err, failed); err != nil {
		panic(err)
	}
	defer a.Close()
	defer b.Close()
	for range 10 {
		i, data, n, call := r.IntN(2), make([]byte, 1+r.IntN(9)), 0, pick(r, "write", "write", "write", "read", "read", "read", "shutdown", "close", "linger")
		switch c := []net.Conn{a, b}[i].(*net.TCPConn); call {
		case "write":
			n, err = c.Write(data)
		case "read":
			c.SetReadDeadline(time.Now().Add(20 * time.Millisecond))
			n, err = c.Read(data)
		case "shutdown":
			err = c.CloseWrite()
		case "close":
			err = c.Close()
		case "linger":
			err = c.SetLinger(0)
		}
		results = append(results, fmt.Sprintln(i, call, len(data), n, cause(err)))
		time.Sleep(pause)
	}
	return results
}

// sequence makes the random calls for a seed: socket calls for every third seed, and otherwise
// file system calls.
func sequence(seed int, folder string, pause time.Duration) []string {
	r := rand.New(rand.NewPCG(uint64(seed), 0))
	if seed%3 == 0 {
		return socketCalls(r, pause)
	}
	folder, err := os.MkdirTemp(folder, "")
	if err = errors.Join(err, os.MkdirAll(folder+"/x/y", 0o755)); err != nil {
		panic(err)
	}
	return fileCalls(r, folder+"/x/y", true)
}

// TestLikeLinux makes random sequences of calls on Linux and in the simulator, and compares the results.
func TestLikeLinux(t *testing.T) {
	slow(t)
	const variable, sequences = "PROGRAMS_TEST_LINUX", 300
	var linux [sequences][]string
	if path := os.Getenv(variable); path != "" { // this is the subprocess that runs the simulated programs
		text, err := os.ReadFile(path)
		require.NoError(t, errors.Join(err, json.Unmarshal(text, &linux)))
	} else {
		folder := t.TempDir()
		for seed := range linux {
			linux[seed] = sequence(seed, folder, 0)
			for before := []string(nil); seed%3 == 0 && !slices.Equal(before, linux[seed]); { // repeat until stable, because a busy machine can miss a deadline
				before, linux[seed] = linux[seed], sequence(seed, folder, 0)
			}
		}
		text, err := json.Marshal(linux)
		require.NoError(t, errors.Join(err, os.WriteFile(folder+"/results", text, 0o644)))
		t.Setenv(variable, folder+"/results")
	}
	inMachine(t, programs.Cluster{}, 10*time.Minute, nil, func(*programs.Machine) error {
		var all []error
		for seed, wanted := range linux {
			got := sequence(seed, "/data", 50*time.Millisecond)
			for i := range wanted {
				if got[i] != wanted[i] && len(all) < 10 {
					all = append(all, fmt.Errorf("sequence %d: %q on Linux, but %q here, after %q", seed, wanted[i], got[i], got[max(i-10, 0):i]))
					break
				}
			}
		}
		return errors.Join(all...)
	})
}
