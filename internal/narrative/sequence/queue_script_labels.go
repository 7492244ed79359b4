package sequence

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/narrative/lifecycle"
	"quorumlab/mq"
	"quorumlab/mq/reference"
	"quorumlab/node"
	"quorumlab/rsm"
)

// stepText describes a request or a response in a queue script.
type stepText struct {
	label   node.DiagramLabel
	lines   []Line
	outcome []Line // ends the label of a request that the client gave up on
}

func (t *stepText) add(format string, arguments ...any) {
	t.lines = append(t.lines, Line{Plain: fmt.Sprintf(format, arguments...)})
}

// readDeclarations puts the options that explain a queue's behaviour into the legend.
func (q *queueScript) readDeclarations() {
	var queues, logs int
	for _, x := range q.Episode.lives.Exchanges {
		var name string
		var options []string
		option := func(isSet bool, text ...any) {
			if isSet {
				options = append(options, fmt.Sprint(text...))
			}
		}
		switch c := x.Command.(type) {
		case mq.DeclareQueue:
			queues++
			name = "queue " + quoteName(c.Queue)
			o := c.Options
			expires := slices.ContainsFunc(q.Episode.QueueChanges.Expiries, func(e lifecycle.Expiry) bool {
				return e.Queue == c.Queue && q.Episode.spansCall(e.Call)
			})
			option(o.Contract == mq.AtMostOnce, "at most once")
			option(o.Contract == mq.EffectivelyOnce, "effectively once")
			option(o.Lease > 0 || expires, "lease ", cmp.Or(o.Lease, mq.DefaultLease))
			option(o.TTL > 0, "TTL ", o.TTL)
			option(o.MaxLength > 0, "maximum length ", o.MaxLength)
			option(o.DeliveryLimit > 0 && o.DeliveryLimit != mq.NoDeliveryLimit, "delivery limit ", o.DeliveryLimit)
			option(o.DeadLetters != "", "dead letters go to ", quoteName(o.DeadLetters))
		case mq.DeclareLog:
			logs++
			name = "log " + quoteName(c.Log)
			o := c.Options
			q.namesPartitions = q.namesPartitions || o.Partitions > 1
			option(o.Partitions > 1, o.Partitions, " partitions, numbered from p0")
			option(o.RetainCount > 0, "retains the last ", o.RetainCount)
			option(o.RetainAge > 0, "retains records for ", o.RetainAge)
		}
		if note := name + ": " + strings.Join(options, ", "); len(options) > 0 && !slices.Contains(q.Episode.outline.notation, note) {
			q.Episode.outline.notation = append(q.Episode.outline.notation, note)
		}
	}
	q.namesQueues = queues+logs > 1
	if queues == 0 && logs > 0 {
		q.Episode.outline.topic = "Log"
	}
}

func commandName(command mq.Command) string { return reflect.TypeOf(command).Name() }

func (q *queueScript) requestText(x *lifecycle.Exchange) stepText {
	name := commandName(x.Command)
	if commandIs[mq.Acknowledge](x) {
		name = "Ack"
	}
	t := stepText{label: node.DiagramLabel{Name: name}, lines: []Line{{Bold: name}}}
	var bodies []string
	for _, s := range q.stages[x] {
		if !s.IsDelivery() && s.Kind != lifecycle.Committing {
			bodies = append(bodies, shorten(s.Body))
		}
	}
	if len(bodies) > 0 {
		t.label.Payload = listValues(bodies)
		t.add("%s", t.label.Payload)
	}
	if command, _ := mq.Decode(x.Requests[0].Body.(rsm.Request).Command); reflect.TypeOf(command) != reflect.TypeOf(x.Command) {
		t.add("(first of a batch)")
	}
	addQueue := func(preposition, queue string) {
		if q.namesQueues {
			t.add("%s %s", preposition, shorten(queue))
		}
	}
	switch c := x.Command.(type) {
	case mq.Publish:
		if c.Exchange == "" {
			addQueue("to", c.Key)
		} else if c.Key != "" {
			t.add("key %s", shorten(c.Key))
		}
		if c.Priority > 0 {
			t.add("priority %d", c.Priority)
		}
		if q.isNumberRepeated(x, c.Number) { // deduplication compares this number, not the body
			t.add("sequence %d", c.Number.Sequence)
		}
	case mq.Append:
		addQueue("to", c.Log)
	case mq.Receive:
		addQueue("from", c.Queue)
	case mq.Statistics:
		addQueue("of", c.Queue)
	case mq.Extend:
		t.add("for %v", c.Timeout)
	case mq.Bind:
		t.add("%s", shorten(c.Queue))
		t.add("to %s", shorten(cmp.Or(c.Pattern, c.Exchange)))
	case mq.Fetch:
		addQueue("from", c.Log)
		t.add("%s", q.offsetText(c.Partition, c.Offset))
	case mq.Commit:
		t.add("%s", q.offsetText(c.Partition, c.Offset))
	case mq.Join:
		isMember := slices.ContainsFunc(q.commands[:slices.Index(q.commands, x)], func(earlier *lifecycle.Exchange) bool {
			return earlier.Command == x.Command
		})
		if isMember {
			t.lines[0].Bold = "Rejoin"
			q.find("rebalance")
		}
		t.add("group %s", shorten(c.Group))
	case mq.Leave:
		t.add("group %s", shorten(c.Group))
	}
	return t
}

// isNumberRepeated reports whether a publish other than x has the given sequence number.
func (q *queueScript) isNumberRepeated(x *lifecycle.Exchange, number mq.Number) bool {
	return number != mq.Number{} && slices.ContainsFunc(q.commands, func(other *lifecycle.Exchange) bool {
		publish, ok := other.Command.(mq.Publish)
		return ok && other != x && publish.Number == number
	})
}

func (q *queueScript) offsetText(partition uint32, offset uint64) string {
	if q.namesPartitions {
		return fmt.Sprintf("p%d offset %d", partition, offset)
	}
	return fmt.Sprint("offset ", offset)
}

func (q *queueScript) responseText(x *lifecycle.Exchange) stepText {
	if code := mq.Code(0); errors.As(x.Err(), &code) {
		q.find("rejected " + requestNoun(x.Command))
		text := describeCode(code)
		return stepText{label: node.DiagramLabel{Name: text}, lines: []Line{{Bold: text, Rejection: true}}}
	}
	label := node.DiagramLabel{Name: "OK"}
	var bodies []string
	_, encoded := x.Response()
	switch result := reference.Result(x.Command, encoded).(type) {
	case mq.Published:
		switch {
		case result.Duplicate:
			label.Name, label.Fields = "Confirm", "deduplicated"
		case result.Copies == 0:
			label.Name = "Not routed"
		case result.Copies > 1:
			label.Name, label.Fields = "Confirm", fmt.Sprint(result.Copies, " queues")
		default:
			label.Name = "Confirm"
		}
	case mq.Appended:
		label.Name, label.Fields = "Confirm", q.offsetText(x.Command.(mq.Append).Partition, result.First)
	case mq.Received:
		label.Name = "Empty"
		for _, d := range result.Deliveries {
			bodies = append(bodies, shorten(string(d.Body)))
			if d.Redelivered() {
				label.Fields = fmt.Sprint("attempt ", d.Attempt)
				q.find("redelivery")
			}
		}
	case mq.Fetched:
		label.Name = "Empty"
		for _, record := range result.Records {
			bodies = append(bodies, shorten(string(record.Body)))
		}
	case mq.Joined:
		var partitions []string
		for _, p := range result.Partitions {
			partitions = append(partitions, fmt.Sprint("p", p.Partition))
		}
		label.Name, label.Fields = "Assign", cmp.Or(listValues(partitions), "nothing")
		if !q.namesPartitions && len(partitions) == 1 {
			label.Fields = "partition 0"
		}
	case mq.QueueStatistics:
		label.Fields = fmt.Sprintf("%d ready, %d leased", result.Ready, result.Leased)
	}
	if len(bodies) > 0 {
		label.Name, label.Payload = "Deliver", listValues(bodies)
	}
	t := stepText{label: label, lines: []Line{{Bold: label.Name}}}
	for _, text := range []string{label.Payload, label.Fields} {
		if text != "" {
			t.add("%s", text)
		}
	}
	return t
}

// describe labels a column on the side of its client.
func (q *queueScript) describe(c *Column) {
	first := c.Requests[0]
	if first.message.BetweenServers() {
		q.describeReplication(c)
		return
	}
	client := first.From
	c.Kind = RequestColumn
	if causal.IsServer(client) {
		client, c.Kind = first.To, ReplyColumn
	}
	for _, a := range slices.Concat(c.Requests, c.Responses) {
		text := q.texts[a.message]
		a.Label, a.Rejection = text.label, text.lines[0].Rejection
		lines := slices.Clone(text.lines)
		if a != first && !a.Rejection {
			lines = asResult(text.label)
		}
		if a.Sent == nil {
			lines = append(lines, Line{Plain: "(sent earlier)"})
		}
		c.Top = append(c.Top, lines...)
	}
	switch {
	case len(c.Responses) > 0 && c.Responses[0].Lost:
		c.Top = append(c.Top, Line{Bold: "reply lost", Rejection: true})
	case first.Lost:
		c.Top = append(c.Top, Line{Bold: "lost", Rejection: true})
	default:
		c.Top = append(c.Top, q.texts[first.message].outcome...)
	}
	if slices.ContainsFunc(q.Episode.outline.lanes, func(lane Lane) bool { return lane.Machine == client && lane.Below }) {
		c.Top, c.Bottom = nil, c.Top
	}
}

// asResult returns the short form of a response, for the lines below its request.
func asResult(label node.DiagramLabel) []Line {
	if label.Payload != "" && label.Fields != "" {
		return []Line{{Plain: "→ " + label.Payload}, {Plain: label.Fields}}
	}
	name := strings.ToLower(label.Name)
	if label.Name == "OK" || label.Name == "Confirm" {
		name = "OK"
	}
	return []Line{{Plain: "→ " + cmp.Or(label.Payload, label.Fields, name)}}
}

// describeReplication uses the same words for every protocol, because the logs are not shown.
func (q *queueScript) describeReplication(c *Column) {
	c.Kind, c.Top = ReplicationColumn, []Line{{Bold: "Replicate"}}
	for _, a := range slices.Concat(c.Requests, c.Responses) {
		a.Label, a.Rejection = q.Episode.Label(a.message), a.message.Rejects()
		a.Late = a.Response && slices.ContainsFunc(q.Episode.outline.points[c], func(p *Point) bool {
			return p.Mark == Commit && p.Call < a.message.Received
		})
	}
	if c.Requests[0].Sent == nil {
		c.Top = append(c.Top, Line{Plain: "(sent earlier)"})
	}
}
