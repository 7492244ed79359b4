package play

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/simulation/picture"
)

// overloadIsHandled checks that wait times are short and that no message is dropped without
// notifying the producer. It returns a hint, or "" if both conditions hold.
func overloadIsHandled(b *backlog) (hint string) {
	const maxWaitSeconds = 2
	switch {
	case b.end().Dropped > 0:
		return "Orders are dropped without the producer being notified."
	case b.maxWait() > maxWaitSeconds:
		return fmt.Sprintf("An order waits for %.1f s.", b.maxWait())
	}
	return ""
}

// processedTwice looks for a copy of a message that is processed more than once. Each queue and
// each MQTT subscriber has a separate copy.
func processedTwice(r *recording.Run) (time.Duration, bool) {
	from := make(map[[2]string]string) // source queue or partition, keyed by message and consumer
	processed := make(map[[2]string]bool)
	for _, s := range r.Steps() {
		at := [2]string{s.Message, s.To()}
		switch s.Kind {
		case picture.Delivered:
			if !slices.Contains(r.Servers, s.From()) {
				from[at] = cmp.Or(s.Partition, s.From())
			}
		case picture.Processed:
			if source := from[at]; source != "" {
				at[1] = source
			}
			if processed[at] {
				return s.At, true
			}
			processed[at] = true
		}
	}
	return 0, false
}

// outlivesLeader looks for a message that a queue stores before the leader crashes and delivers
// after the crash.
func outlivesLeader(r *recording.Run) (time.Duration, bool) {
	stored := make(map[string]time.Duration)
	for _, s := range r.Steps() {
		switch {
		case s.Kind == picture.Stored:
			stored[s.Message] = s.At
		case s.Kind == picture.Delivered && leaderCrashes(r, stored[s.Message], s.At):
			return s.At, true
		}
	}
	return 0, false
}

func leaderCrashes(r *recording.Run, from, to time.Duration) bool {
	for _, turns := range r.Roles {
		for i := 1; i < len(turns); i++ {
			if leads(turns[i-1]) && isDown(turns[i]) && turns[i].At > from && turns[i].At < to {
				return true
			}
		}
	}
	return false
}

func copiedByDirect(r *recording.Run) (time.Duration, bool) {
	queues := make(map[string][]string)
	for _, s := range r.Steps() {
		if s.Kind == picture.Stored && slices.Contains(s.Route, "exchange direct") && !slices.Contains(queues[s.Message], s.To()) {
			queues[s.Message] = append(queues[s.Message], s.To())
			if len(queues[s.Message]) == 2 {
				return s.At, true
			}
		}
	}
	return 0, false
}
