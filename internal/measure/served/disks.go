package served

import (
	"slices"
	"time"
)

// SlowDisks is a period in which the disks that a write needs take the time Sync to sync it.
type SlowDisks struct {
	Span
	Sync time.Duration
}

// Downtime returns the periods in r.Down, followed by the periods in which the disks are stuck.
func (r *Run) Downtime(threshold time.Duration) []Span {
	return slices.Concat(r.Down, r.Stuck(threshold))
}

// Stuck returns the periods in which the disks are so slow that the wait for a single sync would be an
// outage with the given threshold. The result does not depend on the requests of the run.
func (r *Run) Stuck(threshold time.Duration) (stuck []Span) {
	for _, slow := range r.SlowDisks {
		last := len(stuck) - 1
		switch {
		case !r.isStuck(slow, threshold):
		case last >= 0 && stuck[last].End == slow.Start:
			stuck[last].End = slow.End
		default:
			stuck = append(stuck, slow.Span)
		}
	}
	return stuck
}

func (r *Run) isStuck(slow SlowDisks, threshold time.Duration) bool {
	return slow.Sync >= max(threshold, r.ResponseTime)
}

// syncsPerWrite is the number of consecutive syncs for which a write may wait: the sync in progress and its
// own, first at the leader and then at a follower.
const syncsPerWrite = 4

// diskDelay returns how much of a response gap is explained by disks that are slow, but not stuck. Without
// this allowance, a lone write would be an outage, which other writes' responses hide at a high rate.
func (r *Run) diskDelay(gap Span, threshold time.Duration) time.Duration {
	var overlap, slowest time.Duration
	for _, slow := range r.SlowDisks {
		if within := slow.Within(gap); within > 0 && !r.isStuck(slow, threshold) {
			overlap += within
			slowest = max(slowest, slow.Sync)
		}
	}
	return min(overlap, syncsPerWrite*slowest)
}
