package amqp_test

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/queue/table"
	"quorumlab/internal/server/budget"
	"quorumlab/mq/broker"
)

// scripts is a set of named, fixed conversations. They cover cases that the random sequences do
// not reach: handshakes, invalid frames and closed sockets.
type scripts map[string]func(*conversation)

func allScripts() scripts {
	all := scripts{}
	for _, part := range []scripts{handshakeScripts, closeScripts, errorScripts(), releaseScripts(), defaultScripts} {
		maps.Copy(all, part)
	}
	return all
}

func TestConversations(t *testing.T) {
	for name, script := range allScripts() {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := simulateWith(t, broker.NewMemory(), budget.New(budget.DefaultMemory))
				script(newConversation(t, newClients(s.listener.Dial, "guest", "guest")))
			})
		})
	}
}

// TestConversationsLikeRabbitMQ runs the scripts against RabbitMQ to validate their expectations.
func TestConversationsLikeRabbitMQ(t *testing.T) {
	rabbit := rabbitMQ(t)
	password, _ := rabbit.User.Password()
	dial := func() (net.Conn, error) { return net.Dial("tcp", rabbit.Host) }
	var running sync.WaitGroup
	for name, script := range allScripts() { // run concurrently, because some wait for a timeout
		running.Go(func() {
			t.Run(name, func(t *testing.T) {
				c := newConversation(t, newClients(dial, rabbit.User.Username(), password))
				c.withRabbitMQ = true
				script(c)
			})
		})
	}
	running.Wait()
}

// rabbitMQ returns the address of RabbitMQ, or skips the test.
func rabbitMQ(t *testing.T) *url.URL {
	address := os.Getenv("RABBITMQ_URL")
	if address == "" {
		t.Skip("needs RabbitMQ 4.2: set RABBITMQ_URL, or run bash .ci/rabbitmq go test ./mq/amqp -run LikeRabbitMQ")
	}
	rabbit, err := url.Parse(address)
	require.NoError(t, err)
	return rabbit
}

// conversation is a client that sends only the frames in its script. It does not even
// acknowledge a close automatically.
type conversation struct {
	t            *testing.T
	socket       net.Conn
	from         *bufio.Reader
	others       *clients
	queue        string // a unique queue name, shown as "q" in responses
	withRabbitMQ bool
}

func newConversation(t *testing.T, others *clients) *conversation {
	socket, err := others.dial()
	require.NoError(t, err)
	c := &conversation{t: t, socket: socket, from: bufio.NewReader(socket), others: others, queue: rand.Text()}
	t.Cleanup(func() {
		_ = socket.Close()
		_, _ = others.call(methodFrame(1, "queue.delete", uint16(0), c.queue, bits{}))
		others.close()
	})
	return c
}

// listed returns ours or rabbitMQ, depending on the server under test. Scripts use it for the
// known differences that are listed in docs/server/amqp.md or doc.go.
func (c *conversation) listed(ours, rabbitMQ string) string {
	if c.withRabbitMQ {
		return rabbitMQ
	}
	return ours
}

func (c *conversation) send(frames ...[]byte) {
	c.t.Helper()
	_, err := c.socket.Write(slices.Concat(frames...))
	require.NoError(c.t, err)
}

// The receive method returns these values when no AMQP method arrives.
const (
	endOfStream = "the end of the stream"
	silence     = "silence"
)

var heartbeatFrame = frameOf(8, 0, nil)

// responseTimeout is the timeout for an expected response.
const responseTimeout = time.Minute

// receive waits up to the given time for the next response, skipping heartbeats, and returns its
// description. A close is described by its channel, its code and the method that caused it.
func (c *conversation) receive(patience time.Duration) string {
	_ = c.socket.SetReadDeadline(time.Now().Add(patience))
	head, err := c.from.Peek(len(heartbeatFrame))
	for bytes.Equal(head, heartbeatFrame) {
		_, _ = c.from.Discard(len(head))
		head, err = c.from.Peek(len(heartbeatFrame))
	}
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return silence
	case err != nil:
		return endOfStream
	case bytes.HasPrefix(head, []byte("AMQP")):
		defer c.from.Discard(len(head))
		return fmt.Sprint("AMQP ", head[4:])
	}
	a, err := new(wire).read(c.from)
	require.NoError(c.t, err)
	if strings.HasSuffix(a.method, ".close") {
		c.t.Log(a)
		cause := methodNames[uint32(a.fields[2].(uint64)<<16|a.fields[3].(uint64))]
		return strings.TrimSpace(fmt.Sprintf("%d %s %d %s", a.channel, a.method, a.fields[0], cause))
	}
	return strings.ReplaceAll(strings.TrimPrefix(a.String(), "."), c.queue, "q")
}

// expect reads and checks the given responses. A trailing "…" matches any suffix.
func (c *conversation) expect(responses ...string) {
	c.t.Helper()
	for _, want := range responses {
		patience := responseTimeout
		if want == silence {
			patience = 200 * time.Millisecond
		}
		got := c.receive(patience)
		if start, open := strings.CutSuffix(want, "…"); !open || !strings.HasPrefix(got, start) {
			require.Equal(c.t, want, got)
		}
	}
}

// expectQueue waits until another connection sees the queue in the given state (see observe).
func (c *conversation) expectQueue(queue, want string) {
	c.t.Helper()
	for pause := time.Millisecond; ; pause *= 2 {
		state, err := c.others.observe(queue)
		require.NoError(c.t, err)
		state = strings.TrimPrefix(state, "(messages, consumers) ")
		if state == want || pause > 20*time.Second {
			require.Equal(c.t, want, state, "queue %s", queue)
			return
		}
		time.Sleep(pause)
	}
}

// The following methods perform the stages of a handshake. Each includes the earlier stages.

func (c *conversation) start() {
	c.send([]byte("AMQP\x00\x00\x09\x01"))
	c.expect("0 connection.start")
}

func (c *conversation) authenticate(password string, capabilities ...string) {
	c.start()
	var able fields
	for _, name := range capabilities {
		able = append(able, table.Field{Name: name, Value: table.Bool(true)})
	}
	properties := fields{{Name: "capabilities", Value: table.Table(able...)}}
	c.send(methodFrame(0, "connection.start-ok", properties, "PLAIN", longText("\x00"+c.others.user+"\x00"+password), "en_US"))
}

// tuning holds the fields of connection.tune-ok.
type tuning struct {
	Channels  uint16
	Frame     uint32
	Heartbeat uint16
}

var defaultTuning = tuning{Channels: 2, Frame: 8192}

func (c *conversation) openHost(choice tuning, host string, capabilities ...string) {
	c.authenticate(c.others.password, capabilities...)
	c.expect("0 connection.tune")
	c.send(methodFrame(0, "connection.tune-ok", choice), methodFrame(0, "connection.open", host, "", bits{}))
}

// logIn completes the handshake, opens channel 1 and declares the conversation's queue on it.
func (c *conversation) logIn(choice tuning, capabilities ...string) {
	c.openHost(choice, "/", capabilities...)
	c.expect("0 connection.open-ok")
	c.send(openChannel(1), declareQueue(c.queue, bits{false, true}))
	c.expect("1 channel.open-ok", `1 queue.declare-ok "q" 0 0`)
}

// These frames are shared by many scripts. Most are sent on channel 1.
var (
	closeConnection   = methodFrame(0, "connection.close", uint16(200), "", uint32(0))
	connectionCloseOk = methodFrame(0, "connection.close-ok")
	closeChannel      = methodFrame(1, "channel.close", uint16(200), "", uint32(0))
	channelCloseOk    = methodFrame(1, "channel.close-ok")
	softError         = methodFrame(1, "basic.get", uint16(0), "missing", bits{})
	hardError         = methodFrame(1, "channel.flow", bits{false})
)

const (
	afterSoftError = "1 channel.close 404 basic.get"
	afterHardError = "0 connection.close 540 channel.flow"
)

func openChannel(number uint16) []byte { return methodFrame(number, "channel.open", "") }

// declareQueue returns a queue.declare frame. The flags are passive, durable, exclusive and
// auto-delete, in that order.
func declareQueue(name string, flags bits) []byte {
	return methodFrame(1, "queue.declare", uint16(0), name, flags, fields{})
}

func consumeQueue(name, tag string) []byte {
	return methodFrame(1, "basic.consume", uint16(0), name, tag, bits{}, fields{})
}

func beginMessage(exchange, key string) []byte {
	return methodFrame(1, "basic.publish", uint16(0), exchange, key, bits{})
}

// message returns the frames that publish a message with no properties.
func message(exchange, key, body string) []byte {
	return append(beginMessage(exchange, key), contentFrames(1, []byte{0, 0}, body)...)
}
