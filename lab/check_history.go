package lab

import (
	"fmt"
	"time"

	"quorumlab/linearizability"
)

// history returns the operations for the checker.
func history(operations []Operation) linearizability.History {
	h := make(linearizability.History, len(operations))
	for i, o := range operations {
		h[i] = o.Operation
	}
	return h
}

// machinesOf returns the machine on which each client of a history ran, as pictures name it.
func machinesOf(operations []Operation) map[int]string {
	names := make(map[int]string)
	for _, o := range operations {
		if _, known := names[o.Client]; !known {
			names[o.Client] = fmt.Sprintf("C%d", o.Machine)
		}
	}
	return names
}

// timesOf returns the virtual times of the calls and returns in a history.
func timesOf(operations []Operation) map[int64]string {
	times := make(map[int64]string, 2*len(operations))
	for _, o := range operations {
		times[o.Call], times[o.Return] = o.Called.Round(time.Microsecond).String(), o.Ended.Round(time.Microsecond).String()
	}
	return times
}
