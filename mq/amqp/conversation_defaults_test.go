package amqp_test

import "quorumlab/internal/queue/table"

// defaultScripts check how the server interprets fields that a client leaves empty.
// TestConversations runs them.
var defaultScripts = scripts{
	"no channel limit": func(c *conversation) {
		c.openHost(tuning{Frame: 8192}, "/")
		c.expect(c.listed("0 connection.open-ok", endOfStream))
	},
	"no frame size limit": func(c *conversation) {
		c.openHost(tuning{Channels: 2}, "/")
		c.expect(c.listed("0 connection.open-ok", endOfStream))
	},
	"empty vhost": func(c *conversation) {
		c.openHost(defaultTuning, "")
		c.expect(c.listed("0 connection.open-ok", "0 connection.close 530 connection.open"))
	},
	"no client properties or locale": func(c *conversation) {
		c.start()
		c.send(methodFrame(0, "connection.start-ok", fields{}, "PLAIN", longText("\x00"+c.others.user+"\x00"+c.others.password), ""))
		c.expect("0 connection.tune")
	},
	"empty queue name means the last declared queue": func(c *conversation) {
		c.logIn(defaultTuning)
		c.send(methodFrame(1, "queue.bind", uint16(0), "", "amq.direct", "", bits{}, fields{}), message("amq.direct", c.queue, "a"))
		c.expect("1 queue.bind-ok")
		c.expectQueue(c.queue, "1 0")
		c.send(methodFrame(1, "basic.get", uint16(0), "", bits{true}))
		c.expect(`1 basic.get-ok 1 0 "amq.direct" "q" 0 a 0000[]`)
		c.send(methodFrame(1, "queue.unbind", uint16(0), "", "amq.direct", "", fields{}), message("amq.direct", c.queue, "b"))
		c.send(methodFrame(1, "queue.purge", uint16(0), "", bits{}), consumeQueue("", ""))
		c.expect("1 queue.unbind-ok", "1 queue.purge-ok 0", `1 basic.consume-ok "amq.ctag-…`)
		c.send(methodFrame(1, "queue.delete", uint16(0), "", bits{}))
		c.expect("1 queue.delete-ok 0")
		c.expectQueue(c.queue, missing)
	},
	"empty queue name on a new channel": func(c *conversation) {
		c.logIn(defaultTuning)
		c.send(closeChannel)
		c.expect("1 channel.close-ok")
		c.send(openChannel(1), consumeQueue("", ""))
		c.expect("1 channel.open-ok", "1 channel.close 404 basic.consume")
	},
	"empty queue name in a passive declaration": func(c *conversation) {
		c.logIn(defaultTuning)
		c.send(declareQueue("", bits{true}))
		c.expect("1 channel.close 404 queue.declare")
	},
	"omitted queue type means classic": func(c *conversation) {
		c.logIn(defaultTuning)
		c.send(methodFrame(1, "queue.declare", uint16(0), c.queue, bits{false, true}, fields{{Name: "x-queue-type", Value: table.Text("classic")}}))
		c.expect(`1 queue.declare-ok "q" 0 0`)
	},
	"empty exchange type": func(c *conversation) {
		c.logIn(defaultTuning)
		c.send(methodFrame(1, "exchange.declare", uint16(0), "amq.topic", "", bits{true}, fields{}))
		c.send(methodFrame(1, "exchange.declare", uint16(0), c.queue, "", bits{}, fields{}))
		c.expect("1 exchange.declare-ok", "1 channel.close 406 exchange.declare")
	},
	"empty expiration": func(c *conversation) {
		c.logIn(defaultTuning)
		c.send(beginMessage("", c.queue), contentFrames(1, encode(uint16(0x0100), ""), "a"))
		c.expect("1 channel.close 406 basic.publish")
	},
	"empty user": func(c *conversation) {
		c.logIn(defaultTuning)
		c.send(beginMessage("", c.queue), contentFrames(1, encode(uint16(0x0010), ""), "a"))
		c.expect("1 channel.close 406 basic.publish")
	},
	"no delivery tag": func(c *conversation) {
		c.logIn(defaultTuning)
		c.send(methodFrame(1, "basic.ack", uint64(0), bits{true}), methodFrame(1, "basic.reject", uint64(0), bits{}))
		c.expect("1 channel.close 406 basic.reject")
	},
}
