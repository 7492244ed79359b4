package mqjudge

import (
	"cmp"
	"errors"
	"iter"
	"time"

	"quorumlab/linearizability"
	"quorumlab/mq"
)

// errBatchRejected is the error recorded for every lease in a failed request that settles (for
// example, acknowledges) multiple leases. A single invalid lease makes the whole request fail.
var errBatchRejected = errors.New("one of the leases in the request is invalid")

// attemptKey groups the attempts to publish one message. Unless Case.RepeatsValues is set, a
// producer that uses sequence numbers never reuses a body, so attempts with the same body belong to
// the same message even if their numbers differ.
type attemptKey struct {
	producer mq.ProducerID
	place    string // name of the queue or log
	value    string
	command  string // set only with RepeatsValues, where retries must be identical commands
}

func (ev *Evidence) attemptKey(c mq.Command, n mq.Number, place, value string) attemptKey {
	key := attemptKey{producer: n.Producer, place: place, value: value}
	if ev.RepeatsValues {
		key.command = string(mq.Encode(c))
	}
	return key
}

// outcomeOf returns the command's outcome as seen by the client, given the error decoded from its
// response.
func (a *Asked) outcomeOf(err error) linearizability.Outcome {
	switch {
	case a.End == 0, a.overtaken:
		return linearizability.OutcomeUnknown
	case a.Refused || err != nil:
		return linearizability.OutcomeFailed
	}
	return linearizability.OutcomeOK
}

// markOvertaken marks the commands whose sequence number the service had forgotten, if multiple
// clients are configured with their producer ID. Another client may have used the number, so the
// sender cannot tell whether its messages are stored, and resends them with a new number.
func (c *Case) markOvertaken() {
	clients := make(map[mq.ProducerID]int)
	for _, plan := range c.Plans {
		number, _, _ := sending(Asked{Command: plan})
		clients[number.Producer]++
	}
	for i := range c.Transcript.Asked {
		a := &c.Transcript.Asked[i]
		switch command := a.Command.(type) {
		case mq.Publish:
			published, _ := command.Result(a.Answer)
			a.overtaken = published.Forgotten && clients[command.Number.Producer] > 1
		case mq.Append:
			appended, _ := command.Result(a.Answer)
			a.overtaken = appended.Forgotten && clients[command.Number.Producer] > 1
		}
	}
}

// accepted reports whether the command received a successful response.
func (a *Asked) accepted() bool { return a.refusedWith(0) }

func (a *Asked) refusedWith(code mq.Code) bool {
	return a.End != 0 && !a.Refused && len(a.Answer) > 0 && mq.Code(a.Answer[0]) == code
}

// mayApply reports whether the command succeeded or has an unknown outcome.
func (a *Asked) mayApply() bool { return a.End == 0 || a.accepted() }

// shared returns the commands of all clients except those with private queues (walkers), which are
// checked against the reference model instead.
func (ev *Evidence) shared() iter.Seq[Asked] {
	return func(yield func(Asked) bool) {
		for _, a := range ev.Transcript.Asked {
			if !ev.isWalker(a.Machine) && !yield(a) {
				return
			}
		}
	}
}

func (ev *Evidence) publish(a *Asked, c mq.Publish, stored map[attemptKey]*enqueue, kept map[attemptKey]*send) {
	published, err := c.Result(a.Answer)
	copies := int(published.Copies)
	if published.Forgotten || a.outcomeOf(err) != linearizability.OutcomeOK {
		copies = -1
	}
	for _, target := range ev.Topology.targets(c.Exchange, c.Key) {
		_, isLog := ev.Topology.Logs[target]
		for i, body := range c.Messages {
			e := enqueue{
				interval: a.interval(), machine: a.Machine, queue: target, value: historyValue(body), position: i,
				number: c.Number, outcome: a.outcomeOf(err),
				exchange: c.Exchange, key: c.Key, copies: copies, ttl: c.TTL, priority: c.Priority,
				foundFull: a.refusedWith(mq.ErrQueueFull),
			}
			key := ev.attemptKey(c, c.Number, target, e.value)
			if !isLog {
				ev.enqueue(e, key, stored)
			} else {
				partition := mq.Partition(c.Key, max(1, ev.Topology.Logs[target].Partitions))
				ev.send(send{e, partition, -1}, key, kept)
			}
		}
	}
}

func (ev *Evidence) append(a *Asked, c mq.Append, kept map[attemptKey]*send) {
	appended, err := c.Result(a.Answer)
	for i, r := range c.Records {
		s := send{enqueue{
			interval: a.interval(), machine: a.Machine, queue: c.Log, value: historyValue(r.Body), position: i,
			number: c.Number, outcome: a.outcomeOf(err), key: r.Key, copies: -1,
		}, c.Partition, -1}
		if s.outcome == linearizability.OutcomeOK && !appended.Forgotten {
			s.offset = int64(appended.First) + int64(i)
		}
		ev.send(s, ev.attemptKey(c, c.Number, c.Log, s.value), kept)
	}
}

func (ev *Evidence) enqueue(e enqueue, key attemptKey, stored map[attemptKey]*enqueue) {
	if earlier := stored[key]; earlier != nil && e.numbered() {
		earlier.number = e.number
		earlier.merge(e)
		return
	}
	stored[key] = &e
	ev.enqueues = append(ev.enqueues, &e)
}

func (ev *Evidence) send(s send, key attemptKey, kept map[attemptKey]*send) {
	if earlier := kept[key]; earlier != nil && s.numbered() {
		earlier.number = s.number
		earlier.merge(s.enqueue)
		if earlier.offset < 0 {
			earlier.offset = s.offset
		}
		return
	}
	kept[key] = &s
	ev.sends = append(ev.sends, &s)
}

// numbered reports whether the producer uses sequence numbers.
func (e *enqueue) numbered() bool { return e.number.Producer != 0 }

// merge updates the outcome of publish attempt e with that of a retry. A success takes precedence
// over an unknown outcome, which takes precedence over a failure.
func (e *enqueue) merge(again enqueue) {
	switch {
	case e.outcome == linearizability.OutcomeOK:
	case again.outcome == linearizability.OutcomeOK:
		e.outcome = again.outcome
		e.end = again.end
		e.ended = again.ended
		e.copies = again.copies
	case again.outcome == linearizability.OutcomeUnknown:
		e.outcome, e.end = again.outcome, 0
	}
}

// content records the command that was sent with sequence number n.
func (ev *Evidence) content(n mq.Number, c mq.Command) {
	content := string(mq.Encode(c))
	if before, any := ev.contents[n]; any && before != content {
		content = ""
	}
	ev.contents[n] = content
}

// describe uses the response to a DescribeProducer command to resolve publishes with unknown
// outcomes. If different messages were sent with the same sequence number, the response does not
// reveal which was stored, so they remain unresolved.
func (ev *Evidence) describe(a *Asked, c mq.DescribeProducer, stored map[attemptKey]*enqueue, kept map[attemptKey]*send) {
	state, err := c.Result(a.Answer)
	if a.outcomeOf(err) != linearizability.OutcomeOK {
		return
	}
	told := enqueue{interval: a.interval(), outcome: linearizability.OutcomeOK, copies: -1}
	used := func(e *enqueue) bool {
		return e.number.Producer == c.Producer && e.number.Sequence <= state.Highest && ev.contents[e.number] != "" && e.outcome == linearizability.OutcomeUnknown
	}
	for _, e := range stored {
		if used(e) {
			e.merge(told)
		}
	}
	for _, s := range kept {
		if used(&s.enqueue) {
			s.merge(told)
		}
	}
}

func (ev *Evidence) receive(a *Asked, c mq.Receive) {
	r := receive{interval: a.interval(), queue: c.Queue, max: c.Max}
	received, err := c.Result(a.Answer)
	if a.End != 0 && (a.Refused || err != nil) {
		return // an error response reveals nothing about the queue's contents
	}
	r.known, r.now, r.full = a.End != 0, received.Now, len(a.Answer) >= mq.MaxAnswerBytes
	for i, d := range received.Deliveries {
		delivered := delivery{
			interval: r.interval, machine: a.Machine, consumer: c.Consumer, queue: c.Queue, lease: d.Lease, now: received.Now,
			length: cmp.Or(c.Lease, ev.Topology.Queues[c.Queue].Lease, mq.DefaultLease), value: historyValue(d.Body),
			origin: c.Queue, number: d.Message, publish: d.Published, key: d.Key, told: received.Lease, size: len(d.Body), index: i,
		}
		if d.Death != nil {
			delivered.origin = d.Death.Queue
			delivered.number = d.Death.Message
			delivered.reason = d.Death.Reason
			delivered.died = d.Death.Deliveries
		}
		ev.deliveries = append(ev.deliveries, delivered)
		r.numbers = append(r.numbers, d.Message)
	}
	ev.receives = append(ev.receives, r)
}

func (ev *Evidence) settle(a *Asked, queue string, leases []mq.Lease, how mq.Settlement, result func([]byte) error) {
	for _, l := range leases {
		s := settlement{interval: a.interval(), machine: a.Machine, queue: queue, lease: l, how: how, known: a.End != 0}
		if s.known {
			s.err = result(a.Answer)
		}
		if s.err != nil && len(leases) > 1 {
			s.err = errBatchRejected
		}
		ev.settled = append(ev.settled, s)
	}
}

func (ev *Evidence) extend(a *Asked, c mq.Extend) {
	before := len(ev.settled)
	var now time.Duration
	ev.settle(a, c.Queue, c.Leases, mq.Extending, func(answer []byte) error {
		extended, err := c.Result(answer)
		now = extended.Now
		return err
	})
	for i := range ev.settled[before:] {
		ev.settled[before+i].timeout, ev.settled[before+i].now = c.Timeout, now
	}
}

func (ev *Evidence) remove(a *Asked, r removal, err error) {
	if a.outcomeOf(err) != linearizability.OutcomeFailed {
		r.interval, r.known = a.interval(), a.End != 0
		ev.removals = append(ev.removals, r)
	}
}

func (ev *Evidence) rebind(a *Asked, b mq.Bind, bound bool, err error) {
	if a.outcomeOf(err) != linearizability.OutcomeFailed {
		ev.bindings = append(ev.bindings, rebinding{a.interval(), b, bound})
	}
}

func (ev *Evidence) fetch(a *Asked, c mq.Fetch, group string) {
	f, err := c.Result(a.Answer)
	if a.End == 0 || a.Refused || err != nil {
		return
	}
	ev.fetches = append(ev.fetches, fetched{a.interval(), a.Machine, c.Log, c.Partition, c.Offset, f, a.push, group})
}
