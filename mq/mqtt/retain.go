package mqtt

import (
	"bytes"
	"encoding/json"
	"hash/maphash"
	"time"

	"quorumlab/internal/server/budget"
	"quorumlab/internal/server/upgrade"
	"quorumlab/mq"
)

// retainedPrefix comes before the topic in the name of a retained message.
const retainedPrefix = "mqtt-retained/"

// retained is the retained message of a topic, as a value of the queue, in JSON. A long payload
// follows the JSON after a zero byte instead, because it would grow by a third. The JSON is then
// the head of the value, and the payload its body (mq.FindHeads).
type retained struct {
	Properties []byte    `json:"properties"`
	Payload    []byte    `json:"payload"`
	Expires    time.Time `json:"expires,omitzero"`
}

const longPayload = 4 << 10

// retain returns the command that replaces the retained message of a topic. A message without
// a payload removes it.
func (g *gateway) retain(m message) mq.SetValue {
	set := mq.SetValue{Name: retainedPrefix + m.Topic}
	if len(m.Payload) == 0 {
		return set
	}
	r := retained{Properties: m.properties()}
	if expiry := m.Properties.MessageExpiry; expiry != nil {
		r.Expires = g.now().Add(seconds(*expiry))
	}
	if len(m.Payload) > longPayload && g.Upgraded() {
		set.Value = append(append(encode(r), 0), m.Payload...)
	} else {
		r.Payload = m.Payload
		set.Value = encode(r)
	}
	return set
}

// retainedMessage decodes a value. ok is false if the message has expired. Its value stays,
// because another server may be replacing it at this moment.
func retainedMessage(v mq.NamedValue, nowFor func(time.Time) time.Time) (m message, ok bool) {
	text, payload, _ := bytes.Cut(v.Value, []byte{0})
	var r retained
	if json.Unmarshal(text, &r) != nil {
		return m, false
	}
	if payload == nil {
		payload = r.Payload
	}
	m = messageOf(v.Name[len(retainedPrefix):], r.Properties, payload)
	if r.Expires.IsZero() {
		return m, true
	}
	left := r.Expires.Sub(nowFor(r.Expires))
	m.Properties.MessageExpiry = new(uint32((left + time.Second - 1) / time.Second))
	return m, left > 0
}

// maxRetainedRounds limits queueRetained for topics that change all the time. Their next
// message is not far away.
const maxRetainedRounds = 4

// queueRetained puts the retained messages for a new subscription into the queue of the session.
// The subscription already gets new messages, so a copy may land behind a newer message of its
// topic. Further rounds add what has changed, so that the client ends up with the latest.
func (c *connection) queueRetained(filter string, s subscription) {
	search := retainedSearch{c: c, filter: filter, memory: c.share.Work.Reserve()}
	defer search.memory.Release()
	seed, queued := maphash.MakeSeed(), make(map[string]uint64)
	for round, changed := 0, true; changed && round < maxRetainedRounds; round++ {
		changed = false
		_ = search.each(func(v mq.NamedValue) { // a failure ends the connection
			hash := maphash.Bytes(seed, v.Value)
			if last, known := queued[v.Name]; known && last == hash || round > 0 && !known {
				return
			}
			m, ok := retainedMessage(v, c.gateway.nowFor)
			if !ok || !mq.MQTT.Matches(filter, m.Topic) || s.NoLocal && m.sender == c.client { // the filter above also matches $
				return
			}
			queued[v.Name], changed = hash, true
			m.retained, m.options = true, new(options)
			m.options.add(s, m)
			c.do(must(c.publishRetained(v, m)))
		})
	}
}

// publishRetained returns the command that puts a retained message into the queue of the session.
func (c *connection) publishRetained(v mq.NamedValue, m message) mq.Command {
	publish := m.command("", c.queue)
	if len(m.Payload) > 0 {
		return publish
	}
	// No retained message is empty, so v is only the head.
	return mq.PublishValue{Queue: c.queue, Name: v.Name, Head: v.Value, Properties: publish.Properties, TTL: publish.TTL}
}

const (
	// shortPage has room for the retained messages of most subscriptions.
	shortPage = 8 << 10
	// pageCopies is about how many times its length a page needs in memory, with the commands for it.
	pageCopies = 4
)

// retainedSearch reads the retained messages for a filter in pages, within the budget.
type retainedSearch struct {
	c      *connection
	filter string
	memory budget.Reservation
	page   int // bytes; zero before the first
}

// each calls visit for each value or, once no server has release 0.4, for its head.
func (s *retainedSearch) each(visit func(mq.NamedValue)) error {
	if s.c.gateway.Reached(upgrade.Release05) {
		return s.eachHead(visit)
	}
	if err := s.reservePage(mq.MaxAnswerBytes); err != nil {
		return err
	}
	return s.c.findValues(retainedPrefix+s.filter, visit)
}

func (s *retainedSearch) eachHead(visit func(mq.NamedValue)) error {
	find := mq.FindValues{Filter: retainedPrefix + s.filter}
	for page := shortPage; ; page = mq.MaxAnswerBytes {
		if err := s.reservePage(page); err != nil {
			return err
		}
		var found mq.FoundValues
		s.c.do(query(mq.FindHeads{FindValues: find, Bytes: s.page}, &found))
		if err := s.c.wait(); err != nil {
			return err
		}
		for _, v := range found.Values {
			visit(v)
			find.After = v.Name
		}
		if !found.More {
			return nil
		}
	}
}

// reservePage waits until there is memory for a page of at least so many bytes.
func (s *retainedSearch) reservePage(bytes int) error {
	if bytes <= s.page {
		return nil
	}
	s.page = bytes
	return s.memory.Await(pageCopies * bytes)
}
