//go:build known

package raftwal

import (
	"sync"
	"testing"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"

	"quorumlab/examples/stores"
	"quorumlab/programs"
)

// TestWAL is expected to fail. If the process crashes just as a segment fills up, the log rejects
// all further entries.
func TestWAL(t *testing.T) { programs.Test(t, stores.Cluster(open)) }

// open replays the log into a map. It uses small segments, so that even a short run triggers
// rotations.
func open() (stores.Store, error) {
	log, err := wal.Open(".", wal.WithSegmentSize(16<<10))
	if err != nil {
		return stores.Store{}, err
	}
	var mu sync.Mutex
	values := make(map[string][]byte)
	last, err := log.LastIndex()
	for i := uint64(1); i <= last && err == nil; i++ {
		var entry raft.Log
		err = log.GetLog(i, &entry)
		values[string(entry.Extensions)] = entry.Data
	}
	return stores.Store{
		Get: func(key []byte) ([]byte, error) {
			mu.Lock()
			defer mu.Unlock()
			return values[string(key)], nil
		},
		Put: func(key, value []byte) error {
			mu.Lock()
			defer mu.Unlock()
			if err := log.StoreLog(&raft.Log{Index: last + 1, Data: value, Extensions: key}); err != nil {
				return err
			}
			last, values[string(key)] = last+1, value
			return nil
		},
	}, err
}
