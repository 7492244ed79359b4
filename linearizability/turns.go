package linearizability

import "math"

// orderTracker verifies in a single pass that operations are sorted by call time and that no client
// has overlapping operations. Recorded histories usually have both properties.
type orderTracker struct {
	latest   int64         // call time of the previous operation
	returned map[int]int64 // latest return time of each client whose number is too large for the array below
	first    [64]int64     // latest return times of clients 0 to 63, to avoid map lookups
}

func newOrderTracker() orderTracker {
	t := orderTracker{latest: math.MinInt64, returned: make(map[int]int64)}
	for client := range t.first {
		t.first[client] = math.MinInt64
	}
	return t
}

// take records the next operation. It returns false if the operation is out of call order, or was
// called before the client's previous operation returned.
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
