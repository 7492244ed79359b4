//go:build linux

package programs_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"
	"testing"
	"time"

	"quorumlab/lab"
	"quorumlab/programs"
	"quorumlab/programs/expect"
	"quorumlab/sim"
)

// observed returns a cluster for a short, fault-free run in which only the servers are active.
func observed(main func(*programs.Machine) error) programs.Cluster {
	return programs.Cluster{
		Servers: 2, Main: main, Seeds: 2, Duration: time.Second, Settle: time.Second,
		Step:   func(*programs.Machine, *rand.Rand) error { return nil },
		Faults: func(*rand.Rand, int) sim.Schedule { return nil },
	}
}

// signalsItself sends SIGTERM to its own process. It must behave identically on Linux and in the simulator.
func signalsItself() error {
	got := make(chan os.Signal, 1)
	signal.Notify(got, syscall.SIGTERM)
	defer signal.Stop(got)
	self, err := os.FindProcess(os.Getpid())
	if err != nil {
		return err
	}
	for _, send := range []func() error{
		func() error { return self.Signal(syscall.SIGTERM) },
		func() error { return syscall.Kill(syscall.Getpid(), syscall.SIGTERM) },
	} {
		if err := send(); err != nil {
			return err
		}
		<-got
	}
	time.Sleep(10 * time.Millisecond)
	if len(got) > 0 {
		return fmt.Errorf("received a signal that another program sent")
	}
	return nil
}

func TestProgramCanSignalItself(t *testing.T) {
	slow(t)
	if os.Getenv("QUORUMLAB_PROGRAMS") == "" {
		if err := signalsItself(); err != nil {
			t.Fatal("on Linux:", err)
		}
	}
	programs.Test(t, observed(func(*programs.Machine) error {
		if _, err := os.Stat("ended"); err == nil {
			expect.Reached("starts again")
			select {}
		}
		err := signalsItself()
		expect.Always(err == nil, "gets its signals", err)
		_ = os.WriteFile("ended", nil, 0o644)
		_ = syscall.Kill(os.Getpid(), syscall.SIGTERM)
		expect.Unreachable("survives SIGTERM without a handler")
		return nil
	}))
}

// Clocks must start at the configured date and never return the same time twice. The program also
// prints memory addresses, which must not cause the determinism check to fail.
func TestClocks(t *testing.T) {
	slow(t)
	date, seen := time.Date(2031, 5, 6, 7, 8, 9, 0, time.UTC), make(map[int64]bool)
	c := observed(func(*programs.Machine) error {
		for range 1000 {
			now := time.Now()
			expect.Always(!seen[now.UnixNano()], "times differ", now)
			expect.Always(now.Round(time.Millisecond).Equal(date), "has the date", now)
			seen[now.UnixNano()] = true
		}
		memory, _ := syscall.Mmap(-1, 0, 4096, syscall.PROT_READ, syscall.MAP_PRIVATE|syscall.MAP_ANON)
		fmt.Printf("%p %p\n%s", memory, &date, debug.Stack())
		select {}
	})
	c.Date, c.MayMiss = date, []string{"starts again"}
	programs.Test(t, c)
}

// A run must continue until at least one client has made a call after the faults have ended.
func TestRunWaitsForSlowClients(t *testing.T) {
	slow(t)
	programs.Test(t, programs.Cluster{
		Servers: 1, Main: store, Client: storeClient, Seeds: 5, Faults: programs.Partitions,
		Clients: []lab.Load{{Sessions: 1, Think: 5 * time.Second}},
	})
}
