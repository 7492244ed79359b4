package main

import (
	"os"
	"runtime"
)

// tuneRuntime prepares Go's runtime for servers of the queue. The environment has priority.
func tuneRuntime(servers int) {
	if os.Getenv("GOMAXPROCS") == "" { // a thread that waits for the disk keeps a processor for a while
		runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + servers)
	}
}
