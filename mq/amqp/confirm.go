package amqp

// confirmations are the numbers of accepted messages for which the client has no
// confirmation yet. Messages are accepted in their order, so one basic.ack can confirm
// many.
type confirmations struct {
	last  uint64
	count int
}

func (ch *channel) confirmSelect(m confirmSelect) *exception {
	if ch.tx != nil {
		return newException(preconditionFailed, "cannot switch from tx to confirm mode")
	}
	ch.confirms = true
	return respond(ch, m.Nowait, confirmSelectOk{})
}

// confirm tells the client whether a message was accepted. Number zero means that the
// client doesn't want to know.
func (ch *channel) confirm(number uint64, accepted bool) {
	if number == 0 {
		return
	}
	c := ch.connection
	c.mu.Lock()
	defer c.mu.Unlock()
	if ch.closing || ch.released {
		return
	}
	if accepted {
		if ch.confirmed.count == 0 {
			c.confirming = append(c.confirming, ch)
		}
		ch.confirmed = confirmations{last: number, count: ch.confirmed.count + 1}
	} else {
		c.output.confirm() // an ack for several messages must not include this one
		c.out = appendMethod(c.out, ch.number, basicNack{DeliveryTag: number})
	}
	c.flush()
}

// confirm writes the confirmations that have been collected. The caller has locked mu.
func (o *output) confirm() {
	for _, ch := range o.confirming {
		if !ch.released {
			o.out = appendMethod(o.out, ch.number, basicAck{DeliveryTag: ch.confirmed.last, Multiple: ch.confirmed.count > 1})
		}
		ch.confirmed = confirmations{}
	}
	clear(o.confirming)
	o.confirming = o.confirming[:0]
}
