package recording

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// positions lists the kinds of event at which a link can open a run. For example, "vote" is the
// first vote and "vote:3" is the third.
var positions = []string{"election", "vote", "commit", "crash", "restart", "timeout", "fault", "violation", "note"}

const positionForms = "want one of election, vote, commit, crash, restart, timeout, fault:2, end:2 (the end of fault 2), violation, event:512, or a time such as 1.25s"

// parsePosition parses a position name into a kind and a number. If the position is a time, it
// returns the time and an empty kind.
func parsePosition(name string) (kind string, number uint64, at time.Duration, err error) {
	kind, count, numbered := strings.Cut(name, ":")
	if !slices.Contains(positions, kind) && kind != "event" && kind != "end" {
		if at, err = time.ParseDuration(name); err != nil || at < 0 {
			return "", 0, 0, fmt.Errorf("invalid position %.40q; %s", name, positionForms)
		}
		return "", 0, at, nil
	}
	number = 1
	if numbered || kind == "event" {
		if number, err = strconv.ParseUint(count, 10, 63); err != nil || number == 0 {
			return "", 0, 0, fmt.Errorf("invalid position %.40q: \"%s:\" must be followed by a positive integer; %s", name, kind, positionForms)
		}
	}
	return kind, number, 0, nil
}

// CheckPosition returns an error if name is not a syntactically valid position. It does not check
// that the position exists in any particular run.
func CheckPosition(name string) error {
	if name == "" {
		return nil
	}
	_, _, _, err := parsePosition(name)
	return err
}

// Find resolves a position name, such as "election", "fault:2" or "1.25s". The empty string denotes
// the start of the run. Find returns an error if the name is invalid or the run has no such
// position.
func (r *Run) Find(name string) (Position, error) {
	if name == "" {
		return Position{}, nil
	}
	kind, number, at, err := parsePosition(name)
	switch {
	case err != nil:
		return Position{}, fmt.Errorf("at: %w", err)
	case kind == "":
		at = min(at, r.Length)
		return Position{at, r.EventAt(at)}, nil
	case kind == "event":
		if number > r.Events {
			return Position{}, fmt.Errorf("at: there is no event %d; the run has %d", number, r.Events)
		}
		return Position{r.times[number-1], number}, nil
	}
	if kind == "end" {
		if number > uint64(len(r.Faults)) {
			return Position{}, fmt.Errorf("at: there is no fault %d; the run has %d", number, len(r.Faults))
		}
		at = min(r.Faults[number-1].End, r.Length)
		return Position{at, r.EventAt(at)}, nil
	}
	found := uint64(0)
	for _, m := range r.marks {
		if m.Kind == kind {
			found++
			if found == number {
				return Position{m.At, m.Event}, nil
			}
		}
	}
	return Position{}, fmt.Errorf("at: there is no %s:%d; the run has %d", kind, number, found)
}

// TimeAfter returns a time that is later than at and, if possible, earlier than the next event. It
// prefers round values, to keep links short. The time is capped at the scenario's duration, because
// the clients stop then.
func (r *Run) TimeAfter(at time.Duration) time.Duration {
	at = max(0, min(at, r.Result.Scenario.Duration-1))
	next := time.Duration(math.MaxInt64)
	if i := r.EventAt(at); i < r.Events {
		next = r.times[i]
	}
	for unit := time.Millisecond; unit > 1; unit /= 10 {
		if t := (at/unit + 1) * unit; t < next {
			return t
		}
	}
	return at + 1
}
