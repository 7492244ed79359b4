package kafka

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"

	"quorumlab/mq"
	"quorumlab/mq/front"
	"quorumlab/node"
)

// Each server registers its gateway ID and address in the queue, in a value whose name starts with
// brokerPrefix. Only servers with a live gateway are advertised to clients.
const brokerPrefix = "kafka/brokers/"

const clusterID = "quorumlab"

type address struct {
	host string
	port int32
}

func parseAddress(text string) (address, error) {
	host, digits, err := net.SplitHostPort(text)
	if err != nil {
		return address{}, err
	}
	port, err := strconv.ParseUint(digits, 10, 16)
	return address{host, int32(port)}, err
}

// broker describes a server as it is advertised to Kafka clients.
type broker struct {
	id      int32
	gateway mq.GatewayID
	address
}

// replica is implemented by replicated queues.
type replica interface {
	Leader() (self, leader node.ID)
	ReadAtLeader(c mq.Command) (response []byte)
}

func (g *gateway) ids() (self, leader int32) {
	if r, ok := g.Queue.(replica); ok {
		self, leader := r.Leader()
		return int32(self), int32(leader)
	}
	return 1, 1
}

// Prepare registers this server's advertised address in the queue, and starts the log cleaner.
func (g *gateway) Prepare() error {
	g.mayCompact.Store(true)
	go g.compactTopics()

	self, _ := g.ids()
	value := fmt.Appendf(nil, "%d %d %q %d", self, g.ID, g.address.host, g.address.port)
	return front.Tell(g, mq.SetValue{Name: fmt.Sprint(brokerPrefix, self), Value: value})
}

// brokers returns the servers that accept Kafka clients, and the server that clients should use.
// The chosen server is the leader or, if the leader has no Kafka listener, the most recently
// started server.
func (c *connection) brokers() (all []broker, chosen broker) {
	find := mq.FindValues{Filter: brokerPrefix + "+"}
	found, _ := find.Result(c.submit(find)())
	var stored []broker
	var probes []func() []byte
	for _, v := range found.Values {
		var b broker
		if _, err := fmt.Sscanf(string(v.Value), "%d %d %q %d", &b.id, &b.gateway, &b.host, &b.port); err == nil {
			stored, probes = append(stored, b), append(probes, c.submit(mq.Fenced{Gateway: b.gateway}))
		}
	}
	for i, b := range stored {
		// After a restart, a process that runs multiple servers may expose a different server at
		// the same address.
		replaced := slices.ContainsFunc(stored, func(newer broker) bool { return newer.address == b.address && newer.gateway > b.gateway })
		if _, err := (mq.Fenced{}).Result(probes[i]()); err == nil && !replaced {
			all = append(all, b)
		}
	}
	self, leader := c.gateway.ids()
	if len(all) == 0 {
		all = []broker{{self, c.gateway.ID, c.gateway.address}}
	}
	if i := slices.IndexFunc(all, func(b broker) bool { return b.id == leader }); i >= 0 {
		return all, all[i]
	}
	return all, slices.MaxFunc(all, func(a, b broker) int { return cmp.Compare(a.gateway, b.gateway) })
}
