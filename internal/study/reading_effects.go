package study

import (
	"maps"
	"slices"

	"quorumlab/internal/history/effects"
	"quorumlab/scenarios/mqjudge"
)

// If the handlers of a queue's consumers have effects, then losses and duplicates are those of the effects.

// handledMessage is a confirmed message of a producer.
type handledMessage struct {
	*mqjudge.Trace
	*effects.Life
}

// messagesWithEffects returns the messages of the queues in which some have led to an effect, by queue.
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

// lostEffects counts the messages that have no effect, or lack a usual one. A poisoned message needs none.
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

// commonEffects returns those that all undisturbed messages have. Others belong to a branch of a handler.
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
