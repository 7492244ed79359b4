package insync

import (
	"time"

	"quorumlab/node"
)

// ConsumerConfig configures a [Consumer].
type ConsumerConfig struct {
	ClientConfig
	Start time.Duration // additional delay before the first poll
	// Latest makes the consumer skip to the end of the log if its position is out of range. By
	// default, it restarts from the beginning of the log. This corresponds to auto.offset.reset in
	// Kafka.
	Latest bool
}

// ConsumerEvents contains the callbacks through which a [Consumer] reports its operations. All of
// them must be non-nil.
type ConsumerEvents struct {
	Asked  func()                       // a poll was sent
	Polled func(offset int64, p Polled) // a poll starting at offset succeeded
	Failed func(offset int64, p Polled) // a poll timed out or returned an error status
}

// Consumer is a client that reads the partition from the beginning.
type Consumer struct {
	caller
	config   ConsumerConfig
	events   ConsumerEvents
	position int64
	epoch    uint64 // highest leader epoch seen
	polling  bool
}

// NewConsumer returns a consumer that starts at offset zero.
func NewConsumer(env node.Env, config ConsumerConfig, events ConsumerEvents) *Consumer {
	return &Consumer{caller: caller{env: env, config: config.ClientConfig}, config: config, events: events}
}

// Start implements node.Handler.
func (c *Consumer) Start() { c.env.SetTimer(0, c.config.Start+c.config.Every) }

// Position returns the offset of the next record that the consumer will read.
func (c *Consumer) Position() int64 { return c.position }

// Timeout implements node.Handler. It sends the next poll, switching to another broker if the
// previous poll timed out.
func (c *Consumer) Timeout(node.Timer) {
	if c.polling {
		c.events.Failed(c.position, Polled{})
		c.next(0)
	}
	c.attempt++
	c.polling = true
	c.events.Asked()
	c.send(Poll{Attempt: c.attempt, Epoch: c.epoch, Offset: c.position})
}

// Receive implements node.Handler.
func (c *Consumer) Receive(_ node.ID, m node.Message) {
	response, ok := m.(Polled)
	if !ok || !c.polling || response.Attempt != c.attempt {
		return
	}
	c.epoch = max(c.epoch, response.Epoch)
	c.polling = false
	if response.Status == OK {
		c.events.Polled(c.position, response)
		c.position += int64(len(response.Values))
	} else {
		c.events.Failed(c.position, response)
	}
	switch response.Status {
	case NotLeader:
		c.next(response.Leader)
	case OutOfRange:
		c.position = response.Start
		if c.config.Latest {
			c.position = response.High
		}
	}
	c.scheduleNext()
}
