package lab

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
	"quorumlab/mq"
	"quorumlab/mq/reference"
)

// queueText describes a queue request and its response.
func (r *Request) queueText() string {
	command, _ := mq.Decode(r.request.Command) // already validated by ScriptClient.start
	answer := "no response"
	if r.Answered() {
		answer = describeResponse(command, r.answer)
	}
	return fmt.Sprintf("C%d: %s → %s", r.client.number, r.client.script.describeCommand(command), answer)
}

// describeCommand returns a human-readable description of a queue command.
func (s *Script) describeCommand(command mq.Command) string {
	switch c := command.(type) {
	case mq.DeclareQueue:
		return fmt.Sprintf("declare queue %q%s", c.Queue, describeQueueOptions(c.Options))
	case mq.DeclareLog:
		return fmt.Sprintf("declare log %q%s", c.Log, describeOptions(c.Options))
	case mq.DeclareExchange:
		return fmt.Sprintf("declare %v exchange %q%s", c.Type, c.Exchange, describeOptions(c.Options))
	case mq.Bind:
		return fmt.Sprintf("bind %s to %s with pattern %q", c.Queue, c.Exchange, c.Pattern)
	case mq.Publish:
		if c.Exchange == "" {
			return fmt.Sprintf("publish %s to %s", describeEach(c.Messages, describeBody), c.Key)
		}
		return fmt.Sprintf("publish %s to %s with key %q", describeEach(c.Messages, describeBody), c.Exchange, c.Key)
	case mq.Receive:
		return "receive from " + c.Queue
	case mq.Acknowledge:
		return "acknowledge " + s.describeLeases(c.Queue, c.Leases)
	case mq.Return:
		return "return " + s.describeLeases(c.Queue, c.Leases)
	case mq.Reject:
		return "reject " + s.describeLeases(c.Queue, c.Leases)
	case mq.Extend:
		return fmt.Sprintf("extend the lease on %s to %v", s.describeLeases(c.Queue, c.Leases), c.Timeout)
	case mq.Statistics:
		return "count the messages in " + c.Queue
	case mq.Append:
		return fmt.Sprintf("append %s to %s/%d", describeEach(c.Records, describeRecord), c.Log, c.Partition)
	case mq.Fetch:
		return fmt.Sprintf("fetch %s/%d from offset %d", c.Log, c.Partition, c.Offset)
	case mq.Join:
		return fmt.Sprintf("join group %s on the %s log", c.Group, c.Log)
	case mq.Commit:
		return fmt.Sprintf("commit offset %d of %s/%d", c.Offset, c.Log, c.Partition)
	case mq.DescribeLog:
		return "get the offsets of " + c.Log
	case mq.Batch:
		if len(c.Commands()) == 0 {
			return "advance the queue's clock"
		}
		return "in one batch, " + describeEach(c.Commands(), s.describeCommand)
	case mq.Leave:
		return "leave group " + c.Group
	}
	return reference.Text(command)
}

// describeResponse returns a human-readable description of the response to a queue command.
func describeResponse(command mq.Command, answer []byte) string {
	if err := responseError(answer); err != nil {
		return "rejected: " + err.Error()
	}
	switch result := reference.Result(command, answer).(type) {
	case nil, mq.Declared, mq.Extended:
		return "ok"
	case mq.Published:
		if result.Duplicate {
			return "already stored"
		}
		if result.Copies == 0 {
			return "not routed to any queue"
		}
		return "stored in " + names.Count(int(result.Copies), "queue")
	case mq.Received:
		return describeEach(result.Deliveries, describeDelivery)
	case mq.QueueStatistics:
		return fmt.Sprintf("%d ready, %d leased", result.Ready, result.Leased)
	case mq.Appended:
		return fmt.Sprint("offset ", result.First)
	case mq.Fetched:
		return describeEach(result.Records, describeRecord)
	case mq.Joined:
		partition := func(p mq.PartitionOffset) string { return fmt.Sprint("partition ", p.Partition) }
		return fmt.Sprintf("%s in generation %d", describeEach(result.Partitions, partition), result.Generation)
	case mq.LogState:
		return describeEach(result.Partitions, func(r mq.Range) string { return fmt.Sprintf("%d to %d", r.Start, r.End) })
	case []any: // results of a batch
		if len(result) == 0 {
			return "ok"
		}
		return describeEach(result, reference.Text)
	default:
		return reference.Text(result)
	}
}

// describeLeases describes the messages to which the leases belong, using their bodies if they are
// known.
func (s *Script) describeLeases(queue string, leases []mq.Lease) string {
	return describeEach(leases, func(l mq.Lease) string {
		for _, a := range slices.Backward(s.transcript.Asked) {
			if c, ok := a.Command.(mq.Receive); ok && c.Queue == queue {
				received, _ := c.Result(a.Answer) // a rejected request has no deliveries
				if i := slices.IndexFunc(received.Deliveries, func(d mq.Delivery) bool { return d.Lease == l }); i >= 0 {
					return describeBody(received.Deliveries[i].Body)
				}
			}
		}
		return fmt.Sprintf("message %d in the %s queue", l.Message, queue)
	})
}

// describeEach describes the first few elements of a list.
func describeEach[E any](all []E, describe func(E) string) string {
	const maxItems = 5
	if len(all) == 0 {
		return "nothing"
	}
	var texts []string
	for _, e := range all[:min(len(all), maxItems)] {
		texts = append(texts, describe(e))
	}
	if len(all) > maxItems {
		texts = append(texts, fmt.Sprintf("and %d more", len(all)-maxItems))
	}
	return strings.Join(texts, ", ")
}

func describeOptions(options any) string {
	if text := phrase(options); text != "" {
		return " with " + text
	}
	return ""
}

// describeQueueOptions is like describeOptions, but quotes the dead-letter queue and prints the
// Overflow option by name. That option's type has no String method, because adding one would change
// the error responses in saved runs.
func describeQueueOptions(o mq.QueueOptions) string {
	return strings.NewReplacer(
		fmt.Sprint("overflow ", mq.RejectPublish), "overflow RejectPublish",
		"deadLetters "+o.DeadLetters, fmt.Sprintf("dead-letter queue %q", o.DeadLetters),
	).Replace(describeOptions(o))
}

func describeBody(body []byte) string {
	const maxLength = 60
	if len(body) > maxLength {
		return fmt.Sprintf("%.*q… (%d bytes)", maxLength/2, body, len(body))
	}
	return fmt.Sprintf("%q", body)
}

func describeRecord(r mq.Record) string { return describeBody(r.Body) }

func describeDelivery(d mq.Delivery) string {
	text := describeBody(d.Body)
	if d.Death != nil {
		text += fmt.Sprintf(" (dead-lettered from the %s queue, reason: %v)", d.Death.Queue, d.Death.Reason)
	}
	if d.Redelivered() {
		text += fmt.Sprintf(" (attempt %d)", d.Attempt)
	}
	return text
}
