package lab

import (
	"fmt"
	"sort"
	"time"
)

// Window is the part of a run that a space-time diagram shows. The zero value chooses the time around
// the violation, or else around the first fault.
type Window struct {
	At     time.Duration // the time to show; zero chooses it
	Length time.Duration // zero chooses a readable length
}

// Flags returns the flags that set the window on a command line, with a space before each.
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

// Stretch is a range of events of a run.
type Stretch struct {
	First, Last uint64 // numbers of the events
	Start, End  time.Duration
	Focus       time.Duration
	Label       string // of the focus
	Note        string // says which events are left out
}

// Stretch chooses the events to show, at most limit.
func (r *Result) Stretch(w Window, times []time.Duration, limit int) Stretch {
	s := Stretch{First: 1, Last: uint64(len(times)), End: r.Length}
	s.Focus, s.Label = r.focus(w)
	if s.Focus > r.Length {
		s.Focus, s.Label = r.Length, s.Label+", which is after the end of the run"
	}
	before := 0.3 // show more of what follows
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
			s.Note = fmt.Sprintf("Of the %d events between the times asked for, %d are shown; ", all, limit)
		}
	}
	s.First, s.Last = uint64(low+1), uint64(high)
	s.Note += r.WindowNote(s, len(times))
	return s
}

// indicesBetween returns the indices of the times from start to end. High is exclusive.
func indicesBetween(times []time.Duration, start, end time.Duration) (low, high int) {
	low = sort.Search(len(times), func(i int) bool { return times[i] >= start })
	high = sort.Search(len(times), func(i int) bool { return times[i] > end })
	return low, high
}

// WindowNote says which part of the run a stretch is, unless it is the whole run.
func (r *Result) WindowNote(s Stretch, all int) string {
	shown := int(s.Last + 1 - s.First)
	if shown == all {
		return ""
	}
	return fmt.Sprintf("this is a window of %d of the run's %d events, from %v to %v of %v.",
		shown, all, s.Start.Round(time.Microsecond), s.End.Round(time.Microsecond), r.Length.Round(time.Microsecond))
}

// focus returns the most interesting time of a run and a label for it.
func (r *Result) focus(w Window) (time.Duration, string) {
	if w.At > 0 {
		return w.At, fmt.Sprintf("%v", w.At)
	}
	if r.Violation != "" {
		name := r.Failure.Invariant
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

// Between returns the events of a period.
func (r *Result) Between(start, end time.Duration, times []time.Duration) Stretch {
	low, high := indicesBetween(times, start, end)
	s := Stretch{First: uint64(low + 1), Last: uint64(high), Start: start, End: end}
	s.Note = r.WindowNote(s, len(times))
	return s
}
