package amqp_test

import (
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/budget"
	"quorumlab/internal/server/memnet"
	"quorumlab/mq/amqp"
	"quorumlab/mq/broker"
)

// These scripts show how connections and channels end. See TestConversations.

var handshakeScripts = scripts{
	"newer protocol": func(c *conversation) {
		c.send([]byte("AMQP\x00\x00\x0a\x00"))
		c.expect("AMQP [0 0 9 1]", endOfStream)
	},
	"another protocol": func(c *conversation) {
		c.send([]byte("GET / HT"))
		c.expect(c.listed("AMQP [0 0 9 1]", "AMQP [3 1 0 0]"), endOfStream)
	},
	"unfinished handshake": func(c *conversation) {
		c.start()
		c.expect(endOfStream)
	},
	"wrong password": func(c *conversation) {
		c.authenticate("wrong", "authentication_failure_close")
		c.expect("0 connection.close 403", endOfStream)
	},
	"wrong password of an older client": func(c *conversation) {
		c.authenticate("wrong")
		c.expect(endOfStream)
	},
	"unknown mechanism": func(c *conversation) {
		c.start()
		c.send(methodFrame(0, "connection.start-ok", fields{}, "ODD", longText(""), "en_US"))
		c.expect(c.listed("0 connection.close 403", endOfStream))
	},
	"channel before the login": func(c *conversation) {
		c.start()
		c.send(openChannel(1))
		c.expect(c.listed("0 connection.close 503", endOfStream))
	},
	"too many channels wanted": func(c *conversation) {
		c.openHost(tuning{Channels: 2048, Frame: 8192}, "/")
		c.expect(c.listed("0 connection.close 530 connection.tune", endOfStream))
	},
	"too short frames wanted": func(c *conversation) {
		c.openHost(tuning{Channels: 2, Frame: 4095}, "/")
		c.expect(c.listed("0 connection.close 530 connection.tune", endOfStream))
	},
	"too long frames wanted": func(c *conversation) {
		c.openHost(tuning{Channels: 2, Frame: 128<<10 + 1}, "/")
		c.expect(c.listed("0 connection.close 530 connection.tune", endOfStream))
	},
	"frames of 4 KiB": func(c *conversation) {
		c.openHost(tuning{Channels: 2, Frame: 4096}, "/")
		c.expect(c.listed("0 connection.open-ok", endOfStream))
	},
	"unknown host": func(c *conversation) {
		c.openHost(usualTuning, "missing")
		c.expect("0 connection.close 530 connection.open")
		c.send(connectionCloseOk)
		c.expect(endOfStream)
	},
}

var closeScripts = scripts{
	"client closes the connection": func(c *conversation) {
		c.logIn(usualTuning)
		c.send(message("", c.queue, "before"), closeConnection, message("", c.queue, "after"), openChannel(2))
		c.expect("0 connection.close-ok", silence)
		c.expectQueue(c.queue, "1 0")
	},
	"server closes the connection": func(c *conversation) {
		c.logIn(usualTuning)
		c.send(hardError)
		c.expect(afterHardError)
		c.send(message("", c.queue, "after"), openChannel(2), closeChannel, connectionCloseOk)
		c.expect(endOfStream)
		c.expectQueue(c.queue, "0 0")
	},
	"both close the connection": func(c *conversation) {
		c.logIn(usualTuning)
		c.send(hardError)
		c.expect(afterHardError)
		c.send(closeConnection)
		c.expect("0 connection.close-ok", silence)
		c.send(closeConnection, connectionCloseOk)
		c.expect("0 connection.close-ok", endOfStream)
	},
	"client closes the channel": func(c *conversation) {
		c.logIn(usualTuning)
		c.send(message("", c.queue, "before"), closeChannel)
		c.expect("1 channel.close-ok")
		c.expectQueue(c.queue, "1 0")
		c.send(softError)
		c.expect("0 connection.close 504 basic.get")
	},
	"client closes the channel twice": func(c *conversation) {
		c.logIn(usualTuning)
		c.send(closeChannel)
		c.expect("1 channel.close-ok")
		c.send(closeChannel)
		c.expect("0 connection.close 504 channel.close")
	},
	"server closes the channel": func(c *conversation) {
		c.logIn(usualTuning)
		c.send(softError, message("", c.queue, "after"), hardError, openChannel(2))
		c.expectInAnyOrder(afterSoftError, "2 channel.open-ok")
		c.send(channelCloseOk, openChannel(1), declareQueue(c.queue, bits{true}))
		c.expect("1 channel.open-ok", `1 queue.declare-ok "q" 0 0`)
	},
	"client opens the channel instead of confirming": func(c *conversation) {
		c.logIn(usualTuning)
		c.send(softError)
		c.expect(afterSoftError)
		c.send(openChannel(1))
		c.expect("0 connection.close 504 channel.open")
	},
	"both close the channel": func(c *conversation) {
		c.logIn(usualTuning)
		c.send(softError, closeChannel)
		c.expect(afterSoftError, "1 channel.close-ok")
		c.send(channelCloseOk, openChannel(1))
		c.expect("1 channel.open-ok")
	},
	"client closes the connection instead of confirming": func(c *conversation) {
		c.logIn(usualTuning)
		c.send(softError)
		c.expect(afterSoftError)
		c.send(closeConnection)
		c.expect("0 connection.close-ok")
	},
	"client closes the connection inside a message": func(c *conversation) {
		c.logIn(usualTuning)
		c.send(beginMessage("", c.queue), contentHeader(2), frameOf(3, 1, []byte("a")), closeConnection)
		c.expect("0 connection.close-ok")
		c.expectQueue(c.queue, "0 0")
	},
	"refused message is not confirmed": func(c *conversation) {
		c.logIn(usualTuning)
		c.send(methodFrame(1, "confirm.select", bits{}), message("", c.queue, "a"))
		c.expect("1 confirm.select-ok", "1 basic.ack 1 0")
		c.send(message("missing", "", "b"), message("", "missing", "c"))
		c.expect("1 channel.close 404 basic.publish")
		c.send(channelCloseOk, openChannel(1), methodFrame(1, "confirm.select", bits{}), message("", c.queue, "d"))
		c.expect("1 channel.open-ok", "1 confirm.select-ok", "1 basic.ack 1 0")
	},
	"cancelled consumer keeps its message": func(c *conversation) {
		c.logIn(usualTuning)
		c.holdMessage()
		c.send(methodFrame(1, "basic.cancel", "me", bits{}))
		c.expect(`1 basic.cancel-ok "me"`)
		c.expectQueue(c.queue, "0 0")
		c.send(closeChannel)
		c.expect("1 channel.close-ok")
		c.expectQueue(c.queue, "1 0")
	},
	"deleted queue cancels its consumer": func(c *conversation) {
		c.logIn(usualTuning, "consumer_cancel_notify")
		c.holdMessage()
		c.deleteFromOutside()
		c.expect(`1 basic.cancel "me" 1`)
		c.send(methodFrame(1, "basic.ack", uint64(1), bits{}), methodFrame(1, "basic.cancel", "me", bits{}))
		c.expect(`1 basic.cancel-ok "me"`)
	},
	"client confirms the cancellation": func(c *conversation) {
		c.logIn(usualTuning, "consumer_cancel_notify")
		c.holdMessage()
		c.deleteFromOutside()
		c.expect(`1 basic.cancel "me" 1`)
		c.send(methodFrame(1, "basic.cancel-ok", "me"))
		c.expect("0 connection.close 503 basic.cancel-ok")
	},
	"older client is not told of the cancellation": func(c *conversation) {
		c.logIn(usualTuning)
		c.holdMessage()
		c.deleteFromOutside()
		c.expect(silence)
	},
	"limit of channels is about their count": func(c *conversation) {
		c.logIn(usualTuning)
		c.send(openChannel(60_000))
		c.expect("60000 channel.open-ok")
		c.send(openChannel(2))
		c.expect("0 connection.close 530")
	},
	"payload as long as the limit of frames": func(c *conversation) {
		c.logIn(tuning{Channels: 2, Frame: 128 << 10})
		c.send(message("", c.queue, strings.Repeat("a", 128<<10)))
		c.expectQueue(c.queue, "1 0")
	},
}

// errorScripts send wrong frames. The server closes the connection with a code and, perhaps, the
// method that has caused it.
func errorScripts() scripts {
	all := scripts{}
	for name, e := range map[string]struct {
		frames []byte
		want   string
	}{
		"second channel.open":         {openChannel(1), "504 channel.open"},
		"second connection.open":      {methodFrame(0, "connection.open", "/", "", bits{}), "504 connection.open"},
		"channel 0 opened":            {openChannel(0), "504 channel.open"},
		"unrequested close-ok":        {connectionCloseOk, "504 connection.close-ok"},
		"connection.close on channel": {methodFrame(1, "connection.close", uint16(200), "", uint32(0)), "503 connection.close"},
		"method of a server":          {methodFrame(1, "basic.qos-ok"), "503 basic.qos-ok"},
		"method without its fields":   {methodFrame(1, "queue.declare", uint16(0)), "501 queue.declare"},
		"unknown frame":               {frameOf(9, 1, nil), "501"},
		"unknown frame on channel 0":  {frameOf(9, 0, nil), "501"},
		"unknown frame on no channel": {frameOf(9, 2, nil), "501"},
		"frame without its end":       {append(heartbeatFrame[:7:7], 0), "501"},
		"too long frame":              {frameOf(3, 1, make([]byte, usualTuning.Frame+1)), "501"},
		"heartbeat on a channel":      {frameOf(8, 1, nil), "505"},
		"body on channel 0":           {frameOf(3, 0, []byte("a")), "505"},
		"body on no channel":          {frameOf(3, 2, []byte("a")), "505"},
		"body without a method":       {frameOf(3, 1, []byte("a")), "505"},
		"header without a method":     {contentHeader(1), "505"},
		"method instead of a header":  {slices.Concat(beginMessage("", ""), closeChannel), "505 basic.publish"},
		"body instead of a header":    {slices.Concat(beginMessage("", ""), frameOf(3, 1, []byte("a"))), "505 basic.publish"},
		"method instead of a body":    {slices.Concat(beginMessage("", ""), contentHeader(1), closeChannel), "505 basic.publish"},
		"header instead of a body":    {slices.Concat(beginMessage("", ""), contentHeader(1), contentHeader(1)), "505 basic.publish"},
	} {
		all[name] = func(c *conversation) {
			c.logIn(usualTuning)
			c.send(e.frames)
			c.expect("0 connection.close " + e.want)
		}
	}
	return all
}

// releaseScripts end a channel in every way. Its message returns to the queue, its transaction has no
// effect, and its auto-delete queue disappears. The exclusive queue lasts as long as the connection.
func releaseScripts() scripts {
	all := scripts{}
	for name, e := range map[string]struct {
		frames    []byte
		answer    string // empty if the client closes its socket
		heartbeat uint16
		exclusive string // the state of the exclusive queue
	}{
		"channel.close":                {frames: closeChannel, answer: "1 channel.close-ok", exclusive: locked},
		"unconfirmed soft error":       {frames: softError, answer: afterSoftError, exclusive: locked},
		"connection.close":             {frames: closeConnection, answer: "0 connection.close-ok", exclusive: missing},
		"unconfirmed hard error":       {frames: hardError, answer: afterHardError, exclusive: missing},
		"unrequested channel.close-ok": {frames: channelCloseOk, answer: "0 connection.close 503 channel.close-ok", exclusive: missing},
		"missed heartbeats":            {heartbeat: 5, answer: endOfStream, exclusive: missing},
		"closed socket":                {exclusive: missing},
	} {
		all["release after "+name] = func(c *conversation) {
			c.logIn(tuning{Channels: 2, Frame: 8192, Heartbeat: e.heartbeat})
			c.holdEverything()
			c.send(e.frames)
			if e.answer == "" {
				require.NoError(c.t, c.socket.Close())
			} else {
				c.expect(e.answer)
			}
			c.expectReleased(e.exclusive)
		}
	}
	return all
}

// This is no script, because the scripts can't stop RabbitMQ.
func TestReleaseAfterShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue := broker.NewMemory()
		other := simulateWith(t, queue, budget.New(budget.DefaultMemory))
		stopping := &amqp.Server{Queue: queue}
		l := memnet.Listen(&net.TCPAddr{})
		go stopping.Serve(l)
		c := newConversation(t, newClients(l.Dial, "guest", "guest"))
		c.logIn(usualTuning)
		c.holdEverything()
		synctest.Wait()
		require.NoError(t, stopping.Shutdown(t.Context()))
		c.expect("0 connection.close 320", endOfStream)
		c.others.dial = other.listener.Dial
		c.expectReleased(missing)
	})
}

// holdEverything gives channel 1 a message, an exclusive queue, an auto-delete queue and an open transaction.
func (c *conversation) holdEverything() {
	c.holdMessage()
	c.send(declareQueue(c.queue+"-exclusive", bits{false, false, true}), declareQueue(c.queue+"-auto", bits{false, true, false, true}))
	c.expect(`1 queue.declare-ok "q-exclusive" 0 0`, `1 queue.declare-ok "q-auto" 0 0`)
	c.send(consumeQueue(c.queue+"-auto", "other"))
	c.expect(`1 basic.consume-ok "other"`)
	c.send(methodFrame(1, "tx.select"))
	c.expect("1 tx.select-ok")
	c.send(methodFrame(1, "basic.ack", uint64(1), bits{}), message("", c.queue, "uncommitted"))
}

// expectReleased checks that nothing is left of holdEverything, except perhaps the exclusive queue.
func (c *conversation) expectReleased(exclusive string) {
	c.expectQueue(c.queue, "1 0")
	c.expectQueue(c.queue+"-auto", missing)
	c.expectQueue(c.queue+"-exclusive", exclusive)
	again, err := c.others.ask(methodFrame(1, "basic.get", uint16(0), c.queue, bits{true}))
	require.NoError(c.t, err)
	require.Equal(c.t, uint64(1), again.fields[1], "redelivered")
	require.Contains(c.t, again.content, "held")
}

func contentHeader(length uint64) []byte {
	return frameOf(2, 1, encode(uint16(60), uint16(0), length, uint16(0)))
}

// holdMessage lets the consumer "me" receive a message.
func (c *conversation) holdMessage() {
	c.send(message("", c.queue, "held"), consumeQueue(c.queue, "me"))
	c.expect(`1 basic.consume-ok "me"`, `1 basic.deliver "me" 1 0 "" "q" held…`)
}

func (c *conversation) deleteFromOutside() {
	_, err := c.others.ask(methodFrame(1, "queue.delete", uint16(0), c.queue, bits{}))
	require.NoError(c.t, err)
}

// expectInAnyOrder is for the answers of different channels.
func (c *conversation) expectInAnyOrder(answers ...string) {
	c.t.Helper()
	var got []string
	for range answers {
		got = append(got, c.receive(longestWait))
	}
	require.ElementsMatch(c.t, answers, got)
}
