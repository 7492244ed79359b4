// Package vhost maps the virtual hosts of AMQP onto the one namespace of package mq.
//
// Queues and exchanges of the host / have their own names. Those of another host have a prefix: a
// zero byte, the host, and a zero byte. The bare prefix names two things:
//
//   - A direct exchange, which is the host's default exchange. Each queue is bound to it with its own
//     name, so routing keys never contain a prefix, not even those of dead letters.
//   - An empty queue, which exists as long as the host does. Connections watch it.
//
// So virtual hosts need no command and no snapshot format of their own.
package vhost

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"quorumlab/mq"
	"quorumlab/mq/front"
	"quorumlab/mq/table"
)

// Host is the name of a virtual host.
type Host string

// Default always exists.
const Default Host = "/"

// MaxName is the length of the longest name of a host. It leaves room for names that the server gives.
const MaxName = 128

const separator = "\x00"

// Check returns an error if no host can have this name.
func (h Host) Check() error {
	if h == "" || len(h) > MaxName || !utf8.ValidString(string(h)) || strings.Contains(string(h), separator) {
		return fmt.Errorf("the name of a virtual host must have 1 to %d bytes of UTF-8, and no zero byte", MaxName)
	}
	return nil
}

// Qualify returns the name that a queue or exchange of the host has in package mq. If a name of the
// default host could be mistaken for that of another, the result is a name that mq refuses.
func (h Host) Qualify(name string) string {
	switch {
	case h != Default:
		return separator + string(h) + separator + name
	case IsQualified(name):
		return invalid + name
	}
	return name
}

// invalid is no UTF-8.
const invalid = "\xfe"

// IsQualified reports whether a name belongs to another host than the default.
func IsQualified(name string) bool {
	return strings.HasPrefix(name, separator) && strings.Contains(name[1:], separator)
}

// Split is the reverse of Qualify.
func Split(qualified string) (h Host, name string) {
	if !IsQualified(qualified) {
		return Default, qualified
	}
	host, name, _ := strings.Cut(qualified[1:], separator)
	return Host(host), name
}

// Name returns a name without its host.
func Name(qualified string) string {
	_, name := Split(qualified)
	return name
}

// Marker returns the name of the queue that exists as long as the host does. The default host has none.
func (h Host) Marker() string { return h.Qualify("") }

// Exchanges returns the declarations of the exchanges that every host has.
func (h Host) Exchanges() (all []mq.DeclareExchange) {
	durable := mq.ExchangeOptions{Arguments: string(table.Append(nil, table.Field{Name: "durable", Value: table.Bool(true)}))}
	add := func(name string, kind mq.ExchangeType) {
		all = append(all, mq.DeclareExchange{Exchange: h.Qualify(name), Type: kind, Options: durable})
	}
	add("amq.direct", mq.Direct)
	add("amq.fanout", mq.Fanout)
	add("amq.topic", mq.Topic)
	add("amq.headers", mq.Headers)
	add("amq.match", mq.Headers)
	if h != Default {
		add("", mq.Direct)
	}
	return all
}

// Exists reports whether the host exists.
func (h Host) Exists(q front.Queue) (bool, error) {
	if h == Default || h.Check() != nil {
		return h == Default, nil
	}
	_, err := front.Ask(q, mq.Statistics{Queue: h.Marker()})
	if errors.Is(err, mq.ErrUnknownQueue) {
		return false, nil
	}
	return err == nil, err
}

// Declare creates the host, unless it exists. The marker comes last, so a crash leaves no host that
// lacks an exchange.
func (h Host) Declare(q front.Queue) (created bool, err error) {
	if err := h.Check(); err != nil || h == Default {
		return false, err
	}
	for _, x := range h.Exchanges() {
		if _, err := front.Ask(q, x); err != nil {
			return false, err
		}
	}
	declared, err := front.Ask(q, mq.DeclareQueue{Queue: h.Marker()})
	return declared.Created, err
}
