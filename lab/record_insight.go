package lab

import (
	"slices"
	"time"

	"quorumlab/node"
)

// InsightChange records a server's [node.Insight], such as its election timer and votes, after an
// event. If the server is down, it describes the contents of the disk instead.
type InsightChange struct {
	Event  int `json:"e"` // index into CloseUp.Events, or -1 for the initial state
	Server int `json:"m"`
	node.Insight
	Deadline time.Duration `json:"deadline,omitempty"` // when the timer expires, or zero if it isn't set
	Disk     *Disk         `json:"disk,omitempty"`
}

// Disk describes the persistent state of a server that has crashed.
type Disk struct {
	// First and Last are the range of log indexes at the time of the crash. Entries up to Stored
	// were synced, and later entries may have been lost.
	First  uint64 `json:"first"`
	Last   uint64 `json:"last"`
	Stored uint64 `json:"stored"`
	// Term and Summary describe the server as of the last time that all its writes were synced.
	Term    string `json:"term"`
	Summary string `json:"summary"`
}

// addInsight records a server's insight if it has changed. The handler h is nil if the server is
// down.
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

// timerWorld is implemented by worlds in which timers have deadlines. In an exploration, they
// don't.
type timerWorld interface {
	Deadline(id node.ID, t node.Timer) time.Duration
}

func (c InsightChange) looksLike(b InsightChange) bool {
	return c.Deadline == b.Deadline && c.Disk == b.Disk && c.Role == b.Role && c.Summary == b.Summary && c.Needed == b.Needed &&
		c.Vote == b.Vote && slices.Equal(c.Votes, b.Votes) && slices.Equal(c.Followers, b.Followers)
}
