package mqjudge

import (
	"time"

	"quorumlab/mq"
	"quorumlab/mq/reference"
)

// Transcript is what all clients of a run asked and were answered. It is recorded at the clients'
// network, so it doesn't depend on the client library. Clients add themselves what they do with
// the messages.
type Transcript struct {
	Asked []Asked           // in the order of their calls, except for the receives of a Channel
	Made  map[string]Making // by message
	Work  []Work
	Said  []Said
	Told  []Told
	// Leased is when each message was first leased, in the service's time, by queue and number. No check
	// uses it, because a consumer that has crashed doesn't know it. See [Times].
	Leased map[string]map[uint64]time.Duration

	now      func() time.Duration
	clock    int64
	sessions int
	channels []*Channel
	removed  map[queueValue]givenUp
	answered map[int]int    // the index in Asked of each client's last answer
	meant    map[int]string // what each client is about to ask
}

// NewTranscript begins a transcript. The function returns the virtual time.
func NewTranscript(now func() time.Duration) *Transcript {
	return &Transcript{
		now: now, Made: make(map[string]Making), Leased: make(map[string]map[uint64]time.Duration),
		answered: make(map[int]int), meant: make(map[int]string), removed: make(map[queueValue]givenUp),
	}
}

// Asked is a command of a client. Call and End order all events at clients.
type Asked struct {
	Machine       int // the number of the client
	Session       int // a number for each session of the run
	Command       mq.Command
	Meant         string // the command as the client announced it (Mean), if it did
	Call, End     int64  // End is 0 without an answer
	Called, Ended time.Duration
	Answer        []byte
	Refused       bool // the service will never apply it

	push *push // nil unless it stands for records that the service has pushed
}

// push says when the service has read some records, by its own clock.
type push struct{ at time.Duration }

// Making says when a message was made, and by which client.
type Making struct {
	At      time.Duration
	Machine int  // the number of the client
	Number  int  // the number of the message among the client's
	Poison  bool // no consumer can process it
	// Blocked is how long it waited for room in a full queue, in the service's time.
	Blocked time.Duration
	// ByHandler means that a consumer's handler has made it. Unlike a producer, that forgets it in a crash.
	ByHandler bool
}

// givenUp is when a queue has given up a message, in virtual time and in the service's time.
type givenUp struct{ at, serviceTime time.Duration }

// Remove records that a queue has given up a message, and reports whether that is news. No check uses it,
// because no client sees it. See [Trace.Removed].
func (t *Transcript) Remove(m mq.Movement) (isNew bool) {
	name := queueValue{m.Queue, m.Body}
	if before, known := t.removed[name]; known && before.serviceTime >= m.At {
		return false
	}
	t.removed[name] = givenUp{t.now(), m.At}
	return true
}

func (t *Transcript) tick() int64 {
	t.clock++
	return t.clock
}

// Said is how the owner of a consumer settles a lease. The consumer must tell the service.
type Said struct {
	Machine int
	Queue   string
	Lease   mq.Lease
	How     mq.Settlement
	Timeout time.Duration // for Extending and Postponing
}

// Told is what a client reports to its owner: [Delivered], [Settled], [Confirmed] or [Refused].
type Told struct {
	Machine int
	At      time.Duration
	Answer  int // the index in Asked of the client's last answer, or -1
	What    any
}

// These are the reports of clients to their owners. A code of zero means success.
type (
	// Delivered is a message that a consumer gives to its owner. Repeated means that the consumer
	// acknowledges it again by itself, because it remembers that the owner did. Done means that
	// it should remember that.
	Delivered struct {
		mq.Delivery
		Repeated, Done bool
	}
	// Settled is the result of a settlement.
	Settled struct {
		mq.Lease
		How  mq.Settlement
		Code mq.Code
	}
	// Confirmed means that messages are stored.
	Confirmed struct {
		mq.Number
		Messages [][]byte
		mq.Confirmation
	}
	// Refused means that messages are not stored.
	Refused struct {
		mq.Number
		Messages [][]byte
		Code     mq.Code
	}
)

// Mean records what a client is about to ask. What it sends may differ.
func (t *Transcript) Mean(machine int, c mq.Command) { t.meant[machine] = reference.Text(c) }

// Tell records a report of a client to its owner.
func (t *Transcript) Tell(machine int, what any) {
	at, any := t.answered[machine]
	if !any {
		at = -1
	}
	t.Told = append(t.Told, Told{machine, t.now(), at, what})
}

// Work is the time in which a client processed a message.
type Work struct {
	Machine      int
	Queue, Group string
	Value        string
	Began, Ended time.Duration
}
