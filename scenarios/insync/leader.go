package insync

import (
	"slices"

	"quorumlab/node"
)

// receiveProduce appends a producer's record to the log, unless it is a duplicate.
func (b *Broker) receiveProduce(from node.ID, m Produce) {
	response := Produced{Attempt: m.Attempt}
	switch {
	case !b.leads():
		response.Status, response.Leader = NotLeader, b.partition.Leader
	case m.Acks == AcksAll && len(b.partition.InSync) < b.config.MinInSync:
		response.Status = TooFew
	default:
		offset, known, inOrder := b.locate(m)
		if !inOrder {
			return // drop the record; the producer will resend it after the missing one
		}
		if !known {
			offset = b.log.end()
			b.must(b.log.append(Record{b.partition.Epoch, m.Producer, m.Number, m.Value}))
			b.completeHeldFetches()
		}
		if m.Acks != AcksNone {
			b.waiting = append(b.waiting, waiting{from, m.Attempt, m.Acks, offset})
		}
		b.advance()
		return
	}
	if m.Acks != AcksNone || response.Status == NotLeader {
		b.env.Send(from, response)
	}
}

// locate reports whether the log already contains m's record, and if so returns its offset. For a
// pipelining producer, inOrder is false if the record has arrived before an earlier record that the
// producer is still waiting for, or after a later record was stored.
func (b *Broker) locate(m Produce) (offset int64, known, inOrder bool) {
	switch offset, known = b.log.find(m.Producer, m.Number); {
	case m.Oldest == 0 || m.Producer == 0:
		return offset, known, true
	case known:
		offset, known = b.log.offsetOf(m.Producer, m.Number)
		return offset, known, known
	}
	_, follows := b.log.find(m.Producer, m.Number-1)
	return 0, false, follows || m.Number == m.Oldest
}

// receiveFetch updates a follower's replication progress and sends it the next records.
func (b *Broker) receiveFetch(from node.ID, m Fetch) {
	i := slices.IndexFunc(b.followers, func(f follower) bool { return f.id == from })
	if !b.leads() || m.Epoch != b.partition.Epoch || i < 0 {
		return // the two brokers disagree about the current leader or epoch
	}
	if !b.log.agrees(m.Offset, m.LastEpoch) {
		end, epoch := b.log.endOf(m.LastEpoch)
		b.env.Send(from, Fetched{Epoch: m.Epoch, Asked: m.End, Offset: end, LastEpoch: epoch, Diverges: true})
		return
	}
	f, now := &b.followers[i], b.env.Now()
	switch {
	case m.Offset >= b.log.end():
		f.caughtUp = now
	case m.Offset >= f.fetchedEnd && f.fetched > 0:
		f.caughtUp = max(f.caughtUp, f.fetched) // the follower has every record that existed at its previous fetch
	}
	if b.config.LongPoll && f.incarnation == m.Incarnation {
		// A reordered fetch must not lower the follower's stored offset, because with long polling
		// no newer fetch will arrive soon to correct it.
		m.Stored = max(m.Stored, f.end)
	}
	f.incarnation = m.Incarnation
	f.end = m.Stored
	f.fetched = now
	f.fetchedEnd = b.log.end()
	b.advance()
	if !b.inSync(from) && b.holdsCommitted(*f) {
		b.propose()
	}
	if b.config.LongPoll && m.Offset == b.log.end() {
		f.held = &m
		return
	}
	b.replyToFetch(from, m)
}

func (b *Broker) replyToFetch(to node.ID, m Fetch) {
	b.env.Send(to, Fetched{
		Epoch: m.Epoch, Asked: m.End, Offset: m.Offset, Records: b.log.from(m.Offset, b.log.end(), b.maxRecords()), High: b.high, Start: b.log.start,
	})
}

// advance raises the high watermark to the lowest offset stored by any replica that is or may be in
// the ISR, and responds to the producers whose records are now sufficiently replicated. If too few
// replicas are in sync, the watermark does not advance, as in Kafka 4.0 and later (KIP-966).
func (b *Broker) advance() {
	stored := b.stored()
	minOffset := stored
	for _, f := range b.followers {
		if b.inSync(f.id) || slices.Contains(b.candidate, f.id) {
			minOffset = min(minOffset, f.end)
		}
	}
	if len(b.partition.InSync) >= b.config.MinInSync {
		b.high = max(b.high, minOffset)
	}
	b.waiting = slices.DeleteFunc(b.waiting, func(w waiting) bool {
		response := Produced{Attempt: w.attempt, Offset: w.offset}
		if w.acks == AcksAll && w.offset >= b.high || w.offset >= stored {
			return false
		}
		b.env.Send(w.from, response)
		return true
	})
	b.completeHeldPolls()
	if b.config.Retain > 0 {
		b.retain(b.high - int64(b.config.Retain)) // count only committed records, because the rest may still be lost
	}
}

// holdsCommitted reports whether a follower has every record that may have been committed. Reaching
// the leader's high watermark is not enough, because the previous leader may have had a higher
// watermark and already acknowledged those records (KAFKA-7128).
func (b *Broker) holdsCommitted(f follower) bool { return f.end >= max(b.high, b.epochStart) }

// propose recomputes the set of in-sync replicas and, if it has changed, proposes it to the
// controller.
func (b *Broker) propose() {
	m := ChangeInSync{Version: b.partition.Version}
	for _, id := range b.config.Brokers {
		i := slices.IndexFunc(b.followers, func(f follower) bool { return f.id == id })
		switch {
		case id == b.env.ID():
			m.InSync, m.Incarnations = append(m.InSync, id), append(m.Incarnations, b.incarnation)
		case b.inSync(id) && b.env.Now()-b.followers[i].caughtUp <= b.config.MaxLag:
			m.InSync, m.Incarnations = append(m.InSync, id), append(m.Incarnations, 0)
		case !b.inSync(id) && b.holdsCommitted(b.followers[i]):
			m.InSync, m.Incarnations = append(m.InSync, id), append(m.Incarnations, b.followers[i].incarnation)
			if !slices.Contains(b.candidate, id) {
				b.candidate = append(b.candidate, id)
			}
		}
	}
	if !slices.Equal(m.InSync, b.partition.InSync) {
		b.env.Send(b.config.Controller, m)
	}
}
