//go:build known

package tidwallwal

import (
	"errors"
	"testing"

	"github.com/tidwall/wal"

	"quorumlab/examples/stores"
	"quorumlab/programs"
)

// TestWAL is expected to fail. TruncateFront does not sync the directory, so a power failure can
// undo it.
func TestWAL(t *testing.T) { programs.Test(t, stores.QueueCluster(open)) }

// open returns a queue that is backed by a log with small segments.
func open() (stores.Queue, error) {
	log, err := wal.Open("log", &wal.Options{SegmentSize: 16 << 10, AllowEmpty: true})
	return stores.Queue{
		Enqueue: func(value []byte) error {
			last, _ := log.LastIndex() // any error will also make Write fail
			return log.Write(last+1, value)
		},
		Dequeue: func() ([]byte, error) {
			first, _ := log.FirstIndex()
			value, err := log.Read(first)
			if errors.Is(err, wal.ErrNotFound) {
				return nil, nil
			} else if err != nil {
				return nil, err
			}
			return value, log.TruncateFront(first + 1)
		},
	}, err
}
