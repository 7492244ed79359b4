// Package reorder decides when a follower reports a gap in its log. Raft and Paxos share the rule, so
// that their results remain comparable.
//
// A follower cannot tell a late message from a lost one. Reporting every gap would waste the leader's
// time on a network that merely reorders messages, whereas waiting would delay every retransmission
// on a lossy network. The follower therefore reports gaps immediately if it has recently lost a
// message, and otherwise allows a short time for reordering. TCP adapts its reordering window for the
// same reason (RFC 8985).
//
// The window is a fixed fraction of the heartbeat interval. With fast heartbeats, jitter is therefore
// mistaken for loss, and the needless retransmissions can overload a busy CPU or link. We accept that
// cost, because a window that adapts to the measured delay recovers more slowly from real losses,
// and can double the tail latency on a lossy WAN.
package reorder

import "time"

// lossMemory is the number of heartbeat intervals for which a loss makes reports immediate.
const lossMemory = 20

// Detector is the state of one follower. The zero value has seen no loss.
type Detector struct {
	loss, report event
}

// event is the latest occurrence of something, on the follower's clock.
type event struct {
	happened bool
	at       time.Duration
}

// within reports whether the event happened in the last d. It is false if the clock has jumped back
// to before the event.
func (e event) within(d, now time.Duration) bool {
	return e.happened && e.at <= now && now-e.at <= d
}

// Window returns the longest delay that is attributed to reordering.
func Window(heartbeat time.Duration) time.Duration { return heartbeat / 2 }

// IsOverdue reports whether a gap that opened at the time since has outlasted the window.
func IsOverdue(since, now, window time.Duration) bool {
	return !event{true, since}.within(window, now)
}

// RecordLoss records evidence that a message was lost, such as an overdue gap.
func (d *Detector) RecordLoss(now time.Duration) { d.loss = event{true, now} }

// Report is called when a message reveals a gap, and reports whether to tell the leader now. It
// allows ten reports per heartbeat interval, because a burst of messages reveals the same gap many
// times.
func (d *Detector) Report(now, heartbeat time.Duration) bool {
	if !d.loss.within(lossMemory*heartbeat, now) || d.report.within(heartbeat/10, now) {
		return false
	}
	d.report = event{true, now}
	return true
}
