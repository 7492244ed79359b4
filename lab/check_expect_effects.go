package lab

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/history/effects"
	"quorumlab/internal/text/names"
	"quorumlab/lab/internal/expect"
	"quorumlab/scenarios/mqjudge"
)

// ExactlyOnce is [AtLeastOnce] and [AtMostOnce] together.
func ExactlyOnce(queue, effect string) Expectation {
	return effectClaim{queue: queue, effect: effect, needed: true, unique: true}.expectation("exactly")
}

// AtLeastOnce expects that each message that a queue has confirmed to a producer has an effect in some handler,
// see [Consumer.Handle]. That may be the handler of a later queue. A poisoned message needs no effect, but any other
// does, also if it is rejected or dropped.
func AtLeastOnce(queue, effect string) Expectation {
	return effectClaim{queue: queue, effect: effect, needed: true}.expectation("at least")
}

// AtMostOnce expects that no message that a producer publishes to a queue has an effect twice, see [Consumer.Handle].
// The effects of the messages that its handlers publish count too.
func AtMostOnce(queue, effect string) Expectation {
	return effectClaim{queue: queue, effect: effect, unique: true}.expectation("at most")
}

// effectClaim says how often each message of a queue has an effect.
type effectClaim struct {
	queue, effect  string
	needed, unique bool
}

func (c effectClaim) expectation(bound string) Expectation {
	return Expectation{
		text:         fmt.Sprintf("the effect %q %s once for each message of %s", c.effect, bound, c.queue),
		scope:        anyRun,
		aboutEffects: true,
		check:        func(r *Result, _ *expect.Run) expect.Outcome { return c.check(r) },
	}
}

func (c effectClaim) check(r *Result) expect.Outcome {
	record := r.Messages
	if record == nil || record.Journal == nil {
		return expect.Outcome{Status: expect.Untested, Text: "No consumer has a handler. Give one to a Consumer of Queues.Scenario, with Handle."}
	}
	seen := false
	for _, m := range record.Messages {
		if m.Queue != c.queue || m.ByHandler {
			continue
		}
		life := record.Journal.Of(m.Value)
		times := life.Effects[c.effect]
		seen = seen || len(times) > 0
		switch {
		case c.unique && len(times) > 1:
			text := fmt.Sprintf("%q had it %d times:\n%s", m.Value, len(times), r.storyOf(life, m.Made))
			return expect.Outcome{Status: expect.Broken, At: times[1], Text: text}
		case c.needed && len(times) == 0 && record.Drained && m.Confirmed > 0 && !m.Poison:
			text := fmt.Sprintf("%q never had it%s:\n%s", m.Value, c.spellingHint(record.Journal), r.storyOf(life, m.Made))
			return expect.Outcome{Status: expect.Broken, At: life.End(), Text: text}
		}
	}
	switch {
	case !record.Drained:
		return expect.Outcome{Status: expect.Untested, Text: "Some messages were not done at the end."}
	case !seen:
		return expect.Outcome{Status: expect.Untested, Text: c.whyUnseen(record)}
	}
	return expect.Outcome{Status: expect.Met}
}

// storyOf adds the faults during the life of a message. A pause, for example, explains why a lease has ended.
func (r *Result) storyOf(life *effects.Life, published time.Duration) string {
	const mostFaults = 3
	var faults []string
	for _, h := range r.hits {
		start, end := h.Fault.Window()
		overlaps := start <= life.End() && (end == 0 || end > published)
		if overlaps && len(h.Machines) > 0 && !isCrashPoint(h.Fault) && !isRepair(h.Fault) {
			faults = append(faults, h.Fault.String())
		}
	}
	if len(faults) == 0 {
		return life.Story()
	}
	if len(faults) > mostFaults {
		faults = append(faults[:mostFaults], fmt.Sprintf("and %d more", len(faults)-mostFaults))
	}
	return life.Story() + "\n   Faults in that time: " + strings.Join(faults, "; ") + "."
}

// spellingHint names a similar effect if no message has had this one.
func (c effectClaim) spellingHint(journal effects.Journal) string {
	known := journal.Names()
	if similar := names.Similar(c.effect, known); similar != "" && !slices.Contains(known, c.effect) {
		return " (" + similar + ")"
	}
	return ""
}

func (c effectClaim) whyUnseen(record *mqjudge.Record) string {
	published := make(map[string]bool)
	for _, m := range record.Messages {
		if !m.ByHandler {
			published[m.Queue] = true
		}
	}
	switch {
	case len(published) == 0:
		return "No message was published. Raise the Rate or the Duration."
	case !published[c.queue]:
		return "No producer has published to this queue. Name one in which the messages begin: " + strings.Join(sortedKeys(published), " or ") + "."
	}
	return "No message has had this effect" + c.spellingHint(record.Journal) + ". Let a handler call Effect or EffectOnce with its name."
}
