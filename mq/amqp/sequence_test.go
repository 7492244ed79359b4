package amqp_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"quorumlab/internal/queue/table"
)

// sequence is a random conversation between two connections and a server. It avoids
// nondeterministic cases, such as which of two equal consumers receives a message. It also
// avoids the differences from RabbitMQ that docs/server/amqp.md and doc.go list; comments that
// begin with "Known difference" mark those places.
type sequence struct {
	*rand.Rand
	steps   []*step
	run     func(*step) []response
	observe func(queue string) (state string)

	timed             bool // messages may expire
	prioritized       bool // queues have priorities but no dead-lettering, whose order would be undefined
	quorum            bool // there is a quorum queue
	queues, exchanges []string
	states            map[string]string // keyed by queue name
	declared          map[string]declaration
	bound             []request
	channels          []*channelState
	numbers           int // counter for naming messages and consumers

	next *step         // the step being generated
	ch   *channelState // the channel that the step uses
}

// These indexes into sequence.queues identify each queue's role. The roles avoid two known
// differences. First, our length limit can drop a message even if a consumer is idle, so only
// the first two queues have consumers. Second, our full queues accept dead letters, so
// rejectingQueue is never bound to an exchange. TestFullQueueLikeRabbitMQ covers such bindings.
const (
	plainQueue = iota
	typedQueue // may be a quorum queue
	limitedQueue
	rejectingQueue
)

// shortTTL is the TTL, in milliseconds, of messages that are meant to expire.
const shortTTL = 30

// channelState is the client's view of a channel.
type channelState struct {
	client    string
	number    uint16
	open      bool
	limited   bool              // has a global prefetch limit
	automatic bool              // has had a no-ack consumer
	mode      string            // "confirm", "tx" or empty
	consumers map[string]string // queue names, keyed by consumer tag
	consumed  string            // the queue that all consumers share, because order across queues is undefined
	held      []heldMessage
	postponed []heldMessage // settled in the current transaction
	asked     string        // the queue of the last basic.get, or empty if it was no-ack
}

type heldMessage struct {
	tag             uint64
	queue, consumer string
}

type request struct {
	method string
	values []any
}

type declaration struct {
	flags     bits
	kind      string // exchange type
	arguments fields
}

func newSequence(seed uint64, prefix string, run func(*step) []response, observe func(string) string) *sequence {
	s := &sequence{Rand: rand.New(rand.NewPCG(seed, 0)), run: run, observe: observe, states: map[string]string{}, declared: map[string]declaration{}}
	s.timed, s.quorum, s.prioritized = s.chance(8), s.chance(15), s.chance(20)
	s.prioritized = s.prioritized && !s.timed // Known difference: RabbitMQ expires prioritized messages later
	for _, name := range []string{"plain", map[bool]string{false: "classic", true: "quorum"}[s.quorum], "limited", "rejecting"} {
		s.queues = append(s.queues, prefix+name)
		s.states[prefix+name] = missing
	}
	s.exchanges = []string{prefix + "x", prefix + "y"}
	s.channels = []*channelState{{client: "A", number: 1}, {client: "A", number: 2}, {client: "B", number: 1}}
	if s.quorum { // use one channel per connection, because a closing connection could redeliver to its second channel and raise the delivery count
		s.channels = slices.Delete(s.channels, 1, 2)
	}
	for _, ch := range s.channels {
		ch.reset()
	}
	return s
}

// reset restores the state of a new connection, in which only channel 1 is open.
func (ch *channelState) reset() {
	*ch = channelState{client: ch.client, number: ch.number, open: ch.number == 1, consumers: map[string]string{}}
}

func (s *sequence) chance(percent int) bool { return s.IntN(100) < percent }

func oneOf[T any](s *sequence, choices ...T) T { return choices[s.IntN(len(choices))] }

func (s *sequence) generate() {
	for range 2 {
		s.do(s.declareExchange)
		s.do(s.declareQueue)
	}
	operations := []struct {
		weight int
		do     func()
	}{
		{10, s.declareQueue}, {2, s.deleteQueue}, {1, s.purge}, {4, s.declareExchange}, {1, s.deleteExchange}, {10, s.bind}, {3, s.unbind},
		{32, s.publish}, {10, s.get}, {8, s.consume}, {2, s.cancel}, {16, s.settle}, {4, s.qos}, {1, s.recover}, {4, s.changeMode},
		{3, s.pipeline}, {2, s.leave}, {1, s.unusualMethod},
	}
	var all []func()
	for _, o := range operations {
		// Vary the mix of operations between sequences.
		all = append(all, slices.Repeat([]func(){o.do}, o.weight*oneOf(s, 1, 1, 1, 3))...)
	}
	for range 60 {
		s.do(oneOf(s, all...))
	}
	for _, ch := range s.channels {
		if ch.open {
			s.doOn(ch, s.closeChannel)
		}
	}
	for _, queue := range s.queues {
		for i := 0; i < 10 && s.states[queue] != missing && s.states[queue] != locked && !strings.Contains(s.states[queue], ") 0 "); i++ {
			s.doOn(s.channels[0], func() { s.send("basic.get", uint16(0), queue, bits{true}) })
		}
	}
}

func (s *sequence) do(operation func()) { s.doOn(oneOf(s, s.channels...), operation) }

// doOn runs one operation on ch as a step. If the operation sends nothing, no step is recorded.
func (s *sequence) doOn(ch *channelState, operation func()) {
	if !ch.open {
		ch.reset()
		ch.open = true
		s.doOn(ch, func() { s.send("channel.open", "") })
	}
	next := &step{client: ch.client, queues: map[string]string{}}
	s.next, s.ch = next, ch
	if operation(); len(next.notes) == 0 {
		return
	}
	s.steps = append(s.steps, next)
	responses := s.run(next)
	next.responses = texts(responses)
	next.mayRace = ch.limited && slices.ContainsFunc(responses, isRedelivery)
	for _, queue := range s.queues {
		state := s.observe(queue)
		if state != s.states[queue] || state != missing && state != locked {
			next.queues[queue] = state
		}
		s.states[queue] = state
	}
	for _, a := range responses {
		s.learn(a)
	}
}

func isRedelivery(a response) bool { return a.method == "basic.deliver" && a.fields[2] == uint64(1) }

// learn updates the channel state from a response.
func (s *sequence) learn(a response) {
	ch := s.channels[slices.IndexFunc(s.channels, func(ch *channelState) bool { return ch.client == a.client && ch.number == max(a.channel, 1) })]
	switch a.method {
	case "basic.deliver":
		if tag := a.fields[0].(string); !strings.HasPrefix(tag, "auto") {
			ch.held = append(ch.held, heldMessage{a.fields[1].(uint64), ch.consumed, tag})
		}
	case "basic.get-ok":
		if ch.asked != "" {
			ch.held = append(ch.held, heldMessage{a.fields[0].(uint64), ch.asked, ""})
		}
	case "basic.cancel":
		delete(ch.consumers, a.fields[0].(string))
	case "channel.close", "channel.close-ok":
		ch.reset()
		ch.open = false
	case "connection.close", "connection.close-ok":
		ch.open = true
		s.doOn(ch, s.hangUp)
	}
}

func (s *sequence) send(method string, values ...any) {
	channel := s.ch.number
	if strings.HasPrefix(method, "connection.") {
		channel = 0
	}
	s.next.frames = append(s.next.frames, methodFrame(channel, method, values...)...)
	note := fmt.Sprintf("%s.%d %s", s.ch.client, channel, method)
	for _, v := range values {
		if text, ok := v.(string); ok {
			v = fmt.Sprintf("%q", text)
		}
		note += fmt.Sprint(" ", v)
	}
	s.next.notes = append(s.next.notes, note)
}

// await appends a harmless synchronous method, so that an asynchronous step also ends with a response.
func (s *sequence) await() {
	s.next.frames = append(s.next.frames, methodFrame(s.ch.number, "channel.flow", bits{true})...)
}

// queue returns a random queue whose index is at most last, preferring a queue that exists.
func (s *sequence) queue(last int) string {
	name := oneOf(s, s.queues[:last+1]...)
	for i := 0; i < 5 && s.states[name] == missing; i++ {
		name = oneOf(s, s.queues[:last+1]...)
	}
	return name
}

func (s *sequence) exchange() string { return oneOf(s, s.exchanges...) }

func isQuorum(queue string) bool { return strings.HasSuffix(queue, "quorum") }

// maybe sets the named field to one of the values, with the given probability in percent.
func (s *sequence) maybe(f *fields, percent int, name string, values ...any) {
	if !s.chance(percent) {
		return
	}
	var value table.Value
	switch v := oneOf(s, values...).(type) {
	case int:
		value = table.Int(int64(v))
	case int64:
		value = table.Int(v)
	case int32:
		value = table.Value{Type: 'I', Raw: encode(v)}
	case string:
		value = table.Text(v)
	case bool:
		value = table.Bool(v)
	case table.Value:
		value = v
	}
	*f = append(slices.DeleteFunc(slices.Clone(*f), func(f table.Field) bool { return f.Name == name }), table.Field{Name: name, Value: value})
}

const sixtyDays int64 = 60 * 24 * 60 * 60 * 1000

func (s *sequence) declareQueue() {
	role := s.IntN(len(s.queues))
	name := s.queues[role]
	d, known := s.declared[name]
	if !known || s.states[name] == missing || s.chance(20) && !isQuorum(name) { // never change a quorum queue's arguments, because RabbitMQ could report a different mismatch first
		d = s.queueDeclaration(role)
	}
	if s.states[name] == missing {
		s.declared[name] = d
	} else if !isQuorum(name) {
		s.maybe(&d.arguments, 30, "x-queue-type", "classic")
	}
	s.maybe(&d.arguments, 10, oneOf(s, "note", "x-ha-policy"), "all", 1)
	// Occasionally add an argument that has an invalid value or belongs to another queue type.
	s.maybe(&d.arguments, 6, oneOf(s, "x-message-ttl", "x-expires", "x-max-length", "x-max-length-bytes", "x-max-priority", "x-overflow",
		"x-queue-mode", "x-queue-version", "x-single-active-consumer", "x-queue-type", "x-queue-leader-locator", "x-dead-letter-strategy",
		"x-max-in-memory-length", "x-quorum-initial-group-size"), -1, "1000")
	if _, wrong := table.Find(d.arguments, "x-dead-letter-strategy"); wrong && !isQuorum(name) {
		// Known difference: if multiple arguments are invalid, the error may name a different one.
		d.arguments = slices.DeleteFunc(slices.Clone(d.arguments), func(f table.Field) bool { return f.Name == "x-delivery-limit" })
	}
	s.send("queue.declare", uint16(0), name, append(bits{s.chance(8)}, d.flags...), d.arguments)
}

func (s *sequence) queueDeclaration(role int) (d declaration) {
	d.flags = bits{s.chance(90), s.chance(6), s.chance(8)} // durable, exclusive, auto-delete
	a := &d.arguments
	if isQuorum(s.queues[role]) {
		s.maybe(a, 100, "x-queue-type", "quorum")
		s.maybe(a, 60, "x-delivery-limit", 0, 1, 2, 1000) // Known difference: with a limit of -1, RabbitMQ requeues messages at the tail
	} else {
		if s.prioritized && role != limitedQueue { // Known difference: on overflow, we drop the next message to be delivered, whatever its priority
			s.maybe(a, 80, "x-max-priority", 1, int32(3), 0)
		}
		s.maybe(a, 2, "x-delivery-limit", 1)
		s.maybe(a, 5, "x-queue-mode", "lazy")
	}
	s.maybe(a, 5, "x-expires", sixtyDays, 600_000, int32(600_000))
	s.maybe(a, 10, "x-message-ttl", sixtyDays, 600_000, int32(600_000))
	if s.timed {
		s.maybe(a, 25, "x-message-ttl", shortTTL)
	}
	switch {
	case s.prioritized || s.chance(30):
	case isQuorum(s.queues[role]): // Known difference: our server resets the delivery count of a dead letter
		s.maybe(a, 100, "x-dead-letter-exchange", "")
		s.maybe(a, 100, "x-dead-letter-routing-key", s.queues[plainQueue])
	case !s.quorum: // Known difference: our topic bindings do not match a dead-letter key that has # within a word
		s.maybe(a, 100, "x-dead-letter-exchange", "", s.exchange())
		s.maybe(a, 70, "x-dead-letter-routing-key", oneOf(s, s.queues[:rejectingQueue]...), oneOf(s, "", "a", "a.b", s.queues[plainQueue]))
	}
	switch role {
	case limitedQueue:
		s.maybe(a, 70, "x-max-length", 1, 2, int32(3))
		s.maybe(a, 30, "x-max-length-bytes", 5, 12)
		s.maybe(a, 10, "x-overflow", "drop-head")
	case rejectingQueue:
		s.maybe(a, 100, "x-max-length", 1, 2)
		s.maybe(a, 30, "x-max-length-bytes", 5, 12)
		s.maybe(a, 100, "x-overflow", "reject-publish")
		// Known difference: our queues accept dead letters even when full. Disable dead-lettering
		// here, because this queue's dead letters could otherwise be routed back to it.
		*a = slices.DeleteFunc(*a, func(f table.Field) bool { return strings.HasPrefix(f.Name, "x-dead") })
	default:
		s.maybe(a, 15, "x-single-active-consumer", true, true, false)
	}
	return d
}

func (s *sequence) deleteQueue() {
	s.send("queue.delete", uint16(0), s.queue(rejectingQueue), bits{s.chance(25), s.chance(25)})
}

func (s *sequence) purge() { s.send("queue.purge", uint16(0), s.queue(rejectingQueue), bits{}) }

func (s *sequence) declareExchange() {
	name := s.exchanges[len(s.steps)%2]
	d, known := s.declared[name]
	if !known || s.chance(20) {
		// An exchange keeps its type, so that bind can choose keys that suit it.
		d.kind = oneOf(s, "direct", "fanout", "topic", "topic", "headers")
		d.flags, d.arguments = bits{s.chance(90), s.chance(15), s.chance(4)}, nil // durable, auto-delete, internal
		s.maybe(&d.arguments, 25, "alternate-exchange", s.exchange())
		if known {
			d.kind = s.declared[name].kind
		}
		s.declared[name] = d
	}
	s.maybe(&d.arguments, 10, "note", "any")
	s.send("exchange.declare", uint16(0), name, d.kind, append(bits{known && s.chance(10)}, d.flags...), d.arguments)
}

func (s *sequence) deleteExchange() {
	s.send("exchange.delete", uint16(0), s.exchange(), bits{s.chance(50)})
}

func (s *sequence) key() string {
	return oneOf(s, "a", "a", "a", "a.b", "a.b", "b", "", "a.b.c", "a..b", "a.c#", "a*", "*")
}

func (s *sequence) headers() (f fields) {
	s.maybe(&f, 50, "colour", "red", "red", "blue")
	s.maybe(&f, 40, "size", 1, int32(1), "1", 2)
	s.maybe(&f, 15, "x-shape", "round")
	return f
}

func (s *sequence) bind() {
	from, key, arguments := s.exchange(), s.key(), fields{}
	if s.declared[from].kind == "topic" && s.chance(70) {
		key = oneOf(s, "#", "*", "a.*", "a.#", "#.b", "*.*", "#.#", "*.#.b", "a.*.b", "#.c#")
	}
	if s.declared[from].kind == "headers" {
		key, arguments = "", s.headers()
		s.maybe(&arguments, 10, "colour", table.Value{Type: 'V'})
		s.maybe(&arguments, 70, "x-match", "all", "any", "any", "all-with-x", "any-with-x")
	}
	if s.declared[from].kind == "headers" { // vary the key or arguments that this exchange type ignores
		key = oneOf(s, "", "", "a")
	} else {
		s.maybe(&arguments, 30, "note", "a", "b")
	}
	r := request{"queue", []any{uint16(0), s.queue(limitedQueue), from, key, bits{}, arguments}}
	if s.chance(20) {
		r.method, r.values[1] = "exchange", s.exchange()
	}
	if _, known := s.declared[from]; known { // remember the binding only if the exchange is declared, because the key must suit its type
		s.bound = append(s.bound, r)
	}
	s.send(r.method+".bind", r.values...)
}

func (s *sequence) unbind() {
	if len(s.bound) == 0 {
		return
	}
	r := oneOf(s, s.bound...)
	if r.method == "queue" {
		if s.states[r.values[1].(string)] == locked { // Known difference: we reject unbinding another connection's exclusive queue, even if the binding does not exist
			return
		}
		r.values = slices.Delete(slices.Clone(r.values), 4, 5) // queue.unbind has no no-wait flag
	}
	s.send(r.method+".unbind", r.values...)
}

func (s *sequence) publish() {
	exchange, key, headers := "", s.queue(rejectingQueue), s.headers()
	if s.chance(50) {
		exchange, key = s.exchange(), s.key()
	}
	if len(key) > 1 && strings.ContainsAny(key, "*#") { // Known difference: our server always delivers a headers table for such a key
		s.maybe(&headers, 100, "note", "any")
	}
	if key != s.queues[rejectingQueue] && !s.quorum { // Known difference: in a quorum queue, dead-lettering preserves a message's CC keys
		s.maybe(&headers, 10, oneOf(s, "CC", "BCC"), table.Array(table.Text(s.key()), table.Text(s.queue(limitedQueue))))
	}
	if key == s.queues[rejectingQueue] && len(s.ch.postponed) > 0 { // Known difference: if a queue rejects a transaction's message, we also discard its acknowledgements
		return
	}
	s.sendMessage(exchange, key, headers)
	if s.ch.mode == "tx" { // Known difference: our server routes messages at commit time, so end the transaction now
		s.endTransaction()
	} else {
		s.await()
	}
}

func (s *sequence) sendMessage(exchange, key string, headers fields) {
	flags, values := uint16(0x1000), []any{oneOf[byte](s, 1, 1, 1, 2)} // the delivery mode
	if len(headers) > 0 {
		flags, values = flags|0x2000, append([]any{headers}, values...)
	}
	if s.chance(40) && !s.quorum { // Known difference: quorum queues have no priorities
		flags, values = flags|0x0800, append(values, oneOf[byte](s, 0, 1, 2, 9))
	}
	if s.timed && s.chance(30) {
		flags, values = flags|0x0100, append(values, fmt.Sprint(shortTTL))
	} else if s.chance(5) {
		flags, values = flags|0x0100, append(values, fmt.Sprint(sixtyDays))
	}
	s.numbers++
	body := fmt.Sprint("m", s.numbers, oneOf(s, "", "", "-long"))
	s.send("basic.publish", uint16(0), exchange, key, bits{s.chance(30)})
	s.next.frames = append(s.next.frames, contentFrames(s.ch.number, encode(flags, encode(values...)), body)...)
	s.next.notes[len(s.next.notes)-1] += fmt.Sprintf(" %s %x%v", body, flags, values)
}

func (s *sequence) get() { s.getFrom(s.queue(rejectingQueue)) }

// taken reports whether queue is a quorum queue with a consumer or an unsettled message. The
// sequence takes no more messages from such a queue, because RabbitMQ would requeue multiple
// messages in a different order.
func (s *sequence) taken(queue string) bool {
	return isQuorum(queue) && slices.ContainsFunc(s.channels, func(ch *channelState) bool {
		return ch.consumed == queue && len(ch.consumers) > 0 ||
			slices.ContainsFunc(slices.Concat(ch.held, ch.postponed), func(m heldMessage) bool { return m.queue == queue })
	})
}

func (s *sequence) getFrom(queue string) {
	if s.taken(queue) {
		return
	}
	noAck := s.chance(25)
	if s.ch.asked = queue; noAck {
		s.ch.asked = ""
	}
	s.send("basic.get", uint16(0), queue, bits{noAck})
}

func (s *sequence) consume() {
	ch := s.ch
	if len(ch.consumers) == 0 {
		ch.consumed = s.queue(typedQueue)
	}
	if s.taken(ch.consumed) {
		return
	}
	s.numbers++
	noAck := s.chance(15) && !ch.limited // Known difference: our per-channel prefetch limit does not apply to no-ack consumers
	ch.automatic = ch.automatic || noAck
	tag, priority := fmt.Sprint(map[bool]string{true: "auto", false: "c"}[noAck], s.numbers), oneOf(s, s.numbers, -s.numbers)
	if _, single := table.Find(s.declared[ch.consumed].arguments, "x-single-active-consumer"); single {
		priority = -s.numbers // Known difference: our server activates the oldest consumer next, regardless of priority
	}
	exclusive := s.chance(8)
	if isQuorum(ch.consumed) { // Known difference: our quorum queues allow exclusive consumers, and requeue messages in place
		exclusive = false
		s.send("basic.qos", uint32(0), uint16(1), bits{})
		if s.chance(10) {
			s.send("basic.qos", uint32(0), uint16(1), bits{true})
		}
	}
	ch.consumers[tag] = ch.consumed
	s.send("basic.consume", uint16(0), ch.consumed, tag, bits{false, noAck, exclusive}, fields{{Name: "x-priority", Value: table.Int(int64(priority))}})
}

func (s *sequence) cancel() {
	tag := oneOf(s, append(slices.Sorted(maps.Keys(s.ch.consumers)), "unknown")...)
	delete(s.ch.consumers, tag)
	s.send("basic.cancel", tag, bits{})
}

func (s *sequence) settle() {
	if s.sendSettlement() {
		s.await()
	}
}

func (s *sequence) sendSettlement() (sent bool) {
	ch := s.ch
	if s.chance(2) {
		s.send("basic.ack", oneOf[uint64](s, 1000, 1), bits{s.chance(50)})
		ch.held = slices.DeleteFunc(ch.held, func(m heldMessage) bool { return m.tag == 1 })
		return true
	}
	if len(ch.held) == 0 {
		return false
	}
	i := s.IntN(len(ch.held))
	tag, first, multiple := ch.held[i].tag, i, s.chance(30)
	if multiple {
		first = 0
		if i == len(ch.held)-1 && s.chance(30) {
			tag = 0
		}
	}
	switch {
	case s.chance(35) || !sameSource(ch.held[first:i+1]):
		s.send("basic.ack", tag, bits{multiple})
	case multiple || s.chance(50):
		s.send("basic.nack", tag, bits{multiple, s.chance(50)})
	default:
		s.send("basic.reject", tag, bits{s.chance(50)})
	}
	if ch.mode == "tx" {
		ch.postponed = append(ch.postponed, ch.held[first:i+1]...)
	}
	ch.held = slices.Delete(ch.held, first, i+1)
	return true
}

// sameSource reports whether all the messages were delivered to the same consumer. RabbitMQ
// requeues messages from different consumers in an undefined order.
func sameSource(list []heldMessage) bool {
	return len(list) < 2 || !slices.ContainsFunc(list, func(m heldMessage) bool {
		return m.consumer == "" || m.consumer != list[0].consumer || m.queue != list[0].queue
	})
}

func (s *sequence) qos() {
	// Set no global limit while a basic.get message is unsettled: RabbitMQ would count it forever.
	global := s.chance(30) && !s.ch.automatic && !slices.ContainsFunc(slices.Concat(s.ch.held, s.ch.postponed), func(m heldMessage) bool { return m.consumer == "" })
	s.ch.limited = global
	s.send("basic.qos", uint32(0), oneOf[uint16](s, 0, 1, 1, 2, 3), bits{global})
}

func (s *sequence) recover() {
	if sameSource(s.ch.held) {
		s.ch.held = nil
		s.send("basic.recover", bits{true})
	}
}

func (s *sequence) changeMode() {
	switch ch := s.ch; {
	case ch.mode == "tx" && s.chance(90), s.chance(3):
		s.endTransaction()
	case s.chance(60):
		ch.mode = "confirm"
		s.send("confirm.select", bits{})
	default:
		ch.mode = "tx"
		s.send("tx.select")
	}
}

func (s *sequence) endTransaction() {
	ch := s.ch
	if s.chance(70) {
		s.send("tx.commit")
	} else {
		s.send("tx.rollback")
		ch.held = append(ch.held, ch.postponed...)
		slices.SortFunc(ch.held, func(a, b heldMessage) int { return int(a.tag) - int(b.tag) })
	}
	ch.postponed = nil
}

// pipeline sends multiple methods without waiting for responses. They must take effect in order.
func (s *sequence) pipeline() {
	queue := s.queue(rejectingQueue)
	if s.ch.mode != "" || s.timed || s.quorum || slices.ContainsFunc(s.channels, func(ch *channelState) bool { return len(ch.consumers) > 0 }) {
		return
	}
	if len(s.ch.held) > 0 {
		queue = s.ch.held[0].queue
	}
	if _, leaves := table.Find(s.declared[queue].arguments, "x-dead-letter-exchange"); leaves {
		return // RabbitMQ dead-letters asynchronously, so the order of effects would be undefined
	}
	for range 3 {
		if slices.ContainsFunc(s.ch.held, func(m heldMessage) bool { return m.queue != queue }) || !s.sendSettlement() {
			s.sendMessage("", queue, nil)
		}
	}
	s.getFrom(queue)
}

func (s *sequence) leave() {
	leave := oneOf(s, s.closeChannel, s.closeChannel, s.hangUp, func() { s.send("connection.close", uint16(200), "", uint32(0)) })
	for _, ch := range s.channels {
		holds := func(other *channelState) bool { return other.client == ch.client && other != ch && len(other.held) > 0 }
		if ch.client == s.ch.client && ch.automatic && slices.ContainsFunc(s.channels, holds) {
			leave = s.closeChannel // Known difference: RabbitMQ may redeliver these messages to the closing connection
		}
	}
	leave()
}

func (s *sequence) closeChannel() { s.send("channel.close", uint16(200), "", uint32(0)) }

func (s *sequence) hangUp() {
	s.next.hangUp = true
	s.next.notes = append(s.next.notes, s.ch.client+" closes its socket")
	for _, ch := range s.channels {
		if ch.client == s.ch.client {
			ch.reset()
		}
	}
}

// unusualMethod sends a method that clients rarely use. The server rejects most of them.
func (s *sequence) unusualMethod() {
	const replyTo = "amq.rabbitmq.reply-to"
	none, queue, exchange := uint16(0), s.queue(typedQueue), s.exchange()
	r := oneOf(s, []request{
		{"queue.declare", []any{none, replyTo, bits{s.chance(50)}, fields{}}},
		{"queue.declare", []any{none, "amq.mine", bits{s.chance(50)}, fields{}}},
		{"queue.declare", []any{none, "", bits{s.chance(20), false, true}, fields{}}},
		{"queue.declare", []any{none, "", bits{false, true}, fields{{Name: "x-queue-type", Value: table.Text("quorum")}}}},
		{"queue.declare", []any{none, queue + "\n", bits{true}, fields{}}},
		{"queue.delete", []any{none, queue + "\r\n", bits{}}},
		{"queue.purge", []any{none, "", bits{}}},
		{"queue.bind", []any{none, queue, "", "", bits{}, fields{}}},
		{"queue.bind", []any{none, "none", oneOf(s, "", "none", exchange), "", bits{}, fields{}}},
		{"queue.unbind", []any{none, "none", oneOf(s, "", "none", exchange), "", fields{}}},
		{"exchange.bind", []any{none, oneOf(s, "", "none"), oneOf(s, "", "nothing", exchange), "", bits{}, fields{}}},
		{"exchange.unbind", []any{none, oneOf(s, "", "none"), oneOf(s, "", "nothing", exchange), "", bits{}, fields{}}},
		{"exchange.declare", []any{none, oneOf(s, "", "amq.mine", "amq.topic", "amq.match"), oneOf(s, "topic", "headers", "odd"), bits{s.chance(20), s.chance(70)}, fields{}}},
		{"exchange.delete", []any{none, oneOf(s, "", "none", "amq.none", "amq.direct"), bits{}}},
		{"basic.consume", []any{none, replyTo, "auto", bits{}, fields{}}},
		{"basic.get", []any{none, replyTo, bits{true}}},
		{"basic.qos", []any{uint32(1), none, bits{}}},
		{"basic.recover", []any{bits{false}}},
		{"channel.flow", []any{bits{false}}},
	}...)
	s.send(r.method, r.values...)
}
