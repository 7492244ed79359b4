package causal

import (
	"reflect"
	"slices"
	"sort"
	"sync"
	"time"

	"quorumlab/internal/simulation/describe"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// Record contains every handler call in a run, along with its cause. It is a sim.Observer for the
// event kinds in [Kinds].
type Record struct {
	world    World
	Calls    []Call
	Messages []Message // indexed by message ID - 1
	Losses   []Loss    // messages lost between servers
	Marks    []Mark
	Servers  []Machine // indexed by server ID - 1
	Clients  []Machine
	requests map[requestID]int32
	// LostResponses is the set of request numbers whose responses were dropped.
	LostResponses map[int32]bool
	LostReplies   map[int32][]Loss // keyed by request number; includes redirects

	reportsSyncs bool // whether the world calls SyncEnded

	Names  []string
	byName map[string]NameID
	types  []messageType // a slice, because with so few types a linear search beats a map
}

type messageType struct {
	goType reflect.Type
	Name   NameID
}

// World is the environment of a recorded run: a *sim.World, or the replay of an exploration.
type World interface {
	Now() time.Duration
	Handler(id node.ID) node.Handler
}

// Kinds lists the kinds of event that a [Record] must observe.
var Kinds = []sim.Kind{sim.Sent, sim.Delivered, sim.Dropped, sim.Expired, sim.Synced, sim.Started, sim.Noted}

// NewRecord returns an empty record of w. The caller must register it as an observer before w
// starts running.
func NewRecord(w World) *Record {
	r := &Record{
		world:         w,
		LostResponses: make(map[int32]bool),
		LostReplies:   make(map[int32][]Loss),
		Names:         []string{""},
		byName:        make(map[string]NameID),
	}
	used := released.Get().(*memory)
	clear(used.requests)
	r.Calls = used.Calls[:0]
	r.Messages = used.Messages[:0]
	r.requests = used.requests
	return r
}

// memory holds the buffers that records reuse. Allocating them afresh for each run would account
// for over 40% of a study's garbage.
type memory struct {
	Calls    []Call
	Messages []Message
	requests map[requestID]int32
}

var released = sync.Pool{New: func() any { return &memory{requests: make(map[requestID]int32)} }}

// Release returns the record's buffers to a pool for reuse. The record must not be used
// afterwards.
func (r *Record) Release() {
	released.Put(&memory{r.Calls, r.Messages, r.requests})
	r.Calls = nil
	r.Messages = nil
	r.requests = nil
}

// ClientID returns the machine ID of a client. Clients are numbered from 1.
func ClientID(number int) node.ID { return node.ID(1000 + number) }

// IsServer reports whether a machine is a server rather than a client.
func IsServer(id node.ID) bool { return id < ClientID(1) }

// Machine returns the calls and pending work of a machine.
func (r *Record) Machine(id node.ID) *Machine {
	all, i := &r.Servers, int(id)-1
	if !IsServer(id) {
		all, i = &r.Clients, int(id-ClientID(1))
	}
	for i >= len(*all) {
		*all = append(*all, Machine{})
	}
	return &(*all)[i]
}

// LastCall returns the machine's most recent call, which is either still running or about to send
// its messages. It returns None if there have been no calls.
func (m *Machine) LastCall() Index {
	if len(m.Calls) == 0 {
		return None
	}
	return m.Calls[len(m.Calls)-1]
}

// Observe implements sim.Observer.
func (r *Record) Observe(e *sim.Event) {
	switch e.Kind {
	case sim.Sent:
		r.addMessage(e)
	case sim.Dropped:
		r.addDrop(e)
	case sim.Noted:
		if text, ok := e.Note.(node.Mark); ok && IsServer(e.Machine) {
			r.Marks = append(r.Marks, Mark{r.Machine(e.Machine).LastCall(), text})
		}
	default:
		r.addCall(e)
	}
}

func (r *Record) addMessage(e *sim.Event) {
	m := Message{
		From:   e.Machine,
		To:     e.Peer,
		Cause:  r.Machine(e.Machine).LastCall(),
		Name:   r.typeOf(e.Message),
		Sent:   e.At,
		OnWire: Span{Start: e.At, End: e.At},
	}
	switch content := e.Message.(type) {
	case rsm.Request:
		m.Request = r.numberOf(requestID{content.Client, content.Sequence})
	case rsm.Reply:
		m.Request = r.numberOf(requestID{content.Client, content.Sequence})
		m.Redirects = content.Status == rsm.NotLeader
	case node.ContentReporter:
		described := content.Content()
		m.Candidacy = described.Candidacy
		m.PreVote = described.PreVote
	}
	if m.Candidacy {
		if reporter, ok := r.world.Handler(m.From).(node.StatusReporter); ok {
			m.Term = reporter.Status().Term
		}
	}
	if !IsServer(m.To) && !m.Redirects && m.Cause != None {
		r.Calls[m.Cause].Responds = true
	}
	r.Messages = push(r.Messages, m)
}

func (r *Record) addDrop(e *sim.Event) {
	m := &r.Messages[e.MessageID-1]
	m.Dropped = true
	m.Reason = e.Reason
	m.Lost = e.Reason != sim.Cut && e.Reason != sim.MachineDown
	if m.Lost && !IsServer(m.To) {
		r.LostReplies[m.Request] = append(r.LostReplies[m.Request], Loss{e.At, m.From, m.To, m.Name})
	}
	switch {
	case !IsServer(m.To) && !m.Redirects:
		r.LostResponses[m.Request] = true
	case IsServer(m.From) && IsServer(m.To) && m.Lost:
		r.Losses = append(r.Losses, Loss{e.At, m.From, m.To, m.Name})
	}
}

func (r *Record) addCall(e *sim.Event) {
	m := r.Machine(e.Machine)
	c := Call{Machine: e.Machine, Event: e.Kind, Cause: None, Before: m.LastCall(), Ready: e.At, At: e.At, Done: e.At}
	if m.inInbox.End == e.At { // ignore a stale span left by a timer that was stopped while in the inbox
		c.Ready = m.inInbox.Start
	}
	c.Resumed = min(max(c.Ready, m.Resumed), c.At)
	handler := r.world.Handler(e.Machine)
	if leader, ok := handler.(node.Leader); ok {
		_, c.Leads = leader.Leads()
	}
	switch e.Kind {
	case sim.Delivered:
		sent := &r.Messages[e.MessageID-1]
		c.Message = e.MessageID
		c.Cause = sent.Cause
		c.Name = sent.Name
	case sim.Expired:
		c.Name = r.nameOf(e.TimerName)
		if int(e.Timer) < len(m.timers) {
			c.Cause = m.timers[e.Timer].By
			c.Delayed = m.timers[e.Timer].Delayed
		}
	case sim.Synced:
		c.Cause = m.syncedBy
		if !r.reportsSyncs { // an exploration completes each sync right after the call that starts it
			c.Cause = c.Before
		}
		c.Began = min(m.diskIdle, c.Ready)
		m.diskIdle = c.Ready
	case sim.Started:
		c.Ready, c.Resumed = c.At, c.At
		m.Syncs = nil
		m.Starts = append(m.Starts, Index(len(r.Calls)))
	}
	m.inInbox = Span{}
	m.Calls = push(m.Calls, Index(len(r.Calls)))
	r.Calls = push(r.Calls, c)
}

// typeOf returns the interned name of m's type, or of the message that m wraps.
func (r *Record) typeOf(m node.Message) NameID {
	m = describe.Unwrapped(m)
	if namer, ok := m.(node.TypeNamer); ok {
		return r.nameOf(namer.TypeName())
	}
	goType := reflect.TypeOf(m)
	for _, known := range r.types {
		if known.goType == goType {
			return known.Name
		}
	}
	name := r.nameOf(describe.Type(m))
	r.types = append(r.types, messageType{goType, name})
	return name
}

func (r *Record) numberOf(id requestID) int32 {
	number, known := r.requests[id]
	if !known {
		number = int32(len(r.requests) + 1)
		r.requests[id] = number
	}
	return number
}

// push is like append, but doubles the capacity when the slice is full. For large slices, append
// grows the capacity by only 25%, which would copy the calls of a long run many times.
func push[T any](list []T, value T) []T {
	if len(list) == cap(list) {
		list = slices.Grow(list, max(len(list), 256))
	}
	return append(list, value)
}

func (r *Record) nameOf(name string) NameID {
	id, known := r.byName[name]
	if !known && name != "" {
		id = NameID(len(r.Names))
		r.byName[name] = id
		r.Names = append(r.Names, name)
	}
	return id
}

// FirstCallAt returns the first call on any machine that starts at or after the given time.
func (r *Record) FirstCallAt(at time.Duration) Index {
	return Index(sort.Search(len(r.Calls), func(i int) bool { return r.Calls[i].At >= at }))
}

// Requests returns the number of distinct client requests, which is the highest Message.Request.
func (r *Record) Requests() int { return len(r.requests) }
