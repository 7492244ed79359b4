package effects

import (
	"fmt"
	"maps"
	"slices"
)

// Output identifies a published message body or, if Queue is empty, a database key.
type Output struct{ Queue, Name string }

// outputs records the rows and follow-up messages that a message's jobs leave behind.
type outputs struct {
	values   map[Output]string
	counters map[Output]string // the value of each attempt counter after the first attempt
	// saves contains the outputs from which a failing message appears to be recoverable. The value
	// reports whether the output existed before the handler gave up.
	saves map[Output]bool
}

func setOutput[V any](m *map[Output]V, o Output, value V) {
	if *m == nil {
		*m = make(map[Output]V)
	}
	(*m)[o] = value
}

// RecordWrite records that one of the message's jobs wrote a row. An empty value deletes the row.
func (l *Life) RecordWrite(key, value string) {
	if value == "" {
		delete(l.outputs.values, Output{Name: key})
		return
	}
	setOutput(&l.outputs.values, Output{Name: key}, value)
}

// RecordPublish records that a job published a follow-up message.
func (l *Life) RecordPublish(o Output) { setOutput(&l.outputs.values, o, "published") }

// RecordCounter records that the message's failed attempts kept changing a row, starting with the given
// value.
func (l *Life) RecordCounter(key, first string) {
	setOutput(&l.outputs.counters, Output{Name: key}, first)
}

// Written returns the latest value that the message's jobs wrote to a database key.
func (l *Life) Written(key string) string { return l.outputs.values[Output{Name: key}] }

// PassOn records an output from which a failing message appears to be recoverable. If inAdvance is set,
// the output existed before the handler gave up, so it counts only if a success would have changed it.
func (l *Life) PassOn(o Output, inAdvance bool) {
	l.PassedOn = true
	setOutput(&l.outputs.saves, o, inAdvance)
}

// SavedIn describes the outputs from which a failing message appears to be recoverable, in sorted order.
func (l *Life) SavedIn() (all []string) {
	for o := range l.outputs.saves {
		if o.Queue == "" {
			all = append(all, fmt.Sprintf("the row %s = %s", Quote(o.Name), Quote(l.outputs.values[o])))
		} else {
			all = append(all, fmt.Sprintf("the message %s in the queue %q", Quote(o.Name), o.Queue))
		}
	}
	slices.Sort(all)
	return all
}

// CompareOutputs clears [Life.PassedOn] for each discarded message whose outputs do not reveal that it
// failed. It calls withoutFailures, which must return the journal of a run without injected call
// failures, only if there is something to compare.
func (j Journal) CompareOutputs(withoutFailures func() Journal) {
	for message, life := range j {
		if life.PassedOn && life.Discarded {
			life.outputs.removeRoutineSaves(withoutFailures().Of(message))
			life.PassedOn = len(life.outputs.saves) > 0
		}
	}
}

// removeRoutineSaves removes the saves that a success of the same message also leaves behind.
func (out *outputs) removeRoutineSaves(reference *Life) {
	success := reference.outputs.values
	isUnusual := func(o Output) bool { return out.values[o] != success[o] }
	// A routine output may still lead to the failure, as when an event's consumer finds that the order
	// has no "paid" row. We keep such an output if nothing else saves the message.
	hasUnusualSave := slices.ContainsFunc(slices.Collect(maps.Keys(out.saves)), isUnusual)
	keepsRoutine := !hasUnusualSave && !out.matches(success)
	if reference.Redelivered { // the handler may have given up there too, because a later step always fails
		keepsRoutine = true
	}
	maps.DeleteFunc(out.saves, func(o Output, inAdvance bool) bool {
		mayLeadToFailure := keepsRoutine && !inAdvance
		return !isUnusual(o) && !mayLeadToFailure
	})
}

// matches reports whether the outputs equal those of a success, apart from the number of attempts.
func (out *outputs) matches(success map[Output]string) bool {
	values := maps.Clone(out.values)
	for o, first := range out.counters {
		if values[o] != "" && success[o] == first {
			values[o] = first
		}
	}
	return maps.Equal(values, success)
}
