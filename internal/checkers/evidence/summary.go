package evidence

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// summary returns a one-line description of what the runs exercised and checked.
func (e Evidence) summary(unit string) string {
	parts := e.describeHits(unit)
	if e.NoAutomaticFaults {
		parts = append(parts, "automatic faults were off")
	}
	parts = append(parts, e.describeResponses())
	if e.WritesRead > 0 {
		writes := count(e.WritesRead, "acknowledged write") + " followed by a read"
		if e.omitsEveryRead() {
			writes += " (final reads are not counted as operations)"
		}
		parts = append(parts, writes)
	}
	if len(e.Invariants) > 0 {
		parts = append(parts, count(len(e.Invariants), "invariant")+" held")
	}
	if n := e.expectationsMet(); n > 0 {
		parts = append(parts, count(n, "expectation")+" met")
	}
	if e.Resumed > 0 {
		parts = append(parts, e.describeService())
	}
	line := strings.Join(parts, ", ")
	if unit == "" {
		return line
	}
	return count(e.Runs, unit) + ": " + line
}

// omitsEveryRead reports whether the only reads are a scenario's final reads, so that the operation
// count seems to contradict the number of writes that were read.
func (e Evidence) omitsEveryRead() bool {
	return e.WritesRead > 0 && e.Called == e.Writes && e.linearizableOperations() == e.WritesConfirmed
}

// maxKindsShown is the maximum number of fault kinds, other than crashes, that a summary lists
// individually.
const maxKindsShown = 3

func (e Evidence) describeHits(unit string) (parts []string) {
	other := ""
	if e.Hits[LeaderCrashed] > 0 {
		parts = append(parts, e.describeHit(LeaderCrashed, "the", "leader", "crashed", unit))
		other = "other "
	}
	if e.Hits[ServerCrashed] > 0 {
		parts = append(parts, e.describeHit(ServerCrashed, "some", other+"server", "crashed", unit))
		other = "other "
	}
	kinds := e.otherKinds()
	if len(kinds) > maxKindsShown {
		return append(parts, fmt.Sprintf("%s of %d kinds took effect", count(e.otherHits(), other+"fault"), len(kinds)))
	}
	for _, kind := range kinds {
		parts = append(parts, e.describeHit(kind, "the", e.nounOfHits(kind), "took effect", unit))
	}
	return parts
}

// faultNouns contains two-word nouns for the fault kinds whose names are unclear on their own.
var faultNouns = map[string]string{
	"expiry":     "forced timeout",
	"downfall":   "new-leader failure",
	"echo":       "duplication fault",
	"stragglers": "stale-message fault",
	"transfer":   "leadership transfer",
	"membership": "membership change",
}

// faultNoun returns the singular noun for a kind of fault, such as "partition fault".
func faultNoun(kind string) string { return cmp.Or(faultNouns[kind], kind+" fault") }

// nounOfHits is like faultNoun, but distinguishes the crash faults that are not counted as crashed
// servers, because they affected a client or prolonged a server's outage.
func (e Evidence) nounOfHits(kind string) string {
	if kind == "crash" && e.Hits[LeaderCrashed]+e.Hits[ServerCrashed] > 0 {
		return "additional " + faultNoun(kind)
	}
	return faultNoun(kind)
}

// otherKinds returns the kinds of fault that took effect, except for server crashes.
func (e Evidence) otherKinds() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(e.Hits)), func(kind string) bool {
		return kind == LeaderCrashed || kind == ServerCrashed
	})
}

// otherHits returns how many faults took effect, except for server crashes.
func (e Evidence) otherHits() (total int) {
	for _, kind := range e.otherKinds() {
		total += e.Hits[kind]
	}
	return total
}

// missedSomeRuns reports whether the user's faults of one kind took effect in some runs but not all.
func (e Evidence) missedSomeRuns(kind string) bool {
	hasListed := slices.ContainsFunc(e.Faults, func(f Fault) bool { return f.Listed })
	return hasListed && 0 < e.HitRuns[kind] && e.HitRuns[kind] < e.Runs
}

// describeHit describes how often a fault took effect, as in "6 leaders crashed". If the user's
// faults took effect in only some runs, it counts the runs instead, as in "the leader crashed in 2
// of 3 seeds".
func (e Evidence) describeHit(key, article, noun, verb, unit string) string {
	if e.missedSomeRuns(key) {
		return fmt.Sprintf("%s %s %s in %s of %s", article, noun, verb, grouped(e.HitRuns[key]), count(e.Runs, cmp.Or(unit, "seed")))
	}
	return count(e.Hits[key], noun) + " " + verb
}

func (e Evidence) describeResponses() string {
	if len(e.Linearizable) == 0 && e.Called == 0 && e.Answered == 0 { // other requests, such as declarations, are not counted
		return "no reads or writes to check"
	}
	if len(e.Linearizable) == 0 {
		return count(e.Answered, "operation") + " completed"
	}
	return fmt.Sprintf("%s linearizable (%s)", count(e.linearizableOperations(), "operation"), e.describeCheckers())
}

func (e Evidence) linearizableOperations() (total int) {
	for _, n := range e.Linearizable {
		total += n
	}
	return total
}

// checkerLabels overrides how some checkers are shown to readers. The keys appear in JSON output,
// so they must not change.
var checkerLabels = map[string]string{
	"Porcupine and fast checker":             "Porcupine and the fast checker",
	"fast checker, and Porcupine in windows": "the fast checker, with sections cross-checked by Porcupine",
}

// describeCheckers lists the linearizability checkers that were used. If there is more than one, it
// includes the number of operations that each verified.
func (e Evidence) describeCheckers() string {
	checkers := slices.Sorted(maps.Keys(e.Linearizable))
	for i, checker := range checkers {
		checkers[i] = cmp.Or(checkerLabels[checker], checker)
		if len(checkers) > 1 {
			checkers[i] += ": " + grouped(e.Linearizable[checker])
		}
	}
	return strings.Join(checkers, "; ")
}

// describeService describes the liveness check. A run that e.Resumed omits, such as one that ended too soon
// after a fault, may have recovered too.
func (e Evidence) describeService() string {
	result, subject := "service resumed", "recovery"
	if len(e.Hits) == 0 {
		result, subject = "service available at the end", "availability at the end"
	}
	switch {
	case e.Runs == 1:
		return result
	case e.Resumed == e.Runs:
		return result + " each time"
	}
	return subject + " was checked in " + count(e.Resumed, "run")
}

// count formats n followed by the singular or plural form of noun, as in "1 seed" or "41,200
// operations".
func count(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return grouped(n) + " " + noun
}

// grouped formats n with commas as thousands separators.
func grouped(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", grouped(n/1000), n%1000)
}
