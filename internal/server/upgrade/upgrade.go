// Package upgrade numbers what the servers of a cluster understand. Servers of different releases work
// together during an upgrade. So a new command, message or file format belongs to a level, and is used
// only once the cluster has reached it:
//
//	if upgrade.Reached(queue, upgrade.Release04) { ... }
//
// A cluster never returns to a lower level.
package upgrade

// Level is what a release understands. The numbers are stored and sent, so they never change.
type Level uint32

// The levels. A release that adds anything that older servers must not see gets a new one.
const (
	Release02 Level = iota
	Release03
	Release04
	Release05

	Current = Release05
)

// Reached reports whether every member of a queue's cluster has reached a level. It is false for a queue
// that can't tell.
func Reached(queue any, level Level) bool {
	q, ok := queue.(interface{ Reached(Level) bool })
	return ok && q.Reached(level)
}

// Folder is the data folder around the folders of the servers in one process. It has the file that all
// releases check before they start. Several goroutines use it.
type Folder interface {
	Dir() string
	Format() Level
	// ClusterID is empty until Record has set it.
	ClusterID() string
	// Record raises the format, and sets the ID unless that is empty. Both are durable when it returns.
	Record(format Level, clusterID string) error
}
