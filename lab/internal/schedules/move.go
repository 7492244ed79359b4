package schedules

import (
	"time"

	"quorumlab/node"
)

// Move is a planned change: the cluster moves to other machines, and one member stays.
type Move struct {
	At      time.Duration
	Members []node.ID
	Stays   node.ID
	Decide  []node.ID // the members that leave; only they are asked for the change
}
