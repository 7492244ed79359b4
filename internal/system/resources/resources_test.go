package resources

import "testing"

func TestShortage(t *testing.T) {
	const mib, disk = 1 << 20, 1 << 40
	var s Shortage
	for i, step := range []struct {
		usage
		want Shortage
	}{
		{usage{10 * mib, 0, 0}, Shortage{}}, // the disk's capacity is unknown
		{usage{100 * mib, disk, disk}, Shortage{High: true}},
		{usage{129 * mib, disk, disk}, Shortage{true, LowMemory}},
		{usage{120 * mib, disk, disk}, Shortage{true, LowMemory}},
		{usage{110 * mib, disk, disk}, Shortage{High: true}},
		{usage{10 * mib, 140 * mib, disk}, Shortage{true, lowDisk}},
		{usage{10 * mib, 150 * mib, disk}, Shortage{true, lowDisk}},
		{usage{10 * mib, 400 * mib, disk}, Shortage{}},
		{usage{10 * mib, 11 * mib, 12 * mib}, Shortage{High: true}},
	} {
		if s = s.next(step.usage, 256*mib); s != step.want {
			t.Fatalf("step %d: got %+v, want %+v", i, s, step.want)
		}
	}
}
