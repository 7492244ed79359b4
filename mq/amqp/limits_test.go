package amqp_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	client "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// The server rejects a request that exceeds a limit, and continues to serve other connections.
func TestLimits(t *testing.T) {
	url := serve(t)
	other := open(t, dial(t, url))
	declare(t, other, "q", nil)
	declaring := func(arguments client.Table) func(*client.Channel) {
		return func(ch *client.Channel) { ch.QueueDeclare("new", true, false, false, false, arguments) }
	}
	publishing := func(m client.Publishing) func(*client.Channel) {
		return func(ch *client.Channel) { ch.Publish("", "q", false, false, m) }
	}
	nested := client.Table{}
	for range 100 {
		nested = client.Table{"in": nested}
	}
	const never = int64(1) << 62
	for _, c := range []struct {
		want    string
		slow    bool
		request func(ch *client.Channel)
	}{
		{"invalid arg 'x-message-ttl'", false, declaring(client.Table{"x-message-ttl": never})},
		{"invalid arg 'x-expires'", false, declaring(client.Table{"x-expires": never})},
		{"invalid arg 'x-max-priority'", false, declaring(client.Table{"x-max-priority": 256})},
		{"malformed method", false, declaring(nested)},
		{"16384 bytes", false, declaring(client.Table{"x-dead-letter-exchange": "x", "x-queue-master-locator": strings.Repeat("x", 20_000)})},
		{"longer than the negotiated", false, publishing(client.Publishing{Headers: client.Table{"long": strings.Repeat("x", 200_000)}})},
		{"malformed properties", false, publishing(client.Publishing{Headers: nested})},
		{"invalid expiration", false, publishing(client.Publishing{Expiration: strconv.FormatInt(never, 10)})},
		{"larger than configured max size", false, publishing(client.Publishing{Body: make([]byte, 16<<20+1)})},
		{"transaction is larger", true, func(ch *client.Channel) {
			ch.Tx()
			for range 16 {
				publishing(client.Publishing{Body: make([]byte, 16<<20)})(ch)
			}
		}},
		{"consumers per channel", true, func(ch *client.Channel) {
			for i := range 10_001 {
				ch.Consume("q", strconv.Itoa(i), false, false, false, true, nil)
			}
		}},
	} {
		t.Run(c.want, func(t *testing.T) {
			if c.slow {
				testflags.OnlySlow(t)
			}
			ch := open(t, dial(t, url))
			closed := ch.NotifyClose(make(chan *client.Error, 1))
			c.request(ch)
			select {
			case refusal := <-closed:
				assert.ErrorContains(t, refusal, c.want)
			case <-time.After(5 * time.Minute):
				t.Fatal("the request was not rejected")
			}
			declare(t, other, "q", nil)
		})
	}
}

// A backtracking matcher would take exponential time on this pattern.
func TestWorstCaseTopicPatternTerminates(t *testing.T) {
	ch := open(t, dial(t, serve(t)))
	declare(t, ch, "q", nil)
	require.NoError(t, ch.QueueBind("q", strings.Repeat("#.a.", 63)+"b", "amq.topic", false, nil))
	publish(t, ch, "amq.topic", strings.Repeat("a.", 127)+"c", text("no"))
	publish(t, ch, "amq.topic", strings.Repeat("a.", 127)+"b", text("yes"))
	assert.Equal(t, []string{"yes"}, get(t, ch, "q"))
}
