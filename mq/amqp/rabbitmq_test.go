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

// TestLikeRabbitMQ sends the same random sequences of methods to this server and to RabbitMQ, and
// compares all answers. After each step, it also compares the numbers of messages and consumers.
//
//	bash .ci/rabbitmq go test ./mq/amqp -run LikeRabbitMQ -seeds 100
//
// A sequence is made while it runs on this server, in simulated time, where the end of each step
// is known. RabbitMQ then has to give the same answers.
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
					// RabbitMQ may still be busy with a step whose answers are complete. So a
					// difference counts only if it remains with pauses between the steps.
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
		t.Logf("RabbitMQ differs, and %v", errRequeueRace)
	}
	return err
}

// record makes a sequence while it runs on this server. Odd seeds use another virtual host than /.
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
		s = newSequence(seed, rand.Text()[:6]+"-", func(next *step) []answer {
			require.NoError(t, c.send(next))
			time.Sleep(time.Second) // all short times to live end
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

// step is something that a client does, and its effects on this server.
type step struct {
	client string // connects if it isn't connected
	frames []byte
	hangUp bool // closes the socket instead
	notes  []string

	mayRace bool // see errRequeueRace
	answers []string
	queues  map[string]string // the states of those that exist or have just disappeared
}

// texts describes answers in an order that doesn't depend on timing. Deliveries keep their order,
// because it shows in their tags.
func texts(answers []answer) (list []string) {
	for _, a := range answers {
		closes := func(b answer) bool { return b.client == a.client && strings.HasPrefix(b.method, "connection.close") }
		if a.method != "basic.deliver" || !slices.ContainsFunc(answers, closes) { // the end may overtake a delivery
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
		for _, a := range next.answers {
			story = append(story, "      "+a)
		}
	}
	return nil
}

// clients are the connections of a sequence.
type clients struct {
	dial           func() (net.Conn, error)
	user, password string
	host           string
	wires          map[string]*wire
	inbox          *inbox
	observed       *inbox // of the client "observer"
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
		w.Close() // perhaps for the second time
		return nil
	}
	_, err := w.Write(s.frames)
	return err
}

// ask sends a method as the observer, and waits for its answer.
func (c *clients) ask(frames []byte) (answer, error) {
	if err := c.send(&step{client: "observer", frames: frames}); err != nil {
		return answer{}, err
	}
	select {
	case <-c.observed.arrived:
	case <-time.After(time.Minute):
		return answer{}, os.ErrDeadlineExceeded
	}
	a := c.observed.take()[0]
	if a.method == "channel.close" {
		_, err := c.ask(methodFrame(1, "channel.open", ""))
		return a, err
	}
	return a, nil
}

const (
	missing = "404"
	locked  = "405"
)

// observe returns the state of a queue: missing, locked, or its numbers of messages and consumers.
func (c *clients) observe(queue string) (state string, err error) {
	a, err := c.ask(methodFrame(1, "queue.declare", uint16(0), queue, bits{true}, fields{}))
	if err != nil {
		return "", err
	}
	if a.method != "queue.declare-ok" {
		return fmt.Sprint(a.fields[0]), nil
	}
	return "(messages, consumers) " + strings.SplitN(a.String(), " ", 4)[3], nil
}

// expect waits until a step has had the same effects as on this server.
func (c *clients) expect(s *step, patience time.Duration) error {
	var answers []answer
	for late := time.After(patience); late != nil && !slices.Equal(texts(answers), s.answers); {
		select {
		case <-c.inbox.arrived:
			answers = append(answers, c.inbox.take()...)
		case <-late:
			late = nil
		}
	}
	if got := texts(answers); !slices.Equal(got, s.answers) {
		return fmt.Errorf("Quorumlab:\n      %s\nRabbitMQ:\n      %s", strings.Join(s.answers, "\n      "), strings.Join(got, "\n      "))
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

// remove deletes what a sequence has declared. Exclusive queues go with their connections.
func (c *clients) remove(s *sequence) {
	defer c.close()
	for _, queue := range s.queues {
		_, _ = c.ask(methodFrame(1, "queue.delete", uint16(0), queue, bits{}))
	}
	for _, exchange := range s.exchanges {
		_, _ = c.ask(methodFrame(1, "exchange.delete", uint16(0), exchange, bits{}))
	}
}
