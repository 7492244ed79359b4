//go:build linux

package programs_test

import (
	"errors"
	"math/rand/v2"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/programs"
	"quorumlab/programs/testdata/broken"
	"quorumlab/sim"
)

// TestDisk has a store that syncs before it answers, so it survives power failures.
func TestDisk(t *testing.T) {
	slow(t)
	programs.Test(t, programs.Cluster{Servers: 1, Main: broken.Journal(true), Client: broken.Connect, Faults: programs.Crashes})
}

// TestDiskFaults checks what a program sees of a full and of a failing disk. It serves clients only if
// all is well.
func TestDiskFaults(t *testing.T) {
	slow(t) // as it builds the standard library
	programs.Test(t, programs.Cluster{
		Servers: 1, Seeds: 1, Client: ask,
		Faults: func(*rand.Rand, int) sim.Schedule {
			return sim.Schedule{
				sim.FullDisk{Span: sim.Between(time.Second, 2*time.Second), Target: "S1"},
				sim.DiskErrors{Span: sim.Between(3*time.Second, 4*time.Second), Target: "S1", Read: 1, Write: 1, Sync: 1},
			}
		},
		Main: func(m *programs.Machine) error {
			f, err := os.OpenFile("file", os.O_RDWR|os.O_CREATE, 0o644)
			if err != nil {
				return err
			}
			start := time.Now()
			at := func(after time.Duration, writes, reads, syncs error) error {
				time.Sleep(time.Until(start.Add(after)))
				_, written := f.Write(make([]byte, 4096))
				_, read := f.ReadAt(make([]byte, 1), 0)
				return errors.Join(want(errors.Is(written, writes), true), want(errors.Is(read, reads), true), want(errors.Is(f.Sync(), syncs), true))
			}
			if err := errors.Join(
				at(500*time.Millisecond, nil, nil, nil),
				at(1500*time.Millisecond, syscall.ENOSPC, nil, nil),
				at(2500*time.Millisecond, nil, nil, nil),
				at(3500*time.Millisecond, syscall.EIO, syscall.EIO, syscall.EIO),
				at(4500*time.Millisecond, nil, nil, nil),
			); err != nil {
				panic(err)
			}
			return store(m)
		},
	})
}

// TestUnsynced has the same store without the sync.
func TestUnsynced(t *testing.T) {
	assert.Contains(t, failing(t, "TestUnsynced", "-seeds", "4"), "Linearizability: ")
	assert.Contains(t, failing(t, "TestMapped", "-seeds", "4"), "Linearizability: ")
}
