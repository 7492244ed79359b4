// Package upgrade defines the feature levels used for rolling upgrades. During an upgrade, servers
// from different releases run in the same cluster. Each new command, message or file format is
// therefore assigned to a level, and is used only once the whole cluster has reached that level:
//
//	if upgrade.Reached(queue, upgrade.Release016) { ... }
//
// A cluster's level never decreases. Features up to [Oldest] need no check.
package upgrade

// Level identifies the set of features that a release supports. The values are stored on disk and
// sent over the network, so they must never change.
type Level uint32

// Feature levels. A release needs a new level if it adds anything that older servers cannot handle.
const (
	Release02 Level = iota
	Release03
	Release04
	Release05
	Release016

	Current = Release016
)

// Oldest is the level of the oldest release that may run in the same cluster as this release. Data
// from a lower level still opens, but package broker holds back all commands until the cluster has
// reached Oldest. Do not raise Oldest together with Current, or rolling upgrades would stop working.
const Oldest = Release05

// Reached reports whether every member of the queue's cluster has reached the given level. It
// returns false if queue has no Reached method.
func Reached(queue any, level Level) bool {
	q, ok := queue.(interface{ Reached(Level) bool })
	return ok && q.Reached(level)
}

// Folder is the data directory that contains the subdirectories of a process's servers, and the
// manifest that every release checks at startup. Implementations must be safe for concurrent use.
type Folder interface {
	Dir() string
	Format() Level
	// ClusterID returns the cluster's ID, or "" if Record has not set it yet.
	ClusterID() string
	// Record raises the stored format to at least the given level, and sets the cluster ID unless
	// clusterID is empty. Both changes are durable when Record returns.
	Record(format Level, clusterID string) error
}
