package management

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorumlab/mq"
)

// A fallback route takes a queue's dead letters, or the messages that an exchange passes to its
// alternate exchange. No client notices if such a message is discarded, so an import must not skip an
// object on such a route.

// checkFallbacks returns an error that lists the skipped objects that would have received dead letters
// or an alternate exchange's messages, given the objects that already exist.
func (d *Definitions) checkFallbacks(existing *Definitions) error {
	if len(d.skipReasons) == 0 {
		return nil
	}
	queues, exchanges := slices.Concat(d.Queues, existing.Queues), slices.Concat(d.Exchanges, existing.Exchanges)
	bindings := slices.Concat(d.Bindings, d.skippedBindings, existing.Bindings)
	s := newRouteSearch(d.skipReasons, exchanges, bindings)
	for _, q := range queues {
		s.followDeadLetters(q)
	}
	for _, x := range exchanges {
		if alternate, ok := x.Arguments["alternate-exchange"].(string); ok {
			origin := "the unroutable messages of " + describe("exchange", x.Name, x.Host)
			s.follow(origin, hop{to: describe("exchange", name(alternate), x.Host), anyKey: true})
		}
	}
	if len(s.origins) == 0 {
		return nil
	}
	var problems strings.Builder
	for _, skipped := range slices.Sorted(maps.Keys(s.origins)) {
		fmt.Fprintf(&problems, "\n  %s would receive %s, but %s", skipped, s.origins[skipped], d.skipReasons[skipped])
	}
	return badRequest("skipping these objects would discard messages; replace each object with a supported one, or remove its route:%s", &problems)
}

// routeSearch follows fallback routes. It identifies queues and exchanges by their descriptions.
type routeSearch struct {
	skipReasons map[string]string
	types       map[string]mq.ExchangeType // omits the exchanges that ignore routing keys
	outgoing    map[string][]binding       // by source; omits the bindings that end at an imported queue
	keys        map[string][]name          // the keys with which each imported queue is bound

	visited map[hop]bool
	origins map[string]string // for each skipped object that was reached, the first messages to reach it
}

// A hop is the arrival of messages at a queue or exchange.
type hop struct {
	to     string
	key    string
	anyKey bool // publishers choose the routing key
}

func newRouteSearch(skipReasons map[string]string, exchanges []exchange, bindings []binding) *routeSearch {
	s := &routeSearch{
		skipReasons: skipReasons, types: map[string]mq.ExchangeType{}, outgoing: map[string][]binding{}, keys: map[string][]name{},
		visited: map[hop]bool{}, origins: map[string]string{},
	}
	for _, x := range exchanges {
		s.setType(x.Name, x.Host, cmp.Or(x.Type, "direct"))
	}
	for _, b := range bindings {
		if kind, isPredeclared := strings.CutPrefix(string(b.Source), "amq."); isPredeclared {
			s.setType(b.Source, b.Host, name(kind))
		}
		source, destination := describe("exchange", b.Source, b.Host), describe(b.Kind, b.Destination, b.Host)
		if b.Kind == "exchange" || skipReasons[destination] != "" {
			s.outgoing[source] = append(s.outgoing[source], b)
		} else {
			s.keys[destination] = append(s.keys[destination], b.Key)
		}
	}
	return s
}

func (s *routeSearch) setType(exchange, host, kind name) {
	switch kind {
	case "direct":
		s.types[describe("exchange", exchange, host)] = mq.Direct
	case "topic":
		s.types[describe("exchange", exchange, host)] = mq.Topic
	}
}

func (s *routeSearch) followDeadLetters(q queue) {
	exchange, hasExchange := q.Arguments["x-dead-letter-exchange"].(string)
	if !hasExchange {
		return
	}
	from := describe("queue", q.Name, q.Host)
	origin := "the dead letters of " + from
	key, hasKey := q.Arguments["x-dead-letter-routing-key"].(string)
	switch {
	case exchange != "" && exchange != mq.DefaultExchange:
		s.follow(origin, hop{to: describe("exchange", name(exchange), q.Host), key: key, anyKey: !hasKey})
	case hasKey:
		s.follow(origin, hop{to: describe("queue", name(key), q.Host)})
	default: // a message keeps the key with which it arrived, and the default exchange treats that key as a queue name
		for _, key := range s.keys[from] {
			s.follow(origin, hop{to: describe("queue", key, q.Host)})
		}
	}
}

// follow records the skipped objects that messages can reach from h. It ignores alternate exchanges,
// because each of them begins a separate route.
func (s *routeSearch) follow(origin string, h hop) {
	if s.visited[h] {
		return
	}
	s.visited[h] = true
	if s.skipReasons[h.to] != "" {
		s.origins[h.to] = cmp.Or(s.origins[h.to], origin)
		return
	}
	kind, usesKey := s.types[h.to]
	for _, b := range s.outgoing[h.to] {
		next := hop{to: describe(b.Kind, b.Destination, b.Host), key: h.key, anyKey: h.anyKey}
		if h.anyKey || !usesKey || kind.Matches(string(b.Key), h.key) {
			s.follow(origin, next)
		}
	}
}
