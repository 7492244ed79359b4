package sim

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
)

// Schedule is a list of faults. Each fault specifies its own time, so the list need not be sorted.
//
// A schedule is encoded as a JSON object that contains the format version and the faults. Each
// fault is an object that contains its kind and its fields. Durations and distributions are encoded
// as strings:
//
//	{"version":1,"faults":[
//	  {"kind":"crash","start":"2s","end":"4.5s","target":"leader"},
//	  {"kind":"partition","start":"5s","end":"8s","side":"S1+S2"}
//	]}
type Schedule []Fault

// Validate returns an error describing the first invalid fault, if any. The error numbers the
// faults from 1.
func (s Schedule) Validate() error {
	for i, f := range s {
		if err := f.validate(); err != nil {
			return fmt.Errorf("fault %d (%s): %w", i+1, f.Kind(), err)
		}
	}
	if i, err := s.validateTogether(); err != nil {
		return fmt.Errorf("fault %d (%s): %w", i+1, s[i].Kind(), err)
	}
	return nil
}

// ValidateFor is like Validate, but also checks the targets against a world with the given numbers
// of servers and clients. It rejects targets that name nonexistent machines, and roles that select
// a server when there are no servers. Servers named in a [Membership] fault are assumed to exist.
// Inject cannot perform these checks, because machines may be added later, so use ValidateFor to
// check user input.
func (s Schedule) ValidateFor(servers, clients int) error {
	if err := s.Validate(); err != nil {
		return err
	}
	servers = max(servers, s.Servers())
	for i, f := range s {
		for _, field := range fieldsOf(reflect.TypeOf(f)) {
			target, ok := field.of(f).(Target)
			if !ok || target == "" {
				continue
			}
			if err := target.exists(servers, clients); err != nil {
				return fmt.Errorf("fault %d (%s): %s: %w", i+1, f.Kind(), field.name, err)
			}
		}
	}
	return nil
}

// validateTogether checks for faults that are valid individually but can't be combined, namely
// overlapping wipes of the same target. It returns the index of the later fault along with the
// error.
func (s Schedule) validateTogether() (int, error) {
	var wipes []int
	for i, f := range s {
		if _, ok := valueOf(f).(Wipe); ok {
			wipes = append(wipes, i)
		}
	}
	// Sort by target and start time, so that overlapping wipes of the same target are adjacent.
	slices.SortStableFunc(wipes, func(i, j int) int {
		a, b := valueOf(s[i]).(Wipe), valueOf(s[j]).(Wipe)
		return cmp.Or(cmp.Compare(a.Target, b.Target), cmp.Compare(a.Start, b.Start))
	})
	for n := 1; n < len(wipes); n++ {
		first, second := min(wipes[n-1], wipes[n]), max(wipes[n-1], wipes[n])
		a, b := valueOf(s[first]).(Wipe), valueOf(s[second]).(Wipe)
		if a.Target == b.Target && a.overlaps(b.Span) {
			return second, fmt.Errorf("overlaps the wipe of %s in fault %d", b.Target, first+1)
		}
	}
	return 0, nil
}

// overlaps reports whether two spans overlap.
func (s Span) overlaps(t Span) bool {
	// A span whose End is zero lasts forever.
	startsBeforeEnd := t.End == 0 || s.Start < t.End
	endsAfterStart := s.End == 0 || t.Start < s.End
	return startsBeforeEnd && endsAfterStart
}

// String lists the faults, one per line.
func (s Schedule) String() string {
	var b strings.Builder
	for _, f := range s {
		fmt.Fprintln(&b, f)
	}
	return b.String()
}

// MarshalJSON implements json.Marshaler.
func (s Schedule) MarshalJSON() ([]byte, error) {
	var b bytes.Buffer
	fmt.Fprintf(&b, `{"version":%d,"faults":[`, scheduleVersion)
	for i, f := range s {
		if i > 0 {
			b.WriteByte(',')
		}
		fields, err := json.Marshal(f)
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(&b, "\n"+`{"kind":%q`, f.Kind())
		if len(fields) > len("{}") {
			b.WriteByte(',')
		}
		b.Write(fields[1:])
	}
	b.WriteString("\n]}")
	return b.Bytes(), nil
}

// Limits on user-supplied schedules. A schedule that exceeds them would take minutes of real time
// to run, or would cause time values to overflow.
const (
	maxFieldDuration    = 10 * 365 * 24 * time.Hour
	maxConcurrentFaults = 10_000
	// maxEchoes limits the concurrent Echo and Stragglers faults. Each can duplicate any message,
	// including the replies to other duplicates.
	maxEchoes   = 100
	maxSwitches = 20_000_000 // total Flapping periods and ClockStrobe jumps
	maxRestarts = 5000       // per Restart fault, because every reboot reads the whole disk
)

// ValidateLimits returns an error if the schedule, although valid, would be too expensive to
// simulate in a run of the given length.
func (s Schedule) ValidateLimits(length time.Duration) error {
	var all, echoes windows
	switches := 0.0
	for i, f := range s {
		start, end := f.Window()
		if end == 0 || end > length {
			end = length
		}
		all.add(start, end)
		switch valueOf(f).(type) {
		case Echo, Stragglers:
			echoes.add(start, end)
		}
		if err := validateLimits(f, max(0, end-start), &switches); err != nil {
			return fmt.Errorf("fault %d (%s): %w", i+1, f.Kind(), err)
		}
	}
	return allValid(named("faults", all.validate(maxConcurrentFaults)), named("echo", echoes.validate(maxEchoes)))
}

// windows records the start and end times of a set of faults.
type windows struct{ starts, ends []time.Duration }

func (w *windows) add(start, end time.Duration) {
	if start < end {
		w.starts, w.ends = append(w.starts, start), append(w.ends, end)
	}
}

// validate returns an error if more than limit windows overlap at any time.
func (w *windows) validate(limit int) error {
	slices.Sort(w.starts)
	slices.Sort(w.ends)
	for i := limit; i < len(w.starts); i++ {
		if w.starts[i] < w.ends[i-limit] {
			return fmt.Errorf("at %v, more than %d faults are active at the same time; use fewer or shorter faults", w.starts[i], limit)
		}
	}
	return nil
}

// validateLimits checks a single fault that is active for the given duration. It adds the number of
// periods of a Flapping fault, or jumps of a ClockStrobe fault, to *switches.
func validateLimits(f Fault, lasts time.Duration, switches *float64) error {
	for _, field := range fieldsOf(reflect.TypeOf(f)) {
		if d, ok := field.of(f).(Duration); ok && field.name != "end" && d > Duration(maxFieldDuration) {
			return fmt.Errorf("%s: %v is more than ten years", field.name, d)
		}
	}
	alternates := func(field string, every Duration) error {
		*switches += float64(lasts) / float64(every)
		if *switches > maxSwitches {
			return fmt.Errorf("%s: %v is too short for a fault that lasts %v; faults may toggle at most %d times per run",
				field, every, lasts, maxSwitches)
		}
		return nil
	}
	switch f := valueOf(f).(type) {
	case Flapping:
		return alternates("period", f.Period)
	case ClockStrobe:
		return alternates("every", f.Every)
	case BareQuorums:
		if f.Quorum >= firstClient {
			return fmt.Errorf("quorum: %d exceeds the maximum cluster size; want less than the number of servers, or 0 for a majority",
				f.Quorum)
		}
	case Restart:
		if f.likelyCrashes(lasts) > maxRestarts {
			return fmt.Errorf("rest: %v allows more than %d crashes in %v; want at least %v, or a lower probability",
				f.Rest, maxRestarts, lasts, lasts/maxRestarts+1)
		}
	}
	return nil
}

// likelyCrashes estimates how many crashes the fault will cause. It assumes that the servers send
// 1,000 messages per second, of which 100 match f.Types.
func (f Restart) likelyCrashes(lasts time.Duration) float64 {
	const samples = 16
	cycle, messages, draws := float64(f.Rest)+1, 1000*lasts.Seconds(), stream(1)
	for range samples {
		cycle += float64(f.After.sample(&draws)+f.Length.sample(&draws)) / samples
	}
	if f.Types != "" {
		messages /= 10
	}
	return min(float64(lasts)/cycle, f.Probability*messages)
}
