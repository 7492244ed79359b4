package linearizability

import "math"

// orderTracker notices in one pass that clients take turns and that operations are in the order of
// their calls, as recorders write them.
type orderTracker struct {
	latest   int64         // call
	returned map[int]int64 // by client: its latest answer
	first    [64]int64     // the same for the first clients
}

func newOrderTracker() orderTracker {
	t := orderTracker{latest: math.MinInt64, returned: make(map[int]int64)}
	for client := range t.first {
		t.first[client] = math.MinInt64
	}
	return t
}

// take adds an operation. It returns false if the operation is out of order, or was called
// before its client had the previous answer.
func (t *orderTracker) take(client int, call, ret int64, answered bool) bool {
	if call < t.latest {
		return false
	}
	t.latest = call
	if uint(client) < uint(len(t.first)) {
		if call < t.first[client] {
			return false
		}
		if answered {
			t.first[client] = ret
		}
		return true
	}
	if last, any := t.returned[client]; any && call < last {
		return false
	}
	if answered {
		t.returned[client] = ret
	}
	return true
}
