package mqjudge

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"quorumlab/internal/text/blame"
	"quorumlab/mq"
)

// unprocessed checks that receivers acknowledge only messages that have been processed.
func (ck checker) unprocessed() {
	ended := make(map[queueValue]time.Duration)
	for _, w := range ck.Transcript.Work {
		name := queueValue{w.Queue, w.Value}
		if first, any := ended[name]; !any || w.Ended < first {
			ended[name] = w.Ended
		}
	}
	values := ck.values()
	for _, s := range ck.settled {
		if s.how != mq.Acknowledging || !s.known || s.err != nil || !slices.Contains(ck.WorkedOn, s.queue) {
			continue
		}
		value := values[queueMessage{s.queue, s.lease.Message}]
		if end, any := ended[queueValue{s.queue, value}]; !any || end > s.called {
			ck.reportViolation(unworkedMessage, "C%d acknowledged message %d in queue %s (%s) at %v, but no client had processed it",
				s.machine, s.lease.Message, s.queue, blame.Body(value), blame.Time(s.called))
			return
		}
	}
}

// unsent checks that publishers retry every message until they learn its outcome. By the end of the
// run, each message must have been confirmed, rejected or deliberately abandoned.
func (ck checker) unsent() {
	if !ck.Drained {
		return
	}
	sent, known := make(map[string]bool), make(map[string]bool)
	for _, a := range ck.Transcript.Asked {
		_, values, err := sending(a)
		responded := a.End != 0 && !a.overtaken
		isFinal := a.Refused || err == nil || errors.Is(err, mq.ErrUnroutable)
		for _, value := range values {
			sent[value] = true
			if responded && isFinal {
				known[value] = true
			}
		}
	}
	for _, t := range ck.Transcript.Told {
		if refused, ok := t.What.(Refused); ok && refused.Code == mq.ErrQueueFull {
			for _, body := range refused.Messages {
				known[historyValue(body)] = true
			}
		}
	}
	for _, value := range slices.Sorted(maps.Keys(ck.Transcript.Made)) {
		switch making := ck.Transcript.Made[value]; {
		case making.ByHandler:
		case !sent[value]:
			ck.reportViolation(lostMessage, "C%d never sent %s, which was created at %v", making.Machine, blame.Body(value), making.At)
			return
		case !known[value] && ck.Transcript.abandoned[value] == 0:
			ck.reportViolation(lostMessage, "C%d sent %s (created at %v), but gave up without learning whether it was stored", making.Machine, blame.Body(value), making.At)
			return
		}
	}
}

// numberedMessage is a message body with its producer ID and sequence number.
type numberedMessage struct {
	mq.Number
	value string
}

// renumbered checks that publishers reuse a message's sequence number when they resend it, since
// the message could otherwise be stored twice. A publisher may switch to a new number only after
// the service reports that the old number belongs to a different message, or that it has forgotten
// the producer.
func (ck checker) renumbered() {
	if ck.RepeatsValues {
		return
	}
	newest := make(map[numberedMessage]uint64) // last sequence number used for each producer and message
	taken := make(map[numberedMessage]int64)   // when a producer learned that a sequence number cannot be used
	for _, a := range ck.Transcript.Asked {
		number, values, err := sending(a)
		if number.Producer == 0 || ck.isWalker(a.Machine) {
			continue
		}
		for _, value := range values {
			name := numberedMessage{mq.Number{Producer: number.Producer}, value}
			before, any := newest[name]
			told, may := taken[numberedMessage{mq.Number{Producer: number.Producer, Sequence: before}, value}]
			if any && before != number.Sequence && !(may && told < a.Call) {
				ck.reportViolation(duplicateMessage, "C%d sent %s with sequence number %d and resent it at %v with number %d, although the service had not reported that number %d was in use",
					a.Machine, blame.Body(value), before, blame.Time(a.Called), number.Sequence, before)
				return
			}
			newest[name] = number.Sequence
			isTaken := a.overtaken || errors.Is(err, mq.ErrSequenceReused) || errors.Is(err, mq.ErrSequenceGap)
			if a.End != 0 && isTaken {
				taken[numberedMessage{number, value}] = a.End
			}
		}
	}
}

// sending returns the sequence number, message bodies and error of a Publish or Append command. It
// returns zero values for other commands.
func sending(a Asked) (number mq.Number, values []string, err error) {
	switch c := a.Command.(type) {
	case mq.Publish:
		number = c.Number
		_, err = c.Result(a.Answer)
		for _, body := range c.Messages {
			values = append(values, historyValue(body))
		}
	case mq.Append:
		number = c.Number
		_, err = c.Result(a.Answer)
		for _, r := range c.Records {
			values = append(values, historyValue(r.Body))
		}
	}
	return number, values, err
}

// groupMemberName identifies a member of a consumer group.
type groupMemberName struct {
	Group
	member mq.ConsumerID
}

// lastHeartbeat is a group member's most recent successful join or heartbeat.
type lastHeartbeat struct {
	interval
	timeout time.Duration
}

// sessions checks that a group member is not evicted while it sends heartbeats in time. Servers
// time sessions with their own clocks, so the check is skipped if the run had clock faults.
func (ck checker) sessions() {
	if ck.ClocksFail {
		return
	}
	heard := make(map[groupMemberName]lastHeartbeat)
	leaves := make(map[groupMemberName][]interval)
	for _, a := range ck.Transcript.Asked {
		if c, ok := a.Command.(mq.Leave); ok {
			name := groupMemberName{Group{c.Log, c.Group}, c.Member}
			leaves[name] = append(leaves[name], a.interval())
		}
	}
	for _, a := range ck.Transcript.Asked { // in invocation order; a member has at most one pending command
		if ck.isWalker(a.Machine) {
			continue
		}
		var err error
		var name groupMemberName
		switch c := a.Command.(type) {
		case mq.Join:
			_, err = c.Result(a.Answer)
			name = groupMemberName{Group{c.Log, c.Group}, c.Member}
			if a.End != 0 && err == nil {
				heard[name] = lastHeartbeat{a.interval(), cmp.Or(c.SessionTimeout, mq.DefaultSessionTimeout)}
			}
		case mq.Leave:
			continue
		case mq.Heartbeat:
			err = c.Result(a.Answer)
			name = groupMemberName{Group{c.Log, c.Group}, c.Member}
			if last, any := heard[name]; any && a.End != 0 && err == nil {
				heard[name] = lastHeartbeat{a.interval(), last.timeout}
			}
		case mq.Commit:
			err = c.Result(a.Answer)
			name = groupMemberName{Group{c.Log, c.Group}, c.Member}
		}
		last, any := heard[name]
		early := any && errors.Is(err, mq.ErrUnknownMember) && a.End != 0 && a.Call > last.end && a.Ended < last.called+last.timeout
		has := func(left interval) bool { return left.call < a.End && (left.end == 0 || left.end > last.call) }
		if early && !slices.ContainsFunc(leaves[name], has) {
			ck.reportViolation(groupSession, "member %d of group %s sent a heartbeat at %v and has a session timeout of %v, but had been evicted by %v",
				name.member, name.Name, last.called, last.timeout, a.Ended)
			return
		}
	}
}
