package queue

import (
	"bytes"
	"crypto/sha256"
	"slices"
	"time"

	"quorumlab/internal/queue/table"
	"quorumlab/internal/simulation/draws"
	"quorumlab/mq"
)

// extendedWalk extends walk with the commands that only the AMQP and MQTT servers use. All of its
// timeouts are too long to expire during a run.
type extendedWalk struct {
	*walk
	long    bool // see Walker.LongMessages
	bounded bool // see Walker.Bounded
	gateway mq.GatewayID
}

func (w *extendedWalk) next() mq.Command { return batched(w.rand, w.gateway, w.single) }

func (w *extendedWalk) single() mq.Command {
	if w.bounded && w.chance(3) {
		return w.ofBoundedMemory()
	}
	if w.chance(3) {
		// Skip commands that extend a lease to the maximum duration. Whether they succeed depends
		// on timing, and so would the results of the rest of a batch.
		c := w.walk.next()
		if extend, ok := c.(mq.Extend); !ok || extend.Timeout < mq.MaxLease {
			return c
		}
	}
	queue, exchange, served := w.one("s", "s", "t"), w.one("h", "e", "x"), w.gateway.Consumer(1+w.rand.Uint32N(2))
	switch n := w.rand.IntN(40); {
	case n < 2:
		return mq.KeepAlive{Gateway: draws.Pick(w.rand, 0, w.gateway), Timeout: draws.Pick(w.rand, 0, mq.MaxGatewayTimeout, mq.MaxGatewayTimeout)}
	case n < 6:
		return mq.DeclareQueue{Queue: queue, Options: w.servedOptions(served)}
	case n < 8:
		options := mq.ExchangeOptions{Alternate: w.one("x", "e"), AutoDelete: w.chance(3), Internal: w.chance(6)}
		return mq.DeclareExchange{Exchange: w.one("h", "e"), Type: draws.Pick(w.rand, mq.Headers, mq.Topic, mq.Fanout), Options: options}
	case n < 12:
		b := mq.Bind{Exchange: exchange, Queue: queue, Pattern: draws.Pick(w.rand, "#", w.pattern(), string(w.headers(nil)))}
		b.ToExchange = w.chance(3)
		if b.ToExchange {
			b.Queue = w.one("h", "e", "x")
		}
		return draws.Pick[mq.Command](w.rand, b, b, mq.Unbind(b))
	case n < 16:
		return mq.Publish{Exchange: exchange, Key: w.key(), Number: w.number(), Messages: w.messages(), Properties: w.properties()}
	case n < 21:
		return mq.Publish{Key: queue, Messages: w.messages(), Properties: w.properties(), Priority: uint8(n % 3), TTL: draws.Pick(w.rand, 0, time.Hour)}
	case n < 26:
		return mq.Receive{Queue: queue, Consumer: served, Max: 2, Remove: w.chance(4)}
	case n < 29:
		return mq.Subscribe{Queue: queue, Consumer: served, Exclusive: w.chance(3)}
	case n < 31:
		return mq.SetValue{Name: w.one("s", "v/a", "v/a/b", "v/b"), Value: draws.Pick(w.rand, nil, w.messages()[0], w.messages()[0])}
	}
	return draws.Pick[mq.Command](w.rand,
		mq.Unsubscribe{Queue: queue, Consumer: served},
		mq.FindValues{Filter: w.one("s", "v/#", "v/+"), After: w.one("", "v/a")},
		mq.DescribeExchange{Exchange: exchange},
		mq.Statistics{Queue: queue},
		draws.Pick[mq.Command](w.rand,
			mq.DeleteQueue{Queue: queue, IfUnused: w.chance(2), IfEmpty: w.chance(2), Owner: draws.Pick(w.rand, 0, 0, served)},
			mq.DeleteExchange{Exchange: exchange, IfUnused: true}),
	)
}

// ofBoundedMemory returns a random command that limits the size of its response, shares a stored
// value between messages, replaces a value conditionally, or skips full queues.
func (w *extendedWalk) ofBoundedMemory() mq.Command {
	queue := w.one("q", "s", "t")
	name := w.one("v/a", "v/b")
	head := []byte(draws.Pick(w.rand, "new\x00", "new\x00", "old\x00"))
	maxBytes := draws.Pick(w.rand, 0, mq.MaxAnswerBytes) // the reference model supports only these two limits
	return draws.Pick[mq.Command](w.rand,
		mq.SetValue{Name: name, Value: slices.Concat(head, w.messages()[0])},
		mq.FindHeads{FindValues: mq.FindValues{Filter: w.one("v/#", "v/+")}, Bytes: maxBytes},
		mq.PublishValue{Queue: queue, Name: name, Head: head, Properties: w.properties()},
		mq.ReceiveWithin{Receive: mq.Receive{Queue: queue, Consumer: w.consumer(), Max: 2}, Bytes: maxBytes},
		mq.ReplaceValue{Name: name, HeadSum: sha256.Sum256(head), Value: draws.Pick(w.rand, nil, slices.Concat([]byte("old\x00"), w.messages()[0]))},
		w.skippingFull(),
	)
}

// skippingFull returns a publish that skips full queues. Its CC header routes it to multiple queues,
// because the random bindings rarely do.
func (w *extendedWalk) skippingFull() mq.Publish {
	copies := table.Field{Name: mq.HeaderCC, Value: table.Array(table.Text(w.one("r", "s")), table.Text(w.prefix+"dead"))}
	c := mq.Publish{Key: w.one("q", "r"), Messages: w.messages(), Properties: table.Append([]byte{0x20, 0}, copies), SkipFull: true}
	if w.chance(4) {
		c.Exchange, c.Key = w.prefix+"x", w.key()
	}
	if w.chance(10) { // invalid, unless the number is zero
		c.Number = w.number()
	}
	return c
}

func (w *extendedWalk) servedOptions(owner mq.ConsumerID) mq.QueueOptions {
	return mq.QueueOptions{
		Lease: mq.MaxLease / 2, DeliveryLimit: draws.Pick(w.rand, uint32(1), 2, mq.NoDeliveryLimit),
		DeadLetterExchange: draws.Pick(w.rand, mq.DefaultExchange, w.one("h", "e", "x")), DeadLetterKey: draws.Pick(w.rand, "", mq.EmptyKey, w.one("t", "q")),
		MaxBytes: draws.Pick(w.rand, uint64(0), 0, 10), MaxPriority: draws.Pick(w.rand, uint8(0), 2), Expires: draws.Pick(w.rand, 0, time.Hour),
		AutoDelete: w.chance(4), SingleActive: w.chance(4), Owner: draws.Pick(w.rand, 0, 0, owner),
	}
}

// messages returns random message bodies. Their sizes exercise two special cases: the queue stores
// bodies of at least 32 KiB separately, and does not copy bodies of more than 256 bytes into
// snapshots.
func (w *extendedWalk) messages() [][]byte {
	all := w.bodies()
	if length := draws.Pick(w.rand, 0, 0, 300, 32<<10); length < 1<<10 || w.long {
		all[0] = append(all[0], bytes.Repeat([]byte{byte('a' + w.bodyCount%26)}, length)...)
	}
	return all
}

// properties returns encoded AMQP properties that contain only headers.
func (w *extendedWalk) properties() []byte { return w.headers([]byte{0x20, 0}) }

func (w *extendedWalk) headers(before []byte) []byte {
	typed := table.Field{Name: draws.Pick(w.rand, mq.MatchTypes, "x-other"), Value: table.Bool(true)}
	return table.Append(before, typed, draws.Pick(w.rand,
		table.Field{Name: "a", Value: table.Int(1)}, table.Field{Name: "a", Value: table.Text("1")},
		table.Field{Name: mq.HeaderCC, Value: table.Array(table.Text(w.key()), table.Text(w.one("s", "t")))}))
}

func (w *extendedWalk) learn(c mq.Command, answer []byte) {
	w.walk.learn(c, answer)
	if c, ok := c.(mq.KeepAlive); ok {
		kept, _ := c.Result(answer)
		w.gateway = max(w.gateway, kept.Gateway)
	}
}
