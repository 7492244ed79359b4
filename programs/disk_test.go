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

// The store syncs before it responds, so it must survive power failures.
func TestSyncedStoreSurvivesCrashes(t *testing.T) {
	slow(t)
	programs.Test(t, programs.Cluster{Servers: 1, Main: broken.Journal(true), Client: broken.Connect, Faults: programs.Crashes})
}

// TestDiskFaults checks the errors that a program sees from a full disk and from a failing disk.
// The program serves clients only if all of its checks pass.
func TestDiskFaults(t *testing.T) {
	slow(t) // builds the standard library
	programs.Test(t, programs.Cluster{
		Servers: 1, Seeds: 1, Client: storeClient,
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

// The store from TestSyncedStoreSurvivesCrashes must lose data if it does not sync. A store
// that writes through mmap without syncing must lose data too.
func TestUnsyncedStoreLosesData(t *testing.T) {
	assert.Contains(t, failing(t, "TestUnsynced", "-seeds", "4"), "Linearizability: ")
	assert.Contains(t, failing(t, "TestMapped", "-seeds", "4"), "Linearizability: ")
}
