package amqp

import (
	"errors"
	"strings"

	"quorumlab/internal/server/upgrade"
	"quorumlab/mq"
	"quorumlab/mq/front"
	"quorumlab/mq/table"
)

// binding leads from an exchange to a queue or to another exchange.
type binding struct {
	from, to   string
	key        string
	arguments  []table.Field
	toExchange bool
}

func (ch *channel) bindQueue(m queueBind) *exception {
	if e := ch.bind(binding{m.Exchange, m.Queue, m.RoutingKey, m.Arguments, false}); e != nil {
		return e
	}
	return respond(ch, m.NoWait, queueBindOk{})
}

func (ch *channel) unbindQueue(m queueUnbind) *exception {
	if e := ch.unbind(binding{m.Exchange, m.Queue, m.RoutingKey, m.Arguments, false}); e != nil {
		return e
	}
	return respond(ch, false, queueUnbindOk{})
}

func (ch *channel) bindExchange(m exchangeBind) *exception {
	if e := ch.bind(binding{m.Source, m.Destination, m.RoutingKey, m.Arguments, true}); e != nil {
		return e
	}
	return respond(ch, m.NoWait, exchangeBindOk{})
}

func (ch *channel) unbindExchange(m exchangeUnbind) *exception {
	if e := ch.unbind(binding{m.Source, m.Destination, m.RoutingKey, m.Arguments, true}); e != nil {
		return e
	}
	return respond(ch, m.NoWait, exchangeUnbindOk{})
}

func (ch *channel) bind(b binding) *exception {
	if e := ch.complete(&b); e != nil {
		return e
	}
	forms, e := ch.resolve(b)
	if e != nil {
		return e
	}
	g := ch.connection.gateway
	_, err := declare(g, forms[0])
	switch {
	case err == nil:
		for _, older := range forms[1:] { // usually there is none
			g.Submit(g.removal(older), nil)
		}
	case errors.Is(err, mq.ErrUnknownExchange) && b.toExchange:
		return exchangeException(b.to, err) // the source has been found before
	case errors.Is(err, mq.ErrUnknownQueue):
		return queueException(b.to, err)
	}
	return exchangeException(b.from, err)
}

// unbind succeeds if the binding, its source or its destination doesn't exist.
func (ch *channel) unbind(b binding) *exception {
	if e := ch.complete(&b); e != nil {
		return e
	}
	forms, e := ch.resolve(b)
	if e == nil {
		g := ch.connection.gateway
		for _, older := range forms[1:] { // usually there is none
			g.Submit(g.removal(older), nil)
		}
		if err := front.Tell(g, g.removal(forms[0])); !errors.Is(err, mq.ErrUnknownBinding) {
			e = exchangeException(b.from, err)
		}
	}
	if e != nil && e.code == notFound {
		return nil
	}
	return e
}

// removal returns the command that removes one form of a binding, and leaves those with other labels.
func (g *gateway) removal(form mq.Bind) mq.Unbind {
	if form.Label == "" && g.Reached(upgrade.Release04) {
		form.Label = mq.NoLabel
	}
	return mq.Unbind(form)
}

// complete fills in the queue and the key that a method has left out, and qualifies the names.
func (ch *channel) complete(b *binding) *exception {
	if !b.toExchange && b.to == "" {
		if _, e := ch.queueName(""); e != nil {
			return e
		}
		b.to = ch.lastQueue
		if b.key == "" {
			b.key = b.to
		}
	}
	b.from, b.to = withoutLineBreaks(b.from), withoutLineBreaks(b.to)
	if b.from == "" || b.toExchange && b.to == "" {
		return errDefaultExchange()
	}
	b.from, b.to = ch.connection.host.Qualify(b.from), ch.connection.host.Qualify(b.to)
	return nil
}

// resolve returns the command for a binding, and then those that earlier releases have used for it.
// The new one replaces these.
func (ch *channel) resolve(b binding) (forms []mq.Bind, e *exception) {
	source := front.Begin(ch.connection.gateway, mq.DescribeExchange{Exchange: b.from})
	if !b.toExchange {
		if _, e = ch.inspect(b.to); e != nil && e.code == notFound && strings.HasPrefix(b.to, mq.TopicPrefix) {
			e = nil // it may be a topic
		}
	}
	x, err := source()
	if err != nil {
		return nil, exchangeException(b.from, err)
	}
	return b.forms(x.Type, ch.connection.gateway), e
}

// forms returns the commands for a binding that all servers understand, the newest first. The pattern
// is what the exchange compares messages with: the routing key or, for headers, the arguments. The
// label is the other of the two, as a table. Release 0.3 has no labels, and release 0.2 compares
// headers as text.
func (b binding) forms(kind mq.ExchangeType, g *gateway) []mq.Bind {
	unlabelled := mq.Bind{Exchange: b.from, Queue: b.to, Pattern: b.key, ToExchange: b.toExchange}
	label := sortedTable(b.arguments)
	var untyped []mq.Bind
	switch kind {
	case mq.Headers:
		unlabelled.Pattern = sortedTable(b.arguments)
		untyped = []mq.Bind{unlabelled}
		unlabelled.Pattern = sortedTable(append(b.arguments, table.Field{Name: mq.MatchTypes, Value: table.Bool(true)}))
		label = sortedTable([]table.Field{{Name: "routing_key", Value: table.Text(b.key)}})
	case mq.Topic:
		unlabelled.Pattern = withSubstitutes(b.key)
	}
	labelled := unlabelled
	labelled.Label = label
	switch {
	case g.Reached(upgrade.Release04):
		return append([]mq.Bind{labelled, unlabelled}, untyped...)
	case g.Upgraded() || untyped == nil:
		return append([]mq.Bind{unlabelled}, untyped...)
	}
	return untyped
}
