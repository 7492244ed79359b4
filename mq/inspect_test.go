package mq_test

import (
	"fmt"
	"time"

	"quorumlab/mq"
)

// String returns a human-readable summary of the queues and logs.
func ExampleMachine_String() {
	m := mq.New()
	fmt.Println(m)
	do(m, 0, mq.DeclareQueue{Queue: "orders", Options: mq.QueueOptions{Lease: 10 * time.Second}})
	do(m, 0, mq.DeclareLog{Log: "audit", Options: mq.LogOptions{Partitions: 2}})
	do(m, 0, mq.Publish{Key: "orders", Messages: [][]byte{[]byte("one coffee"), []byte("two coffees")}})
	for _, at := range []time.Duration{time.Second, 12 * time.Second} {
		do(m, at, mq.Receive{Queue: "orders", Consumer: 7, Max: 1})
	}
	fmt.Println(m)
	// Output:
	// no queues
	// orders: 1 ready, 1 leased, 1 of 2 deliveries repeated; audit: 0 records from offset 0, 0 records from offset 0
}
