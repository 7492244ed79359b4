package lab

import (
	"fmt"
	"time"

	"quorumlab/linearizability"
)

// history converts operations to the form that the linearizability checker accepts.
func history(operations []Operation) linearizability.History {
	h := make(linearizability.History, len(operations))
	for i, o := range operations {
		h[i] = o.Operation
	}
	return h
}

// machinesOf maps each client number in a history to the display name of its machine, such as "C1".
func machinesOf(operations []Operation) map[int]string {
	names := make(map[int]string)
	for _, o := range operations {
		if _, known := names[o.Client]; !known {
			names[o.Client] = fmt.Sprintf("C%d", o.Machine)
		}
	}
	return names
}

// timesOf maps the logical timestamp of each call and return in a history to its formatted virtual
// time.
func timesOf(operations []Operation) map[int64]string {
	times := make(map[int64]string, 2*len(operations))
	for _, o := range operations {
		times[o.Call], times[o.Return] = o.Called.Round(time.Microsecond).String(), o.Ended.Round(time.Microsecond).String()
	}
	return times
}
