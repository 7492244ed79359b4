package lab

import (
	"slices"
	"time"

	"quorumlab/node"
)

// InsightChange is what a server waits for and counts after an event. For a server that is down, it is what
// the disk holds.
type InsightChange struct {
	Event  int `json:"e"` // counted from 0; -1 is before the first one
	Server int `json:"m"`
	node.Insight
	Deadline time.Duration `json:"deadline,omitempty"` // when its timer will expire; zero if it isn't set
	Disk     *Disk         `json:"disk,omitempty"`
}

// Disk describes what a crash has left of a server's state.
type Disk struct {
	// The log had the entries from First to Last. Those up to Stored were synced, and the others may be lost.
	First  uint64 `json:"first"`
	Last   uint64 `json:"last"`
	Stored uint64 `json:"stored"`
	// Term and Summary are those of the last moment at which everything was synced.
	Term    string `json:"term"`
	Summary string `json:"summary"`
}

// addInsight records the insight of a server, if it has changed. The handler is nil if the server has gone down.
func (c *CloseUp) addInsight(server int, h node.Handler, v View, event int) {
	now, disk := InsightChange{Event: event, Server: server}, &c.disks[server]
	if h == nil {
		if _, known := c.insights[server]; !known {
			return
		}
		left := *disk
		now.Disk = &left
	} else {
		reporter, ok := h.(node.InsightReporter)
		if !ok {
			return
		}
		now.Insight = reporter.Insight()
		if timers, ok := c.world.(timerWorld); ok && now.Timeout > 0 {
			now.Deadline = timers.Deadline(node.ID(server+1), now.Timer)
		}
		disk.First = v.First
		disk.Last = v.Last
		disk.Stored = min(disk.Stored, v.Last)
		if now.Synced {
			disk.Stored = v.Last
			disk.Term = v.Term
			disk.Summary = now.Summary
		}
	}
	if before, known := c.insights[server]; !known || !now.looksLike(before) {
		c.Insights = append(withCapacity(c, c.Insights), now)
		c.insights[server] = now
	}
}

// timerWorld is a world in which timers expire by themselves.
type timerWorld interface {
	Deadline(id node.ID, t node.Timer) time.Duration
}

func (c InsightChange) looksLike(b InsightChange) bool {
	return c.Deadline == b.Deadline && c.Disk == b.Disk && c.Role == b.Role && c.Summary == b.Summary && c.Needed == b.Needed &&
		c.Vote == b.Vote && slices.Equal(c.Votes, b.Votes) && slices.Equal(c.Followers, b.Followers)
}
