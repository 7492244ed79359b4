package programs

import (
	"fmt"
	"math/rand/v2"

	"quorumlab/lab"
	"quorumlab/linearizability"
)

// Register returns a workload that reads and writes a single register. Its operations have an empty
// key.
func Register() lab.Workload {
	return newWorkload("register", linearizability.Register(), func(r *rand.Rand, number int) linearizability.Input {
		if r.IntN(2) == 0 {
			return linearizability.Read{}
		}
		return linearizability.Write{Value: fmt.Sprintf("v%d", number)}
	})
}

// Queue returns a workload of random enqueue and dequeue operations on a single queue.
func Queue() lab.Workload {
	return newWorkload("queue", linearizability.Queue(), func(r *rand.Rand, number int) linearizability.Input {
		if r.IntN(2) == 0 {
			return linearizability.Dequeue{}
		}
		return linearizability.Enqueue{Value: fmt.Sprintf("v%d", number)}
	})
}

// Log returns a workload that appends to a log, and reads from random offsets that may or may not
// exist yet.
func Log() lab.Workload {
	return newWorkload("log", linearizability.Log(), func(r *rand.Rand, number int) linearizability.Input {
		if r.IntN(2) == 0 {
			return linearizability.Poll{Offset: int64(r.IntN(number/2 + 1))}
		}
		return linearizability.Send{Value: fmt.Sprintf("v%d", number)}
	})
}

// Lock returns a workload in which each client alternately acquires and releases a lock. Each
// acquisition uses a new owner ID.
func Lock() lab.Workload {
	return lab.Workload{Name: "lock", Model: linearizability.Lock(), Client: func() lab.Operations {
		owner := ""
		return func(_ *rand.Rand, number int) lab.Invocation {
			if owner == "" {
				owner = fmt.Sprintf("o%d", number)
				return lab.Invocation{Input: linearizability.Acquire{Owner: owner}}
			}
			defer func() { owner = "" }()
			return lab.Invocation{Input: linearizability.Release{Owner: owner}}
		}
	}}
}

func newWorkload(name string, model linearizability.Model, next func(r *rand.Rand, number int) linearizability.Input) lab.Workload {
	return lab.Workload{Name: name, Model: model, Client: func() lab.Operations {
		return func(r *rand.Rand, number int) lab.Invocation { return lab.Invocation{Input: next(r, number)} }
	}}
}
