package served

import (
	"slices"
	"time"

	"quorumlab/plots/data"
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

// Stuck returns the periods in which the disks are so slow that the wait for a single write would be an
// outage with the given threshold.
func (r *Run) Stuck(threshold time.Duration) (stuck []Span) {
	if len(r.SlowDisks) == 0 {
		return nil
	}
	minWait := max(threshold, r.Whole().normalWait())
	for _, slow := range r.SlowDisks {
		last := len(stuck) - 1
		switch {
		case slow.Sync < minWait:
		case last >= 0 && stuck[last].End == slow.Start:
			stuck[last].End = slow.End
		default:
			stuck = append(stuck, slow.Span)
		}
	}
	// A prompt response proves that some requests bypass the disks, as lease reads do.
	return slices.DeleteFunc(stuck, func(span Span) bool {
		return slices.ContainsFunc(r.Requests, func(j Job) bool {
			return j.Outcome == data.OK && j.Start >= span.Start && j.End < span.End && j.Length() < minWait
		})
	})
}
