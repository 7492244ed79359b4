package queue

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/history/effects"
	"quorumlab/lab/workload"
	"quorumlab/mq"
	"quorumlab/scenarios/mqjudge"
	"quorumlab/sim"
)

// handlers is what the handlers of a run share: the world outside their machines, and the record of what they did.
type handlers struct {
	world    *sim.World
	workers  []*worker             // also those from before a crash
	usedKeys map[effectKey]*origin // with the message that has used each
	database map[string]row
	copies   map[queueMessage]*storedCopy
	messages map[string]*handledMessage // by body
	returned map[queueLease]int         // by the consumer with this number
	journal  effects.Journal
	lost     []mqjudge.Work // in a crash, without a lease
	activeAt time.Duration  // when a handler last got a message or ran
	halted   bool           // see task.halt
	strikes  []strike

	sites  map[stack]*site
	places map[place]*place
}

type effectKey struct{ name, key string }

type queueMessage struct {
	queue  string
	number uint64
}

type queueLease struct {
	queue string
	lease mq.Lease
}

// handledMessage is a message of a producer, or of a handler.
type handledMessage struct {
	*origin
	text   string
	copies []*storedCopy // those of which a delivery has arrived

	ancestors    int  // the messages that have led to it
	isRepetition bool // one of them was delivered again, and that job has published it
}

// storedCopy is a message in one queue. Routing, dead letters and a producer's retries make several of one body,
// and each counts its own attempts.
type storedCopy struct {
	queue        string
	number       uint64
	isDeadLetter bool
	latest       uint32        // the highest attempt that has arrived
	endedAt      time.Duration // when it was acknowledged, rejected or removed, as far as that is known
	removed      bool
}

// copyOf returns the copy that a queue has delivered.
func (m *handledMessage) copyOf(queue string, d mq.Delivery) *storedCopy {
	for _, c := range m.copies {
		if c.queue == queue && c.number == d.Message {
			return c
		}
	}
	c := &storedCopy{queue: queue, number: d.Message, isDeadLetter: d.Death != nil}
	m.copies = append(m.copies, c)
	return c
}

// publishesTo counts the copies that were published to a queue.
func (m *handledMessage) publishesTo(queue string) (n int) {
	for _, c := range m.copies {
		if c.queue == queue && !c.isDeadLetter {
			n++
		}
	}
	return n
}

// origin is the producer's message from which others follow.
type origin struct {
	body        string
	life        *effects.Life
	poison      bool
	descendants int
	written     map[string]string // what its jobs have last stored in the database
}

func handlerOf(role Role) *handler {
	r, _ := role.(Receiver)
	return r.handler
}

// HandlerClients returns the numbers of the clients that have a handler.
func (d *driver) HandlerClients() (numbers []int) {
	for i, role := range d.Roles {
		if handlerOf(role) != nil {
			numbers = append(numbers, i+1)
		}
	}
	return numbers
}

// StartHandlers must be called before a client with a handler boots.
func (d *driver) StartHandlers(w *sim.World) {
	d.handlers = &handlers{
		world:    w,
		usedKeys: make(map[effectKey]*origin),
		database: make(map[string]row),
		copies:   make(map[queueMessage]*storedCopy),
		messages: make(map[string]*handledMessage),
		returned: make(map[queueLease]int),
		journal:  make(effects.Journal),
		sites:    make(map[stack]*site),
		places:   make(map[place]*place),
	}
	w.AllowTraps()
	w.Observe(sim.ObserverFunc(d.handlers.crashed), sim.Crashed, sim.Exited)
}

// StopHandlers ends the coroutines of the handlers that have not returned.
func (d *driver) StopHandlers() {
	for _, w := range d.handlers.workers {
		w.stopTasks()
	}
}

func (h *handlers) crashed(e *sim.Event) {
	for _, w := range h.workers {
		if workload.ClientID(w.number) == e.Machine && !w.crashed {
			w.crash()
		}
	}
}

// noteHandlerActivity takes back an audit that has found the queues empty. A message without a lease may have
// been on its way, and its handler may publish.
func (d *driver) noteHandlerActivity() {
	d.handlers.activeAt = d.Now()
	d.drained = false
}

// idleSince reports whether no handler has had a message since a moment. That is true if there are none.
func (h *handlers) idleSince(at time.Duration) bool {
	return h == nil || h.activeAt < at && !h.hasTask(func(*task) bool { return true })
}

func (h *handlers) hasTask(matches func(*task) bool) bool {
	return slices.ContainsFunc(h.workers, func(w *worker) bool { return !w.crashed && slices.ContainsFunc(w.tasks, matches) })
}

// HandlersAreBusy reports whether the handlers keep the queues from draining, and not the servers: one of them
// works, or has run within the longest lease.
func (d *driver) HandlersAreBusy() bool {
	h := d.handlers
	lease := maxLease(d.Messaging) + time.Second
	for _, said := range d.record.Said {
		lease = max(lease, said.Timeout)
	}
	works := func(t *task) bool { return t.resume != nil && t.due != untilResponse }
	return h.activeAt > 0 && d.Now() < h.activeAt+lease || h.hasTask(works)
}

func (d *driver) messageOf(body string) *handledMessage {
	h := d.handlers
	if h.messages[body] == nil {
		making := d.record.Made[body]
		life := h.journal.Of(body)
		life.Add(making.At, fmt.Sprintf("C%d published %q.", making.Machine, body))
		h.journal[body] = life
		first := &origin{body: body, life: life, poison: making.Poison, written: make(map[string]string)}
		h.messages[body] = &handledMessage{text: body, origin: first}
	}
	return h.messages[body]
}

// logDelivery adds a delivery to the story of its message.
func (r *receiver) logDelivery(d mq.Delivery) {
	m := r.driver.messageOf(string(d.Body))
	m.life.Disturbed = m.life.Disturbed || len(m.copies) > 0 || d.Attempt > 1
	stored := m.copyOf(r.Queue, d)
	sentence := fmt.Sprintf("C%d received %q from %s", r.number, m.text, r.Queue)
	switch {
	case d.Attempt < stored.latest:
		sentence += fmt.Sprintf(" (attempt %d, which arrived late)", d.Attempt)
	case d.Attempt == stored.latest: // a server without replication may forget a delivery
		sentence += fmt.Sprintf(" (attempt %d again)", d.Attempt)
	case d.Attempt > stored.latest+1:
		sentence = fmt.Sprintf("%s, and %s (attempt %d; attempt %d had not arrived)", r.whyRedelivered(d), sentence, d.Attempt, d.Attempt-1)
	case d.Attempt > 1:
		sentence = fmt.Sprintf("%s, and %s (attempt %d)", r.whyRedelivered(d), sentence, d.Attempt)
	case stored.isDeadLetter:
		sentence += ", as a dead letter"
	case m.publishesTo(r.Queue) > 1:
		sentence = "The producer had sent it again, and " + sentence
	}
	if r.handler == nil {
		sentence += ". This consumer has no handler"
	}
	if !r.driver.handlers.halted {
		m.life.Add(r.driver.Now(), sentence+".")
	}
	r.recordArrival(d)
}

func (r *receiver) recordArrival(d mq.Delivery) {
	stored := r.driver.messageOf(string(d.Body)).copyOf(r.Queue, d)
	r.driver.handlers.copies[queueMessage{r.Queue, d.Message}] = stored
	switch {
	case !r.leases:
		stored.endedAt = r.driver.Now()
	case d.Attempt > stored.latest && !stored.removed:
		stored.endedAt = 0
	}
	stored.latest = max(stored.latest, d.Attempt)
}

// whyRedelivered says how the attempt before a delivery has ended.
func (r *receiver) whyRedelivered(d mq.Delivery) string {
	previous := mq.Lease{Message: d.Message, Attempt: d.Attempt - 1}
	if number, ok := r.driver.handlers.returned[queueLease{r.Queue, previous}]; ok {
		return fmt.Sprintf("C%d had returned it", number)
	}
	return "The lease had ended"
}

// completeJournal adds the messages that were delivered at most once and never arrived, and those that never end.
func (d *driver) completeJournal() effects.Journal {
	if !d.drained && !d.handlers.halted && d.HandlersAreBusy() {
		d.markLoops()
	}
	for _, t := range d.messages.Messages {
		if d.drained && t.Confirmed > 0 && t.Deliveries == 0 && t.Removed == 0 {
			m := d.messageOf(t.Value)
			sentence := fmt.Sprintf("The queue %s was empty, and no consumer had received %q.", t.Queue, m.text)
			if d.topology.Queues[t.Queue].Contract == mq.AtMostOnce {
				sentence += " The queue delivers at most once."
			}
			m.life.Add(d.drainedAt, sentence)
			m.life.Disturbed = true
		}
	}
	return d.handlers.journal
}
