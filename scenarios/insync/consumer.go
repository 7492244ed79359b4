package insync

import (
	"time"

	"quorumlab/node"
)

// ConsumerConfig has the settings of a consumer.
type ConsumerConfig struct {
	ClientConfig
	Start time.Duration // when to begin
	// Latest makes the consumer continue at the end of the log if its next record is gone.
	// Otherwise it continues at the beginning (auto.offset.reset).
	Latest bool
}

// ConsumerEvents reports what a consumer sees. All functions are required.
type ConsumerEvents struct {
	Asked  func()                       // it asked for records
	Polled func(offset int64, p Polled) // it got records, from an offset on
	Failed func(offset int64, p Polled) // it got no answer, or another status
}

// Consumer reads a partition from the beginning.
type Consumer struct {
	caller
	config   ConsumerConfig
	events   ConsumerEvents
	position int64
	epoch    uint64 // of the latest leader that it knows
	polling  bool
}

// NewConsumer makes a consumer.
func NewConsumer(env node.Env, config ConsumerConfig, events ConsumerEvents) *Consumer {
	return &Consumer{caller: caller{env: env, config: config.ClientConfig}, config: config, events: events}
}

// Start implements node.Handler.
func (c *Consumer) Start() { c.env.SetTimer(0, c.config.Start+c.config.Every) }

// Position returns the offset of the next record.
func (c *Consumer) Position() int64 { return c.position }

// Timeout implements node.Handler. It is time for the next poll, or an answer is overdue.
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
