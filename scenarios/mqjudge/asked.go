package mqjudge

import (
	"reflect"
	"slices"
	"time"

	"quorumlab/internal/checkers/effects"
	"quorumlab/internal/text/blame"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/mq/reference"
)

// intendedCommands checks that each command a client sent matches both the command that it meant to
// send (see Transcript.Mean) and its configuration. The other checks see only the commands that
// were actually sent.
func (ck checker) intendedCommands() {
	for _, a := range ck.Transcript.Asked {
		if a.Meant != "" && a.Meant != reference.Text(a.Command) {
			ck.reportViolation(otherCommand, "C%d intended to send %s at %v, but sent %s", a.Machine, a.Meant, a.Called, reference.Text(a.Command))
			return
		}
		plan, made := ck.Plans[a.Machine]
		if !made || ck.isByHandler(a) {
			continue
		}
		if got := planOf(a.Command, plan); !reflect.DeepEqual(got, plan) {
			ck.reportViolation(otherCommand, "C%d is configured to send %s, but sent %s at %v", a.Machine, reference.Text(plan), reference.Text(a.Command), a.Called)
			return
		}
	}
}

// isByHandler reports whether a publishes a message on behalf of a consumer's handler. Handlers
// publish directly, without using mq.Producer.
func (ck checker) isByHandler(a Asked) bool {
	c, publishes := a.Command.(mq.Publish)
	return publishes && len(c.Messages) == 1 && ck.Transcript.Made[string(c.Messages[0])].ByHandler
}

// planOf strips the fields that vary between requests from a producer or consumer command, so that
// the result can be compared with plan, the client's configured command. For other commands, it
// returns plan.
func planOf(c, plan mq.Command) mq.Command {
	switch c := c.(type) {
	case mq.Publish:
		c.Number.Sequence, c.Messages = 0, nil
		return c
	case mq.Append:
		records := slices.Clone(c.Records)
		for i := range records {
			records[i].Body = nil
		}
		if planned, _ := plan.(mq.Append); planned.Partition == mq.MaxPartitions { // wildcard partition
			c.Partition = planned.Partition
		}
		c.Number.Sequence = 0
		c.Records = slices.CompactFunc(records, func(a, b mq.Record) bool { return a.Key == b.Key })
		return c
	case mq.Receive:
		receive, _ := plan.(mq.Receive)
		if c.Max >= 1 && c.Max <= receive.Max {
			c.Max = receive.Max
		}
		return c
	case mq.Acknowledge:
		return settledFor(c.Queue, c.Consumer, plan)
	case mq.Return:
		return settledFor(c.Queue, c.Consumer, plan)
	case mq.Reject:
		return settledFor(c.Queue, c.Consumer, plan)
	case mq.Extend:
		return settledFor(c.Queue, c.Consumer, plan)
	}
	return plan
}

// settledFor returns the consumer's configured receive command (plan) with its queue and consumer
// ID replaced by those from an acknowledgement, return, rejection or lease extension. The result
// equals plan only if the client used its configured queue and consumer ID.
func settledFor(queue string, consumer mq.ConsumerID, plan mq.Command) mq.Command {
	receive, _ := plan.(mq.Receive)
	receive.Queue, receive.Consumer = queue, consumer
	return receive
}

// sentAsGiven checks that producers send only the application's messages, send them in order, and
// stop resending a message once it is confirmed.
func (ck checker) sentAsGiven() {
	stored := make(map[string]int64) // when each message was confirmed; zero if it was only sent
	last := make(map[int]Making)     // each client's most recent new message
	retries := make(map[string]int)  // number of times that each message may be resent although it was confirmed
	for _, t := range ck.Transcript.Told {
		if lost, ok := t.What.(effects.LostConfirm); ok {
			retries[lost.Body]++
		}
	}
	for _, a := range ck.Transcript.Asked {
		if _, made := ck.Plans[a.Machine]; !made {
			continue
		}
		_, values, err := sending(a)
		for _, value := range values {
			making, given := ck.Transcript.Made[value]
			end, sent := stored[value]
			if end != 0 && end < a.Call && retries[value] > 0 {
				retries[value]--
				end = 0
			}
			switch before := last[a.Machine]; {
			case !given || making.Machine != a.Machine:
				ck.reportViolation(sentContentRule, "C%d sent %q at %v, but the application never published that message", a.Machine, blame.Body(value), blame.Time(a.Called))
				return
			case sent && end != 0 && end < a.Call:
				ck.reportViolation(sentContentRule, "C%d resent %s at %v, although the message had already been confirmed", a.Machine, blame.Body(value), blame.Time(a.Called))
				return
			case !sent && making.At < before.At:
				ck.reportViolation(sentContentRule, "C%d sent its message %d before the older message %s, which it sent at %v", a.Machine, before.Number, blame.Body(value), blame.Time(a.Called))
				return
			}
			if !sent {
				last[a.Machine] = making
			}
			if end == 0 && a.outcomeOf(err) == linearizability.OutcomeOK {
				stored[value] = a.End
			} else {
				stored[value] = end
			}
		}
	}
}

// polling checks that consumers poll an empty queue often enough. Consumers measure the interval
// with their own clocks, so the check allows twice the configured maximum.
func (ck checker) polling() {
	empty := make(map[int]time.Duration) // when each session last found the queue empty
	for _, a := range ck.Transcript.Asked {
		c, receives := a.Command.(mq.Receive)
		maxPoll := ck.PollMax[a.Machine]
		if !receives || maxPoll == 0 {
			continue
		}
		if since, any := empty[a.Session]; any && a.Called > since+2*maxPoll {
			ck.reportViolation(latePoll, "C%d received an empty response at %v from queue %s, but did not poll again until %v; its maximum polling interval is %v", a.Machine, since, c.Queue, a.Called, maxPoll)
			return
		}
		delete(empty, a.Session)
		if received, err := c.Result(a.Answer); a.End != 0 && err == nil && len(received.Deliveries) == 0 {
			empty[a.Session] = a.Ended
		}
	}
}
