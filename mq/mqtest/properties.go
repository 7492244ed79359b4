package mqtest

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"
)

// Properties contains a message's metadata. Publishing with a field that the broker's protocol does
// not support fails the test.
type Properties struct {
	Headers map[string]string // message headers, or user properties in MQTT 5

	// These fields apply to AMQP and MQTT 5. In MQTT 5, CorrelationID is the correlation data and
	// ReplyTo is the response topic.
	ContentType   string
	CorrelationID string
	ReplyTo       string

	// These fields apply only to AMQP.
	Exchange   string // if set, the name passed to PublishWith is the routing key
	MessageID  string // if empty, each message is assigned a unique ID
	Type       string
	Priority   uint8
	Expiration time.Duration // must be a whole number of milliseconds

	// These fields apply only to Kafka.
	Key string
	// Partition selects the partition, for example new(2). If nil, the partition is derived from
	// Key, and records without a key are distributed round-robin.
	Partition *int
}

// PublishWith is like Publish, but sets the given properties on each message.
func (b *Broker) PublishWith(name string, p Properties, bodies ...string) {
	b.t.Helper()
	b.publish("PublishWith", name, p, bodies)
}

// Properties returns the properties of the messages that [Broker.Messages] returns, in the same
// order. The Exchange field is always empty.
func (b *Broker) Properties(name string) []Properties {
	b.t.Helper()
	return b.allOf(name).properties
}

// allowOnly returns an error if p sets any field other than the named fields.
func (p Properties) allowOnly(names ...string) error {
	for field, value := range reflect.ValueOf(p).Fields() {
		if !value.IsZero() && !slices.Contains(names, field.Name) {
			return fmt.Errorf("the %s property is not supported for this protocol; supported properties: %v", field.Name, names)
		}
	}
	return nil
}

func (p Properties) headerNames() []string { return slices.Sorted(maps.Keys(p.Headers)) }

func (p *Properties) setHeader(name, value string) {
	if p.Headers == nil {
		p.Headers = map[string]string{}
	}
	p.Headers[name] = value
}
