package servertest

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"quorumlab/programs"
)

// AMQP and MQTT clients both publish to the mqtt exchange, so every consumer receives messages
// from both protocols.
const (
	eventTopic    = "events"
	limitedTopic  = "limited" // routed to a short queue that rejects messages when it is full
	willTopic     = "wills"
	retainedTopic = "state"
)

// clients is the state that all clients in a run share. It needs no lock, because the simulator
// runs one goroutine at a time.
type clients struct {
	profile
	history
	retire func(server int)

	work, limited *sink
	subscribers   []*session
	members       []*session // members of the shared subscription
	sender        *session   // publishes with QoS 2
	hugeSent      map[string]bool
	hugeUnchecked bool // the run has not yet retained a huge message and read it back
	names         int  // number of client IDs generated
}

func newClients(t profile, retire func(server int)) *clients {
	c := &clients{profile: t, retire: retire, hugeSent: make(map[string]bool), hugeUnchecked: t.huge}
	add := func(s sink) *sink {
		c.sinks = append(c.sinks, &s)
		return &s
	}
	events, withWills := []string{eventTopic}, []string{eventTopic, willTopic}
	c.work = add(sink{name: "work", topics: withWills, ordered: true})
	c.limited = add(sink{name: "limited", topics: []string{limitedTopic}, ordered: true})
	c.subscribers = []*session{
		{id: "v3", version: 3, qos: 1, sink: add(sink{name: "v3", topics: events, ordered: true})},
		{id: "v5", version: 5, qos: 2, sink: add(sink{name: "v5", topics: withWills, ordered: true, once: true})},
		{id: "small", version: 5, qos: 1, maxPacket: 200, sink: add(sink{name: "small", topics: events, ordered: true, longest: 180})},
	}
	group := add(sink{name: "group", topics: events})
	c.members = []*session{
		{id: "member3", version: 3, qos: 1, sink: group, shared: true},
		{id: "member5", version: 5, qos: 2, sink: group, shared: true},
	}
	c.sender = &session{id: "sender", version: 5}
	return c
}

// roles lists the behaviour of each client machine. Fixed roles ensure that only one machine
// uses each session.
var roles = []func(*clients, clientStep) error{
	func(c *clients, v clientStep) error {
		return c.publishAMQP(v, pick(v.r, eventTopic, eventTopic, limitedTopic))
	},
	func(c *clients, v clientStep) error {
		return c.consumeAMQP(v, next(v.r, []*sink{c.work, c.work, c.work, c.limited}, func(s *sink) bool { return s.since == 0 }))
	},
	func(c *clients, v clientStep) error {
		return c.publishMQTT(v, pick(v.r, eventTopic, eventTopic, limitedTopic))
	},
	func(c *clients, v clientStep) error {
		return c.consumeMQTT(v, next(v.r, c.subscribers, (*session).isNew))
	},
	func(c *clients, v clientStep) error {
		guest := &session{id: c.newName(), version: pick(v.r, 3, 5), clean: true, qos: 1, sink: c.members[0].sink, shared: true}
		return c.consumeMQTT(v, next(v.r, append([]*session{c.members[0], c.members[1]}, guest, guest), func(s *session) bool { return s.isNew() && !s.clean }))
	},
	func(c *clients, v clientStep) error { return pick(v.r, c.leaveWill, c.returnBeforeWill)(v) },
	func(c *clients, v clientStep) error { return pick(v.r, c.writeRetained, c.readRetained)(v) },
}

// next returns the first urgent element, or a random element if none is urgent.
func next[T any](r *rand.Rand, all []T, urgent func(T) bool) T {
	if i := slices.IndexFunc(all, urgent); i >= 0 {
		return all[i]
	}
	return pick(r, all...)
}

func (c *clients) step(m *programs.Machine, r *rand.Rand) error {
	return roles[m.Number()-1](c, randomClientStep(m, r))
}

func (c *clients) newName() string {
	c.names++
	return fmt.Sprint("client", c.names)
}

// hugeLength is a message size that exceeds the queue's value size limit when encoded in base64.
const hugeLength = 13 << 20

// length returns a random message length. Most messages are short, and huge messages are sent
// only to topics with a single queue.
func (c *clients) length(r *rand.Rand, topic string) int {
	switch {
	case c.huge && !c.hugeSent[topic] && topic != eventTopic && now() > 2*firstFault:
		c.hugeSent[topic] = true
		return hugeLength
	case r.IntN(5) == 0:
		return int(float64(c.longest) * math.Pow(r.Float64(), 2))
	}
	return r.IntN(250)
}

// recoveryTimeout is the time that the servers may take to recover after the faults. It is long enough
// to detect first a dead server and then a silent client.
const recoveryTimeout = 30 * time.Second

// check verifies that every server serves both protocols, and that all confirmed messages are
// delivered. It then stops one server and checks again, to show that the other two have caught up.
func (c *clients) check(m *programs.Machine) error {
	r := rand.New(rand.NewPCG(rand.Uint64(), 0))
	c.checkCoverage(now())
	c.huge, c.longest = false, 0
	var servers []int
	for i := range m.Servers() {
		servers = append(servers, i+1)
	}
	c.drain(m, r, servers)
	if len(servers) >= 3 && c.broken == nil { // a shrunk run may have fewer servers
		i := r.IntN(len(servers))
		c.retire(servers[i])
		time.Sleep(time.Second)
		c.drain(m, r, slices.Delete(servers, i, i+1))
	}
	if c.broken != nil {
		return c.broken
	}
	return nil
}

// drain publishes through each server, and consumes until every confirmed message has arrived.
func (c *clients) drain(m *programs.Machine, r *rand.Rand, servers []int) {
	at := func(server int) clientStep { return clientStep{Machine: m, r: r, server: server}.withAmpleTime() }
	var tasks []func() error
	for _, server := range servers {
		tasks = append(tasks,
			func() error { return wrap(server, "AMQP", c.publishAMQP(at(server), eventTopic)) },
			func() error { return wrap(server, "MQTT", c.publishMQTT(at(server), eventTopic)) })
	}
	tasks = append(tasks, func() error { return c.readRetained(at(servers[0])) })
	if c.hugeUnchecked { // a fault interrupted the first attempt
		tasks = append(tasks, func() error { return c.retainHuge(at(servers[0])) })
	}
	var failures []error
	for deadline, done := now()+recoveryTimeout, false; !done && now() < deadline && c.broken == nil; {
		failures = nil
		tasks = slices.DeleteFunc(tasks, func(task func() error) bool {
			failures = append(failures, task())
			return failures[len(failures)-1] == nil
		})
		for _, s := range []*sink{c.work, c.limited} {
			if len(c.missing(s)) > 0 || len(tasks) > 0 { // also consume while tasks remain, because a backlog may be blocking the publishers
				failures = append(failures, c.consumeAMQP(at(pick(r, servers...)), s))
			}
		}
		for _, s := range slices.Concat(c.subscribers, c.members) {
			if len(c.missing(s.sink)) > 0 || len(tasks) > 0 {
				failures = append(failures, c.consumeMQTT(at(pick(r, servers...)), s))
			}
		}
		if done = len(tasks) == 0 && !slices.ContainsFunc(c.sinks, func(s *sink) bool { return len(c.missing(s)) > 0 }); !done {
			time.Sleep(time.Second)
		}
	}
	if err := errors.Join(failures...); len(tasks) > 0 {
		c.violate("Service Returns", "at %v, long after the faults, with the servers %v: %v", now(), servers, err)
	}
	c.checkEnd()
}

func wrap(server int, protocol string, err error) error {
	if err != nil {
		return fmt.Errorf("S%d did not confirm an %s message: %w", server, protocol, err)
	}
	return nil
}

// idle is how long a consumer waits for a message before it disconnects.
const idle = 200 * time.Millisecond

var errUnconfirmed = errors.New("a message was not confirmed")
