//go:build unix

package host

import "syscall"

const canTryWrite = true

// tryWrite writes as much of b as the socket accepts without blocking, and returns the number of
// bytes written.
func tryWrite(socket uintptr, b []byte) (written int) {
	n, _ := syscall.Write(int(socket), b)
	return max(n, 0)
}
