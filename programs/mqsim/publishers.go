package mqsim

import (
	"time"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/server"
	"quorumlab/mq"
	"quorumlab/mq/broker"
)

// faultyQueue stands between a front end and the replicated queue. It refuses and blocks publishes.
type faultyQueue struct {
	*broker.Server
	run *run
}

// withPublisherFaults puts a faultyQueue behind a port of MQTT or Kafka.
func (r *run) withPublisherFaults(port server.Port) server.Port {
	newFrontend := port.New
	port.New = func(b server.Backend) server.Frontend {
		b.Queue = &faultyQueue{Server: b.Queue.(*broker.Server), run: r}
		return newFrontend(b)
	}
	return port
}

// Blocked is what a front end asks before a publish.
func (q *faultyQueue) Blocked() (reason string, changed <-chan struct{}) {
	a := q.run.trigger(blockPublishers)
	if a == nil {
		return q.Server.Blocked()
	}
	ended := make(chan struct{})
	time.AfterFunc(a.end()-now(), func() { close(ended) })
	return "low on memory", ended
}

// Do implements front.Queue for MQTT and Kafka.
func (q *faultyQueue) Do(c mq.Command, done func([]byte, error)) {
	if q.run.ongoing(rejectPublishes) == nil {
		q.Server.Do(c, done)
		return
	}
	switch c := c.(type) {
	case mq.Fenced:
		q.Server.Do(q.rejectMQTT(c), done)
	case mq.Topics:
		q.rejectKafka(c, done)
	default:
		q.Server.Do(c, done)
	}
}

// rejects reports whether the broker refuses a publish now. It refuses only what a program wants confirmed,
// because no program could notice the loss of other messages, such as a will.
func (q *faultyQueue) rejects(c mq.Publish) bool {
	return q.run.ongoing(rejectPublishes) != nil &&
		q.run.wire.awaitsConfirmation(string(c.Messages[0])) &&
		q.run.trigger(rejectPublishes) != nil
}

// rejectMQTT replaces the publishes among some commands by ones that fail.
func (q *faultyQueue) rejectMQTT(c mq.Fenced) mq.Fenced {
	var batch mq.Batch
	for _, part := range c.Batch.Commands() {
		if p, ok := part.(mq.Publish); ok && p.Exchange == mqttExchange && q.rejects(p) {
			part = mq.Publish{} // the queue refuses it, because it has no messages
		}
		batch.Add(part)
	}
	c.Batch = batch
	return c
}

// rejectKafka refuses a command if it is a publish. The error is that of a cluster with too few replicas in
// sync. Libraries retry, and some give up.
func (q *faultyQueue) rejectKafka(c mq.Topics, done func([]byte, error)) {
	if _, ok := topics.Decode(c.Command).(topics.Produce); !ok {
		q.Server.Do(c, done)
		return
	}
	q.run.trigger(rejectPublishes)
	const notEnoughReplicas topics.Code = 19
	rejection := topics.NotProduced(topics.Refuse(notEnoughReplicas, "too few replicas are in sync"))
	q.replyInOrder(topics.AppendAnswer([]byte{0}, rejection), done)
}

// replyInOrder passes an answer to done, after those to all earlier commands.
func (q *faultyQueue) replyInOrder(response []byte, done func([]byte, error)) {
	q.Server.Do(mq.DescribeProducer{}, func(_ []byte, err error) { done(response, err) }) // it has no effect
}
