package sim

import (
	"fmt"
	"reflect"
	"time"

	"quorumlab/node"
)

// Network configures the simulated network. What happens to a message depends only on the seed, the
// link and the message's sequence number on that link, and each of the properties below uses a
// separate random stream. Messages can arrive out of order if their latencies differ.
type Network struct {
	// Latency is the one-way delay of each message, in addition to any delay between regions.
	Latency Distribution
	// Regions specifies where the machines are located. The zero value puts all of them in the same
	// region.
	Regions Regions
	// Bandwidth is the capacity of each link in bytes per second. Each message is transmitted after
	// all earlier messages, and is dropped if it would be queued for more than a second. If zero,
	// bandwidth is unlimited.
	Bandwidth int64
	// Loss is the probability that a message is lost.
	Loss float64
	// Duplication is the probability that a message arrives twice.
	Duplication float64
	// Reordering is the probability that a message's latency is multiplied by a random factor of up
	// to ten, so that it can arrive after later messages.
	Reordering float64
	// Corruption is the probability that a message is corrupted in transit. The checksum detects
	// the corruption, and the message is dropped.
	Corruption float64
}

func (n Network) validate() error {
	if n.Bandwidth < 0 {
		return fmt.Errorf("bandwidth: %d is negative", n.Bandwidth)
	}
	return allValid(named("latency", n.Latency.Validate()), named("regions", n.Regions.validate()),
		probability("loss", n.Loss), probability("duplication", n.Duplication),
		probability("reordering", n.Reordering), probability("corruption", n.Corruption))
}

// condition returns the condition of a link that no fault affects.
func (n *Network) condition() linkCondition {
	return linkCondition{
		loss: n.Loss, duplication: n.Duplication, reordering: n.Reordering, corruption: n.Corruption,
		bandwidth: n.Bandwidth,
	}
}

// sizeOf returns the length of a message on the wire, in bytes. It assumes 64 bytes if the message
// does not implement node.Sizer.
func sizeOf(m node.Message) int {
	if s, ok := m.(node.Sizer); ok {
		return s.Size()
	}
	return 64
}

// send sends a message over link l. In strict mode, seal is the hash of the message.
func (w *World) send(l *link, message node.Message, seal uint32) {
	w.stats.MessagesSent++
	id := uint64(w.stats.MessagesSent)
	if t := reflect.TypeOf(message); t != l.latest {
		if named, is := message.(node.TypeNamer); is {
			l.latest, l.kind = reflect.TypeFor[link](), w.kindNamed(named.TypeName())
		} else {
			l.latest, l.kind = t, w.kindOf(t)
		}
		l.kinds.add(l.kind)
	}
	size, kind := sizeOf(message), l.kind
	w.stats.BytesSent += size
	if w.recordSubject(Sent, l.sending, id^uint64(kind)<<40^uint64(size)<<48) {
		w.publish(Event{Kind: Sent, Machine: l.from.id, Peer: l.to.id, Message: message, MessageID: id})
	}
	if len(w.restarts) > 0 {
		w.causeRestarts(l, kind)
	}
	w.update(l)
	draw := l.number()
	// Construct the event in place, because copying it would cost as much as generating the random
	// numbers.
	w.queue.ensureFreeSlot()
	slot, e := w.queue.reserve()
	e.kind = arrival
	e.duplicate = false
	e.corrupt = false
	e.incarnation = seal
	e.link = l
	e.number = id
	e.message = message
	switch {
	case l.from == l.to:
		w.queue.enqueue(w.now, w.now, slot)
	case !l.plain:
		w.transmit(l, slot, draw, size, kind)
	case l.loses(draw):
		w.lose(slot, Loss)
	case w.constantLatency:
		w.queue.enqueueInOrder(w.now, l.arrivesAt(w.now+l.distance+w.latency), slot)
	default:
		s := substream(draw, purposeLatency)
		w.queue.enqueue(w.now, l.arrivesAt(w.now+l.distance+int64(w.config.Network.Latency.sample(&s))), slot)
	}
}

// transmit is the slow path of send, for links that can do more than delay or lose a message.
func (w *World) transmit(l *link, slot uint32, draw stream, size, kind int) {
	if l.rules != nil && w.showToRules(departing{link: l, slot: slot, draw: draw, kind: kind}) {
		w.queue.release(slot)
		return
	}
	if l.cut {
		w.lose(slot, Cut)
		return
	}
	free := max(l.free, w.now)
	leaves, ok := l.departure(w.now, size)
	if w.metered && (!ok || leaves > w.now) {
		w.exposeLimits(l)
	}
	if !ok {
		w.lose(slot, Overflow)
		return
	}
	if w.causes != nil && l.bandwidth > 0 {
		w.causes.Transmitted(time.Duration(free), time.Duration(leaves))
	}
	if l.loses(draw) {
		w.lose(slot, Loss)
		return
	}
	if l.filters(w, draw, kind) {
		w.lose(slot, Filtered)
		return
	}
	w.travel(l, slot, draw, leaves, kind)
	if l.rules != nil {
		w.echoes(l, slot, draw, leaves, kind)
	}
	if l.duplication > 0 {
		if s := substream(draw, purposeDuplicate); s.chance(l.duplication) {
			w.stats.MessagesDuplicated++
			second := w.queue.store(w.queue.slab[slot])
			w.queue.slab[second].duplicate = true
			w.travel(l, second, s, leaves, kind) // the duplicate's latency is sampled independently
		}
	}
}

// travel schedules the arrival of a message, or holds the message while the link is
// clogged.
func (w *World) travel(l *link, slot uint32, draw stream, leaves int64, kind int) {
	w.queue.slab[slot].corrupt = l.corrupts(draw)
	arrives := leaves + l.delay(w, draw, kind)
	if l.clogged {
		w.hold(slot, arrives-w.now)
		return
	}
	w.queue.enqueue(w.now, l.arrivesAt(arrives), slot)
}

// arrive handles the arrival of a message at the receiving machine.
func (w *World) arrive(e *event, slot uint32) {
	l, m := e.link, e.link.to
	w.update(l)
	switch {
	case l.cut:
		w.exposeArrival(l)
		w.lose(slot, Cut)
	case l.clogged:
		w.exposeArrival(l)
		w.hold(slot, 0)
	case l.rules != nil && e.isStopped():
		w.exposeArrival(l)
		w.stats.MessagesFiltered++
		w.lose(slot, Filtered)
	case !m.up:
		w.lose(slot, MachineDown)
	case e.corrupt:
		w.stats.MessagesCorrupted++
		w.lose(slot, Corrupt)
	case w.config.Strict || m.busy || m.condition.paused || !m.inbox.empty():
		w.offer(m, slot)
	default: // common case: bypass the inbox
		w.deliver(e, slot)
	}
}

// deliver passes a message to the receiving machine's handler.
func (w *World) deliver(e *event, slot uint32) {
	l, m, message, id, duplicate := e.link, e.link.to, e.message, e.number, e.duplicate
	w.queue.release(slot)
	w.stats.MessagesDelivered++
	if w.recordSubject(Delivered, l.delivery, id) {
		w.publish(Event{Kind: Delivered, Machine: m.id, Peer: l.from.id, Message: message, MessageID: id, Duplicate: duplicate})
	}
	m.cost = m.costOf(message)
	w.calling = m
	m.handler.Receive(l.from.id, message)
	w.finishCall(m)
}

// lose drops the message in the given slot and releases the slot.
func (w *World) lose(slot uint32, reason Reason) {
	e := w.queue.slab[slot]
	w.queue.release(slot)
	w.drop(&e, reason)
}

// drop records a lost message in the statistics and the trace.
func (w *World) drop(e *event, reason Reason) {
	from, to := e.link.from.id, e.link.to.id
	w.stats.MessagesDropped++
	if reason == Loss && !e.link.to.inOutage() {
		w.randomLosses++
	}
	e.link.disturbed = w.now
	if w.record(Dropped, from, to, e.number^uint64(reason)<<56) {
		w.publish(Event{Kind: Dropped, Machine: from, Peer: to, Message: e.message, MessageID: e.number, Reason: reason})
	}
}
