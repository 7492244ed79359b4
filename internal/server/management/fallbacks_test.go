package management_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq/broker"
)

// topology is a definitions file in which every object belongs to the virtual host "/".
type topology struct {
	Queues    []item `json:"queues"`
	Exchanges []item `json:"exchanges"`
	Bindings  []item `json:"bindings"`
}

type item = map[string]any

func (d *topology) queue(name string, arguments item) *topology {
	d.Queues = append(d.Queues, item{"name": name, "arguments": arguments})
	return d
}

func (d *topology) exchange(name, kind string, arguments item) *topology {
	d.Exchanges = append(d.Exchanges, item{"name": name, "type": kind, "arguments": arguments})
	return d
}

func (d *topology) bind(source, key, kind, destination string) *topology {
	d.Bindings = append(d.Bindings, item{"source": source, "routing_key": key, "destination_type": kind, "destination": destination})
	return d
}

func (d *topology) String() string {
	text, _ := json.Marshal(d)
	return string(text)
}

// skippedObjects contains an object for each reason for which an import skips one.
var skippedObjects = []struct {
	kind, name string
	add        func(d *topology, name string)
}{
	{"queue", "audit", func(d *topology, name string) { d.queue(name, item{"x-queue-type": "stream"}) }},
	{"queue", "amq.gen-leftover", func(d *topology, name string) { d.queue(name, nil) }},
	{"queue", "limited", func(d *topology, name string) { d.queue(name, item{"x-overflow": "reject-publish-dlx"}) }},
	{"exchange", "later", func(d *topology, name string) { d.exchange(name, "x-delayed-message", nil) }},
	{"exchange", "hashed", func(d *topology, name string) { d.exchange(name, "direct", item{"x-unknown": 1}) }},
}

// routeStarts contains the ways in which a fallback route can begin at an exchange, by the error's name
// for its messages. The route without a name leads elsewhere, so only publishers use that exchange.
var routeStarts = map[string]func(d *topology, exchange string){
	`the dead letters of queue "q"`: func(d *topology, to string) { d.queue("q", item{"x-dead-letter-exchange": to}) },
	`the dead letters of queue "keyed"`: func(d *topology, to string) {
		d.queue("keyed", item{"x-dead-letter-exchange": to, "x-dead-letter-routing-key": "key"})
	},
	`the unroutable messages of exchange "x"`: func(d *topology, to string) { d.exchange("x", "direct", item{"alternate-exchange": to}) },
	"": func(d *topology, _ string) { d.queue("q", item{"x-dead-letter-exchange": "amq.fanout"}) },
}

func TestRouteToSkippedObject(t *testing.T) {
	for messages, addStart := range routeStarts {
		for _, skipped := range skippedObjects {
			for bindings := range testflags.Amount(3, 5) {
				if bindings == 0 && skipped.kind == "queue" {
					continue // see TestDeadLetterKeyDecidesRoute
				}
				d, kind, first := new(topology), skipped.kind, skipped.name
				skipped.add(d, skipped.name)
				for i := range bindings {
					source := fmt.Sprint("hop", i)
					d.exchange(source, []string{"direct", "fanout", "topic", "headers"}[i], nil).bind(source, "key", kind, first)
					d.bind(source, "key", "exchange", source) // a cycle
					kind, first = "exchange", source
				}
				addStart(d, first)
				_, err := read(t, d.String())
				if messages == "" {
					assert.NoError(t, err, "%v", d)
				} else {
					assert.ErrorContains(t, err, fmt.Sprintf(`%s %q in vhost "/" would receive %s`, skipped.kind, skipped.name, messages), "%v", d)
				}
			}
		}
	}
}

// A stream that shares an exchange with a dead-letter queue matters only if it would receive dead letters.
func TestDeadLetterKeyDecidesRoute(t *testing.T) {
	for _, x := range []struct {
		exchange, pattern string
		key               any
		isRejected        bool
	}{
		{"amq.direct", "dead.q", "dead.q", true},
		{"amq.direct", "orders", "dead.q", false},
		{"amq.direct", "orders", nil, true},
		{"amq.topic", "dead.*", "dead.q", true},
		{"amq.topic", "#", "", true},
		{"amq.topic", "orders.#", "dead.q", false},
		{"amq.fanout", "orders", "dead.q", true},
		{"amq.headers", "orders", "dead.q", true},
		{"events", "*.q", "dead.q", true},
		{"events", "*", "dead.q", false},
		{"", "", "audit", true},
		{"", "", "other", false},
		{"", "audit", nil, true},
		{"", "other", nil, false},
	} {
		arguments := item{"x-dead-letter-exchange": x.exchange}
		if x.key != nil {
			arguments["x-dead-letter-routing-key"] = x.key
		}
		d := new(topology).queue("q", arguments).queue("audit", item{"x-queue-type": "stream"}).exchange("events", "topic", nil)
		if x.exchange == "" {
			d.bind("amq.direct", x.pattern, "queue", "q")
		} else {
			d.bind(x.exchange, x.pattern, "queue", "audit")
		}
		if _, err := read(t, d.String()); x.isRejected {
			assert.ErrorContains(t, err, `queue "audit" in vhost "/" would receive`, "%v", x)
		} else {
			assert.NoError(t, err, "%v", x)
		}
	}
}

func TestRouteToSkippedObjectStaysInItsVhost(t *testing.T) {
	d, err := read(t, `{"vhosts":[{"name":"v"}],"exchanges":[{"name":"later","type":"x-delayed-message"}],
		"queues":[{"name":"q","vhost":"v","arguments":{"x-dead-letter-exchange":"later"}}]}`)
	require.NoError(t, err)
	assert.Len(t, d.Skipped, 1)
}

// An import over HTTP also follows the routes of existing objects, and changes nothing if it is rejected.
func TestExistingRouteToSkippedObject(t *testing.T) {
	a := serve(t, broker.NewMemory(), nil)
	existing := new(topology).queue("q", item{"x-dead-letter-exchange": "dead"}).exchange("dead", "fanout", nil).bind("dead", "", "exchange", "amq.fanout")
	a.must(t, "POST /api/definitions "+existing.String())
	before := a.must(t, "GET /api/definitions")
	withStream := func(source string) string {
		return new(topology).queue("new", nil).queue("audit", item{"x-queue-type": "stream"}).bind(source, "", "queue", "audit").String()
	}
	status, body := a.do(t, "POST /api/definitions "+withStream("amq.fanout"))
	assert.Equal(t, http.StatusBadRequest, status)
	assert.Contains(t, body, "but streams are not supported")
	assert.Equal(t, before, a.must(t, "GET /api/definitions"))
	a.must(t, "POST /api/definitions "+withStream("amq.topic"))
}
