package schedules

import (
	"time"

	"quorumlab/node"
)

// Move is a planned membership change that migrates the cluster to different machines, keeping only
// one of the old members.
type Move struct {
	At      time.Duration
	Members []node.ID
	Stays   node.ID
	Decide  []node.ID // departing members; the change request is sent only to them
}
