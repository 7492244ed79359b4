package mqtt_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// sequence is a random list of steps for a few clients. It is generated in advance, independently
// of any responses.
type sequence struct {
	*rand.Rand
	prefix  string // prefix for topics and client IDs, so that sequences can share a broker
	clients []*clientModel
	steps   []step
	backlog bool // a shared subscription may have messages for an offline client
}

type step struct {
	client   int
	text     string
	connects bool
	do       func(a *actor)
}

// clientModel is the generator's model of a client.
type clientModel struct {
	index    int
	v3       bool
	overlaps bool // more than one of its filters may match a topic
	flags    byte // No Local and Retain As Published; fixed, because Mosquitto never updates them
	begun    int  // number of QoS 2 exchanges that sequence.release has started
	window   int  // its Receive Maximum, or zero

	online, keeps bool // keeps is set if the session outlives the connection
	delays        bool // its will message has a delay; Mosquitto would drop such a message on a Clean Start
	limited       bool // the current connection has a Receive Maximum
	will          bool
	holds         bool
	groups        []string // its shared subscriptions
}

const stepsPerSequence = 40

// hour is an interval, in seconds, that never elapses during a sequence.
const hour = 3600

var (
	topics          = []string{"a", "a/b", "a/c", "b/b", "a/b/c", "a/", "/b"}
	disjointFilters = []string{"a", "a/+", "b/#", "+/+/c", "/b"}
	otherFilters    = []string{"#", "+", "a/#", "+/b", "a/b", "+/+", "a/b/#", "a/"}
)

// isTask reports whether a topic is reserved for shared subscriptions. No other filter matches such a topic.
func isTask(topic string) bool { return strings.HasPrefix(topic, "tasks") }

func oneOf[T any](s *sequence, all ...T) T { return all[s.IntN(len(all))] }
func (s *sequence) oneIn(n int) bool       { return s.IntN(n) == 0 }

// perhaps returns property with probability 1/n for an MQTT 5 client, and otherwise returns "".
func (s *sequence) perhaps(c *clientModel, n int, property string) string {
	if c.v3 || !s.oneIn(n) {
		return ""
	}
	return property
}

func newSequence(seed uint64) *sequence {
	s := &sequence{Rand: rand.New(rand.NewPCG(seed, 0)), prefix: fmt.Sprintf("s%06d/", seed)}
	for i := range 2 + s.IntN(2) {
		c := &clientModel{index: i, v3: s.oneIn(3), overlaps: s.oneIn(3), flags: bit(s.oneIn(4), 2) | bit(s.oneIn(3), 3)}
		if !c.v3 && !c.overlaps {
			c.window = oneOf(s, 0, 0, 1, 3)
		}
		s.clients = append(s.clients, c)
	}
	operations := []func(*clientModel){
		s.publish, s.publish, s.publish, s.publish, s.publish, s.publish, s.subscribe, s.subscribe, s.subscribe, s.subscribe,
		s.connect, s.leave, s.leave, s.unsubscribe, s.hold, s.hold, s.release, s.misbehave,
	}
	if s.oneIn(2) {
		operations = append(operations, s.join, s.join, s.join, s.publishTask, s.publishTask, s.publishTask)
	}
	for len(s.steps) < stepsPerSequence {
		if c := oneOf(s, s.clients...); c.online {
			oneOf(s, operations...)(c)
		} else if s.oneIn(4) {
			s.connect(c)
		}
	}
	for _, c := range s.clients { // reconnect to reveal the remaining session state
		s.connectWith(c, false)
	}
	return s
}

func (s *sequence) add(c *clientModel, do func(a *actor), format string, arguments ...any) {
	s.steps = append(s.steps, step{client: c.index, text: fmt.Sprintf(format, arguments...), do: do})
}

func (s *sequence) message(c *clientModel) message {
	return message{
		topic: s.prefix + oneOf(s, topics...), payload: fmt.Sprint("m", len(s.steps)), qos: byte(s.IntN(3)), retain: s.oneIn(3),
		properties: s.perhaps(c, 4, messageExpiry(hour)) + s.perhaps(c, 6, "\x01\x01\x03"+text("text/plain")) +
			s.perhaps(c, 6, "\x08"+text("reply")+"\x09"+text("\x00\xff")) + s.perhaps(c, 6, "\x26"+text("k")+text("2")+"\x26"+text("k")+text("1")),
	}
}

func (s *sequence) connect(c *clientModel) { s.connectWith(c, s.oneIn(4) && !c.delays) }

func (s *sequence) connectWith(c *clientModel, clean bool) {
	if c.online && (c.will || !c.keeps && !clean) { // disconnect first, because on a takeover Mosquitto would drop the will message or keep the session
		s.leave(c)
	}
	if clean || !c.keeps {
		c.groups = nil
	}
	h := hello{client: fmt.Sprint(s.prefix, c.index), v3: c.v3, clean: clean}
	if c.keeps = !clean; !c.v3 {
		if c.keeps = !s.oneIn(4); c.keeps {
			h.properties = sessionExpiry(oneOf[uint32](s, 2*hour, 0xffffffff))
		}
	}
	if c.limited = c.window > 0 && clean && !c.keeps; c.limited { // only in a new session, because Mosquitto stalls if a resumed session has a Receive Maximum
		h.properties += receiveMaximum(c.window)
	}
	if c.will, c.delays = s.oneIn(2), false; c.will {
		h.will = new(s.message(c))
		h.will.topic, h.will.payload = fmt.Sprint("will", s.prefix, c.index), "will"+h.will.payload
		if c.delays = c.keeps && !c.v3 && s.oneIn(2); c.delays {
			h.will.properties += willDelay(hour)
		}
	}
	second := s.oneIn(2)
	c.online, c.holds = true, false
	s.add(c, func(a *actor) {
		next := newClient(a.target.connectTo(second), h)
		go next.listen()
		answer := <-next.packets
		a.holds = publish // the old connection stops acknowledging messages
		a.settle()
		a.client, a.holds, a.held = next, 0, nil
		a.exchange([]packet{answer})
	}, "connects: v3=%t clean=%t %q will=%+q", h.v3, h.clean, h.properties, fmt.Sprint(h.will))
	s.steps[len(s.steps)-1].connects = true
}

func (c *clientModel) disconnected() {
	if c.online = false; !c.keeps {
		c.groups = nil
	}
}

func (s *sequence) leave(c *clientModel) {
	body := s.perhaps(c, 2, oneOf(s, "\x00", "\x04", "\x00\x05"+sessionExpiry(0), "\x00\x05"+sessionExpiry(2*hour)))
	if s.oneIn(2) || c.will && !c.keeps && len(body) > 1 { // Mosquitto drops the will after an invalid DISCONNECT
		s.add(c, func(a *actor) { a.target.hangUp(a.client) }, "drops the connection")
	} else {
		s.add(c, func(a *actor) { a.send(disconnect<<4, body) }, "disconnects: %q", body)
		c.keeps = c.keeps && !strings.HasSuffix(body, sessionExpiry(0))
	}
	c.disconnected()
}

func (s *sequence) publish(c *clientModel) {
	m := s.message(c)
	if m.retain && s.oneIn(4) {
		m.payload, m.qos = "", 0
	}
	if !c.v3 && s.oneIn(8) {
		m.properties += topicAlias(1)
		s.send(c, m)
		m.topic, m.payload = "", m.payload+"+"
	}
	s.send(c, m)
}

// send publishes a message. For QoS 2, it sends PUBREL in the same step, because Mosquitto does not
// forward the message until then.
func (s *sequence) send(c *clientModel, m message) {
	m.id = 1000 + s.IntN(3)
	repeat := m
	repeat.dup = m.qos == 2 && s.oneIn(3)
	s.add(c, func(a *actor) {
		if a.publish(m); repeat.dup {
			a.publish(repeat)
		}
		if m.qos == 2 {
			a.settle()
			a.acknowledge(pubrel, m.id)
		}
	}, "publishes %+q repeated=%t", fmt.Sprint(m), repeat.dup)
}

// release sends QoS 2 PUBLISH and PUBREL packets in any order, even across connections. No client
// subscribes to the topic.
func (s *sequence) release(c *clientModel) {
	m := message{topic: "void", qos: 2, id: 2000 + s.IntN(2), dup: s.oneIn(2)}
	if s.oneIn(2) && c.begun < 2 { // Mosquitto closes the connection on the third duplicate
		c.begun++
		s.add(c, func(a *actor) { a.publish(m) }, "begins exchange %d", m.id)
	} else {
		s.add(c, func(a *actor) { a.acknowledge(pubrel, m.id) }, "releases %d", m.id)
	}
}

func (s *sequence) filter(c *clientModel) string {
	if s.oneIn(3) { // subscribe to another client's will topic, because Mosquitto sends a client its own will as it closes
		return fmt.Sprint("will", s.prefix, (c.index+1)%len(s.clients))
	}
	if c.overlaps && s.oneIn(2) {
		return s.prefix + oneOf(s, otherFilters...)
	}
	return s.prefix + oneOf(s, disjointFilters...)
}

func (s *sequence) subscribe(c *clientModel) {
	filter, options, id := s.filter(c), byte(s.IntN(3)), s.perhaps(c, 2, subscriptionID(1+len(s.steps)*100))
	if !c.v3 {
		options |= c.flags | oneOf[byte](s, 0, 0, 1, 2)<<4
		if options&4 != 0 { // Mosquitto ignores No Local for retained messages
			options = options&15 | 2<<4
		}
	}
	s.add(c, func(a *actor) { a.subscribe(filter, options, id) }, "subscribes to %s: %06b %q", filter, options, id)
}

func (s *sequence) unsubscribe(c *clientModel) {
	filter := s.filter(c)
	if len(c.groups) > 0 && s.oneIn(2) {
		filter, c.groups = c.groups[0], c.groups[1:]
	}
	s.add(c, func(a *actor) { a.unsubscribe(filter) }, "unsubscribes from %s", filter)
}

// hold makes a client stop or resume acknowledging packets.
func (s *sequence) hold(c *clientModel) {
	if c.limited || c.overlaps { // for these clients, Mosquitto would reorder QoS 0 messages or withhold some copies
		return
	}
	if c.holds = !c.holds; c.holds {
		kind := oneOf[byte](s, publish, publish, pubrel)
		s.add(c, func(a *actor) { a.holds = kind }, "stops answering %s", typeNames[kind])
		return
	}
	s.add(c, func(a *actor) {
		for _, p := range a.held {
			a.respond(p)
		}
		a.holds, a.held = 0, nil
	}, "answers again")
}

// join subscribes to a shared subscription. All members of a group have the same QoS.
func (s *sequence) join(c *clientModel) {
	qos := byte(s.IntN(3))
	filter := fmt.Sprintf("$share/qos%d/tasks%s%c", qos, s.prefix, "t+#"[qos]) // Mosquitto confuses groups with the same filter
	if s.backlog && !s.allReady() {
		return
	}
	if s.backlog = false; !slices.Contains(c.groups, filter) {
		c.groups = append(c.groups, filter)
	}
	s.add(c, func(a *actor) { a.subscribe(filter, qos) }, "subscribes to %s", filter)
}

// allReady reports whether every member of a shared subscription is online and acknowledging messages.
func (s *sequence) allReady() bool {
	return !slices.ContainsFunc(s.clients, func(c *clientModel) bool { return len(c.groups) > 0 && (!c.online || c.holds) })
}

// publishTask publishes to the shared subscriptions, unless the result would depend on which member
// the broker chooses. The message is never retained, because Mosquitto 2.0.11 would then send it
// to new members.
func (s *sequence) publishTask(c *clientModel) {
	members := slices.DeleteFunc(slices.Clone(s.clients), func(c *clientModel) bool { return len(c.groups) == 0 })
	if !s.allReady() && (len(members) > 1 || members[0].online) {
		return
	}
	s.backlog = !s.allReady()
	s.send(c, message{topic: "tasks" + s.prefix + "t", payload: fmt.Sprint("task", len(s.steps)), qos: byte(s.IntN(3))})
}

// misbehave violates the protocol, so that the server must close the connection.
func (s *sequence) misbehave(c *clientModel) {
	type mistake struct {
		text string
		do   func(a *actor)
	}
	mistakes := []mistake{
		{"publishes to a wildcard", func(a *actor) { a.publish(message{topic: "a/#"}) }},
		{"publishes without a topic", func(a *actor) { a.publish(message{}) }},
		{"publishes to a topic that isn't UTF-8", func(a *actor) { a.publish(message{topic: "\xff"}) }},
		{"publishes with QoS 3", func(a *actor) { a.publish(message{topic: "a", qos: 3}) }},
		{"subscribes to a bad filter", func(a *actor) { a.subscribe("a/#/b", 0) }},
		{"subscribes with QoS 3", func(a *actor) { a.subscribe("a", 3) }},
		{"subscribes with wrong flags", func(a *actor) { a.send(subscribe<<4, two(1)+a.properties("")+text("a")+"\x00") }},
		{"unsubscribes from a bad filter", func(a *actor) { a.unsubscribe("a+") }},
		// The remaining violations exist only in MQTT 5.
		{"uses the topic alias 0", func(a *actor) { a.publish(message{topic: "a", properties: topicAlias(0)}) }},
		{"uses an unknown topic alias", func(a *actor) { a.publish(message{properties: topicAlias(2)}) }},
		{"uses the subscription identifier 0", func(a *actor) { a.subscribe("a", 0, subscriptionID(0)) }},
	}
	if c.v3 {
		mistakes = mistakes[:len(mistakes)-3]
	}
	m := oneOf(s, mistakes...)
	s.add(c, m.do, "%s", m.text)
	c.disconnected()
}
