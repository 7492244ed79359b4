package amqp_test

import (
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
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/vhost"
	"quorumlab/internal/testing/testflags"
	"quorumlab/mq/broker"
)

// TestLikeRabbitMQ sends the same random sequences of methods to this server and to RabbitMQ,
// and compares all responses. After each step, it also compares the message and consumer counts.
//
//	bash .ci/rabbitmq go test ./mq/amqp -run LikeRabbitMQ -seeds 100
//
// Each sequence is generated while it runs against this server in virtual time, where the end
// of each step can be detected. RabbitMQ must then produce the same responses.
func TestLikeRabbitMQ(t *testing.T) {
	rabbit := rabbitMQ(t)
	seeds, err := testflags.Chosen(100)
	require.NoError(t, err)
	var workers sync.WaitGroup
	var started, repeated atomic.Int64
	for range 16 { // most of the time is spent waiting
		workers.Go(func() {
			for i := started.Add(1); i <= int64(len(seeds)); i = started.Add(1) {
				t.Run(fmt.Sprint("seed=", seeds[i-1]), func(t *testing.T) {
					// RabbitMQ may still be processing a step after it has sent all responses, so we
					// report a difference only if it persists when we pause between steps.
					var err error
					for _, pause := range []time.Duration{0, 20 * time.Millisecond, 100 * time.Millisecond} {
						if err = compareSequence(t, seeds[i-1], rabbit, pause); err == nil {
							return
						}
						if pause == 0 {
							repeated.Add(1)
						}
					}
					t.Errorf("%v\nTo run it again, add -seed %d.", err, seeds[i-1])
				})
			}
		})
	}
	workers.Wait()
	t.Logf("%d sequences; %d were repeated with pauses", len(seeds), repeated.Load())
}

// errRequeueRace marks a difference in a step for which RabbitMQ has two possible outcomes. Under a
// global prefetch limit, its channel sends "requeue" to the queue, and its limiter then sends
// "resume". The queue gives "resume" priority (prioritise_cast in rabbit_amqqueue_process.erl), so if
// both are waiting, it delivers newer messages before the requeued ones.
var errRequeueRace = errors.New("the step requeues messages under a global prefetch limit")

// compareSequence runs a seed on both servers, and returns the first difference. A pause cannot
// prevent errRequeueRace, so the sequence is repeated until RabbitMQ handles the requeue first.
func compareSequence(t *testing.T, seed uint64, rabbit *url.URL, pause time.Duration) (err error) {
	const maxRaces = 5
	for range maxRaces {
		err = record(t, seed).replay(rabbit, pause)
		if !errors.Is(err, errRequeueRace) {
			break
		}
		t.Logf("RabbitMQ's responses differ, possibly because %v", errRequeueRace)
	}
	return err
}

// record generates a sequence while running it against this server. Odd seeds use a
// non-default virtual host.
func record(t *testing.T, seed uint64) (s *sequence) {
	synctest.Test(t, func(t *testing.T) {
		q := broker.NewMemory()
		c := newClients(listen(t, q), "guest", "guest")
		if seed%2 == 1 {
			c.host = "v"
			_, err := vhost.Host(c.host).Declare(q)
			require.NoError(t, err)
		}
		defer c.close()
		s = newSequence(seed, rand.Text()[:6]+"-", func(next *step) []response {
			require.NoError(t, c.send(next))
			time.Sleep(time.Second) // lets all short TTLs expire
			synctest.Wait()
			return c.inbox.take()
		}, func(queue string) string {
			state, err := c.observe(queue)
			require.NoError(t, err)
			return state
		})
		s.generate()
	})
	return s
}

// step is one client action, together with the effects that it had on this server.
type step struct {
	client string // the client's name; it connects on first use
	frames []byte
	hangUp bool // close the socket instead of sending frames
	notes  []string

	mayRace   bool // see errRequeueRace
	responses []string
	queues    map[string]string // states of the queues that exist or were just deleted
}

// texts formats the responses and sorts them, so that their order does not depend on timing.
// The order of deliveries is still checked, through their delivery tags.
func texts(responses []response) (list []string) {
	for _, a := range responses {
		closes := func(b response) bool { return b.client == a.client && strings.HasPrefix(b.method, "connection.close") }
		if a.method != "basic.deliver" || !slices.ContainsFunc(responses, closes) { // a delivery may race with the close
			list = append(list, a.String())
		}
	}
	slices.Sort(list)
	return list
}

// replay sends the sequence to another server, and returns the first difference.
func (s *sequence) replay(server *url.URL, pause time.Duration) error {
	password, _ := server.User.Password()
	c := newClients(func() (net.Conn, error) { return net.Dial("tcp", server.Host) }, server.User.Username(), password)
	defer c.remove(s)
	patience := time.Second + 50*pause
	if s.timed {
		pause += 3 * shortTTL * time.Millisecond
	}
	var story []string
	for _, next := range s.steps {
		story = append(story, next.notes...)
		if err := c.send(next); err != nil {
			return err
		}
		time.Sleep(pause)
		if err := c.expect(next, patience); err != nil {
			if next.mayRace {
				err = errors.Join(err, errRequeueRace)
			}
			return fmt.Errorf("%s\n%w", strings.Join(story, "\n"), err)
		}
		for _, a := range next.responses {
			story = append(story, "      "+a)
		}
	}
	return nil
}

// clients holds the connections that a sequence uses.
type clients struct {
	dial           func() (net.Conn, error)
	user, password string
	host           string
	wires          map[string]*wire
	inbox          *inbox
	observed       *inbox // responses to the "observer" client
}

func newClients(dial func() (net.Conn, error), user, password string) *clients {
	return &clients{dial, user, password, "/", map[string]*wire{}, newInbox(), newInbox()}
}

func (c *clients) send(s *step) error {
	w := c.wires[s.client]
	if w == nil {
		conn, err := c.dial()
		if err != nil {
			return err
		}
		in := c.inbox
		if s.client == "observer" {
			in = c.observed
		}
		if w, err = logIn(conn, s.client, c.user, c.password, c.host, in); err != nil {
			return err
		}
		c.wires[s.client] = w
	}
	if s.hangUp {
		delete(c.wires, s.client)
		w.Close() // may already be closed
		return nil
	}
	_, err := w.Write(s.frames)
	return err
}

// call sends a method on the observer's connection, and waits for the response.
func (c *clients) call(frames []byte) (response, error) {
	if err := c.send(&step{client: "observer", frames: frames}); err != nil {
		return response{}, err
	}
	select {
	case <-c.observed.arrived:
	case <-time.After(time.Minute):
		return response{}, os.ErrDeadlineExceeded
	}
	a := c.observed.take()[0]
	if a.method == "channel.close" {
		_, err := c.call(methodFrame(1, "channel.open", ""))
		return a, err
	}
	return a, nil
}

const (
	missing = "404"
	locked  = "405"
)

// observe returns the state of a queue: missing, locked, or its message and consumer counts.
func (c *clients) observe(queue string) (state string, err error) {
	a, err := c.call(methodFrame(1, "queue.declare", uint16(0), queue, bits{true}, fields{}))
	if err != nil {
		return "", err
	}
	if a.method != "queue.declare-ok" {
		return fmt.Sprint(a.fields[0]), nil
	}
	return "(messages, consumers) " + strings.SplitN(a.String(), " ", 4)[3], nil
}

// expect waits until the step has had the same effects that were recorded on this server.
func (c *clients) expect(s *step, patience time.Duration) error {
	var responses []response
	for late := time.After(patience); late != nil && !slices.Equal(texts(responses), s.responses); {
		select {
		case <-c.inbox.arrived:
			responses = append(responses, c.inbox.take()...)
		case <-late:
			late = nil
		}
	}
	if got := texts(responses); !slices.Equal(got, s.responses) {
		return fmt.Errorf("Quorumlab:\n      %s\nRabbitMQ:\n      %s", strings.Join(s.responses, "\n      "), strings.Join(got, "\n      "))
	}
	for _, queue := range slices.Sorted(maps.Keys(s.queues)) {
		for pause := time.Millisecond; ; pause *= 2 {
			state, err := c.observe(queue)
			if err != nil {
				return err
			}
			if state == s.queues[queue] {
				break
			}
			if pause > patience/2 {
				return fmt.Errorf("queue %s: %s in Quorumlab, but %s in RabbitMQ", queue, s.queues[queue], state)
			}
			time.Sleep(pause)
		}
	}
	return nil
}

func (c *clients) close() {
	for _, w := range c.wires {
		w.Close()
	}
}

// remove deletes the queues and exchanges that a sequence declared. Exclusive queues are
// deleted when their connections close.
func (c *clients) remove(s *sequence) {
	defer c.close()
	for _, queue := range s.queues {
		_, _ = c.call(methodFrame(1, "queue.delete", uint16(0), queue, bits{}))
	}
	for _, exchange := range s.exchanges {
		_, _ = c.call(methodFrame(1, "exchange.delete", uint16(0), exchange, bits{}))
	}
}
