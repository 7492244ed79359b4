package programs

import (
	"slices"
	"syscall"
	"time"

	"quorumlab/node"
)

// These TCP timings are modelled on Linux, except that a connection times out after ten seconds
// without an acknowledgement. The usual timeout of 15 minutes would be longer than a run.
const (
	minRetryDelay = 200 * time.Millisecond
	maxRetryDelay = 3 * time.Second
	connTimeout   = 10 * time.Second
	probeAfter    = 15 * time.Second // idle time before a keep-alive probe
)

// window is the flow control window in bytes. It limits both the unacknowledged data that a program
// may send, and the unread data that a receiver buffers before it stops acknowledging.
const window = 1 << 20

// endpoint holds the TCP state of one end of a connection.
type endpoint struct {
	id   uint64
	peer node.ID

	connected bool
	port      uint16 // destination port, used until the connection is established
	fromPort  uint16

	sent    uint64 // sequence number of the next segment to send
	unacked []Data
	retry   time.Duration // current retransmission timeout
	due     time.Duration // time of the next retransmission or probe
	waiting time.Duration // time since which a response has been outstanding, or -1
	overdue bool          // a segment was retransmitted, so later segments may also have been lost
	credit  int64         // acknowledged bytes not yet added to the program's send window

	next       uint64 // sequence number of the next segment to deliver
	outOfOrder []Data // received segments awaiting delivery, sorted by sequence number
	full       bool   // the program must read before more segments can be delivered

	hungUp bool // the program has closed the socket, and receives no more notifications
	ended  bool // the peer has finished sending
}

// endpoints manages a machine's TCP connections. It retransmits lost segments until they are
// acknowledged, so programs experience message loss as delay.
type endpoints struct {
	env    node.Env
	notify func(record)
	all    []*endpoint // in order of creation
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

// fail breaks a connection, and reports the error to the program unless it has already closed the
// socket.
func (es *endpoints) fail(e *endpoint, err syscall.Errno) {
	es.remove(e)
	if !e.hungUp {
		es.notify(record{Kind: broken, ID: e.id, Number: int64(err)})
	}
}

// connect starts the handshake for a new connection.
func (es *endpoints) connect(id uint64, peer node.ID, port, fromPort uint16) {
	e := &endpoint{id: id, peer: peer, port: port, fromPort: fromPort}
	es.add(e)
	es.sendWithTimeout(e, minRetryDelay*5)
}

// sendWithTimeout sends the message that the peer must respond to next: a Connect, the oldest
// unacknowledged segment, or a Probe. It schedules a retransmission after the given timeout.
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

// send sends data as the next segment of a connection.
func (es *endpoints) send(id uint64, data []byte, last bool) {
	e := es.byID[id]
	if e == nil {
		return // the program will be notified that the connection is broken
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

// hangUp closes a connection gracefully. Data that has already been sent is still delivered.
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

// abort resets a connection. Lost segments are not retransmitted.
func (es *endpoints) abort(id uint64) {
	if e := es.byID[id]; e != nil {
		es.remove(e)
		es.env.Send(e.peer, Data{To: id ^ 1, Number: e.sent, Last: true, abort: true})
	}
}

// setFull records whether the program's receive buffer is full, and resumes delivery when it has
// space again.
func (es *endpoints) setFull(id uint64, full bool) {
	if e := es.byID[id]; e != nil {
		e.full = full
		if !full && len(e.outOfOrder) > 0 {
			es.deliver(e)
		}
	}
}

// notePeer records that the peer is reachable, which cancels the connection timeout.
func (es *endpoints) notePeer(e *endpoint) {
	e.waiting = -1
	if len(e.unacked) == 0 {
		e.due = es.env.Now() + probeAfter
	}
}

// opened handles the Accept message that completes a handshake.
func (es *endpoints) opened(from node.ID, id uint64) {
	e := es.byID[id]
	switch {
	case e == nil:
		es.env.Send(from, Reset{id ^ 1}) // the program has abandoned the connection attempt
	case !e.connected:
		e.connected = true
		es.notePeer(e)
		es.notify(record{Kind: connected, ID: id})
	}
}

// arrive handles an incoming segment, buffering it if it arrived out of order.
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

// deliver passes the buffered segments that are next in sequence to the program, and acknowledges
// them.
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
		// Retransmit all remaining segments now. Linux would need only a few round trips to do so
		// (RFC 5681, section 3.1).
		if e.overdue {
			for _, d := range e.unacked {
				es.env.Send(e.peer, d)
			}
		}
	}
	e.overdue = e.overdue && len(e.unacked) == before
	es.forgetIfClosed(e)
}

// forgetIfClosed removes a connection once the program has closed it and all its data has been
// acknowledged.
func (es *endpoints) forgetIfClosed(e *endpoint) {
	if e.hungUp && len(e.unacked) == 0 && (e.ended || e.waiting < 0) {
		es.remove(e)
	}
}

// wake sends the retransmissions and probes that are due, and returns the time at which it should
// next be called.
func (es *endpoints) wake() (next time.Duration) {
	now := es.env.Now()
	next = never
	for i := 0; i < len(es.all); {
		e := es.all[i]
		if e.due <= now {
			if e.waiting >= 0 && now-e.waiting >= connTimeout {
				es.fail(e, syscall.ETIMEDOUT) // removes e, so the next endpoint moves to index i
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
