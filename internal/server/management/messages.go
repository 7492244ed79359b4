package management

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"maps"
	"time"
	"unicode/utf8"

	client "github.com/rabbitmq/amqp091-go"

	"quorumlab/mq"
)

// properties is the JSON form of a message's AMQP properties.
type properties struct {
	ContentType     name      `json:"content_type,omitempty"`
	ContentEncoding name      `json:"content_encoding,omitempty"`
	Headers         arguments `json:"headers,omitempty"`
	DeliveryMode    uint8     `json:"delivery_mode,omitempty"`
	Priority        uint8     `json:"priority,omitempty"`
	CorrelationID   name      `json:"correlation_id,omitempty"`
	ReplyTo         name      `json:"reply_to,omitempty"`
	Expiration      name      `json:"expiration,omitempty"`
	MessageID       name      `json:"message_id,omitempty"`
	Timestamp       int64     `json:"timestamp,omitempty"`
	Type            name      `json:"type,omitempty"`
	AppID           name      `json:"app_id,omitempty"`
	UserID          name      `json:"user_id,omitempty"`
}

func (p properties) with(body []byte) client.Publishing {
	m := client.Publishing{
		ContentType: string(p.ContentType), ContentEncoding: string(p.ContentEncoding), Headers: client.Table(p.Headers),
		DeliveryMode: p.DeliveryMode, Priority: p.Priority, CorrelationId: string(p.CorrelationID), ReplyTo: string(p.ReplyTo),
		Expiration: string(p.Expiration), MessageId: string(p.MessageID), Type: string(p.Type), AppId: string(p.AppID),
		UserId: string(p.UserID), Body: body,
	}
	if p.Timestamp != 0 {
		m.Timestamp = time.Unix(p.Timestamp, 0)
	}
	return m
}

func propertiesOf(d client.Delivery) properties {
	return properties{
		name(d.ContentType), name(d.ContentEncoding), arguments(fromAMQP(d.Headers).(client.Table)), d.DeliveryMode, d.Priority,
		name(d.CorrelationId), name(d.ReplyTo), name(d.Expiration), name(d.MessageId), max(0, d.Timestamp.Unix()), name(d.Type), name(d.AppId),
		name(d.UserId),
	}
}

func (r *request) publish() (any, error) {
	var m struct {
		Key        name       `json:"routing_key"`
		Properties properties `json:"properties"`
		Payload    *string    `json:"payload"`
		Encoding   string     `json:"payload_encoding"`
	}
	if err := r.decode(&m); err != nil {
		return nil, err
	}
	exchange, err := r.namedExchange()
	switch {
	case err != nil:
		return nil, err
	case m.Payload == nil || m.Encoding != "string" && m.Encoding != "base64":
		return nil, badRequest("want a payload, and a payload_encoding of string or base64")
	}
	body := []byte(*m.Payload)
	if m.Encoding == "base64" {
		if body, err = base64.StdEncoding.DecodeString(*m.Payload); err != nil {
			return nil, badRequest("payload: %v", err)
		}
	}
	return r.send(exchange, string(m.Key), m.Properties.with(body))
}

func (r *request) checkBlocked() error {
	if r.blocked != "" {
		return unavailable("publishers are blocked: " + r.blocked)
	}
	return nil
}

// send publishes a message and waits for the publisher confirm.
func (r *request) send(exchange, key string, m client.Publishing) (any, error) {
	if err := r.checkBlocked(); err != nil {
		return nil, err
	}
	var returned chan client.Return
	_, err := r.channel(func(ch *client.Channel) error {
		returned = ch.NotifyReturn(make(chan client.Return, 1))
		closed := ch.NotifyClose(make(chan *client.Error, 1))
		if err := ch.Confirm(false); err != nil {
			return err
		}
		confirmation, err := ch.PublishWithDeferredConfirm(exchange, key, true, false, m)
		if err == nil && confirmation.Wait() {
			return nil
		}
		_ = ch.Close()
		if len(closed) > 0 {
			return <-closed
		}
		return cmp.Or(err, badRequest("Unable to publish message. Check queue limits."))
	})
	return object{"routed": len(returned) == 0}, err
}

// getMessages receives messages from a queue and, depending on the ackmode, requeues them. Each
// message counts as delivered even if it is requeued.
func (r *request) getMessages() (any, error) {
	var get struct {
		Count    json.Number `json:"count"`
		Truncate json.Number `json:"truncate"`
		Mode     string      `json:"ackmode"`
		Encoding string      `json:"encoding"`
	}
	if err := r.decode(&get); err != nil {
		return nil, err
	}
	requeue := func(d client.Delivery) error { return d.Nack(true, true) }
	settle := map[string]func(client.Delivery) error{
		"ack_requeue_true": requeue, "reject_requeue_true": requeue,
		"ack_requeue_false":    func(d client.Delivery) error { return d.Ack(true) },
		"reject_requeue_false": func(d client.Delivery) error { return d.Nack(true, false) },
	}[get.Mode]
	count, err := get.Count.Int64()
	if err != nil || settle == nil || get.Encoding != "auto" && get.Encoding != "base64" {
		return nil, badRequest("want a count, an ackmode such as ack_requeue_true, and an encoding of auto or base64")
	}
	maxBytes, err := cmp.Or(get.Truncate, "2147483647").Int64()
	if err != nil || maxBytes < 0 {
		return nil, badRequest("truncate: want a whole number of bytes, such as 50000")
	}
	if _, err := r.namedQueue(); err != nil {
		return nil, err
	}
	if err := r.usage.awaitMemory(messagesBytes); err != nil {
		return nil, err
	}
	list := []object{}
	_, err = r.channel(func(ch *client.Channel) error {
		var last client.Delivery
		for bytes := 0; int64(len(list)) < count && bytes < r.usage.share.GotBytes; {
			d, ok, err := ch.Get(r.names[0], false)
			if err != nil {
				return err
			} else if !ok {
				break
			}
			o := payload(d.Body, int(min(maxBytes, mq.MaxMessageBytes)), get.Encoding == "base64")
			maps.Copy(o, object{
				"exchange": d.Exchange, "routing_key": d.RoutingKey, "redelivered": d.Redelivered, "message_count": d.MessageCount, "properties": propertiesOf(d),
			})
			list = append(list, o)
			last = d
			bytes = bytes + len(d.Body) + 1<<10
		}
		if len(list) == 0 {
			return nil
		}
		return settle(last)
	})
	return list, err
}

// payload returns the JSON fields for a message body, truncated to maxBytes. The body is
// base64-encoded if binary is set or it is not valid UTF-8.
func payload(body []byte, maxBytes int, binary bool) object {
	shown := body[:min(len(body), maxBytes)]
	if binary || !utf8.Valid(body) {
		return object{"payload_bytes": len(body), "payload": base64.StdEncoding.EncodeToString(shown), "payload_encoding": "base64"}
	}
	return object{"payload_bytes": len(body), "payload": string(shown), "payload_encoding": "string"}
}
