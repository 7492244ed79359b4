package sim

import (
	"math"
	"reflect"
	"time"

	"quorumlab/node"
)

// link is a one-way network connection between two machines.
type link struct {
	from, to *machine
	seed     stream       // seeds the random stream of each message
	sent     uint64       // number of messages sent so far
	distance int64        // one-way latency between the two regions, in nanoseconds
	free     int64        // time at which all queued messages will have been transmitted, if bandwidth is limited
	latest   reflect.Type // type of the last message, cached because the next is often the same
	kind     int          // number of the cached type; see kindOf
	sending  uint64       // fingerprint subject for Sent events
	delivery uint64       // fingerprint subject for Delivered events
	plain    bool         // enables the fast path: the link joins distinct machines and only delays or loses messages
	version  uint32       // value of World.linkVersion when the condition was computed
	linkCondition

	due       int64 // time by which all messages sent so far will have arrived; see Rounds
	disturbed int64 // last time that a message was lost, or was released after a Clog fault had held it
	wiring    Wiring
	kinds     kindSet // types of all messages sent so far
}

// mayFail reports whether the link is subject to faults.
func (l *link) mayFail() bool { return (!l.from.healed || !l.to.healed) && !l.wiring.Reliable }

// Wiring specifies how an individual link differs from the rest of the network.
type Wiring struct {
	Latency  *Distribution // extra latency on top of Network.Latency, or nil
	Reliable bool          // the link is immune to faults
}

// Wire sets a function that returns the [Wiring] of each link. It must be called before any
// machines are added.
func (w *World) Wire(wiring func(from, to node.ID) Wiring) { w.wiring = wiring }

// join initialises l as the link from one machine to another.
func (l *link) join(from, to *machine) {
	config := &from.world.config
	l.from, l.to = from, to
	l.latest = reflect.TypeFor[link]() // sentinel that matches no message type
	l.distance = config.Network.Regions.distance(from.id, to.id)
	l.sending, l.delivery = subject(Sent, from.id, to.id), subject(Delivered, to.id, from.id)
	if wiring := from.world.wiring; wiring != nil {
		l.wiring = wiring(from.id, to.id)
	}
	l.reseed(config.Seed)
	from.links = append(from.links, l)
}

// reseed reinitialises the link's random stream from the given world seed.
func (l *link) reseed(seed uint64) {
	l.seed = streamOf(seed, purposeLink, uint64(l.from.id), uint64(l.to.id))
}

// number assigns the next sequence number on the link to a message, and returns that message's
// random stream.
func (l *link) number() stream {
	l.sent++
	return stream(scramble(uint64(l.seed) + l.sent*golden))
}

// substream derives a stream for a single purpose, such as loss or latency, from a message's random
// stream.
func substream(message stream, purpose uint64) stream { return message ^ stream(purpose<<56) }

// maxQueue is the maximum time that a message may be queued on a bandwidth-limited link. It models
// a router that drops messages when its buffer is full. Without this limit, a link would deliver
// stale messages long after its bandwidth had recovered.
const maxQueue = int64(time.Second)

// departure queues a message of the given size behind all earlier messages, and returns the time at
// which it will have been transmitted. It returns false if the link's queue is full.
func (l *link) departure(now int64, size int) (leaves int64, ok bool) {
	if l.bandwidth == 0 {
		return now, true
	}
	if l.free > now+maxQueue {
		return 0, false
	}
	l.free = max(l.free, now) + int64(transmission(size, l.bandwidth))
	// Cap the backlog at one year to prevent overflow.
	l.free = min(l.free, now+int64(bounded(math.Inf(1))))
	return l.free, true
}

// loses randomly decides whether the network loses a message.
func (l *link) loses(message stream) bool {
	if l.loss == 0 {
		return false
	}
	s := substream(message, purposeLoss)
	return s.chance(l.loss)
}

// filters reports whether any active fault on the link drops a message.
func (l *link) filters(w *World, message stream, kind int) bool {
	for r := l.rules; r != nil; r = r.next {
		if r.drops(w, message, kind) {
			w.stats.MessagesFiltered++
			return true
		}
	}
	return false
}

// delay samples the time between a message's departure and its arrival, in nanoseconds.
func (l *link) delay(w *World, message stream, kind int) int64 {
	s := substream(message, purposeLatency)
	delay := l.distance + int64(w.config.Network.Latency.sample(&s))
	if own := l.wiring.Latency; own != nil {
		delay += int64(own.sample(&s))
	}
	if l.reordering > 0 {
		if s := substream(message, purposeReorder); s.chance(l.reordering) {
			delay += int64(9 * s.float() * float64(delay))
		}
	}
	for r := l.rules; r != nil; r = r.next {
		delay += r.delays(w, message, kind)
	}
	return delay
}

// corrupts randomly decides whether a message is corrupted in transit.
func (l *link) corrupts(message stream) bool {
	if l.corruption == 0 {
		return false
	}
	s := substream(message, purposeCorrupt)
	return s.chance(l.corruption)
}
