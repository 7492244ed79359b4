package sim

import (
	"math"
	"reflect"
	"time"

	"quorumlab/node"
)

// link is one direction between two machines.
type link struct {
	from, to *machine
	seed     stream       // for the random numbers of its messages
	sent     uint64       // number of messages so far
	distance int64        // nanoseconds between the regions
	free     int64        // with limited bandwidth: when all earlier messages have left
	latest   reflect.Type // of the latest message, because the next one often has the same
	kind     int          // the number of that type, see kindOf
	sending  uint64       // subject of the events in which a message is sent
	delivery uint64       // and delivered
	plain    bool         // the link connects two machines, and only delays or loses messages
	version  uint32       // of the active faults for which the condition was computed
	linkCondition

	due       int64 // when all messages so far have arrived, see Rounds
	disturbed int64 // when the last message was lost, or released from a clog
	wiring    Wiring
	kinds     kindSet // of all messages so far
}

// mayFail reports whether faults affect the link.
func (l *link) mayFail() bool { return (!l.from.healed || !l.to.healed) && !l.wiring.Reliable }

// Wiring is how a link differs from the rest of the network.
type Wiring struct {
	Latency  *Distribution // in addition to that of the network, or nil
	Reliable bool          // no fault affects the link
}

// Wire sets the function that describes each link. Call it before machines are added.
func (w *World) Wire(wiring func(from, to node.ID) Wiring) { w.wiring = wiring }

// join makes l the link between two machines.
func (l *link) join(from, to *machine) {
	config := &from.world.config
	l.from, l.to = from, to
	l.latest = reflect.TypeFor[link]() // which no message has
	l.distance = config.Network.Regions.distance(from.id, to.id)
	l.sending, l.delivery = subject(Sent, from.id, to.id), subject(Delivered, to.id, from.id)
	if wiring := from.world.wiring; wiring != nil {
		l.wiring = wiring(from.id, to.id)
	}
	l.reseed(config.Seed)
	from.links = append(from.links, l)
}

// reseed draws the random numbers of future messages from the world's seed.
func (l *link) reseed(seed uint64) {
	l.seed = streamOf(seed, purposeLink, uint64(l.from.id), uint64(l.to.id))
}

// number counts a message and returns its random numbers.
func (l *link) number() stream {
	l.sent++
	return stream(scramble(uint64(l.seed) + l.sent*golden))
}

// substream returns a message's random numbers for one purpose, such as loss or latency.
func substream(message stream, purpose uint64) stream { return message ^ stream(purpose<<56) }

// maxQueue is the longest time for which a message may wait on a link with limited
// bandwidth. A real router drops messages when its buffer is full. Without a limit, a
// link would deliver outdated messages long after its bandwidth had recovered.
const maxQueue = int64(time.Second)

// departure returns when a message of the given size leaves, after all earlier ones. It
// returns false if the link has no room for the message.
func (l *link) departure(now int64, size int) (leaves int64, ok bool) {
	if l.bandwidth == 0 {
		return now, true
	}
	if l.free > now+maxQueue {
		return 0, false
	}
	l.free = max(l.free, now) + int64(transmission(size, l.bandwidth))
	// A queue of centuries would overflow, so its length is limited to a year.
	l.free = min(l.free, now+int64(bounded(math.Inf(1))))
	return l.free, true
}

// loses draws whether the network loses a message.
func (l *link) loses(message stream) bool {
	if l.loss == 0 {
		return false
	}
	s := substream(message, purposeLoss)
	return s.chance(l.loss)
}

// filters draws whether a rule drops a message.
func (l *link) filters(w *World, message stream, kind int) bool {
	for r := l.rules; r != nil; r = r.next {
		if r.drops(w, message, kind) {
			w.stats.MessagesFiltered++
			return true
		}
	}
	return false
}

// delay draws the time between a message's departure and its arrival.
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

// corrupts draws whether a message arrives damaged.
func (l *link) corrupts(message stream) bool {
	if l.corruption == 0 {
		return false
	}
	s := substream(message, purposeCorrupt)
	return s.chance(l.corruption)
}
