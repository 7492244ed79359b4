package programs

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"quorumlab/internal/text/shell"
	"quorumlab/node"
	"quorumlab/sim"
)

// host connects one incarnation of a machine's program to the simulator. It acts as the machine's
// operating system, managing its TCP connections and disk syncs.
type host struct {
	env         node.Env
	run         *run
	incarnation int32
	conns       endpoints
	ports       map[uint16]uint64 // listening ports, mapped to the ID field of their listen record
	syncs       map[node.Sync]uint64
	wake        time.Duration // expiry time of the host's timer

	forwarded uint64 // number of connections forwarded from localhost

	perform func(record) // handles the outcome of a client operation

	term     uint64 // term in which the program is the leader, or zero
	first    string // first line of the program's output
	line     string // most recent line of the program's output
	ended    string // reason why the program ended; empty while it is running
	exitCode int64  // zero unless the program exited by itself

	traps       []knownTrap
	interrupted sim.Interruption // how a crash point interrupted the program, if one did
}

func newHost(env node.Env, r *run) *host {
	h := &host{env: env, run: r, ports: make(map[uint16]uint64), syncs: make(map[node.Sync]uint64), wake: never}
	h.conns = endpoints{env: env, notify: h.sendRecord, byID: make(map[uint64]*endpoint)}
	return h
}

func (h *host) sendRecord(r record) {
	r.Life = h.incarnation
	h.run.commands = append(h.run.commands, r)
}

// Start implements node.Handler.
func (h *host) Start() {
	id := h.env.ID()
	h.incarnation = h.run.begin(h)
	r := record{Kind: boot, ID: uint64(id)}
	if h.run.wiped[id] {
		r.Number = 1
	}
	delete(h.run.wiped, id)
	h.run.log(id, "--- starts")
	h.sendRecord(r)
}

// Receive implements node.Handler.
func (h *host) Receive(from node.ID, message node.Message) {
	switch msg := message.(type) {
	case Connect:
		h.accept(from, msg)
	case Accept:
		h.conns.opened(from, msg.To)
	case Data:
		h.conns.arrive(from, msg)
	case Ack:
		h.conns.acked(msg)
	case Probe:
		if e := h.conns.byID[msg.To]; e != nil {
			h.env.Send(from, Ack{msg.To ^ 1, e.next})
		} else {
			h.env.Send(from, Reset{msg.To ^ 1})
		}
	case Reset:
		if e := h.conns.byID[msg.To]; e != nil {
			err := syscall.ECONNRESET
			if !e.connected {
				err = syscall.ECONNREFUSED
			}
			h.conns.fail(e, err)
		}
	case sim.Fault: // a sim.Action, such as a graceful restart
		h.act(sim.TraitsOf(msg).Does)
	case Datagram:
		h.sendRecord(record{Kind: datagram, Number: int64(msg.Port), Data: packAddress(addressPort(from, msg.FromPort), msg.Bytes)})
	}
	h.schedule()
}

// accept responds to a connection request, which may be a duplicate.
func (h *host) accept(from node.ID, c Connect) {
	switch {
	case h.conns.byID[c.To] != nil:
	case !h.accepts(from, c.Port):
		h.env.Send(from, Reset{c.To ^ 1})
		return
	default:
		h.conns.add(&endpoint{id: c.To, peer: from, connected: true})
		h.sendRecord(record{Kind: accepted, ID: c.To, Number: int64(c.Port), Data: packAddress(addressPort(from, c.FromPort), nil)})
	}
	h.env.Send(from, Accept{c.To ^ 1})
}

// accepts reports whether the program accepts connections from the given machine on the given port.
func (h *host) accepts(from node.ID, port uint16) bool {
	scope, listens := h.ports[port]
	return listens && (scope == fromAll || from == h.env.ID())
}

// forward returns the machine that should receive a connection to peer, after applying the
// Localhost port forwarding configured in [Cluster].
func (h *host) forward(peer node.ID, port uint16) node.ID {
	program, forwards := h.run.cluster.Localhost[int(port)]
	if !forwards || peer != h.env.ID() || h.accepts(peer, port) {
		return peer
	}
	ids := h.run.cluster.layout.named(program)
	if slices.Contains(ids, peer) {
		return peer
	}
	h.forwarded++
	return ids[(h.run.seed+uint64(h.incarnation)+h.forwarded)%uint64(len(ids))]
}

// Timeout implements node.Handler.
func (h *host) Timeout(node.Timer) {
	if h.ended != "" {
		h.env.Note(h.String())
		h.env.Exit(errors.New(h.ended))
		return
	}
	h.wake = never
	h.schedule()
}

// schedule sends any retransmissions that are due, and sets the timer for the next retransmission
// or probe.
func (h *host) schedule() {
	if next := h.conns.wake(); next < h.wake {
		h.wake = next
		h.env.SetTimer(0, next-h.env.Now())
	}
}

// Synced implements node.Handler.
func (h *host) Synced(s node.Sync, err error) {
	errno := syscall.Errno(0)
	if err != nil {
		errno = syscall.EIO
	}
	h.sendRecord(record{Kind: synced, ID: h.syncs[s], Number: int64(errno)})
	delete(h.syncs, s)
}

// handle applies one of the program's actions to the simulated world.
func (h *host) handle(r record) {
	switch r.Kind {
	case listen:
		h.ports[uint16(r.Number)] = r.ID
	case unlisten:
		delete(h.ports, uint16(r.Number))
	case dial:
		to, _ := unpackAddress(r.Data)
		peer, known := machineAt(to.Addr())
		if !known || !h.run.exists(peer) {
			h.sendRecord(record{Kind: broken, ID: r.ID, Number: int64(syscall.EHOSTUNREACH)})
			return
		}
		h.conns.connect(r.ID, h.forward(peer, to.Port()), to.Port(), uint16(r.Number))
	case send:
		h.conns.send(r.ID, r.Data, false)
	case shutdown:
		h.conns.send(r.ID, nil, true)
	case hangUp:
		h.conns.hangUp(r.ID)
	case abort:
		h.conns.abort(r.ID)
	case congested:
		h.conns.setFull(r.ID, r.Number == 1)
	case transmit:
		to, data := unpackAddress(r.Data)
		if peer, known := machineAt(to.Addr()); known && h.run.exists(peer) {
			h.env.Send(peer, Datagram{to.Port(), uint16(r.Number), data})
		}
	case syncing:
		h.syncs[h.env.Disk().Sync()] = r.ID
	case leads:
		if r.Number == 1 {
			h.term = r.ID
		} else {
			h.term = 0
		}
	case response:
		h.perform(r)
	case output:
		h.print(string(r.Data))
	case trapped:
		h.trapped(r)
		return
	case exit:
		h.ended = string(r.Data)
		h.exitCode = r.Number
		h.env.SetTimer(0, 0) // env.Exit may be called only from a handler method
		return
	}
	h.schedule()
}

// print records each line of the program's output in the machine's log and in the event trace.
func (h *host) print(text string) {
	for line := range strings.Lines(shell.WithoutHome(text)) {
		h.line = strings.TrimRight(line, "\n")
		h.first = cmp.Or(h.first, h.line)
		h.run.log(h.env.ID(), h.line)
		h.env.Note(clockTime.ReplaceAllString(h.line, ""))
	}
}

// clockTime matches the timestamp with which many programs start a log line. It is removed because
// events have their own timestamps.
var clockTime = regexp.MustCompile(`^\d{4}[-/]\d\d[-/]\d\d[T ]\d\d:\d\d:\d\d\S*\s+`)

// Leads implements node.Leader.
func (h *host) Leads() (term uint64, leads bool) { return h.term, h.term > 0 }

// String describes the program's current state for reports.
func (h *host) String() string {
	var b strings.Builder
	switch {
	case h.ended != "":
		b.WriteString(h.ended)
	case h.term > 0:
		fmt.Fprintf(&b, "leads in term %d", h.term)
	default:
		b.WriteString("runs")
	}
	if h.ended == "" {
		fmt.Fprintf(&b, ", connections: %d", len(h.conns.all))
	}
	if strike := h.run.lastCrashPoints[h.env.ID()]; strike != "" {
		fmt.Fprintf(&b, ", last crash point: %s", strike)
	}
	if h.line != "" {
		fmt.Fprintf(&b, ", last line: %s", h.line)
	}
	return b.String()
}

// TimerName implements node.TimerNamer.
func (*host) TimerName(node.Timer) string { return "TCP timer" }

// MessageTypes implements node.MessageLister.
func (*host) MessageTypes() []string { return messageTypes }

var messageTypes = []string{"Data", "Ack", "Connect", "Accept", "Reset", "Probe", "Datagram"}
