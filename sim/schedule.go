package sim

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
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
		if _, ok := f.(Wipe); ok {
			wipes = append(wipes, i)
		}
	}
	// Sort by target and start time, so that overlapping wipes of the same target are adjacent.
	slices.SortStableFunc(wipes, func(i, j int) int {
		a, b := s[i].(Wipe), s[j].(Wipe)
		return cmp.Or(cmp.Compare(a.Target, b.Target), cmp.Compare(a.Start, b.Start))
	})
	for n := 1; n < len(wipes); n++ {
		first, second := min(wipes[n-1], wipes[n]), max(wipes[n-1], wipes[n])
		a, b := s[first].(Wipe), s[second].(Wipe)
		if a.Target == b.Target && a.overlaps(b.Span) {
			return second, fmt.Errorf("overlaps the wipe of %s in fault %d", b.Target, first+1)
		}
	}
	return 0, nil
}

// overlaps reports whether two spans overlap.
func (s Span) overlaps(t Span) bool {
	return (t.End == 0 || s.Start < t.End) && (s.End == 0 || t.Start < s.End)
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
