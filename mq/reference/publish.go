package reference

import (
	"time"

	"quorumlab/mq"
)

func (r *Machine) publish(c mq.Publish, route func(mq.Publish) (names []string, refusal any)) any {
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
	return r.once(c.Number, c, mq.Published{}, func() any {
		names, refusal := route(c)
		if refusal != nil {
			return refusal
		}
		var bodies []string
		for _, body := range c.Messages {
			bodies = append(bodies, string(body))
		}
		for _, name := range names {
			q := r.queue(name)
			switch {
			case q == nil:
			case q.options.Contract == mq.EffectivelyOnce && c.Number.Producer == 0:
				return mq.ErrProducerRequired
			case q.options.Overflow == mq.RejectPublish && q.full(bodies):
				return mq.ErrQueueFull
			}
		}
		m := message{key: c.Key, properties: string(c.Properties), priority: c.Priority}
		if m.properties != "" {
			m.exchange = c.Exchange
		}
		if c.TTL > 0 {
			m.expires = r.now + c.TTL
		}
		for _, name := range names {
			for _, body := range bodies {
				if q := r.queue(name); q != nil {
					m.body = body
					r.store(q, m)
					q.counters.Published++
				} else {
					l := r.log(name)
					r.append(l, mq.Partition(c.Key, uint32(len(l.partitions))), c.Key, body)
				}
			}
		}
		for _, name := range names {
			if q := r.queue(name); q != nil {
				r.trim(q)
			}
		}
		return mq.Published{Copies: uint64(len(names))}
	})
}

// route returns the names of the queues and logs that get the messages, sorted.
func (r *Machine) route(c mq.Publish) (names []string, refusal any) {
	keys := addressed(c.Key, string(c.Properties))
	if c.Exchange == "" {
		names = r.queuesNamed(keys)
		switch {
		case len(names) > 0:
			return names, nil
		case r.log(c.Key) != nil:
			return nil, mq.ErrWrongType
		}
		return nil, mq.ErrUnknownQueue
	}
	x := r.exchange(c.Exchange)
	if x == nil {
		return nil, mq.ErrUnknownExchange
	}
	if !x.accepts(c.Key) {
		return nil, mq.ErrBadPattern
	}
	if x.options.Internal {
		return nil, mq.ErrInternal
	}
	names = r.follow(x, keys, string(c.Properties))
	if len(names) == 0 && c.Mandatory {
		return nil, mq.ErrUnroutable
	}
	return names, nil
}
