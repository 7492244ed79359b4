package drill

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"quorumlab/host"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/scenarios/mqjudge"
)

// queues are the queues of a drill. The last one gives up messages: those that have waited
// for a while without servers, and the oldest if there are too many.
var queues = []mq.DeclareQueue{
	{Queue: "drill"},
	{Queue: "drill-priority", Options: mq.QueueOptions{MaxPriority: 1}},
	{Queue: "drill-limited", Options: mq.QueueOptions{TTL: time.Second, MaxLength: 20}},
}

// The clients of a drill: publishers, as many consumers, and one that declares the queues and
// asks what is left in them.
const (
	pairsPerQueue   = 2
	publishInterval = 20 * time.Millisecond // between two messages of a publisher
	lease           = 2 * time.Second
	startTimeout    = 30 * time.Second
)

// clients are the clients of a drill and what they saw.
type clients struct {
	peers   map[node.ID]string
	running []*host.Server
	manager *manager

	mu          sync.Mutex // held during the calls of all recorded clients
	transcript  *mqjudge.Transcript
	began       time.Time
	draining    bool          // no more messages are published
	confirmed   int           // number of messages
	confirmedAt time.Duration // when messages were last confirmed; zero after a time without servers
	longest     time.Duration // time without a confirmation
}

// startClients starts the clients. It returns when the queues exist.
func startClients(ctx context.Context, peers map[node.ID]string) (*clients, error) {
	c := &clients{peers: peers, began: time.Now()}
	c.transcript = mqjudge.NewTranscript(c.now)
	if err := c.start(func(env node.Env) node.Handler {
		c.manager = newManager(env, c.config())
		return c.manager
	}); err != nil {
		return nil, err
	}
	starting, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for _, q := range queues {
		if _, err := c.ask(starting, q); err != nil {
			c.stop()
			return nil, fmt.Errorf("the servers did not start: %w", err)
		}
	}
	for i := range pairsPerQueue * len(queues) {
		number, queue := i+1, queues[i%len(queues)].Queue
		for _, boot := range []func(env node.Env) node.Handler{
			func(env node.Env) node.Handler { return newPublisher(env, c, number, queue) },
			func(env node.Env) node.Handler { return newConsumer(env, c, number, queue) },
		} {
			machine := len(c.running)
			if err := c.start(func(env node.Env) node.Handler {
				return &lockedHandler{c.transcript.Listen(env, machine, boot), &c.mu}
			}); err != nil {
				return nil, err
			}
		}
	}
	return c, nil
}

func (c *clients) now() time.Duration { return time.Since(c.began) }

func (c *clients) config() mq.ClientConfig {
	return mq.ClientConfig{Servers: slices.Sorted(maps.Keys(c.peers))}
}

// firstClientID is higher than the ID of any server.
const firstClientID = 1000

// start starts a client.
func (c *clients) start(boot node.Factory) error {
	client, err := host.Start(host.Config{ID: node.ID(firstClientID + len(c.running)), Peers: c.peers, Handler: boot})
	if err == nil {
		c.running = append(c.running, client)
	}
	return err
}

func (c *clients) stop() {
	for _, client := range c.running {
		_ = client.Stop() // without a disk, it has no error
	}
}

// excuseOutage excuses the clients from getting a confirmation for a while.
func (c *clients) excuseOutage() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.confirmedAt = 0
}

// confirm records that messages were confirmed.
func (c *clients) confirm(messages int) {
	c.confirmed += messages
	if c.confirmedAt > 0 {
		c.longest = max(c.longest, c.now()-c.confirmedAt)
	}
	c.confirmedAt = c.now()
}

// lockedHandler is a client that shares its data with others: only one of them is called at a time.
type lockedHandler struct {
	node.Handler
	mu *sync.Mutex
}

func (t *lockedHandler) Start() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.Handler.Start()
}

func (t *lockedHandler) Receive(from node.ID, m node.Message) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.Handler.Receive(from, m)
}

func (t *lockedHandler) Timeout(timer node.Timer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.Handler.Timeout(timer)
}

// publisher publishes numbered messages at a constant rate.
type publisher struct {
	*mq.Producer
	env       node.Env
	clients   *clients
	number    int
	published int
}

// The timers of a publisher.
const (
	producerTimer node.Timer = iota
	publishTimer
)

func newPublisher(env node.Env, c *clients, number int, queue string) node.Handler {
	p := &publisher{env: env, clients: c, number: number}
	p.Producer = mq.NewProducer(env, mq.ProducerConfig{
		ClientConfig: c.config(), Producer: mq.ProducerID(number), Key: queue, Batch: 10, Timer: producerTimer,
		Priority: uint8(number % 2),
	}, mq.ProducerEvents{
		Confirmed: func(_ mq.Number, messages [][]byte, _ mq.Confirmation) { c.confirm(len(messages)) },
	})
	return p
}

func (p *publisher) Start() {
	p.Producer.Start()
	p.env.SetTimer(publishTimer, 0)
}

func (p *publisher) Receive(from node.ID, m node.Message) { p.Producer.Receive(from, m) }

func (p *publisher) Timeout(t node.Timer) {
	if p.Producer.Timeout(t) || p.clients.draining {
		return
	}
	p.published++
	p.Publish(fmt.Appendf(nil, "message %d of publisher %d", p.published, p.number))
	p.env.SetTimer(publishTimer, publishInterval)
}

func (p *publisher) Synced(node.Sync, error) {}

// consumer acknowledges most messages, and returns the others to the queue.
type consumer struct{ *mq.Consumer }

const returnOneIn = 20

func newConsumer(env node.Env, c *clients, number int, queue string) node.Handler {
	d := &consumer{}
	d.Consumer = mq.NewConsumer(env, mq.ConsumerConfig{
		ClientConfig: c.config(), Queue: queue, Consumer: mq.ConsumerID(number), Prefetch: 10, Lease: lease,
		Timers: [2]node.Timer{0, 1},
	}, mq.ConsumerEvents{Delivered: func(m mq.Delivery) {
		how := mq.Acknowledging
		if env.Rand().IntN(returnOneIn) == 0 {
			how = mq.Returning
		}
		d.Settle(m.Lease, how)
	}})
	return d
}

func (c *consumer) Receive(from node.ID, m node.Message) { c.Consumer.Receive(from, m) }
func (c *consumer) Timeout(t node.Timer)                 { c.Consumer.Timeout(t) }
func (c *consumer) Synced(node.Sync, error)              {}
