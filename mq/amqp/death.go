package amqp

import (
	"bytes"
	"time"

	"quorumlab/internal/queue/table"
	"quorumlab/internal/server/vhost"
	"quorumlab/mq"
)

// reasons maps each dead-letter reason to the name that RabbitMQ uses for it.
var reasons = map[mq.Reason]string{
	mq.ReasonRejected: "rejected", mq.ReasonDeliveryLimit: "delivery_limit", mq.ReasonTTL: "expired", mq.ReasonLength: "maxlen",
}

// outgoing returns the encoded properties to send with a delivery. The now argument is the state
// machine's current time. If the queue has a delivery limit, redeliveries include the number of
// failed deliveries, as they do in RabbitMQ's quorum queues.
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

// withoutBCC removes the BCC header, which lists additional routing keys that recipients must not
// see.
func withoutBCC(properties []byte) []byte {
	if !bytes.Contains(properties, []byte(mq.HeaderBCC)) {
		return properties
	}
	return mq.WithoutHeaders(properties, mq.HeaderBCC)
}

// withDeaths adds x-death and the related headers, which describe how a message was dead-lettered.
// The start argument is the wall clock time at which the state machine's clock was zero.
func withDeaths(properties []byte, d mq.Delivery, start time.Time) []byte {
	p, _ := cutProperties(properties)
	counts := d.Deaths
	if len(counts) == 0 { // the source queue had no dead-letter exchange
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
	p[propertyExpiration] = nil // the expiration no longer applies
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

// first returns the index of the earliest dead-letter event.
func first(counts []mq.DeathCount) int {
	first := len(counts) - 1
	for i, c := range counts {
		if c.First < counts[first].First {
			first = i
		}
	}
	return first
}
