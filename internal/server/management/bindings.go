package management

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	client "github.com/rabbitmq/amqp091-go"

	"quorumlab/internal/queue/table"
	"quorumlab/internal/server/vhost"
	"quorumlab/mq"
	"quorumlab/mq/front"
)

// binding is the JSON definition of a binding.
type binding struct {
	Source      name      `json:"source"`
	Host        name      `json:"vhost,omitempty"`
	Destination name      `json:"destination"`
	Kind        string    `json:"destination_type"` // "queue" or "exchange"
	Key         name      `json:"routing_key"`
	Arguments   arguments `json:"arguments"`
}

// withoutSubstitutes reverses the escaping that package amqp applies to literal * and # characters
// within the words of a topic pattern.
var withoutSubstitutes = strings.NewReplacer("\x01", "*", "\x02", "#").Replace

func bindingOf(x mq.ListedExchange, b mq.Bind) binding {
	host, source := vhost.Split(x.Name)
	d := binding{Source: name(source), Host: name(host), Destination: name(vhost.Name(b.Queue)), Kind: "queue", Key: name(b.Pattern)}
	if b.ToExchange {
		d.Kind = "exchange"
	}
	// the binding's label holds the routing key or arguments that its exchange type ignores when
	// matching
	label, _, _ := table.Cut([]byte(b.Label))
	d.Arguments = fromFields(label)
	switch x.Type {
	case mq.Topic:
		d.Key = name(withoutSubstitutes(b.Pattern))
	case mq.Headers:
		fields, _, _ := table.Cut([]byte(b.Pattern))
		key, _ := table.Find(label, "routing_key")
		text, _ := key.Text()
		d.Key, d.Arguments = name(text), fromFields(fields)
		delete(d.Arguments, mq.MatchTypes)
	}
	return d
}

// propertiesKey returns a key that distinguishes bindings with the same source and destination.
// RabbitMQ uses a different hash function for the arguments.
func (b binding) propertiesKey() string {
	key := strings.ReplaceAll(url.QueryEscape(string(b.Key)), "~", "%7E")
	if len(b.Arguments) == 0 {
		return cmp.Or(key, "~")
	}
	text, _ := json.Marshal(b.Arguments)
	return fmt.Sprintf("%s~%.8x", key, sha256.Sum256(text))
}

func (b binding) declare(ch *client.Channel) error {
	switch {
	case b.Destination == "":
		return badRequest("destination: a binding needs one")
	case b.Kind == "queue":
		return ch.QueueBind(string(b.Destination), string(b.Key), string(b.Source), false, client.Table(b.Arguments))
	case b.Kind == "exchange":
		return ch.ExchangeBind(string(b.Destination), string(b.Key), string(b.Source), false, client.Table(b.Arguments))
	}
	return badRequest("destination_type: want queue or exchange, not %q", b.Kind)
}

func (r *request) bindingObjects() (list []object) {
	var implicit mq.ListedExchange // the default exchange of the virtual host "/" is implicit, so we synthesise its bindings
	for _, q := range r.queuesOf(vhost.Default) {
		implicit.Bindings = append(implicit.Bindings, mq.Bind{Queue: q.Name, Pattern: q.Name})
	}
	for _, x := range append([]mq.ListedExchange{implicit}, r.Exchanges...) {
		for _, b := range x.Bindings {
			if d := bindingOf(x, b); r.covers(vhost.Host(d.Host)) {
				list = append(list, object{
					"source": string(d.Source), "vhost": string(d.Host), "destination": string(d.Destination), "destination_type": d.Kind,
					"routing_key": string(d.Key), "arguments": d.Arguments, "properties_key": d.propertiesKey(),
				})
			}
		}
	}
	return list
}

func (r *request) bindingsTo(kind, destination string) []object {
	return where(where(r.bindingObjects(), "destination_type", kind), "destination", destination)
}

func (r *request) queueBindings() (any, error) {
	if _, err := r.namedQueue(); err != nil {
		return nil, err
	}
	return r.list(r.bindingsTo("queue", r.names[0]))
}

func (r *request) exchangeBindings() (any, error) {
	switch plain, err := r.namedExchange(); {
	case err == nil && r.names[1] == "source":
		return r.list(where(r.bindingObjects(), "source", plain))
	case err == nil && r.names[1] == "destination":
		return r.list(r.bindingsTo("exchange", plain))
	}
	return nil, errNotFound
}

// kinds maps the abbreviation in a binding's URL path to its destination type. The path variables
// are the source, the kind, the destination and, optionally, the properties key.
var kinds = map[string]string{"q": "queue", "e": "exchange"}

func (r *request) bindingsBetween() []object {
	source, _ := r.namedExchange()
	list := where(r.bindingsTo(kinds[r.names[1]], r.names[2]), "source", source)
	if len(r.names) > 3 {
		return where(list, "properties_key", r.names[3])
	}
	return list
}

func (r *request) bind() (any, error) {
	var b binding
	if err := r.decode(&b); err != nil {
		return nil, err
	}
	source, err := r.namedExchange()
	if err != nil {
		return nil, err
	}
	b.Source, b.Kind = name(source), kinds[r.names[1]]
	if b.Destination, err = r.nameInPath(2); err != nil {
		return nil, err
	}
	if _, err := r.channel(b.declare); err != nil {
		return nil, err
	}
	r.header.Set("Location", url.QueryEscape(string(b.Destination))+"/"+strings.ReplaceAll(url.PathEscape(b.propertiesKey()), "+", "%2B"))
	return status(http.StatusCreated), nil
}

// unbind deletes a binding. It uses the stored pattern, because JSON does not preserve the types of
// the binding's arguments.
func (r *request) unbind() (any, error) {
	for _, x := range r.Exchanges {
		if x.Name != r.host.Qualify(r.names[0]) || r.names[0] == "" {
			continue
		}
		for _, b := range x.Bindings {
			if d := bindingOf(x, b); d.Kind == kinds[r.names[1]] && string(d.Destination) == r.names[2] && d.propertiesKey() == r.names[3] {
				return r.fenced(func(q fence) error { return deleteBinding(q, b) })
			}
		}
	}
	return nil, errNotFound
}

// deleteBinding deletes a binding from a listing, unless another client has already deleted it.
func deleteBinding(q front.Queue, b mq.Bind) error {
	if b.Label == "" {
		b.Label = mq.NoLabel
	}
	return ignoreNotFound(front.Tell(q, mq.Unbind(b)))
}
