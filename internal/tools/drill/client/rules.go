package client

import (
	"context"
	"fmt"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"quorumlab/internal/text/names"
)

// rules lists the AMQP queue features to test. Each queue is sent the messages a to f, of which b,
// d and f have a higher priority, and must deliver exactly the messages in want, in that order.
var rules = []struct {
	name      string
	arguments amqp.Table
	want      string
}{
	{"priorities", amqp.Table{"x-max-priority": 1}, "b d f a c e"},
	{"a length limit of 4", amqp.Table{"x-max-length": 4}, "c d e f"},
	{"a short time to live", amqp.Table{"x-message-ttl": 200}, ""},
	{"a long time to live", amqp.Table{"x-message-ttl": 86_400_000}, "a b c d e f"},
}

// Expiry is how long the broker must run between [FillRules] and [CheckRules], so that short-lived
// messages expire.
const Expiry = time.Second

// FillRules declares and fills the queues that test priorities, message TTLs and a length limit.
// The queue names are prefixed with e.Queue.
func FillRules(ctx context.Context, e Endpoint) error {
	c, err := openChannel(e)
	for i := 0; i < len(rules) && err == nil; i++ {
		queue := fmt.Sprint(e.Queue, "-", i)
		err = c.declare(queue, rules[i].arguments)
		for n := byte(0); n < 6 && err == nil; n++ {
			wait := c.publish(ctx, queue, amqp.Publishing{Body: []byte{'a' + n}, Priority: n % 2})
			err = wait()
		}
	}
	return err
}

// CheckRules drains the queues created by [FillRules], and returns a description of each queue that
// delivered the wrong messages.
func CheckRules(e Endpoint) (broken []string, err error) {
	c, err := openChannel(e)
	if err != nil {
		return nil, err
	}
	for i, r := range rules {
		queue := fmt.Sprint(e.Queue, "-", i)
		if err := c.declare(queue, r.arguments); err != nil { // Redeclare the queue, so that a lost queue appears empty.
			return broken, err
		}
		var bodies []string
		for len(bodies) < 12 {
			d, found, err := c.Get(queue, true)
			if err != nil {
				return broken, err
			}
			if !found {
				break
			}
			bodies = append(bodies, string(d.Body))
		}
		if got := strings.Join(bodies, " "); got != r.want {
			broken = append(broken, fmt.Sprintf("a queue with %s delivered %s instead of %q", r.name, names.Quote(got, 60), r.want))
		}
	}
	return broken, nil
}
