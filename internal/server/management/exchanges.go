package management

import (
	"cmp"
	"strings"

	client "github.com/rabbitmq/amqp091-go"

	"quorumlab/internal/server/vhost"
	"quorumlab/mq"
)

// exchange is the JSON definition of an exchange.
type exchange struct {
	Name       name      `json:"name"`
	Host       name      `json:"vhost,omitempty"`
	Type       name      `json:"type"`
	Durable    flag      `json:"durable"`
	AutoDelete flag      `json:"auto_delete"`
	Internal   flag      `json:"internal"`
	Arguments  arguments `json:"arguments"`
}

func exchangeOf(x mq.ListedExchange) exchange {
	host, plain := vhost.Split(x.Name)
	d := exchange{
		Name: name(plain), Host: name(host), Type: name(strings.ToLower(x.Type.String())),
		AutoDelete: flag(x.Options.AutoDelete), Internal: flag(x.Options.Internal),
	}
	d.Arguments, d.Durable = decodeArguments(x.Options.Arguments)
	return d
}

func (e exchange) declare(ch *client.Channel) error {
	return ch.ExchangeDeclare(string(e.Name), string(cmp.Or(e.Type, "direct")), bool(e.Durable), bool(e.AutoDelete), bool(e.Internal), false, client.Table(e.Arguments))
}

func (r *request) exchangeObjects() (list []object) {
	// the default exchange of the virtual host "/" is not stored
	for _, x := range append([]mq.ListedExchange{{}}, r.Exchanges...) {
		if d := exchangeOf(x); r.covers(vhost.Host(d.Host)) {
			list = append(list, object{
				"name": string(d.Name), "vhost": string(d.Host), "type": string(d.Type),
				"durable": d.Durable, "auto_delete": d.AutoDelete, "internal": d.Internal, "arguments": d.Arguments,
			})
		}
	}
	return list
}

// namedExchange returns the name of the exchange in the request path, or errNotFound if it does not
// exist.
func (r *request) namedExchange() (string, error) {
	plain := r.names[0]
	if plain == mq.DefaultExchange {
		plain = ""
	}
	if !r.hasExchange(r.host.Qualify(plain)) {
		return plain, errNotFound
	}
	return plain, nil
}

func (r *request) getExchange() (any, error) {
	plain, _ := r.namedExchange()
	return r.first(where(r.exchangeObjects(), "name", plain))
}

func (r *request) declareExchange() (_ any, err error) {
	var x exchange
	if err := r.decode(&x); err != nil {
		return nil, err
	}
	if x.Name, err = r.nameInPath(0); err != nil {
		return nil, err
	}
	_, missing := r.namedExchange()
	_, err = r.channel(x.declare)
	return declared(missing == nil), err
}

func (r *request) deleteExchange() (any, error) {
	plain, err := r.namedExchange()
	if err != nil {
		return nil, err
	}
	return r.channel(func(ch *client.Channel) error {
		return ch.ExchangeDelete(plain, r.http.URL.Query().Get("if-unused") == "true", false)
	})
}
