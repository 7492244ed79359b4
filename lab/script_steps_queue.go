package lab

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/narrative/lifecycle"
	"quorumlab/internal/text/names"
	"quorumlab/mq"
	"quorumlab/mq/reference"
)

// describeCommand returns a human-readable description of a queue command.
func (s *Script) describeCommand(command mq.Command) string {
	switch c := command.(type) {
	// Queues.
	case mq.DeclareQueue:
		return fmt.Sprintf("declare queue %q%s", c.Queue, lifecycle.DescribeOptions(c.Options))
	case mq.DeleteQueue:
		return fmt.Sprintf("delete queue %q%s", c.Queue, describeConditions(c.IfUnused, c.IfEmpty))
	case mq.Purge:
		return "purge " + c.Queue
	case mq.Statistics:
		return "count the messages in " + c.Queue
	case mq.Subscribe:
		if c.Exclusive {
			return "subscribe exclusively to " + c.Queue
		}
		return "subscribe to " + c.Queue
	case mq.Unsubscribe:
		return "unsubscribe from " + c.Queue

	// Exchanges.
	case mq.DeclareExchange:
		return fmt.Sprintf("declare %v exchange %q%s", c.Type, c.Exchange, describeOptions(c.Options))
	case mq.DeleteExchange:
		return fmt.Sprintf("delete exchange %q%s", c.Exchange, describeConditions(c.IfUnused, false))
	case mq.DescribeExchange:
		return fmt.Sprintf("look up exchange %q", c.Exchange)
	case mq.Bind:
		return fmt.Sprintf("bind %s to %s with pattern %q", c.Queue, c.Exchange, c.Pattern)
	case mq.Unbind:
		return fmt.Sprintf("unbind %s from %s with pattern %q", c.Queue, c.Exchange, c.Pattern)

	// Messages.
	case mq.Publish:
		if c.SkipFull {
			c.SkipFull = false
			return s.describeCommand(c) + ", skipping full queues"
		}
		if c.Exchange == "" {
			return fmt.Sprintf("publish %s to %s", describeEach(c.Messages, describeBody), c.Key)
		}
		return fmt.Sprintf("publish %s to %s with key %q", describeEach(c.Messages, describeBody), c.Exchange, c.Key)
	case mq.DescribeProducer:
		return fmt.Sprintf("get the highest sequence number of producer %d", c.Producer)
	case mq.Receive:
		return "receive from " + c.Queue
	case mq.ReceiveWithin:
		return fmt.Sprintf("receive up to %s from %s", names.Count(c.Bytes, "byte"), c.Queue)
	case mq.Acknowledge:
		return "acknowledge " + s.describeLeases(c.Queue, c.Leases)
	case mq.Return:
		return "return " + s.describeLeases(c.Queue, c.Leases)
	case mq.Reject:
		return "reject " + s.describeLeases(c.Queue, c.Leases)
	case mq.Extend:
		return fmt.Sprintf("extend the lease on %s to %v", s.describeLeases(c.Queue, c.Leases), c.Timeout)

	// Logs and consumer groups.
	case mq.DeclareLog:
		return fmt.Sprintf("declare log %q%s", c.Log, describeOptions(c.Options))
	case mq.DeleteLog:
		return fmt.Sprintf("delete log %q", c.Log)
	case mq.DescribeLog:
		return "get the offsets of " + c.Log
	case mq.Append:
		return fmt.Sprintf("append %s to %s/%d", describeEach(c.Records, describeRecord), c.Log, c.Partition)
	case mq.Fetch:
		return fmt.Sprintf("fetch %s/%d from offset %d", c.Log, c.Partition, c.Offset)
	case mq.Join:
		return fmt.Sprintf("join group %s on the %s log", c.Group, c.Log)
	case mq.Heartbeat:
		return fmt.Sprintf("send a heartbeat to group %s in generation %d", c.Group, c.Generation)
	case mq.Commit:
		return fmt.Sprintf("commit offset %d of %s/%d", c.Offset, c.Log, c.Partition)
	case mq.Leave:
		return "leave group " + c.Group
	case mq.DescribeGroup:
		return fmt.Sprintf("look up group %s on the %s log", c.Group, c.Log)

	// The commands of the real server's protocol front ends.
	case mq.Batch:
		if len(c.Commands()) == 0 {
			return "advance the queue's clock"
		}
		return "in one batch, " + describeEach(c.Commands(), s.describeCommand)
	case mq.Fenced:
		return fmt.Sprintf("if gateway %d is alive, %s", c.Gateway, s.describeCommand(c.Batch))
	case mq.KeepAlive:
		return describeKeepAlive(c)
	case mq.SetValue:
		if len(c.Value) == 0 {
			return fmt.Sprintf("delete value %q", c.Name)
		}
		return fmt.Sprintf("set value %q to %s", c.Name, describeBody(c.Value))
	case mq.ReplaceValue:
		set := mq.SetValue{Name: c.Name, Value: c.Value}
		return fmt.Sprintf("%s if the hash of its head starts with %x", s.describeCommand(set), c.HeadSum[:4])
	case mq.FindValues:
		return "find the values " + describeSearch(c)
	case mq.FindHeads:
		return "find the heads of the values " + describeSearch(c.FindValues)
	case mq.PublishValue:
		return fmt.Sprintf("publish the body of value %q to %s", c.Name, c.Queue)
	case mq.Topics:
		return "apply a Kafka command of " + names.Count(len(c.Command), "byte")
	}
	return "apply a malformed command" // a batch decodes such a command as nil
}

// describeConditions returns a suffix with the conditions of a deletion, or "" if there are none.
func describeConditions(ifUnused, ifEmpty bool) string {
	switch {
	case ifUnused && ifEmpty:
		return " if it is unused and empty"
	case ifUnused:
		return " if it is unused"
	case ifEmpty:
		return " if it is empty"
	}
	return ""
}

func describeKeepAlive(c mq.KeepAlive) string {
	switch {
	case c.Gateway == 0:
		return fmt.Sprintf("register a gateway for %v", c.Timeout)
	case c.Timeout == 0:
		return fmt.Sprintf("shut down gateway %d", c.Gateway)
	}
	return fmt.Sprintf("keep gateway %d alive for %v", c.Gateway, c.Timeout)
}

func describeSearch(c mq.FindValues) string {
	if c.After != "" {
		return fmt.Sprintf("after %q that match %q", c.After, c.Filter)
	}
	return fmt.Sprintf("that match %q", c.Filter)
}

// describeResponse returns a human-readable description of the response to a queue command.
func describeResponse(command mq.Command, answer []byte) string {
	if err := responseError(answer); err != nil {
		return "rejected: " + err.Error()
	}
	switch c := command.(type) {
	case nil: // a correct server rejects a malformed command
		return describeBody(answer)
	case mq.Batch:
		return describeBatchResponse(c, answer)
	case mq.Fenced:
		return describeBatchResponse(c.Batch, answer)
	}
	switch result := reference.Result(command, answer).(type) {
	case nil, mq.Declared, mq.Extended:
		return "ok"
	case mq.Removed:
		return names.Count(int(result.Messages), "message") + " removed"
	case mq.QueueStatistics:
		return fmt.Sprintf("%d ready, %d leased", result.Ready, result.Leased)
	case mq.ExchangeState:
		return fmt.Sprintf("%v exchange%s", result.Type, describeOptions(result.Options))
	case mq.Published:
		if result.Duplicate {
			return "already stored"
		}
		if result.Copies == 0 {
			return "not routed to any queue"
		}
		return "stored in " + names.Count(int(result.Copies), "queue")
	case mq.ProducerState:
		return fmt.Sprint(result.Highest)
	case mq.Received:
		return describeEach(result.Deliveries, describeDelivery)
	case mq.LogState:
		return describeEach(result.Partitions, func(r mq.Range) string { return fmt.Sprintf("%d to %d", r.Start, r.End) })
	case mq.Appended:
		return fmt.Sprint("offset ", result.First)
	case mq.Fetched:
		return describeEach(result.Records, describeRecord)
	case mq.Joined:
		partition := func(p mq.PartitionOffset) string { return fmt.Sprint("partition ", p.Partition) }
		return fmt.Sprintf("%s in generation %d", describeEach(result.Partitions, partition), result.Generation)
	case mq.GroupState:
		return describeGroup(result)
	case mq.KeptAlive:
		return fmt.Sprint("gateway ", result.Gateway)
	case mq.FoundValues:
		return describeEach(result.Values, func(v mq.NamedValue) string { return fmt.Sprintf("%q is %s", v.Name, describeBody(v.Value)) })
	case []byte: // only package mq/kafka can interpret it
		return "a response of " + names.Count(len(result), "byte")
	default: // the error for a malformed response
		return reference.Text(result)
	}
}

// describeBatchResponse describes the responses to the commands of a batch that were applied.
func describeBatchResponse(batch mq.Batch, answer []byte) string {
	responses, err := batch.Result(answer)
	if err != nil {
		return err.Error()
	}
	if len(responses) == 0 {
		return "ok"
	}
	var texts []string
	for i, command := range batch.Commands()[:len(responses)] {
		texts = append(texts, describeResponse(command, responses[i]))
	}
	return describeEach(texts, func(text string) string { return text })
}

func describeGroup(g mq.GroupState) string {
	text := fmt.Sprintf("%s in generation %d", names.Count(len(g.Members), "member"), g.Generation)
	committed := slices.DeleteFunc(g.Partitions, func(p mq.PartitionOffset) bool { return !p.Committed })
	offset := func(p mq.PartitionOffset) string {
		return fmt.Sprintf("offset %d of partition %d", p.Offset, p.Partition)
	}
	return text + ", committed " + describeEach(committed, offset)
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

func describeBody(body []byte) string {
	const maxLength = 60
	if len(body) > maxLength {
		return fmt.Sprintf("%s (%d bytes)", names.Quote(string(body), 40), len(body))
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
