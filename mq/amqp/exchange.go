package amqp

import (
	"errors"
	"slices"
	"strings"

	"quorumlab/mq"
	"quorumlab/mq/front"
	"quorumlab/mq/table"
)

var exchangeTypes = map[string]mq.ExchangeType{"direct": mq.Direct, "fanout": mq.Fanout, "topic": mq.Topic, "headers": mq.Headers}

// predeclared are the exchanges that always exist, with their types.
var predeclared = [][2]string{
	{"amq.direct", "direct"}, {"amq.fanout", "fanout"}, {"amq.topic", "topic"}, {"amq.headers", "headers"}, {"amq.match", "headers"},
}

func (g *gateway) Prepare() error {
	for _, x := range predeclared {
		g.Submit(mq.DeclareExchange{Exchange: x[0], Type: exchangeTypes[x[1]], Options: mq.ExchangeOptions{Arguments: remembered(nil, true)}}, nil)
	}
	return nil
}

func (ch *channel) declareExchange(m exchangeDeclare) *exception {
	g := ch.connection.gateway
	if m.Exchange == "" {
		return errDefaultExchange()
	}
	if !m.Passive {
		if e := create(g, m); e != nil {
			return e
		}
	} else if _, err := front.Ask(g, mq.DescribeExchange{Exchange: m.Exchange}); err != nil {
		return exchangeException(m.Exchange, err)
	}
	return answer(ch, m.NoWait, exchangeDeclareOk{})
}

// create declares an exchange, which may exist already with the same properties.
func create(g *gateway, m exchangeDeclare) *exception {
	kind, ok := exchangeTypes[m.Type]
	if !ok {
		return refuse(preconditionFailed, "unknown exchange type '%s'", m.Type)
	}
	o := mq.ExchangeOptions{AutoDelete: m.AutoDelete, Internal: m.Internal, Arguments: remembered(m.Arguments, m.Durable)}
	for _, a := range m.Arguments {
		ok := !strings.HasPrefix(a.Name, "x-")
		if a.Name == "alternate-exchange" {
			o.Alternate, ok = a.Text()
		}
		if !ok {
			return refuse(preconditionFailed, "invalid arg '%s' for exchange '%s' in vhost '/': %s", a.Name, m.Exchange, describeArgument(a))
		}
	}
	current, err := front.Ask(g, mq.DescribeExchange{Exchange: m.Exchange})
	if errors.Is(err, mq.ErrUnknownExchange) {
		if strings.HasPrefix(m.Exchange, reserved) {
			return refuse(accessRefused, "exchange name '%s' contains reserved prefix 'amq.*'", m.Exchange)
		}
		_, err = front.Ask(g, mq.DeclareExchange{Exchange: m.Exchange, Type: kind, Options: o})
		if !errors.Is(err, mq.ErrMismatch) { // else another client was faster
			return exchangeException(m.Exchange, err)
		}
		current, err = front.Ask(g, mq.DescribeExchange{Exchange: m.Exchange})
	}
	if err != nil {
		return exchangeException(m.Exchange, err)
	}
	what := "exchange '" + m.Exchange + "'"
	switch {
	case current.Type != kind:
		return differs(what, "type", m.Type, current.Type)
	case current.Options.AutoDelete != o.AutoDelete:
		return differs(what, "auto_delete", o.AutoDelete, current.Options.AutoDelete)
	case current.Options.Internal != o.Internal:
		return differs(what, "internal", o.Internal, current.Options.Internal)
	}
	return argumentDifference(what, o.Arguments, current.Options.Arguments)
}

func errDefaultExchange() *exception {
	return refuse(accessRefused, "operation not permitted on the default exchange")
}

// exchangeException returns the exception for an error, or nil if there is none.
func exchangeException(name string, err error) *exception {
	var refused *mq.Error
	switch {
	case err == nil:
		return nil
	case errors.Is(err, mq.ErrUnknownExchange):
		return refuse(notFound, "no exchange '%s' in vhost '/'", name)
	case errors.Is(err, mq.ErrInUse):
		return refuse(preconditionFailed, "exchange '%s' in vhost '/' in use", name)
	case errors.As(err, &refused):
		return refuse(preconditionFailed, "exchange '%s' in vhost '/': %v", name, err)
	}
	return refuse(internalError, "%v", err)
}

func (ch *channel) deleteExchange(m exchangeDelete) *exception {
	if m.Exchange == "" {
		return errDefaultExchange()
	}
	if slices.ContainsFunc(predeclared, func(x [2]string) bool { return x[0] == m.Exchange }) {
		return refuse(accessRefused, "deletion of system exchange '%s' in vhost '/' not allowed", m.Exchange)
	}
	err := front.Tell(ch.connection.gateway, mq.DeleteExchange{Exchange: m.Exchange, IfUnused: m.IfUnused})
	if err != nil && !errors.Is(err, mq.ErrUnknownExchange) {
		return exchangeException(m.Exchange, err)
	}
	return answer(ch, m.NoWait, exchangeDeleteOk{})
}

// bound describes a binding from an exchange to a queue or to another exchange.
type bound struct {
	from, to   string
	key        string
	arguments  []table.Field
	toExchange bool
}

func (ch *channel) bindQueue(m queueBind) *exception {
	name, e := ch.ownQueue(m.Queue)
	if e == nil {
		e = ch.bind(bound{from: m.Exchange, to: name, key: ch.keyOf(m.Queue, m.RoutingKey), arguments: m.Arguments})
	}
	if e != nil {
		return e
	}
	return answer(ch, m.NoWait, queueBindOk{})
}

func (ch *channel) unbindQueue(m queueUnbind) *exception {
	name, e := ch.ownQueue(m.Queue)
	if e == nil {
		e = ch.unbind(bound{from: m.Exchange, to: name, key: ch.keyOf(m.Queue, m.RoutingKey), arguments: m.Arguments})
	}
	if e != nil {
		return e
	}
	return answer(ch, false, queueUnbindOk{})
}

func (ch *channel) bindExchange(m exchangeBind) *exception {
	if e := ch.bind(bound{m.Source, m.Destination, m.RoutingKey, m.Arguments, true}); e != nil {
		return e
	}
	return answer(ch, m.NoWait, exchangeBindOk{})
}

func (ch *channel) unbindExchange(m exchangeUnbind) *exception {
	if e := ch.unbind(bound{m.Source, m.Destination, m.RoutingKey, m.Arguments, true}); e != nil {
		return e
	}
	return answer(ch, m.NoWait, exchangeUnbindOk{})
}

// ownQueue returns the name of a queue that the connection may bind.
func (ch *channel) ownQueue(name string) (string, *exception) {
	name, e := ch.queueName(name)
	if e == nil {
		_, e = ch.inspect(name)
	}
	return name, e
}

// keyOf returns the routing key that a method means if it leaves out queue and key.
func (ch *channel) keyOf(queue, key string) string {
	if queue == "" && key == "" {
		return ch.lastQueue
	}
	return key
}

func (ch *channel) bind(b bound) *exception {
	g := ch.connection.gateway
	pattern, e := b.pattern(g)
	if e != nil {
		return e
	}
	_, err := front.Ask(g, mq.Bind{Exchange: b.from, Queue: b.to, Pattern: pattern, ToExchange: b.toExchange})
	return b.exception(err)
}

func (ch *channel) unbind(b bound) *exception {
	g := ch.connection.gateway
	pattern, e := b.pattern(g)
	if e != nil {
		return e
	}
	err := front.Tell(g, mq.Unbind{Exchange: b.from, Queue: b.to, Pattern: pattern, ToExchange: b.toExchange})
	if errors.Is(err, mq.ErrUnknownBinding) { // its purpose is fulfilled
		return nil
	}
	return b.exception(err)
}

func (b bound) exception(err error) *exception {
	if errors.Is(err, mq.ErrUnknownExchange) && b.toExchange {
		return exchangeException(b.to, err) // the source has been found before
	}
	if errors.Is(err, mq.ErrUnknownQueue) {
		return queueException(b.to, err)
	}
	return exchangeException(b.from, err)
}

// pattern returns what the exchange compares messages with: the routing key or, for
// headers, the arguments.
func (b bound) pattern(g *gateway) (string, *exception) {
	if b.from == "" || b.toExchange && b.to == "" {
		return "", errDefaultExchange()
	}
	x, err := front.Ask(g, mq.DescribeExchange{Exchange: b.from})
	if err != nil {
		return "", exchangeException(b.from, err)
	}
	if x.Type != mq.Headers {
		return b.key, nil
	}
	sorted := slices.SortedStableFunc(slices.Values(b.arguments), func(a, b table.Field) int { return strings.Compare(a.Name, b.Name) })
	return string(table.Append(nil, sorted...)), nil
}
