package reference

import (
	"slices"
	"strings"
	"time"

	"quorumlab/mq"
)

// Machine is the reference implementation. The zero Machine is empty.
type Machine struct {
	now         time.Duration
	term        uint64
	reading     time.Duration
	queues      []*queue
	logs        []*log
	exchanges   []*exchange
	producers   []*producer
	gateways    []gateway
	values      map[string]string
	gatewayIDs  mq.GatewayID // number of gateways so far
	places      uint64       // the lowest place of messages in future queues
	generations uint64
}

// Tick advances time to a timestamp. Timestamps of an earlier term, or of term zero,
// have no effect.
func (r *Machine) Tick(term uint64, now time.Duration) {
	if term == r.term && term > 0 && now > r.reading {
		r.now += now - r.reading
		r.reading = now
	}
	if term > r.term {
		r.term, r.reading = term, now
		outage := max(0, max(now, mq.KnownTime)-mq.KnownTime-r.now)
		r.now += outage
		for _, q := range r.queues {
			if q.options.Expires > 0 {
				q.used += outage
			}
		}
		for _, p := range r.producers {
			p.heard += outage
		}
	}
	for _, g := range slices.Clone(r.gateways) {
		if g.deadline <= r.now {
			r.endGateway(g.id)
		}
	}
	slices.SortFunc(r.queues, func(a, b *queue) int { return strings.Compare(a.name, b.name) })
	for _, q := range r.queues {
		r.expireQueue(q)
	}
	unused := func(q *queue) bool {
		return q.options.Expires > 0 && len(q.subscriptions) == 0 && !r.inUse(q) && q.used+q.options.Expires <= r.now
	}
	for slices.ContainsFunc(r.queues, unused) {
		r.removeQueue(r.queues[slices.IndexFunc(r.queues, unused)])
	}
	for _, l := range r.logs {
		r.expireLog(l)
	}
	r.producers = slices.DeleteFunc(r.producers, func(p *producer) bool {
		return r.now-p.heard >= 24*time.Hour
	})
}

// Apply applies a command at the current time. It returns the same value as the
// command's method Result: nil if there is no result, and an mq.Code if the command was
// refused. The reference knows no encoding, so a limit in Bytes must be zero, or enough
// for the whole answer.
func (r *Machine) Apply(command mq.Command) any {
	switch c := command.(type) {
	case mq.DeclareQueue:
		return r.declareQueue(c)
	case mq.DeclareExchange:
		return r.declareExchange(c)
	case mq.DeleteExchange:
		return r.deleteExchange(c)
	case mq.DescribeExchange:
		return r.describeExchange(c)
	case mq.KeepAlive:
		return r.keepAlive(c)
	case mq.SetValue:
		return r.setValue(c)
	case mq.FindValues:
		return r.findValues(c)
	case mq.FindHeads:
		return r.findHeads(c)
	case mq.PublishValue:
		return r.publishValue(c)
	case mq.Bind:
		return r.bind(c)
	case mq.Unbind:
		return r.unbind(c)
	case mq.Publish:
		return r.publish(c, r.route)
	case mq.DescribeProducer:
		return r.describeProducer(c)
	case mq.Batch: // whose answers must stay below mq.MaxBatchAnswer
		var results []any
		for _, command := range c.Commands() {
			results = append(results, r.Apply(command))
		}
		return results
	case mq.Fenced:
		return r.fenced(c)
	case mq.DeclareLog, mq.DeleteLog, mq.DescribeLog, mq.Append, mq.Fetch,
		mq.Join, mq.Heartbeat, mq.Leave, mq.Commit, mq.DescribeGroup:
		return r.applyToLog(c)
	}
	return r.applyToQueue(command)
}
