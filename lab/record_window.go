package lab

import (
	"fmt"
	"sort"
	"time"
)

// Window selects the time range of a run that a space-time diagram shows. The zero value selects
// the time around the violation or, if there is none, around the first fault.
type Window struct {
	At     time.Duration // time to focus on; if zero, it is chosen automatically
	Length time.Duration // length of the range; if zero, a readable length is chosen
}

// Flags returns the command-line flags that select the window, each preceded by a space.
func (w Window) Flags() (flags string) {
	if w.At > 0 {
		flags += fmt.Sprintf(" --at %v", w.At)
	}
	if w.Length > 0 {
		flags += fmt.Sprintf(" --window %v", w.Length)
	}
	return flags
}

// Validate returns an error for the first invalid field.
func (w Window) Validate() error {
	switch {
	case w.At < 0:
		return fmt.Errorf("at: %v is negative", w.At)
	case w.Length < 0:
		return fmt.Errorf("window: %v is negative", w.Length)
	}
	return nil
}

// Stretch is a contiguous range of a run's events.
type Stretch struct {
	First, Last uint64 // event numbers, inclusive
	Start, End  time.Duration
	Focus       time.Duration
	Label       string // description of what happens at Focus
	Note        string // explains which events are omitted, if any
}

// Stretch selects at most limit events to show for window w. The times argument contains the time
// of every event in the run, as in [Overview].Times.
func (r *Result) Stretch(w Window, times []time.Duration, limit int) Stretch {
	s := Stretch{First: 1, Last: uint64(len(times)), End: r.Length}
	s.Focus, s.Label = r.focus(w)
	if s.Focus > r.Length {
		s.Focus, s.Label = r.Length, s.Label+", which is after the end of the run"
	}
	before := 0.3 // fraction of the range that precedes the focus
	if w.At == 0 && r.Violation != "" {
		before = 0.9
	}
	low, high := 0, len(times)
	if w.Length > 0 {
		s.Start = max(s.Focus-time.Duration(before*float64(w.Length)), 0)
		s.End = min(s.Start+w.Length, r.Length)
		low, high = indicesBetween(times, s.Start, s.End)
	}
	if high-low > limit {
		all := high - low
		middle := sort.Search(len(times), func(i int) bool { return times[i] >= s.Focus })
		low = max(low, min(middle-int(before*float64(limit)), high-limit))
		high = low + limit
		s.Start, s.End = times[low], times[high-1]
		if w.Length > 0 {
			s.Note = fmt.Sprintf("The requested window contains %d events, of which %d are shown; ", all, limit)
		}
	}
	s.First, s.Last = uint64(low+1), uint64(high)
	s.Note += r.WindowNote(s, len(times))
	return s
}

// indicesBetween returns the half-open range of indexes whose times are between start and end,
// inclusive.
func indicesBetween(times []time.Duration, start, end time.Duration) (low, high int) {
	low = sort.Search(len(times), func(i int) bool { return times[i] >= start })
	high = sort.Search(len(times), func(i int) bool { return times[i] > end })
	return low, high
}

// WindowNote returns a note that explains which of the run's events s covers, given the total
// number of events. It returns "" if s covers the whole run.
func (r *Result) WindowNote(s Stretch, all int) string {
	shown := int(s.Last + 1 - s.First)
	if shown == all {
		return ""
	}
	return fmt.Sprintf("this view covers %d of the run's %d events, from %v to %v in a run of %v.",
		shown, all, s.Start.Round(time.Microsecond), s.End.Round(time.Microsecond), r.Length.Round(time.Microsecond))
}

// focus returns the most interesting time of a run and a label for it.
func (r *Result) focus(w Window) (time.Duration, string) {
	if w.At > 0 {
		return w.At, fmt.Sprintf("%v", w.At)
	}
	if r.Violation != "" {
		name := r.Failure.invariantLabel()
		if name == "" {
			name = "violation"
		}
		return r.FailedAt(), name
	}
	var first time.Duration
	label := ""
	for _, f := range r.Faults {
		if start, _ := f.Window(); label == "" || start < first {
			first, label = start, f.Label()
		}
	}
	for _, l := range r.Leaders {
		if label != "" && l.At > first {
			return first, label
		}
	}
	if label == "" && len(r.Leaders) > 0 {
		return r.Leaders[0].At, "first leader"
	}
	return min(first, r.Length), label
}

// Between returns the range of events that occur from start to end, inclusive, given the time of
// every event in the run.
func (r *Result) Between(start, end time.Duration, times []time.Duration) Stretch {
	low, high := indicesBetween(times, start, end)
	s := Stretch{First: uint64(low + 1), Last: uint64(high), Start: start, End: end}
	s.Note = r.WindowNote(s, len(times))
	return s
}
