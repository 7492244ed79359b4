package mq

import (
	"strings"

	"quorumlab/internal/consensus/blob"
)

// A snapshot is decoded into a fresh state machine and validated as it is read, so that a malformed
// snapshot cannot produce a state that no sequence of commands could reach.

// head holds the metadata from the start of a snapshot that is needed to decode the messages and
// other bulk data that follow.
type head struct {
	version      byte
	long, topics bool
	values       uint64  // number of stored values
	queues, logs [][]int // piece lengths for each queue and log
}

func (m *Machine) restoreHead(r *reader, h *head) bool {
	first := r.byte()
	h.version = first &^ (snapshotLong | snapshotTopics)
	h.long = first&snapshotLong > 0
	h.topics = first&snapshotTopics > 0
	if h.version != snapshotVersion && h.version != snapshotVersionUses {
		return false
	}
	m.clock.now = r.duration()
	m.clock.term = r.number()
	m.clock.reading = r.duration()
	m.nextPos = r.number()
	m.generation = r.number()
	if m.clock.now < 0 || m.clock.now > endOfTime || m.nextPos == 0 {
		return false
	}
	h.queues = m.restoreQueues(r)
	h.logs = m.restoreLogs(r)
	m.restoreExchanges(r)
	m.restoreProducers(r)
	if r.failed || !m.linkDeadLetters() {
		return false
	}
	if h.version >= snapshotVersionUses {
		if !m.restoreUses(r) {
			return false
		}
		h.values = r.number()
	}
	return !r.failed
}

// restoreBody decodes the body of a snapshot: the values, messages, log records and Kafka topics.
func (m *Machine) restoreBody(body blob.List, h head) bool {
	r := &bodyReader{rest: blob.NewReader(body), longFollows: h.long}
	if !m.restoreValues(r, h.values) || m.tracksUses() != (h.version >= snapshotVersionUses) {
		return false
	}
	for i, q := range m.queues.sorted {
		if !q.restorePieces(m, r, h.queues[i]) {
			return false
		}
		q.dueAt(m, 0)
	}
	r.fixed = true
	for i, l := range m.logs.sorted {
		if !l.restorePieces(m, r, h.logs[i]) {
			return false
		}
	}
	m.due = 0 // force the next command to recompute the deadline
	return !r.failed && m.restoreTopics(r, h.topics) && r.rest.Len() == 0 && (!h.long || m.hasLong())
}

// lengths reads the lengths of n pieces.
func (r *reader) lengths(n uint64) []int {
	if n > uint64(len(r.rest)) {
		r.fail()
		return nil
	}
	list := make([]int, n)
	for i := range list {
		list[i] = int(r.number32())
	}
	return list
}

// name reads the next name in a sorted list, and checks that it is valid and sorts after *previous.
func (r *reader) name(previous *string) string {
	name := r.string()
	if checkName("", name) != nil || name <= *previous {
		r.fail()
	}
	*previous = name
	return name
}

func (m *Machine) restoreQueues(r *reader) (pieces [][]int) {
	var previous string
	for n := r.count(); n > 0 && !r.failed; n-- {
		q := &queue{name: r.name(&previous), options: decodeQueueOptions(r)}
		q.Counters.decode(r)
		q.next, q.cursor = r.number(), r.number()
		pieces = append(pieces, r.lengths(r.number()))
		if r.failed || q.options.check() != nil || q.options != q.options.withDefaults() ||
			q.cursor == 0 || q.cursor > q.next {
			r.fail()
			return nil
		}
		m.queues.add(q)
	}
	return pieces
}

// linkDeadLetters resolves each queue's dead-letter queue by name. It returns false if a
// dead-letter queue is missing or the links form a cycle.
func (m *Machine) linkDeadLetters() bool {
	for _, q := range m.queues.sorted {
		if q.options.DeadLetters == "" {
			continue
		}
		target, ok := m.queues.get(q.options.DeadLetters)
		if !ok {
			return false
		}
		q.deadLetters = target
		target.sources++
	}
	for _, q := range m.queues.sorted { // reject cycles
		steps := 0
		for ; q != nil; q = q.deadLetters {
			steps++
			if steps > m.queues.count() {
				return false
			}
		}
	}
	return true
}

// maxSegments limits how much memory a malformed snapshot can make us allocate.
const maxSegments = 1 << 26

func (q *queue) restorePieces(m *Machine, r *bodyReader, lengths []int) bool {
	fresh := uint64(0) // number of messages that were never delivered
	for _, length := range lengths {
		var restored piece
		p := restored.restore(r, length)
		number := p.number()
		first := q.segments.first
		if len(q.segments.list) > 0 && (number < first+uint64(len(q.segments.list)) || number-first > maxSegments) {
			return false
		}
		live := p.count()
		if p.failed || live < 1 || live > segmentSize || number > (q.next-1)/segmentSize {
			return false
		}
		previous := -1
		var key string
		for range live {
			i := int(p.byte())
			pos := number*segmentSize + uint64(i)
			if i <= previous || pos >= q.next {
				return false
			}
			previous = i
			msg := q.segments.put(pos)
			if !msg.decode(p, &key) || !q.restoreMessage(m, msg) {
				return false
			}
			if pos >= q.cursor {
				fresh++
			}
		}
		if !p.done() {
			return false
		}
		seg := q.segments.of(number * segmentSize)
		seg.piece = restored
		if q.ready > 0 && q.headPos()/segmentSize == number && q.segments.at(q.headPos()) != nil {
			q.headExpiry() // cache the first message's expiry time before the decoded messages are freed
		}
		seg.freeze()
	}
	return !r.failed && fresh == q.next-q.cursor
}

// decode reads a message and reports whether it is valid. *key holds the previous message's routing
// key, which is reused if it is the same to save an allocation.
func (msg *message) decode(r *pieceReader, key *string) bool {
	msg.state = messageState(r.byte())
	msg.deliveries = r.number32()
	msg.published = r.duration()
	if msg.state == leased {
		msg.consumer = ConsumerID(r.number())
		msg.leasedAt = r.duration()
		msg.deadline = r.duration()
	}
	if k := r.bytes(); string(k) != *key {
		*key = string(k)
	}
	msg.key = *key
	msg.content = r.content()
	parts := r.byte()
	if parts&hasDeadLetter != 0 {
		msg.deadLetter = &deadLetter{Death: *decodeDeath(&r.reader)}
	}
	if parts&hasMore != 0 {
		msg.exchange, msg.properties = r.string(), r.number32()
		msg.expires, msg.priority = r.duration(), r.byte()
		if counts := decodeCounts(&r.reader); msg.deadLetter != nil {
			msg.deadLetter.counts = counts
		} else if len(counts) > 0 {
			return false
		}
	}
	return !r.failed && parts == msg.parts() && int(msg.properties) <= msg.content.Len() && msg.expires >= 0
}

// restoreMessage validates a restored message against its position and updates the queue's heaps
// and counters.
func (q *queue) restoreMessage(m *Machine, msg *message) bool {
	if msg.published < 0 || msg.published > m.clock.now {
		return false
	}
	switch {
	case msg.state == ready && msg.pos >= q.cursor && msg.deliveries == 0 && q.options.MaxPriority == 0:
		q.markReady(m, msg)
	case msg.state == ready && msg.pos < q.cursor:
		q.markReady(m, msg)
		q.returned.push(q.rank(msg))
	case msg.state == leased && msg.pos < q.cursor && msg.deliveries > 0:
		if q.options.Contract == AtMostOnce || msg.leasedAt < 0 || msg.leasedAt > m.clock.now ||
			msg.deadline < msg.leasedAt || msg.deadline > msg.leasedAt+MaxLease {
			return false
		}
		q.held.push(msg)
	default:
		return false
	}
	return true
}

func (m *Machine) restoreExchanges(r *reader) {
	type binding struct{ pattern, name string }
	var previous string
	bindings := map[*exchange][]binding{}
	for n := r.count(); n > 0 && !r.failed; n-- {
		name := r.name(&previous)
		kind, options := decodeExchange(r)
		x := newExchange(name, kind, options)
		for n := r.count(); n > 0 && !r.failed; n-- {
			bindings[x] = append(bindings[x], binding{pattern: r.string(), name: r.string()})
		}
		if x.kind > lastExchangeType || x.options.check() != nil {
			r.fail()
			return
		}
		m.exchanges.add(x)
	}
	for _, x := range m.exchanges.sorted { // resolve bindings now that all exchanges exist
		for _, b := range bindings[x] {
			marked, label, labelled := strings.Cut(b.name, labelMark)
			name, toExchange := strings.CutPrefix(marked, exchangePrefix)
			t, missing := m.target(name, toExchange)
			if strings.HasPrefix(marked, topicMark) { // restoreTopics checks later that the topic exists
				t, missing = target{topic: marked}, nil
			}
			emptyLabel := labelled && label == ""
			if missing != nil || x.kind.checkPattern(b.pattern) != nil || checkLabel(label) != nil || emptyLabel {
				r.fail()
				return
			}
			p, _ := x.search(b.pattern, t.name(), label)
			if !x.bindings.isEnd(p) {
				r.fail()
				return
			}
			m.bind(x, p, boundTarget{b.pattern, label, t})
		}
	}
}

// restoreUses decodes the gateways, subscriptions and last-use times written by appendUses.
func (m *Machine) restoreUses(r *reader) bool {
	m.lastGateway = GatewayID(r.number32())
	for n := r.count(); n > 0 && !r.failed; n-- {
		g := gateway{id: GatewayID(r.number32()), deadline: r.duration()}
		i, known := m.findGateway(g.id)
		if known || i < len(m.gateways) || g.id == 0 || g.id > m.lastGateway ||
			g.deadline < 0 || g.deadline > m.clock.now+MaxGatewayTimeout {
			return false
		}
		m.gateways = append(m.gateways, g)
	}
	for _, q := range m.queues.sorted {
		q.used = r.duration()
		unexpectedUse := q.used > 0 && q.options.Expires == 0 // only a queue that can expire saves its last use
		if q.used < 0 || q.used > m.clock.now || unexpectedUse {
			return false
		}
		for n := r.count(); n > 0 && !r.failed; n-- {
			s := subscription{consumer: ConsumerID(r.number()), exclusive: r.bool()}
			_, alive := m.findGateway(s.consumer.gateway())
			if !alive || q.subscription(s.consumer) >= 0 {
				return false
			}
			q.subscriptions = append(q.subscriptions, s)
		}
	}
	return !r.failed
}

func (m *Machine) restoreProducers(r *reader) {
	for n := r.count(); n > 0 && !r.failed; n-- {
		p := &producer{id: ProducerID(r.number()), highest: r.number()}
		lastSeen := r.duration()
		for i := range p.responses {
			p.responses[i] = storedResponse{value: r.number(), content: r.number()}
		}
		newest := m.producers.newest
		invalidID := p.id == 0 || m.producers.byID[p.id] != nil
		invalidTime := lastSeen < 0 || lastSeen > m.clock.now
		outOfOrder := newest != nil && newest.lastSeen > lastSeen
		if invalidID || p.highest == 0 || invalidTime || outOfOrder {
			r.fail()
			return
		}
		m.producers.touch(p, lastSeen)
	}
}
