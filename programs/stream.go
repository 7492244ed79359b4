package programs

import (
	"slices"
	"syscall"
	"time"

	"quorumlab/node"
)

// These times are those of Linux, except that a connection breaks after ten seconds without an
// acknowledgement. The usual quarter of an hour is longer than a run.
const (
	minRetryDelay = 200 * time.Millisecond
	maxRetryDelay = 3 * time.Second
	connTimeout   = 10 * time.Second
	probeAfter    = 15 * time.Second // of silence
)

// window is how much a program may send before the first acknowledgement, and how much unread data
// makes the receiver stop acknowledging.
const window = 1 << 20

// endpoint is one end of a connection.
type endpoint struct {
	id   uint64
	peer node.ID

	connected bool
	port      uint16 // where a Connect goes, until it is answered
	fromPort  uint16

	sent    uint64 // number of the next part
	unacked []Data
	retry   time.Duration // time until the next repetition
	due     time.Duration // of the next repetition or probe
	waiting time.Duration // since when there is no answer, or -1
	overdue bool          // a part had to be repeated, so later ones may be lost too
	credit  int64         // acknowledged bytes that the program doesn't know of

	next       uint64 // number of the next part that is passed on
	outOfOrder []Data // parts that came too early, in order
	full       bool   // the program has to read before more parts are passed on

	hungUp bool // by the program, which hears nothing any more
	ended  bool // the peer will send no more
}

// sockets is the part of a machine that keeps its connections. It repeats lost parts until they are
// acknowledged, so that programs see loss as delay.
type endpoints struct {
	env    node.Env
	notify func(record)
	all    []*endpoint // in the order in which they began
	byID   map[uint64]*endpoint
}

func (es *endpoints) add(e *endpoint) {
	e.waiting = -1
	e.due = es.env.Now() + probeAfter
	es.all = append(es.all, e)
	es.byID[e.id] = e
}

func (es *endpoints) remove(e *endpoint) {
	delete(es.byID, e.id)
	if i := slices.Index(es.all, e); i >= 0 {
		es.all = slices.Delete(es.all, i, i+1)
	}
}

// fail breaks a connection. The program gets an error from then on.
func (es *endpoints) fail(e *endpoint, err syscall.Errno) {
	es.remove(e)
	if !e.hungUp {
		es.notify(record{Kind: broken, ID: e.id, Number: int64(err)})
	}
}

// connect begins a connection.
func (es *endpoints) connect(id uint64, peer node.ID, port, fromPort uint16) {
	e := &endpoint{id: id, peer: peer, port: port, fromPort: fromPort}
	es.add(e)
	es.sendWithTimeout(e, minRetryDelay*5)
}

// sendWithTimeout sends what the peer has to answer, and expects the answer within a time.
func (es *endpoints) sendWithTimeout(e *endpoint, within time.Duration) {
	now := es.env.Now()
	if e.waiting < 0 {
		e.waiting = now
	}
	e.retry = within
	e.due = now + within
	switch {
	case !e.connected:
		es.env.Send(e.peer, Connect{e.id ^ 1, e.port, e.fromPort})
	case len(e.unacked) > 0:
		es.env.Send(e.peer, e.unacked[0])
	default:
		es.env.Send(e.peer, Probe{e.id ^ 1})
	}
}

// send sends a part.
func (es *endpoints) send(id uint64, data []byte, last bool) {
	e := es.byID[id]
	if e == nil {
		return // the program will hear that it is broken
	}
	d := Data{To: e.id ^ 1, Number: e.sent, Bytes: data, Last: last}
	e.sent++
	e.unacked = append(e.unacked, d)
	if len(e.unacked) == 1 {
		es.sendWithTimeout(e, minRetryDelay)
		return
	}
	es.env.Send(e.peer, d)
}

// hangUp closes a connection. What was sent still arrives.
func (es *endpoints) hangUp(id uint64) {
	e := es.byID[id]
	if e == nil {
		return
	}
	e.hungUp = true
	if !e.connected {
		es.remove(e)
		return
	}
	if n := len(e.unacked); n == 0 || !e.unacked[n-1].Last {
		es.send(id, nil, true)
	}
}

// abort resets a connection. Parts that were lost are not repeated.
func (es *endpoints) abort(id uint64) {
	if e := es.byID[id]; e != nil {
		es.remove(e)
		es.env.Send(e.peer, Data{To: id ^ 1, Number: e.sent, Last: true, abort: true})
	}
}

// setFull notes whether the program's buffer is full.
func (es *endpoints) setFull(id uint64, full bool) {
	if e := es.byID[id]; e != nil {
		e.full = full
		if !full && len(e.outOfOrder) > 0 {
			es.deliver(e)
		}
	}
}

// notePeer notes that the peer is there.
func (es *endpoints) notePeer(e *endpoint) {
	e.waiting = -1
	if len(e.unacked) == 0 {
		e.due = es.env.Now() + probeAfter
	}
}

// opened handles the answer to a Connect.
func (es *endpoints) opened(from node.ID, id uint64) {
	e := es.byID[id]
	switch {
	case e == nil:
		es.env.Send(from, Reset{id ^ 1}) // the program has given up
	case !e.connected:
		e.connected = true
		es.notePeer(e)
		es.notify(record{Kind: connected, ID: id})
	}
}

// arrive handles a part of a stream. It passes parts on in order.
func (es *endpoints) arrive(from node.ID, d Data) {
	e := es.byID[d.To]
	if e == nil {
		if !d.abort {
			es.env.Send(from, Reset{d.To ^ 1})
		}
		return
	}
	es.notePeer(e)
	if d.Number >= e.next {
		i, found := slices.BinarySearchFunc(e.outOfOrder, d.Number, func(d Data, n uint64) int { return int(int64(d.Number) - int64(n)) })
		if !found {
			e.outOfOrder = slices.Insert(e.outOfOrder, i, d)
		}
	}
	es.deliver(e)
}

// deliver gives the program the parts that are next, and acknowledges them.
func (es *endpoints) deliver(e *endpoint) {
	for len(e.outOfOrder) > 0 && e.outOfOrder[0].Number == e.next && !e.full {
		d := e.outOfOrder[0]
		e.outOfOrder = e.outOfOrder[1:]
		e.next++
		e.ended = e.ended || d.Last
		switch {
		case d.abort:
			es.fail(e, syscall.ECONNRESET)
			return
		case e.hungUp && !d.Last:
			es.abort(e.id)
			return
		case e.hungUp:
		case d.Last:
			es.notify(record{Kind: finished, ID: e.id})
		default:
			es.notify(record{Kind: arrived, ID: e.id, Data: d.Bytes})
		}
	}
	es.env.Send(e.peer, Ack{e.id ^ 1, e.next})
	es.forgetIfClosed(e)
}

// acked handles an acknowledgement.
func (es *endpoints) acked(a Ack) {
	e := es.byID[a.To]
	if e == nil {
		return
	}
	before := len(e.unacked)
	for len(e.unacked) > 0 && e.unacked[0].Number < a.Next {
		e.credit += int64(len(e.unacked[0].Bytes))
		e.unacked = e.unacked[1:]
	}
	if e.credit >= window/4 {
		es.notify(record{Kind: credit, ID: e.id, Number: e.credit})
		e.credit = 0
	}
	es.notePeer(e)
	if len(e.unacked) < before && len(e.unacked) > 0 {
		e.waiting, e.retry = es.env.Now(), minRetryDelay
		e.due = e.waiting + e.retry
		if e.overdue { // Linux needs only a few round trips for them (RFC 5681, 3.1)
			for _, d := range e.unacked {
				es.env.Send(e.peer, d)
			}
		}
	}
	e.overdue = e.overdue && len(e.unacked) == before
	es.forgetIfClosed(e)
}

// forgetIfClosed forgets a connection that both sides have closed.
func (es *endpoints) forgetIfClosed(e *endpoint) {
	if e.hungUp && len(e.unacked) == 0 && (e.ended || e.waiting < 0) {
		es.remove(e)
	}
}

// wake repeats what is due, and returns when to wake up again.
func (es *endpoints) wake() (next time.Duration) {
	now := es.env.Now()
	next = never
	for i := 0; i < len(es.all); {
		e := es.all[i]
		if e.due <= now {
			if e.waiting >= 0 && now-e.waiting >= connTimeout {
				es.fail(e, syscall.ETIMEDOUT) // the next one takes its place
				continue
			}
			e.overdue = len(e.unacked) > 0
			es.sendWithTimeout(e, min(max(2*e.retry, minRetryDelay), maxRetryDelay))
		}
		next = min(next, e.due)
		i++
	}
	return next
}
