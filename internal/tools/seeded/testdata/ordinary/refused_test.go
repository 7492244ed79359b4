//go:build go1.26

package ordinary

import (
	"fmt"
	"os"
	"runtime"
	"syscall"
	"testing"
)

// These tests are correct, but make calls that are not simulated. So they must get no verdict.

func TestRefusedOwnProcess(t *testing.T) {
	_, err := os.Stat(fmt.Sprint("/proc/", os.Getpid()))
	check(t, err)
}

func TestRefusedRealClock(t *testing.T) { check(t, syscall.Gettimeofday(new(syscall.Timeval))) }

func TestRefusedSignalToThread(t *testing.T) { check(t, syscall.Tgkill(os.Getpid(), os.Getpid(), 0)) }

func TestRefusedFork(t *testing.T) {
	if _, err := syscall.ForkExec(t.TempDir()+"/missing", nil, nil); err == nil {
		t.Fatal("it has started")
	}
}

func TestRefusedNamedPipe(t *testing.T) {
	path := t.TempDir() + "/pipe"
	check(t, syscall.Mkfifo(path, 0o600))
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	check(t, err)
	f.Close()
}

func TestRefusedProfile(t *testing.T) {
	runtime.SetCPUProfileRate(100)
	runtime.SetCPUProfileRate(0)
}

func TestRefusedBenchmark(t *testing.T) { testing.Benchmark((*testing.B).SkipNow) }
