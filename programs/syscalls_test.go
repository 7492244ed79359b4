//go:build linux

package programs_test

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"time"
	"unsafe"

	"quorumlab/programs"
)

// systemCalls makes system calls without going through package os, as libraries translated from C
// (such as SQLite) do. TestNetwork runs it on S2.
func systemCalls(m *programs.Machine) func() error {
	return func() error {
		result := func(r, _ uintptr, err syscall.Errno) uintptr {
			if err != 0 {
				panic(err)
			}
			return r
		}
		here := -100 // AT_FDCWD
		path, text := []byte("called\x00"), []byte("content")
		fd := result(syscall.Syscall6(syscall.SYS_OPENAT, uintptr(here), uintptr(unsafe.Pointer(&path[0])), uintptr(os.O_CREATE|os.O_RDWR), 0o644, 0, 0))
		result(syscall.Syscall6(syscall.SYS_PWRITE64, fd, uintptr(unsafe.Pointer(&text[0])), uintptr(len(text)), 0, 0, 0))
		result(syscall.Syscall(syscall.SYS_CLOSE, fd, 0, 0))
		written, err := os.ReadFile(m.Folder() + "/called")

		start, pause, now := time.Now(), syscall.Timespec{Sec: 3}, syscall.Timespec{}
		result(syscall.Syscall(syscall.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&pause)), 0, 0))
		before := time.Now().UnixNano()
		result(syscall.Syscall(syscall.SYS_CLOCK_GETTIME, 0, uintptr(unsafe.Pointer(&now)), 0))
		inOrder := before < now.Nano() && now.Nano() < time.Now().UnixNano()
		return errors.Join(err, want(string(written), "content"), want(time.Since(start), 3*time.Second), want(inOrder, true))
	}
}

// currentFolder changes the working directory and then changes it back. Each machine has a separate
// working directory.
func currentFolder(m *programs.Machine) func() error {
	return func() error {
		err := errors.Join(os.MkdirAll("a/b", 0o755), os.Chdir("a"), os.WriteFile("b/file", nil, 0o644))
		folder, failed := os.Getwd()
		_, missing := os.Stat(filepath.Join(m.Folder(), "a/b/file"))
		return errors.Join(err, failed, missing, want(folder, filepath.Join(m.Folder(), "a")), os.Chdir(".."), os.RemoveAll("a"))
	}
}
