package main

import (
	"math"
	"os"
	"syscall"
)

// threadStackBytes is the stack size for OS threads. A small size is enough, because goroutines run
// on their own stacks.
const threadStackBytes = 1 << 20

// shrinkThreadStacks re-executes the program with a lower stack size limit (ulimit -s) if a data
// size limit (ulimit -d) is in effect.
//
// The C library reads the stack limit only at startup, and allocates a stack of that size, usually
// 8 MiB, for each thread. These stacks are almost unused, but they count in full towards the data
// limit, and every disk sync in progress occupies a thread.
func shrinkThreadStacks() {
	if len(os.Args) < 2 || os.Args[1] != "serve" { // never re-execute a test binary that runs serve in-process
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
		_ = syscall.Exec(program, os.Args, os.Environ()) // on failure, continue with the large stacks
	}
}
