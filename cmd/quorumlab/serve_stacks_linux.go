package main

import (
	"math"
	"os"
	"syscall"
)

// threadStackBytes is plenty, because goroutines have their own stacks.
const threadStackBytes = 1 << 20

// shrinkThreadStacks starts the program again in this process with a lower ulimit -s, if it has a ulimit -d.
// The C library gives each thread a stack of that size, usually 8 MiB, and reads the size only at the start.
// The stacks stay almost unused, but ulimit -d counts them in full, and each sync in progress needs a thread.
func shrinkThreadStacks() {
	if len(os.Args) < 2 || os.Args[1] != "serve" { // a test runs the command within its own process
		return
	}
	var data, stack syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_DATA, &data); err != nil || data.Cur > math.MaxInt64 {
		return
	}
	if err := syscall.Getrlimit(syscall.RLIMIT_STACK, &stack); err != nil || stack.Cur <= threadStackBytes {
		return
	}
	program, err := os.Executable()
	if err != nil {
		return
	}
	stack.Cur = threadStackBytes
	if err := syscall.Setrlimit(syscall.RLIMIT_STACK, &stack); err == nil {
		_ = syscall.Exec(program, os.Args, os.Environ()) // if it fails, the server runs with the large stacks
	}
}
