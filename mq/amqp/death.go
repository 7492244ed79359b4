package amqp

import (
	"bytes"
	"time"

	"quorumlab/internal/server/vhost"
	"quorumlab/mq"
	"quorumlab/mq/table"
)

// reasons are the names of RabbitMQ for the reasons why a message became a dead letter.
var reasons = map[mq.Reason]string{
	mq.ReasonRejected: "rejected", mq.ReasonDeliveryLimit: "delivery_limit", mq.ReasonTTL: "expired", mq.ReasonLength: "maxlen",
}

// outgoing returns the properties with which a message is delivered. now is the time of the
// queue's state machine. Queues that limit deliveries tell how many have failed, like
// RabbitMQ's quorum queues.
func outgoing(d mq.Delivery, now machineTime, q mq.QueueOptions) []byte {
	properties := withoutBCC(d.Properties)
	if d.Death != nil {
		properties = withDeaths(properties, d, time.Now().Add(-now))
	}
	if d.Redelivered() && q.DeliveryLimit != mq.NoDeliveryLimit {
		p, _ := cutProperties(properties)
		p.setHeaders(table.Field{Name: "x-delivery-count", Value: table.Int(int64(d.Attempt - 1))})
		properties = p.encode()
	}
	return properties
}

// withoutBCC removes the header with which a sender hides to whom else a message goes.
func withoutBCC(properties []byte) []byte {
	if !bytes.Contains(properties, []byte(mq.HeaderBCC)) {
		return properties
	}
	return mq.WithoutHeaders(properties, mq.HeaderBCC)
}

// withDeaths adds the headers that tell how a message became a dead letter. start is when
// the time of the state machine was zero.
func withDeaths(properties []byte, d mq.Delivery, start time.Time) []byte {
	p, _ := cutProperties(properties)
	counts := d.Deaths
	if len(counts) == 0 { // from a queue without a dead-letter exchange
		counts = []mq.DeathCount{{Queue: d.Death.Queue, Reason: d.Death.Reason, Count: 1, First: d.Published, Key: d.Key}}
	}
	original := first(counts)
	var deaths []table.Value
	for i, c := range counts {
		keys := []table.Value{table.Text(c.Key)}
		for _, key := range c.Copies {
			keys = append(keys, table.Text(key))
		}
		entry := []table.Field{
			{Name: "count", Value: table.Int(int64(c.Count))},
			{Name: "reason", Value: table.Text(reasons[c.Reason])},
			{Name: "queue", Value: table.Text(vhost.Name(c.Queue))},
			{Name: "time", Value: table.Time(start.Add(c.First))},
			{Name: "exchange", Value: table.Text(vhost.Name(c.Exchange))},
			{Name: "routing-keys", Value: table.Array(keys...)},
		}
		if text := p.text(propertyExpiration); text != "" && i == original {
			entry = append(entry, table.Field{Name: "original-expiration", Value: table.Text(text)})
		}
		deaths = append(deaths, table.Table(entry...))
	}
	p[propertyExpiration] = nil // it has no effect any more
	headers := []table.Field{{Name: "x-death", Value: table.Array(deaths...)}}
	for prefix, c := range map[string]mq.DeathCount{"x-first-death-": counts[original], "x-last-death-": counts[0]} {
		headers = append(headers,
			table.Field{Name: prefix + "queue", Value: table.Text(vhost.Name(c.Queue))},
			table.Field{Name: prefix + "reason", Value: table.Text(reasons[c.Reason])},
			table.Field{Name: prefix + "exchange", Value: table.Text(vhost.Name(c.Exchange))})
	}
	p.setHeaders(headers...)
	return p.encode()
}

// first returns the index of the death that happened first.
func first(counts []mq.DeathCount) int {
	first := len(counts) - 1
	for i, c := range counts {
		if c.First < counts[first].First {
			first = i
		}
	}
	return first
}
