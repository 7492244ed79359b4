package amqp

import (
	"cmp"
	"crypto/tls"
	"maps"
	"slices"

	"quorumlab/internal/queue/table"
	"quorumlab/internal/server/roster"
)

// maxClientProperties is the maximum encoded size of the client properties that a connection
// retains.
const maxClientProperties = 4 << 10

// Connections exists for Quorumlab's own packages. It describes the open connections, oldest first.
func (s *Server) Connections() (all []roster.Connection) {
	g := s.frontend.Current()
	if g == nil {
		return nil
	}
	consumers := g.consumersByConnection()
	for _, registered := range g.Connections() {
		c := registered.(*connection)
		all = append(all, c.describe(consumers[c]))
	}
	return all
}

func (g *gateway) consumersByConnection() map[*connection][]*consumer {
	g.mu.Lock()
	feeds := slices.Collect(maps.Values(g.feeds))
	g.mu.Unlock()
	all := map[*connection][]*consumer{}
	for _, f := range feeds {
		f.mu.Lock()
		for _, cons := range f.consumers {
			c := cons.channel.connection
			all[c] = append(all[c], cons)
		}
		f.mu.Unlock()
	}
	return all
}

func (c *connection) describe(consumers []*consumer) roster.Connection {
	properties, _, _ := table.Cut(c.properties)
	_, encrypted := c.net.(*tls.Conn)
	d := roster.Connection{
		Client: c.net.RemoteAddr(), Server: c.net.LocalAddr(), TLS: encrypted, User: c.user, Host: c.host, Properties: properties,
		Began: c.began, Heartbeat: c.heartbeat, MaxFrame: c.limit, MaxChannels: int(c.channelMax), Channels: int(c.channelCount.Load()),
		Close: func(reason string) { c.abort(newException(connectionForced, "%s", reason)) },
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, cons := range consumers {
		if cons.active {
			d.Consumers = append(d.Consumers, roster.Consumer{
				Channel: int(cons.channel.number), Tag: cons.tag, Queue: cons.feed.queue, Prefetch: cons.limit, Acknowledges: !cons.noAck, Exclusive: cons.exclusive,
				Unacknowledged: cons.outstanding, TimeOut: cons.channel.timeOut,
			})
		}
	}
	slices.SortFunc(d.Consumers, func(a, b roster.Consumer) int { return cmp.Or(a.Channel-b.Channel, cmp.Compare(a.Tag, b.Tag)) })
	return d
}

// timeOut closes the channel as RabbitMQ does after an acknowledgement timeout. It is used only to
// inject faults in tests.
func (ch *channel) timeOut() {
	ch.failAsync(0, newException(preconditionFailed, "delivery acknowledgement on channel %d timed out", ch.number))
}
