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

// These scripts check how connections and channels are closed. TestConversations runs them.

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
	"wrong password from an older client": func(c *conversation) {
		c.authenticate("wrong")
		c.expect(endOfStream)
	},
	"unknown mechanism": func(c *conversation) {
		c.start()
		c.send(methodFrame(0, "connection.start-ok", fields{}, "ODD", longText(""), "en_US"))
		c.expect(c.listed("0 connection.close 403", endOfStream))
	},
	"channel.open before login": func(c *conversation) {
		c.start()
		c.send(openChannel(1))
		c.expect(c.listed("0 connection.close 503", endOfStream))
	},
	"channel-max too large": func(c *conversation) {
		c.openHost(tuning{Channels: 2048, Frame: 8192}, "/")
		c.expect(c.listed("0 connection.close 530 connection.tune", endOfStream))
	},
	"frame-max too small": func(c *conversation) {
		c.openHost(tuning{Channels: 2, Frame: 4095}, "/")
		c.expect(c.listed("0 connection.close 530 connection.tune", endOfStream))
	},
	"frame-max too large": func(c *conversation) {
		c.openHost(tuning{Channels: 2, Frame: 128<<10 + 1}, "/")
		c.expect(c.listed("0 connection.close 530 connection.tune", endOfStream))
	},
	"frames of 4 KiB": func(c *conversation) {
		c.openHost(tuning{Channels: 2, Frame: 4096}, "/")
		c.expect(c.listed("0 connection.open-ok", endOfStream))
	},
	"unknown vhost": func(c *conversation) {
		c.openHost(defaultTuning, "missing")
		c.expect("0 connection.close 530 connection.open")
		c.send(connectionCloseOk)
		c.expect(endOfStream)
	},
}

var closeScripts = scripts{
	"client closes the connection": func(c *conversation) {
		c.logIn(defaultTuning)
		c.send(message("", c.queue, "before"), closeConnection, message("", c.queue, "after"), openChannel(2))
		c.expect("0 connection.close-ok", silence)
		c.expectQueue(c.queue, "1 0")
	},
	"server closes the connection": func(c *conversation) {
		c.logIn(defaultTuning)
		c.send(hardError)
		c.expect(afterHardError)
		c.send(message("", c.queue, "after"), openChannel(2), closeChannel, connectionCloseOk)
		c.expect(endOfStream)
		c.expectQueue(c.queue, "0 0")
	},
	"both close the connection": func(c *conversation) {
		c.logIn(defaultTuning)
		c.send(hardError)
		c.expect(afterHardError)
		c.send(closeConnection)
		c.expect("0 connection.close-ok", silence)
		c.send(closeConnection, connectionCloseOk)
		c.expect("0 connection.close-ok", endOfStream)
	},
	"client closes the channel": func(c *conversation) {
		c.logIn(defaultTuning)
		c.send(message("", c.queue, "before"), closeChannel)
		c.expect("1 channel.close-ok")
		c.expectQueue(c.queue, "1 0")
		c.send(softError)
		c.expect("0 connection.close 504 basic.get")
	},
	"client closes the channel twice": func(c *conversation) {
		c.logIn(defaultTuning)
		c.send(closeChannel)
		c.expect("1 channel.close-ok")
		c.send(closeChannel)
		c.expect("0 connection.close 504 channel.close")
	},
	"server closes the channel": func(c *conversation) {
		c.logIn(defaultTuning)
		c.send(softError, message("", c.queue, "after"), hardError, openChannel(2))
		c.expectInAnyOrder(afterSoftError, "2 channel.open-ok")
		c.send(channelCloseOk, openChannel(1), declareQueue(c.queue, bits{true}))
		c.expect("1 channel.open-ok", `1 queue.declare-ok "q" 0 0`)
	},
	"client reopens the channel instead of sending close-ok": func(c *conversation) {
		c.logIn(defaultTuning)
		c.send(softError)
		c.expect(afterSoftError)
		c.send(openChannel(1))
		c.expect("0 connection.close 504 channel.open")
	},
	"both close the channel": func(c *conversation) {
		c.logIn(defaultTuning)
		c.send(softError, closeChannel)
		c.expect(afterSoftError, "1 channel.close-ok")
		c.send(channelCloseOk, openChannel(1))
		c.expect("1 channel.open-ok")
	},
	"client closes the connection instead of sending close-ok": func(c *conversation) {
		c.logIn(defaultTuning)
		c.send(softError)
		c.expect(afterSoftError)
		c.send(closeConnection)
		c.expect("0 connection.close-ok")
	},
	"client closes the connection in the middle of a message": func(c *conversation) {
		c.logIn(defaultTuning)
		c.send(beginMessage("", c.queue), contentHeader(2), frameOf(3, 1, []byte("a")), closeConnection)
		c.expect("0 connection.close-ok")
		c.expectQueue(c.queue, "0 0")
	},
	"rejected message is not confirmed": func(c *conversation) {
		c.logIn(defaultTuning)
		c.send(methodFrame(1, "confirm.select", bits{}), message("", c.queue, "a"))
		c.expect("1 confirm.select-ok", "1 basic.ack 1 0")
		c.send(message("missing", "", "b"), message("", "missing", "c"))
		c.expect("1 channel.close 404 basic.publish")
		c.send(channelCloseOk, openChannel(1), methodFrame(1, "confirm.select", bits{}), message("", c.queue, "d"))
		c.expect("1 channel.open-ok", "1 confirm.select-ok", "1 basic.ack 1 0")
	},
	"cancelled consumer keeps its message": func(c *conversation) {
		c.logIn(defaultTuning)
		c.holdMessage()
		c.send(methodFrame(1, "basic.cancel", "me", bits{}))
		c.expect(`1 basic.cancel-ok "me"`)
		c.expectQueue(c.queue, "0 0")
		c.send(closeChannel)
		c.expect("1 channel.close-ok")
		c.expectQueue(c.queue, "1 0")
	},
	"deleted queue cancels its consumer": func(c *conversation) {
		c.logIn(defaultTuning, "consumer_cancel_notify")
		c.holdMessage()
		c.deleteFromOutside()
		c.expect(`1 basic.cancel "me" 1`)
		c.send(methodFrame(1, "basic.ack", uint64(1), bits{}), methodFrame(1, "basic.cancel", "me", bits{}))
		c.expect(`1 basic.cancel-ok "me"`)
	},
	"client confirms the cancellation": func(c *conversation) {
		c.logIn(defaultTuning, "consumer_cancel_notify")
		c.holdMessage()
		c.deleteFromOutside()
		c.expect(`1 basic.cancel "me" 1`)
		c.send(methodFrame(1, "basic.cancel-ok", "me"))
		c.expect("0 connection.close 503 basic.cancel-ok")
	},
	"older client is not notified of the cancellation": func(c *conversation) {
		c.logIn(defaultTuning)
		c.holdMessage()
		c.deleteFromOutside()
		c.expect(silence)
	},
	"channel-max limits the count of channels": func(c *conversation) {
		c.logIn(defaultTuning)
		c.send(openChannel(60_000))
		c.expect("60000 channel.open-ok")
		c.send(openChannel(2))
		c.expect("0 connection.close 530")
	},
	"payload size equal to frame-max": func(c *conversation) {
		c.logIn(tuning{Channels: 2, Frame: 128 << 10})
		c.send(message("", c.queue, strings.Repeat("a", 128<<10)))
		c.expectQueue(c.queue, "1 0")
	},
}

// errorScripts returns scripts that send invalid frames. The server must close the connection
// with an error code and, where applicable, the method that caused the error.
func errorScripts() scripts {
	all := scripts{}
	for name, e := range map[string]struct {
		frames []byte
		want   string
	}{
		"second channel.open":             {openChannel(1), "504 channel.open"},
		"second connection.open":          {methodFrame(0, "connection.open", "/", "", bits{}), "504 connection.open"},
		"channel 0 opened":                {openChannel(0), "504 channel.open"},
		"unrequested close-ok":            {connectionCloseOk, "504 connection.close-ok"},
		"connection.close on channel":     {methodFrame(1, "connection.close", uint16(200), "", uint32(0)), "503 connection.close"},
		"server-only method":              {methodFrame(1, "basic.qos-ok"), "503 basic.qos-ok"},
		"method without its fields":       {methodFrame(1, "queue.declare", uint16(0)), "501 queue.declare"},
		"unknown frame":                   {frameOf(9, 1, nil), "501"},
		"unknown frame on channel 0":      {frameOf(9, 0, nil), "501"},
		"unknown frame, unopened channel": {frameOf(9, 2, nil), "501"},
		"invalid frame end":               {append(heartbeatFrame[:7:7], 0), "501"},
		"oversized frame":                 {frameOf(3, 1, make([]byte, defaultTuning.Frame+1)), "501"},
		"heartbeat on a channel":          {frameOf(8, 1, nil), "505"},
		"body on channel 0":               {frameOf(3, 0, []byte("a")), "505"},
		"body on an unopened channel":     {frameOf(3, 2, []byte("a")), "505"},
		"body without a method":           {frameOf(3, 1, []byte("a")), "505"},
		"header without a method":         {contentHeader(1), "505"},
		"method instead of a header":      {slices.Concat(beginMessage("", ""), closeChannel), "505 basic.publish"},
		"body instead of a header":        {slices.Concat(beginMessage("", ""), frameOf(3, 1, []byte("a"))), "505 basic.publish"},
		"method instead of a body":        {slices.Concat(beginMessage("", ""), contentHeader(1), closeChannel), "505 basic.publish"},
		"header instead of a body":        {slices.Concat(beginMessage("", ""), contentHeader(1), contentHeader(1)), "505 basic.publish"},
	} {
		all[name] = func(c *conversation) {
			c.logIn(defaultTuning)
			c.send(e.frames)
			c.expect("0 connection.close " + e.want)
		}
	}
	return all
}

// releaseScripts returns a script for each way in which a channel can end. In each case, the
// unacknowledged message is requeued, the open transaction is discarded and the auto-delete
// queue is deleted. The exclusive queue lasts as long as the connection.
func releaseScripts() scripts {
	all := scripts{}
	for name, e := range map[string]struct {
		frames    []byte
		response  string // empty if the client closes its socket
		heartbeat uint16
		exclusive string // expected state of the exclusive queue
	}{
		"channel.close":                {frames: closeChannel, response: "1 channel.close-ok", exclusive: locked},
		"unconfirmed soft error":       {frames: softError, response: afterSoftError, exclusive: locked},
		"connection.close":             {frames: closeConnection, response: "0 connection.close-ok", exclusive: missing},
		"unconfirmed hard error":       {frames: hardError, response: afterHardError, exclusive: missing},
		"unrequested channel.close-ok": {frames: channelCloseOk, response: "0 connection.close 503 channel.close-ok", exclusive: missing},
		"missed heartbeats":            {heartbeat: 5, response: endOfStream, exclusive: missing},
		"closed socket":                {exclusive: missing},
	} {
		all["release after "+name] = func(c *conversation) {
			c.logIn(tuning{Channels: 2, Frame: 8192, Heartbeat: e.heartbeat})
			c.holdEverything()
			c.send(e.frames)
			if e.response == "" {
				require.NoError(c.t, c.socket.Close())
			} else {
				c.expect(e.response)
			}
			c.expectReleased(e.exclusive)
		}
	}
	return all
}

// This test is not a script, because scripts also run against RabbitMQ, which a test cannot shut down.
func TestShutdownFreesChannelResources(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue := broker.NewMemory()
		other := simulateWith(t, queue, budget.New(budget.DefaultMemory))
		stopping := &amqp.Server{Queue: queue}
		l := memnet.Listen(&net.TCPAddr{})
		go stopping.Serve(l)
		c := newConversation(t, newClients(l.Dial, "guest", "guest"))
		c.logIn(defaultTuning)
		c.holdEverything()
		synctest.Wait()
		require.NoError(t, stopping.Shutdown(t.Context()))
		c.expect("0 connection.close 320", endOfStream)
		c.others.dial = other.listener.Dial
		c.expectReleased(missing)
	})
}

// holdEverything makes channel 1 hold an unacknowledged message, an exclusive queue, an
// auto-delete queue and an open transaction.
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

// expectReleased checks that the resources acquired by holdEverything have been released, and
// that the exclusive queue is in the given state.
func (c *conversation) expectReleased(exclusive string) {
	c.expectQueue(c.queue, "1 0")
	c.expectQueue(c.queue+"-auto", missing)
	c.expectQueue(c.queue+"-exclusive", exclusive)
	again, err := c.others.call(methodFrame(1, "basic.get", uint16(0), c.queue, bits{true}))
	require.NoError(c.t, err)
	require.Equal(c.t, uint64(1), again.fields[1], "redelivered")
	require.Contains(c.t, again.content, "held")
}

func contentHeader(length uint64) []byte {
	return frameOf(2, 1, encode(uint16(60), uint16(0), length, uint16(0)))
}

// holdMessage delivers a message to the consumer "me" and leaves it unacknowledged.
func (c *conversation) holdMessage() {
	c.send(message("", c.queue, "held"), consumeQueue(c.queue, "me"))
	c.expect(`1 basic.consume-ok "me"`, `1 basic.deliver "me" 1 0 "" "q" held…`)
}

func (c *conversation) deleteFromOutside() {
	_, err := c.others.call(methodFrame(1, "queue.delete", uint16(0), c.queue, bits{}))
	require.NoError(c.t, err)
}

// expectInAnyOrder is like expect, but ignores order, which is undefined across channels.
func (c *conversation) expectInAnyOrder(responses ...string) {
	c.t.Helper()
	var got []string
	for range responses {
		got = append(got, c.receive(responseTimeout))
	}
	require.ElementsMatch(c.t, responses, got)
}
