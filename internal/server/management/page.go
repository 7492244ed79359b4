package management

import (
	"fmt"
	"net/http"
	"slices"

	client "github.com/rabbitmq/amqp091-go"

	"quorumlab/internal/server/vhost"
	"quorumlab/mq"
	"quorumlab/mq/broker"
)

// pageState returns the data displayed on the management page. It works even if no majority is
// available.
func (r *request) pageState() (any, error) {
	servers, queues := []object{}, []object{}
	for _, id := range r.cluster.Members {
		servers = append(servers, object{"id": id, "running": slices.Contains(r.cluster.Running, id), "leads": id == r.cluster.Leader, "own": id == r.cluster.ID})
	}
	for _, q := range r.queuesOf("") {
		queues = append(queues, r.queueObject(q))
	}
	view, err := r.readTopics()
	topics, groups := topicObjects(view)
	return object{"servers": servers, "protocol": r.cluster.Protocol, "blocked": r.blocked, "queues": queues, "topics": topics, "groups": groups}, err
}

// inQuery wraps a handler so that the virtual host and queue name are read from the URL query.
func inQuery(handle func(*request) (any, error)) func(*request) (any, error) {
	return func(r *request) (any, error) {
		query := r.http.URL.Query()
		r.host, r.names = vhost.Host(query.Get("vhost")), []string{query.Get("name")}
		if _, err := r.namedQueue(); err != nil {
			return nil, failure{http.StatusNotFound, "not_found", "The queue doesn't exist."}
		}
		return handle(r)
	}
}

func (r *request) publishText() (any, error) {
	var m struct{ Payload string }
	if err := r.decode(&m); err != nil {
		return nil, err
	}
	return r.send("", r.names[0], client.Publishing{DeliveryMode: client.Persistent, Body: []byte(m.Payload)})
}

// Limits on the number of messages that the page previews, and on the bytes shown for each.
const (
	peekMessages = 20
	peekBytes    = 4 << 10
)

// peek returns a preview of a queue's first messages without delivering them.
func (r *request) peek() (any, error) {
	list := []object{}
	err := r.Queue.Inspect(func(m *mq.Machine, _ broker.Status) {
		bytes := 0
		m.Peek(r.host.Qualify(r.names[0]), func(p mq.Peeked) bool {
			o := payload(p.Body, peekBytes, false)
			o["headers"], o["notes"] = fromFields(mq.HeadersOf(mq.WithoutHeaders(p.Properties, mq.HeaderBCC, "x-mqtt-publish"))), notesOn(p)
			list, bytes = append(list, o), bytes+len(p.Body)
			// keep this short, because Inspect blocks the replica
			return len(list) < peekMessages && bytes < mq.MaxMessageBytes
		})
	})
	return list, err
}

func notesOn(p mq.Peeked) []string {
	notes := []string{"ready", "key: " + p.Key}
	if p.Leased {
		notes[0] = "unacknowledged"
	}
	if x := vhost.Name(p.Exchange); x != "" {
		notes = append(notes, "exchange: "+x)
	}
	if p.Attempt > 0 {
		notes = append(notes, fmt.Sprint("deliveries: ", p.Attempt))
	}
	if p.Death != nil {
		notes = append(notes, fmt.Sprintf("dead letter from %s (%v)", vhost.Name(p.Death.Queue), p.Death.Reason))
	}
	return notes
}
