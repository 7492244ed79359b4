package transactions

import (
	"flag"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
)

var (
	histories   = flag.Int("histories", 0, "number of small random histories per level (default: 50, or 5,000 with the slow checks)")
	historySeed = flag.Uint64("history-seed", 1, "seed for generating the random histories")
)

// bruteForce defines the isolation levels by trying all orders of the transactions. It shares
// no code with the checker.
type bruteForce struct {
	h       History
	level   Level
	state   map[string][]string
	started map[int]map[string][]string
	done    map[int]bool
}

func satisfiesLevel(h History, l Level) bool {
	e := bruteForce{h, l, map[string][]string{}, map[int]map[string][]string{}, map[int]bool{}}
	return e.search()
}

func (e *bruteForce) search() bool {
	if !slices.ContainsFunc(e.open(), func(t int) bool { return e.h[t].Outcome == linearizability.OutcomeOK }) && len(e.started) == 0 {
		return e.level.skew != skewAny || e.listReadsAgree()
	}
	for _, t := range e.open() {
		snapshot, hasStarted := e.started[t]
		before := e.state
		switch {
		case hasStarted:
			if !e.hasNoWriteConflict(t, snapshot) {
				continue
			}
			delete(e.started, t)
			e.commit(t)
		case !e.mayStart(t) || !e.readsAreValid(t):
			continue
		case e.level.skew == skewAdjacent:
			e.started[t] = e.state
		default:
			e.commit(t)
		}
		if e.search() {
			return true
		}
		e.state = before
		delete(e.done, t)
		delete(e.started, t)
		if hasStarted {
			e.started[t] = snapshot
		}
	}
	return false
}

// open returns the transactions that have neither committed nor failed.
func (e *bruteForce) open() []int {
	var open []int
	for t := range e.h {
		if !e.done[t] && e.h[t].Outcome != linearizability.OutcomeFailed {
			open = append(open, t)
		}
	}
	return open
}

func (e *bruteForce) commit(t int) {
	e.state = maps.Clone(e.state)
	for _, s := range e.h[t].Steps {
		switch s.Kind {
		case Append:
			e.state[s.Key] = append(slices.Clone(e.state[s.Key]), s.Value)
		case Write:
			e.state[s.Key] = []string{s.Value}
		}
	}
	e.done[t] = true
}

// hasNoWriteConflict reports whether the keys that t writes are unchanged since its snapshot.
func (e *bruteForce) hasNoWriteConflict(t int, snapshot map[string][]string) bool {
	return !slices.ContainsFunc(e.h[t].Steps, func(s Step) bool {
		return s.Kind.writes() && !slices.Equal(snapshot[s.Key], e.state[s.Key])
	})
}

func (e *bruteForce) mayStart(t int) bool {
	for u, other := range e.h {
		first := other.Outcome == linearizability.OutcomeOK && !e.done[u] && u != t
		switch e.level.order {
		case orderProcess:
			first = first && other.Client == e.h[t].Client && other.Call < e.h[t].Call
		case orderRealtime:
			first = first && other.Return < e.h[t].Call
		default:
			first = false
		}
		if first {
			return false
		}
	}
	return true
}

// readsAreValid reports whether t's reads would be correct if it started now.
func (e *bruteForce) readsAreValid(t int) bool {
	if e.level.dirty {
		return e.followsReads(t)
	}
	own := map[string][]string{} // the transaction's view of each key that it has read or written
	for _, s := range e.h[t].Steps {
		value, known := own[s.Key]
		switch {
		case s.Kind == Write:
			own[s.Key] = []string{s.Value}
		case s.Kind == Append && !known:
			own[s.Key] = append([]string{"?"}, s.Value) // "?" stands for an unknown prefix
		case s.Kind == Append:
			own[s.Key] = append(slices.Clone(value), s.Value)
		case e.h[t].Outcome == linearizability.OutcomeUnknown && len(s.Seen) == 0:
		default:
			rest := s.Seen
			if len(value) > 0 && value[0] == "?" {
				if len(rest) < len(value)-1 || !slices.Equal(rest[len(rest)-len(value)+1:], value[1:]) {
					return false
				}
				rest = rest[:len(rest)-len(value)+1]
				known = false
			}
			if known && !slices.Equal(value, s.Seen) || !known && !e.visible(s.Key, rest) {
				return false
			}
			own[s.Key] = s.Seen
		}
	}
	return true
}

// followsReads reports whether, for each register that t reads and then writes, the version
// that t read precedes the version that it writes.
func (e *bruteForce) followsReads(t int) bool {
	steps := e.h[t].Steps
	for i, s := range steps {
		sameKey := func(o Step) bool { return o.Key == s.Key }
		writes := func(o Step) bool { return o.Key == s.Key && o.Kind == Write }
		if s.Kind != Read || len(s.Seen) == 0 || slices.ContainsFunc(steps[:i], sameKey) || !slices.ContainsFunc(steps, writes) {
			continue
		}
		for u, other := range e.h {
			if u != t && !e.done[u] && other.Outcome == linearizability.OutcomeOK && lastWritten(other, s.Key) == s.Seen[0] {
				return false
			}
		}
	}
	return true
}

func lastWritten(t Transaction, key string) string {
	last := ""
	for _, s := range t.Steps {
		if s.Kind.writes() && s.Key == key {
			last = s.Value
		}
	}
	return last
}

// visible reports whether key currently has the given value, or had it earlier if the level
// allows stale reads.
func (e *bruteForce) visible(key string, value []string) bool {
	if e.level.skew != skewAny {
		return slices.Equal(e.state[key], value)
	}
	if len(value) == 0 {
		return true
	}
	for t := range e.done { // look for a committed transaction that last wrote this value
		if lastWritten(e.h[t], key) == value[len(value)-1] {
			return true
		}
	}
	return false
}

// listReadsAgree reports whether every list read is consistent with the order of the appends.
// At read uncommitted, reads may include aborted appends and even contradict each other, so
// only the first longest read of each key is checked.
func (e *bruteForce) listReadsAgree() bool {
	var reads []Step
	for t := range e.h {
		for _, s := range e.h[t].Steps {
			if e.done[t] && s.Kind == ReadList && (len(s.Seen) > 0 && !e.level.dirty || e.h[t].Outcome == linearizability.OutcomeOK) {
				reads = append(reads, s)
			}
		}
	}
	starts := func(a, b []string) bool { return len(a) <= len(b) && slices.Equal(a, b[:len(a)]) }
	slices.SortStableFunc(reads, func(a, b Step) int { return len(b.Seen) - len(a.Seen) })
	for i, s := range reads {
		seen := s.Seen
		if e.level.dirty {
			if slices.ContainsFunc(reads[:i], func(o Step) bool { return o.Key == s.Key }) {
				continue
			}
			seen = slices.DeleteFunc(slices.Clone(seen), func(v string) bool { return !slices.Contains(e.state[s.Key], v) })
		}
		if !starts(seen, e.state[s.Key]) {
			return false
		}
	}
	return true
}

// random returns a short history that a database might produce. It may or may not satisfy
// any isolation level.
func random(r *rand.Rand, lists bool) History {
	type moment struct{ start, commit int }
	n := 2 + r.IntN(4)
	h, at := make(History, n), make([]moment, n)
	free := map[int]int{}
	const never = 1000
	for t := range h {
		client := r.IntN(3)
		call := free[client] + r.IntN(4)
		length := r.IntN(7)
		free[client] = call + length + 1
		h[t] = Transaction{Client: client, Call: int64(call), Return: int64(call + length), Outcome: linearizability.OutcomeOK}
		at[t].start = call + r.IntN(length+1)
		at[t].commit = at[t].start + r.IntN(call+length-at[t].start+1)
		switch r.IntN(10) {
		case 0:
			h[t].Outcome, at[t].commit = linearizability.OutcomeFailed, never
		case 1:
			h[t].Outcome, free[client] = linearizability.OutcomeUnknown, free[client]+100
			if at[t].commit += r.IntN(6); r.IntN(2) == 0 {
				at[t].commit = never
			}
		}
		for i := range 1 + r.IntN(3) {
			s := Step{Kind: Read, Key: string(rune('x' + r.IntN(3)))}
			if r.IntN(2) == 0 {
				s.Kind, s.Value = Write, strconv.Itoa(10*t+i)
			}
			if lists {
				s.Kind += ReadList - Read
			}
			h[t].Steps = append(h[t].Steps, s)
		}
	}
	order := make([]int, n)
	for t := range order {
		order[t] = t
	}
	slices.SortStableFunc(order, func(a, b int) int { return at[a].commit - at[b].commit })
	style := r.IntN(4) // whether reads happen at commit, at the start, or at random times
	for t := range h {
		own := map[string][]string{}
		when := []int{at[t].commit, at[t].start, r.IntN(20), 0}[style]
		for i := range h[t].Steps {
			s := &h[t].Steps[i]
			if style == 3 {
				when = r.IntN(20)
			}
			if _, known := own[s.Key]; !known {
				for _, u := range order {
					if u == t || at[u].commit > when || at[u].commit == never {
						continue
					}
					for _, w := range h[u].Steps {
						if w.Kind == Append && w.Key == s.Key {
							own[s.Key] = append(own[s.Key], w.Value)
						} else if w.Kind == Write && w.Key == s.Key {
							own[s.Key] = []string{w.Value}
						}
					}
				}
			}
			switch s.Kind {
			case Write:
				own[s.Key] = []string{s.Value}
			case Append:
				own[s.Key] = append(own[s.Key], s.Value)
			default:
				if h[t].Outcome == linearizability.OutcomeOK || r.IntN(2) == 0 {
					s.Seen = slices.Clone(own[s.Key])
				}
				own[s.Key] = slices.Clone(own[s.Key])
				if own[s.Key] == nil {
					own[s.Key] = []string{}
				}
			}
		}
	}
	return h
}

func TestAgreesWithAllOrders(t *testing.T) {
	n := *histories
	if n == 0 {
		n = testflags.Amount(50, 5_000)
	}
	// Only about one history in a thousand violates read uncommitted, so each subtest continues
	// past n histories until it has checked a violation.
	const maxHistories = 50_000
	for _, l := range levels {
		for _, lists := range []bool{true, false} {
			t.Run(fmt.Sprintf("%v lists=%v", l, lists), func(t *testing.T) {
				r := rand.New(rand.NewPCG(*historySeed, 0))
				seen := map[linearizability.Verdict]int{}
				names := map[string]int{}
				for i := 0; i < n || seen[linearizability.VerdictViolation] == 0; i++ {
					require.Less(t, i, max(n, maxHistories), "the generator must produce a violation")
					h := random(r, lists)
					report, err := Check(h, l, time.Minute)
					require.NoError(t, err)
					want := linearizability.VerdictViolation
					if satisfiesLevel(h, l) {
						want = linearizability.VerdictOK
					}
					if report.doubt != "" { // the verdict depends on an unknown outcome
						require.Equal(t, linearizability.VerdictOK, want)
						require.False(t, satisfiesLevel(allCommitted(h), l), listing(h))
						continue
					}
					require.Equal(t, want, report.Verdict, "history %d\n%s\n%+v", i, listing(h), report.Anomalies)
					seen[want]++
					for _, a := range report.Anomalies {
						names[a.Name]++
					}
				}
				t.Log(seen, names)
				require.NotZero(t, seen[linearizability.VerdictOK])
			})
		}
	}
}

// allCommitted returns a copy of h in which every transaction with an unknown outcome
// succeeds, with a return time at the end of the history.
func allCommitted(h History) History {
	h = slices.Clone(h)
	for t := range h {
		if h[t].Outcome == linearizability.OutcomeUnknown {
			h[t].Outcome, h[t].Return = linearizability.OutcomeOK, math.MaxInt64
		}
	}
	return h
}

func listing(h History) string {
	text := ""
	for i, t := range h {
		text += fmt.Sprintf("%d: client %d, %d to %d, %v: %v\n", i, t.Client, t.Call, t.Return, t.Outcome, t)
	}
	return text
}
