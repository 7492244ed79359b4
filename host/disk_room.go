package host

import "quorumlab/internal/system/resources"

// typicalSnapshotBytes is how much a snapshot usually adds at most. Messages that go to many queues can
// make it a thousand times as long as the log.
const typicalSnapshotBytes = 64 << 20

var diskSpace = resources.DiskSpace // tests replace it

// HasRoom reports whether a snapshot may add so many bytes. It must leave room for the log, and for
// the same snapshot of other servers on this disk.
func (d *disk) HasRoom(bytes int64) bool {
	free, capacity := diskSpace(d.dir)
	d.lacksRoom = capacity > 0 && bytes > max(free/4, min(free/2, typicalSnapshotBytes))
	return !d.lacksRoom
}

// LacksRoom reports whether the last snapshot had to wait for room.
func (d *disk) LacksRoom() bool { return d.lacksRoom }
