//go:build known

package dque

import (
	"errors"
	"testing"

	"github.com/joncrlsn/dque"

	"quorumlab/examples/stores"
	"quorumlab/programs"
)

// TestDque is expected to fail. A crash between the two writes in Enqueue leaves a queue that
// cannot be opened (dque issue 33).
func TestDque(t *testing.T) { programs.Test(t, stores.QueueCluster(open)) }

func open() (stores.Queue, error) {
	q, err := dque.NewOrOpen("queue", ".", 50, func() any { return new([]byte) })
	return stores.Queue{
		Enqueue: func(value []byte) error { return q.Enqueue(&value) },
		Dequeue: func() ([]byte, error) {
			value, err := q.Dequeue()
			if errors.Is(err, dque.ErrEmpty) {
				return nil, nil
			} else if err != nil {
				return nil, err
			}
			return *value.(*[]byte), nil
		},
	}, err
}
