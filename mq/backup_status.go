package mq

import (
	"fmt"

	"quorumlab/node"
)

// String returns a one-line summary of the server's state for reports and the player.
func (b *Backup) String() string {
	return fmt.Sprintf("%s view=%d applied=%d unconfirmed=%d", b.role(), b.view, b.applied, len(b.log))
}

func (b *Backup) role() string {
	if b.primary {
		return "primary"
	}
	return "backup"
}

// Legend implements node.LegendReporter.
func (b *Backup) Legend() node.Legend {
	return node.Legend{Replies: []string{"UpdateReply"}, Words: node.Words{Timer: b.TimerName(TakeOverTimer), Term: "view"}}
}

// Insight implements node.InsightReporter.
func (b *Backup) Insight() node.Insight {
	in := node.Insight{Role: b.role(), Timer: TakeOverTimer, Timeout: b.config.Timeout}
	if b.view == 0 {
		in.Timeout = b.initialTimeout()
	}
	return in
}

// TimerName implements node.TimerNamer.
func (b *Backup) TimerName(t node.Timer) string {
	switch t {
	case HeartbeatTimer:
		return "heartbeat timer"
	case TakeOverTimer:
		return "takeover timer"
	}
	return "ship timer"
}

// Content implements node.ContentReporter.
func (m Update) Content() node.Content {
	return node.Content{Entries: len(m.Requests), Heartbeat: len(m.Requests) == 0}
}

// Explain implements node.Explainer.
func (m Update) Explain() string {
	switch len(m.Requests) {
	case 0:
		return "a heartbeat"
	case 1:
		return fmt.Sprintf("a copy of command %d", m.First)
	}
	return fmt.Sprintf("copies of commands %d to %d", m.First, m.First+uint64(len(m.Requests))-1)
}

// Explain implements node.Explainer.
func (m UpdateReply) Explain() string {
	if !m.Joined {
		return "a request for a snapshot"
	}
	return "an acknowledgement"
}

// Explain implements node.Explainer.
func (m State) Explain() string { return "a snapshot of the primary's state" }

// Refuses implements node.Refuser.
func (m UpdateReply) Refuses() bool { return !m.Joined }
