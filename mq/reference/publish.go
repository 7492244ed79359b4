package reference

import (
	"slices"
	"time"

	"quorumlab/mq"
)

func (m *Machine) publish(c mq.Publish, route func(mq.Publish) (names []string, rejection any)) any {
	if len(c.Messages) == 0 || len(c.Messages) > mq.MaxBatch {
		return mq.ErrTooMany
	}
	for _, body := range c.Messages {
		if len(body) > mq.MaxMessageBytes {
			return mq.ErrTooLarge
		}
	}
	if len(c.Properties) > mq.MaxPropertyBytes {
		return mq.ErrTooLarge
	}
	if c.TTL < 0 || c.TTL > 10*365*24*time.Hour {
		return mq.ErrBadOption
	}
	if c.SkipFull && c.Number != (mq.Number{}) {
		return mq.ErrBadOption
	}
	return m.once(c.Number, c, mq.Published{}, func() any {
		names, rejection := route(c)
		if rejection != nil {
			return rejection
		}
		var bodies []string
		for _, body := range c.Messages {
			bodies = append(bodies, string(body))
		}
		var full []string
		for _, name := range names {
			q := m.queue(name)
			switch {
			case q == nil:
			case q.options.Contract == mq.EffectivelyOnce && c.Number.Producer == 0:
				return mq.ErrProducerRequired
			case q.options.Overflow == mq.RejectPublish && q.full(bodies):
				if !c.SkipFull {
					return mq.ErrQueueFull
				}
				full = append(full, name)
			}
		}
		names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(full, name) })
		msg := message{key: c.Key, properties: string(c.Properties), priority: c.Priority}
		if msg.properties != "" {
			msg.exchange = c.Exchange
		}
		if c.TTL > 0 {
			msg.expires = m.now + c.TTL
		}
		for _, name := range names {
			for _, body := range bodies {
				if q := m.queue(name); q != nil {
					msg.body = body
					m.store(q, msg)
					q.counters.Published++
				} else {
					l := m.log(name)
					m.append(l, mq.Partition(c.Key, uint32(len(l.partitions))), c.Key, body)
				}
			}
		}
		for _, name := range names {
			if q := m.queue(name); q != nil {
				m.trim(q)
			}
		}
		if len(full) > 0 {
			return mq.ErrQueueFull
		}
		return mq.Published{Copies: uint64(len(names))}
	})
}

// route returns the sorted names of the queues and logs that receive c's messages.
func (m *Machine) route(c mq.Publish) (names []string, rejection any) {
	keys := routingKeys(c.Key, string(c.Properties))
	if c.Exchange == "" {
		names = m.queuesNamed(keys)
		switch {
		case len(names) > 0:
			return names, nil
		case m.log(c.Key) != nil:
			return nil, mq.ErrWrongType
		}
		return nil, mq.ErrUnknownQueue
	}
	x := m.exchange(c.Exchange)
	if x == nil {
		return nil, mq.ErrUnknownExchange
	}
	if !x.accepts(c.Key) {
		return nil, mq.ErrBadPattern
	}
	if x.options.Internal {
		return nil, mq.ErrInternal
	}
	names = m.follow(x, keys, string(c.Properties))
	if len(names) == 0 && c.Mandatory {
		return nil, mq.ErrUnroutable
	}
	return names, nil
}
