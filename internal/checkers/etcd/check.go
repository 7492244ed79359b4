package etcd

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"quorumlab/linearizability"
)

// Report is the result of [History.Check].
type Report struct {
	Verdict linearizability.Verdict
	// Reason explains the verdict. For a violation, it identifies the incorrect response. For
	// VerdictUnknown, it describes what could not be checked. For VerdictOK, it is empty unless the
	// store already held data, in which case it gives the starting revision.
	Reason string
}

// maxTries is the maximum number of steps in the search for the operation that wrote each revision.
const maxTries = 20_000_000

// Check checks whether the history is linearizable. Every etcd response includes the store's
// revision, which determines the order of the writes. Check replays the writes in that order and
// compares each response with the state at its revision.
//
// If a client received no response to a write, the writer of that revision is not known. Each such
// revision must be explained by a write with an unknown outcome, and Check backtracks over the
// candidates. The verdict is unknown if this search takes too many steps, if a request uses options
// that this package does not support, or if the history has no responses to check.
//
// If the store held data before the history began, Check infers that data from the responses. It
// infers nothing from the number of keys beyond a range's limit, or from a failed transaction that
// has multiple conditions.
func (h *History) Check() Report {
	if h.dropped != "" {
		return Report{linearizability.VerdictUnknown, h.dropped}
	}
	c := &checker{state: &state{History: h}, writers: make(map[int64]int32), revokers: make(map[int64]int32)}
	c.sort()
	if reason := c.findWriters(); reason != "" {
		return Report{linearizability.VerdictViolation, reason}
	}
	c.findReached()
	for _, wrong := range []func() string{c.checkOldRevisions, c.checkCompactionsDiffer, c.checkTime, c.checkWatches} {
		if reason := wrong(); reason != "" {
			return Report{linearizability.VerdictViolation, reason}
		}
	}
	c.observe()
	if len(c.known) == 0 && len(c.stale) == 0 && (len(c.lost) == 0 || len(c.observed) == 0) {
		return Report{linearizability.VerdictUnknown, "no key-value operation received a response; if the report has a directory for each client, check their parent directory"}
	}
	return c.search()
}

type checker struct {
	*state
	known []int32 // operations whose response includes a revision, sorted by revision
	stale []int32 // reads of a past revision, sorted by that revision
	lost  []int32 // writes with unknown outcomes ("lost" writes), sorted by call time
	used  []bool  // for each write with an unknown outcome, whether the search has assigned it to a revision
	// writers maps each revision to the operation that is known to have written it. revokers maps a
	// revision to the lease revocation that the search has chosen as its writer.
	writers, revokers map[int64]int32
	// writer is the most recently applied write, and began is the length of the undo log before
	// that write. observed holds the events from all watches, sorted by revision.
	writer   int32
	began    int
	observed []observation
	// culprit is the most recent operation found to have an incorrect response. The search normally
	// backtracks and assigns the writes with unknown outcomes to other revisions, but it stops if
	// the known writes (facts) prove that no assignment can fix the response. verdicts caches those
	// proofs, and certain reports that a watch event is likewise wrong under every assignment.
	culprit  int32
	certain  bool
	facts    facts
	verdicts map[int32]bool
	clues    clues
	tries    int
}

// sort classifies and sorts the operations: those with a known revision (c.known), reads of a past
// revision (c.stale), and writes with unknown outcomes (c.lost).
func (c *checker) sort() {
	for i := range c.operations {
		o := &c.operations[i]
		switch {
		case o.rejection != accepted || o.kind == other || o.kind == compact:
			continue
		case o.revision > 0:
			c.known = append(c.known, int32(i))
		case o.unknown && c.mayWrite(o):
			c.lost = append(c.lost, int32(i))
		}
		if o.kind == read && !o.unknown && o.argument != 0 && o.argument != o.revision {
			c.stale = append(c.stale, int32(i))
		}
	}
	by := func(value func(o *operation) int64) func(a, b int32) int {
		return func(a, b int32) int { return cmp.Compare(value(&c.operations[a]), value(&c.operations[b])) }
	}
	slices.SortStableFunc(c.known, by(func(o *operation) int64 { return o.revision }))
	slices.SortStableFunc(c.stale, by(func(o *operation) int64 { return o.argument }))
	slices.SortStableFunc(c.lost, by(func(o *operation) int64 { return o.call }))
	c.used = make([]bool, len(c.lost))
}

// returned returns the return time of operation i, or math.MaxInt64 if its outcome is unknown.
func (h *History) returned(i int32) int64 {
	if h.operations[i].unknown {
		return math.MaxInt64
	}
	return h.operations[i].ret
}

// mayWrite reports whether o's request could modify the store.
func (c *checker) mayWrite(o *operation) bool {
	writes := func(s step) bool { return s.kind != get }
	return o.kind == revoke || slices.ContainsFunc(c.steps[o.then.first:o.then.end], writes) ||
		slices.ContainsFunc(c.steps[o.otherwise.first:o.otherwise.end], writes)
}

// wrote reports whether o's response shows that it modified the store. If the response is unknown,
// wrote reports whether o could have modified the store.
func (c *checker) wrote(o *operation) bool {
	if o.kind != txn || o.unknown {
		return o.unknown && c.mayWrite(o)
	}
	branch := o.branch()
	for i, s := range c.steps[branch.first:branch.end] {
		answer := int(o.results.first) + i
		if s.kind == put || s.kind == remove && answer < int(o.results.end) && c.results[answer].deleted {
			return true
		}
	}
	return false
}

// from returns the index in c.known of the first operation at or after the given revision.
func (c *checker) from(revision int64) int {
	index, _ := slices.BinarySearchFunc(c.known, revision, func(i int32, r int64) int { return cmp.Compare(c.operations[i].revision, r) })
	return index
}

// findWriters records the known writer of each revision. It returns a description of the first
// violation, or "".
func (c *checker) findWriters() string {
	for _, i := range c.known {
		o := &c.operations[i]
		if !c.wrote(o) {
			continue
		}
		if o.revision == 1 {
			return fmt.Sprintf("%s returned revision 1, which is the revision of an empty store.", c.name(i))
		}
		if before, twice := c.writers[o.revision]; twice {
			return fmt.Sprintf("%s and %s both wrote revision %d.", c.name(before), lower(c.name(i)), o.revision)
		}
		c.writers[o.revision] = i
	}
	return ""
}

// checkTime checks that revisions never decrease in real time. It returns a description of the
// first violation, or "".
func (c *checker) checkTime() string {
	for _, i := range c.known {
		o := &c.operations[i]
		next := o.revision + 1
		if c.wrote(o) {
			next = o.revision
		}
		if proof, late := c.tooLate(o, next); late {
			return fmt.Sprintf("%s returned revision %d, but %s before it was called.", c.name(i), o.revision, c.describeReached(proof))
		}
	}
	return ""
}

func (c *checker) search() Report {
	start, last := int64(1), int64(1)
	if len(c.known) > 0 {
		start = c.start()
	}
	if len(c.reached) > 0 {
		last = max(last, c.reached[len(c.reached)-1].revision)
	}
	c.state = newState(c.History, start, c.reached)
	for i := range c.watches {
		last = max(last, c.watches[i].last)
	}
	c.prepare(start, last)
	worst, reason := start-1, ""
	fail := func(revision int64, wrong string) (final bool) {
		final = c.certain || c.culprit != none && c.refuted(c.culprit)
		if revision > worst || final {
			worst, reason = revision, wrong
		}
		c.culprit, c.certain = none, false
		return final
	}
	if wrong := cmp.Or(c.readers(start), c.countWriters(start, last)); wrong != "" {
		return Report{linearizability.VerdictViolation, wrong}
	}
	c.culprit = none
	var gaps []gap
	retry := false // whether to try another writer for the latest revision whose writer is unknown
	for c.revision < last || retry {
		c.tries++
		if c.tries > maxTries {
			return Report{linearizability.VerdictUnknown, "too many writes with unknown outcomes could explain the missing revisions"}
		}
		if !retry {
			next := c.revision + 1
			if writer, known := c.writers[next]; known {
				wrong := c.write(writer, 0)
				if wrong == "" {
					wrong = c.readers(next)
				}
				if wrong != "" {
					if fail(next, wrong) {
						return Report{linearizability.VerdictViolation, reason}
					}
					retry = true
				}
			} else {
				gaps = append(gaps, gap{revision: next, changes: len(c.undo), chosen: none})
				retry = true
			}
			if !retry {
				if len(gaps) == 0 {
					c.undo = c.undo[:0]
				}
				continue
			}
		}
		if len(gaps) == 0 {
			if c.guessed {
				return Report{linearizability.VerdictUnknown, fmt.Sprintf("the verdict depends on the data that the store held when the history started at revision %d", start)}
			}
			return Report{linearizability.VerdictViolation, reason}
		}
		g := &gaps[len(gaps)-1]
		c.rollback(g.changes, g.revision-1)
		writer, found := c.nextAttempt(g)
		if !found {
			fail(g.revision, c.missing(g.revision))
			gaps = gaps[:len(gaps)-1]
			continue
		}
		wrong := c.write(writer, g.guesses)
		g.guessCount = max(g.guessCount, c.guessCount)
		if wrong == "" {
			wrong = c.readers(g.revision)
		}
		retry = wrong != ""
		if retry && fail(g.revision, wrong) {
			return Report{linearizability.VerdictViolation, reason}
		}
	}
	return c.reportUnexamined(start)
}

// reportUnexamined returns the report for a history in which the search found no violation. The
// verdict is unknown if the search could not examine some operations or events.
func (c *checker) reportUnexamined(start int64) Report {
	unknown := func(format string, values ...any) Report {
		return Report{linearizability.VerdictUnknown, fmt.Sprintf(format, values...)}
	}
	if len(c.stale) > 0 && c.operations[c.stale[0]].argument < start {
		return unknown("%s read a revision that predates the history, which starts at revision %d", lower(c.name(c.stale[0])), start)
	}
	if len(c.observed) > 0 && c.observed[0].revision <= start {
		if start == 1 {
			return Report{linearizability.VerdictViolation, fmt.Sprintf("%s received an event for revision %d, but the first write to a store has revision 2.", c.watchName(&c.watches[c.observed[0].watch]), c.observed[0].revision)}
		}
		return unknown("%s received an event that predates the history, which starts at revision %d", lower(c.watchName(&c.watches[c.observed[0].watch])), start)
	}
	for index, i := range c.lost {
		if c.operations[i].persisted && !c.used[index] {
			return unknown("%s was persisted, but no response reveals its revision", lower(c.name(i)))
		}
	}
	if start > 1 {
		return Report{linearizability.VerdictOK, fmt.Sprintf("the store already held data when the history started at revision %d", start)}
	}
	return Report{Verdict: linearizability.VerdictOK}
}

// start returns the revision at which the history begins. This is 1, the revision of an empty
// store, unless the history has too few potential writers to explain the earliest observed
// revision, in which case the store must already have held data.
func (c *checker) start() int64 {
	start, writers := c.operations[c.known[0]].revision, len(c.lost)
	if _, written := c.writers[start]; written {
		start--
	} else if slices.ContainsFunc(c.known, func(i int32) bool { return c.operations[i].revision == start && c.mayExpire(&c.operations[i]) }) {
		writers++
	}
	if start-1 <= int64(writers) {
		return 1
	}
	return start
}

// mayExpire reports whether o revokes a lease to which a write with an unknown outcome may have
// attached a key.
func (c *checker) mayExpire(o *operation) bool {
	return o.kind == revoke && slices.ContainsFunc(c.lost, func(i int32) bool {
		lost := &c.operations[i]
		attaches := func(s step) bool { return s.kind == put && s.lease == o.argument }
		return slices.ContainsFunc(c.steps[lost.then.first:lost.then.end], attaches) ||
			slices.ContainsFunc(c.steps[lost.otherwise.first:lost.otherwise.end], attaches)
	})
}

// missing returns the violation message for a revision that no operation can have written.
func (c *checker) missing(revision int64) string {
	shown := ""
	if index := c.from(revision); index < len(c.known) {
		i := c.known[index]
		shown = fmt.Sprintf("%s returned revision %d", lower(c.name(i)), c.operations[i].revision)
	} else if index := len(c.stale) - 1; index >= 0 && c.operations[c.stale[index]].argument >= revision {
		shown = fmt.Sprintf("%s read revision %d", lower(c.name(c.stale[index])), c.operations[c.stale[index]].argument)
	} else if index := len(c.reached) - 1; index >= 0 && c.reached[index].revision >= revision {
		shown = c.describeReached(c.reached[index])
	} else {
		w := slices.MaxFunc(c.watches, func(a, b watch) int { return cmp.Compare(a.last, b.last) })
		shown = fmt.Sprintf("%s received revision %d", lower(c.watchName(&w)), w.last)
	}
	advice := ""
	if len(c.files) == 1 {
		advice = " If the report has a directory for each client, check their parent directory."
	}
	return fmt.Sprintf("No operation could have written revision %d, but %s.%s", revision, shown, advice)
}

func lower(sentence string) string { return "t" + strings.TrimPrefix(sentence, "T") }

// write applies operation i, which must modify the store, and compares the resulting changes with
// the watch events that clients received. It returns a description of any mismatch, or "". See
// state.guess for the guesses argument.
func (c *checker) write(i int32, guesses int) string {
	c.guesses, c.guessCount = guesses, 0
	c.writer, c.began = i, len(c.undo)
	if c.open {
		c.learnFromEvents(c.observedAt(c.revision + 1))
	}
	changed, wrong := c.run(&c.operations[i])
	if wrong == "" && !changed {
		wrong = fmt.Sprintf("it created revision %d without changing any key", c.operations[i].revision)
	}
	if wrong != "" {
		return c.blame(i, wrong)
	}
	wrong, guessed := c.watchers(c.revision)
	c.certain = wrong != "" && !guessed && c.isKnown(c.revision)
	return wrong
}

func (c *checker) blame(i int32, wrong string) string {
	if wrong == "" {
		return ""
	}
	c.culprit = i
	return fmt.Sprintf("%s received an incorrect response: %s.", c.name(i), wrong)
}

// readers checks the responses of the operations that observed the given revision without writing
// it. It returns a description of the first mismatch, or "".
func (c *checker) readers(revision int64) string {
	writer, written := c.writers[revision]
	for index := c.from(revision); index < len(c.known) && c.operations[c.known[index]].revision == revision; index++ {
		i := c.known[index]
		if revoker, chosen := c.revokers[revision]; written && i == writer || chosen && i == revoker {
			continue
		}
		changes := len(c.undo)
		changed, wrong := c.run(&c.operations[i])
		if changed {
			c.rollback(changes, revision)
			wrong = fmt.Sprintf("it modified keys, but revision %d had already been written", revision)
		}
		if wrong != "" {
			return c.blame(i, wrong)
		}
	}
	index, _ := slices.BinarySearchFunc(c.stale, revision, func(i int32, r int64) int { return cmp.Compare(c.operations[i].argument, r) })
	for ; index < len(c.stale) && c.operations[c.stale[index]].argument == revision; index++ {
		o := &c.operations[c.stale[index]]
		if _, wrong := c.follow(o, o.then); wrong != "" {
			return c.blame(c.stale[index], wrong)
		}
	}
	return ""
}

// name describes operation i and its location in the input, for use at the start of a sentence.
func (c *checker) name(i int32) string {
	o := &c.operations[i]
	return fmt.Sprintf("The %s by client %d on %s", c.describe(o), o.client, c.location(o.line, o.file))
}

func (h *History) location(line, file int32) string {
	if len(h.files) > 1 {
		return fmt.Sprintf("line %d of %s", line, h.files[file])
	}
	return fmt.Sprintf("line %d", line)
}

func (c *checker) describe(o *operation) string {
	switch o.kind {
	case grant:
		return fmt.Sprintf("grant of lease %d", o.argument)
	case revoke:
		return fmt.Sprintf("revocation of lease %d", o.argument)
	case compact:
		return "compaction"
	case read, txn:
	default:
		return "request"
	}
	var steps []string
	for _, s := range c.steps[o.then.first:o.then.end] {
		switch s.kind {
		case get:
			steps = append(steps, "read of "+c.texts[s.key])
		case put:
			steps = append(steps, fmt.Sprintf("write of %s = %s", c.texts[s.key], c.texts[s.value]))
		case remove:
			steps = append(steps, "deletion of "+c.texts[s.key])
		}
	}
	return strings.Join(steps, " and ")
}
