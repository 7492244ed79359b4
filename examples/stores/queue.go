package stores

import (
	"net/http"
	"sync"

	"quorumlab/linearizability"
	"quorumlab/programs"
)

// Queue adapts a persistent queue library. Its functions are never called concurrently, and must
// not return until their effect is durable. Dequeue returns nil if the queue is empty.
type Queue struct {
	Enqueue func(value []byte) error
	Dequeue func() ([]byte, error)
}

// QueueCluster returns a single-server cluster that serves a queue. The test fails if the queue
// cannot be reopened after a crash.
func QueueCluster(open func() (Queue, error)) programs.Cluster {
	c := Cluster(func() (Store, error) {
		q, err := open()
		var mu sync.Mutex
		return Store{
			Get: func([]byte) ([]byte, error) {
				mu.Lock()
				defer mu.Unlock()
				return q.Dequeue()
			},
			Put: func(_, value []byte) error {
				mu.Lock()
				defer mu.Unlock()
				return q.Enqueue(value)
			},
		}, err
	})
	c.Workload, c.Client = programs.Queue(), queueClient
	return c
}

func queueClient(*programs.Machine) func(programs.Operation) (any, error) {
	return func(o programs.Operation) (any, error) {
		if e, enqueues := o.Input.(linearizability.Enqueue); enqueues {
			_, err := call(http.MethodPut, "", e.Value)
			return nil, err
		}
		value, err := call(http.MethodPost, "", "") // use POST, because net/http retries a GET on a broken connection
		if err != nil || value == "" {
			return nil, err
		}
		return value, nil
	}
}
