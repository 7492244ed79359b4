package study

import (
	"maps"
	"slices"

	"quorumlab/internal/history/effects"
	"quorumlab/scenarios/mqjudge"
)

// If a queue's consumers run handlers with side effects, the loss and duplicate metrics count
// missing and repeated effects instead of deliveries.

// handledMessage is a confirmed message from a producer, along with the effects of handling it.
type handledMessage struct {
	*mqjudge.Trace
	*effects.Life
}

// messagesWithEffects returns the producers' confirmed messages, keyed by queue. It omits queues in
// which no message led to an effect.
func (r *run) messagesWithEffects() map[string][]handledMessage {
	journal := r.Messages.Journal
	if journal == nil {
		return nil
	}
	byQueue := make(map[string][]handledMessage)
	for i, m := range r.Messages.Messages {
		if m.Confirmed > 0 && !m.ByHandler {
			byQueue[m.Queue] = append(byQueue[m.Queue], handledMessage{&r.Messages.Messages[i], journal.Of(m.Value)})
		}
	}
	maps.DeleteFunc(byQueue, func(_ string, all []handledMessage) bool {
		return !slices.ContainsFunc(all, func(m handledMessage) bool { return len(m.Effects) > 0 })
	})
	return byQueue
}

func doubledEffects(byQueue map[string][]handledMessage) reading {
	doubled, all := 0, 0
	for _, messages := range byQueue {
		all += len(messages)
		for _, m := range messages {
			doubled += m.Repetitions()
		}
	}
	return perHundred(doubled, all)
}

// lostEffects returns the percentage of messages that had no effect, or that are missing one of the
// common effects. Poison messages are never counted as lost.
func lostEffects(byQueue map[string][]handledMessage) reading {
	lost, all := 0, 0
	for _, messages := range byQueue {
		all += len(messages)
		common := commonEffects(messages)
		for _, m := range messages {
			if !m.Poison && (len(m.Effects) == 0 || slices.ContainsFunc(common, m.lacks)) {
				lost++
			}
		}
	}
	return perHundred(lost, all)
}

func (m handledMessage) lacks(effect string) bool { return len(m.Effects[effect]) == 0 }

// commonEffects returns the side effects that the consumer's handler performed for every message
// that it handled without a fault. Any other side effect is assumed to come from a conditional
// branch in the handler.
func commonEffects(messages []handledMessage) (common []string) {
	for _, m := range messages {
		switch {
		case m.Disturbed || m.Poison || len(m.Effects) == 0:
		case common == nil:
			common = slices.Collect(maps.Keys(m.Effects))
		default:
			common = slices.DeleteFunc(common, m.lacks)
		}
	}
	return common
}
