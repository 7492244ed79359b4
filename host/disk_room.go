package host

import "quorumlab/internal/system/resources"

// typicalSnapshotBytes is the most that a snapshot normally adds to the disk. Messages that are
// routed to many queues can make a snapshot a thousand times larger than the log.
const typicalSnapshotBytes = 64 << 20

var diskSpace = resources.DiskSpace // replaced in tests

// HasRoom reports whether there is enough free space for a snapshot to add the given number of
// bytes. It keeps a margin for the log, and for other servers on the same disk that write the same
// snapshot.
func (d *disk) HasRoom(bytes int64) bool {
	free, capacity := diskSpace(d.dir)
	d.lacksRoom = capacity > 0 && bytes > max(free/4, min(free/2, typicalSnapshotBytes))
	return !d.lacksRoom
}

// LacksRoom reports whether the last snapshot was postponed because of insufficient disk space.
func (d *disk) LacksRoom() bool { return d.lacksRoom }
