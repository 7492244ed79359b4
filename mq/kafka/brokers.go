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

// Each server stores its gateway and its address in a value of the queue. Clients learn of the
// servers whose gateways are alive.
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

// broker is a server as clients see it.
type broker struct {
	id      int32
	gateway mq.GatewayID
	address
}

// replica is implemented by a queue that has several servers.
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

// Prepare tells the other servers where clients reach this one, and starts its cleaner.
func (g *gateway) Prepare() error {
	g.mayCompact.Store(true)
	go g.compactTopics()

	self, _ := g.ids()
	value := fmt.Appendf(nil, "%d %d %q %d", self, g.ID, g.address.host, g.address.port)
	return front.Tell(g, mq.SetValue{Name: fmt.Sprint(brokerPrefix, self), Value: value})
}

// brokers returns the servers that clients can reach, and the one that they should use: the leader
// or, if that has no port for them, the one that has started last.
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
		// After a restart, a process with several servers may offer another one at the same address.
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
