package effects

import (
	"slices"
	"strings"
	"unicode"
)

// A handler may store a message in a row, acknowledge it, and rely on a later job to process the row.
// The write that loses such a message can come any number of steps later, so we find it by following
// the values of the rows.

// rowHistory follows the data that one message has stored in the database.
type rowHistory struct {
	message string
	values  map[string]string       // latest value of each row
	stored  map[string]contribution // the message's latest change to each row, until a write undoes it
	used    map[keyUser]int         // step number at which each job last used each row

	// moves lists the writes that added the message's text to a row or removed it. Reversals lists the
	// writes of other messages that undid any other change, and the changes that they undid.
	moves, reversals []Step
}

type keyUser struct {
	job int
	key string
}

// contribution is a write, and the number of times that its value contains each word that it added.
type contribution struct {
	Step
	words map[string]int
}

// maxLosses limits the number of moves and of reversals in a timeline.
const maxLosses = 6

// lossSteps returns the steps that show how a message's data entered and left the database: the last
// writes that stored or removed the data, and the steps of other jobs that led up to those writes.
func lossSteps(message string, own, others []Step) (steps []Step) {
	h := rowHistory{message: message, values: make(map[string]string), stored: make(map[string]contribution), used: make(map[keyUser]int)}
	for _, a := range accessesOf(own, others) {
		if a.Access.Writes() {
			h.write(a)
			h.values[a.Key] = a.value
		}
		h.used[keyUser{a.Job.ID, a.Key}] = a.Order
	}
	writes := slices.Concat(lastOf(h.moves, maxLosses), lastOf(h.reversals, maxLosses))
	for _, write := range writes {
		steps = append(append(steps, leadingTo(write, others)...), write)
	}
	return steps
}

func (h *rowHistory) write(a access) {
	previous := h.values[a.Key]
	contained, contains := h.isNamedIn(previous), h.isNamedIn(a.value)
	if contained != contains {
		h.moves = append(h.moves, a.Step)
	}
	stored, isStored := h.stored[a.Key]
	switch {
	case a.isOwn && (contained || contains):
		delete(h.stored, a.Key) // the moves are more precise
	case a.isOwn && a.value != previous:
		h.stored[a.Key] = contribution{a.Step, addedWords(previous, a.value)}
	case a.isOwn, !isStored:
	case a.Access == StaleWrite && h.used[keyUser{a.Job.ID, a.Key}] < stored.Order:
		// A counter's value does not show that an update was lost, but this job cannot have seen it.
		h.reversals = append(h.reversals, stored.Step, a.Step)
		delete(h.stored, a.Key)
	case stored.isMissingFrom(a.value):
		h.reversals = append(h.reversals, stored.Step, a.Step)
		h.stored[a.Key] = contribution{Step: stored.Step} // a stale write may still follow
	}
}

func (h *rowHistory) isNamedIn(value string) bool {
	return strings.Contains(value, h.message) && slices.Contains(messageIDPattern.FindAllString(value, -1), h.message)
}

func (c contribution) isMissingFrom(value string) bool {
	if len(c.words) == 0 {
		return false
	}
	counts := countWords(value)
	for word, count := range c.words {
		if counts[word] < count {
			return true
		}
	}
	return false
}

// addedWords counts the words that occur more often in value than in previous.
func addedWords(previous, value string) map[string]int {
	counts := countWords(value)
	for word, count := range countWords(previous) {
		if counts[word] <= count {
			delete(counts, word)
		}
	}
	return counts
}

func countWords(value string) map[string]int {
	counts := make(map[string]int)
	for word := range strings.FieldsFuncSeq(value, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }) {
		counts[word]++
	}
	return counts
}

// leadingTo returns the last few steps in which a write's job used the same key or suffered a fault.
func leadingTo(write Step, steps []Step) (earlier []Step) {
	const maxSteps = 3
	for _, s := range steps {
		isRelevant := s.isFault() || s.Access != NoAccess && s.Key == write.Key
		if s.Job.ID == write.Job.ID && s.Order < write.Order && isRelevant {
			earlier = append(earlier, s)
		}
	}
	return lastOf(earlier, maxSteps)
}

func lastOf[T any](all []T, n int) []T { return all[max(0, len(all)-n):] }
