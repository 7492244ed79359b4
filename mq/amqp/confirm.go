package amqp

// confirmations tracks the accepted messages that have not yet been confirmed to the client.
// Messages are accepted in order, so a single basic.ack can confirm all of them.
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

// confirm sends a publisher confirm (an ack or a nack) for the message with the given sequence
// number. The number is zero if confirms are disabled, in which case nothing is sent.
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
		c.output.confirm() // flush pending acks first, so that a cumulative ack does not cover this message
		c.out = appendMethod(c.out, ch.number, basicNack{DeliveryTag: number})
	}
	c.flush()
}

// confirm appends the pending publisher confirms to the output buffer. The caller must hold o.mu.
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
