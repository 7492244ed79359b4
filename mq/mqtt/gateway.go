package mqtt

import (
	"fmt"
	"sync"

	"github.com/eclipse/paho.golang/packets"

	"quorumlab/mq"
	"quorumlab/mq/front"
	"quorumlab/mq/internal/frontend"
)

// exchange gets all published messages. Their keys are topics.
const exchange = "mqtt"

// gateway is the server as the queue sees it.
type gateway struct {
	*frontend.Gateway
	users map[string]string // nil admits everyone

	mu      sync.Mutex
	clients map[string]*connection
}

func (g *gateway) Prepare() error {
	if _, err := front.Ask(g, mq.DeclareExchange{Exchange: exchange, Type: mq.MQTT}); err != nil {
		return fmt.Errorf("the exchange mqtt has another type: %w", err)
	}
	g.listen()
	return nil
}

func (g *gateway) leave(c *connection) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.clients[c.client] == c {
		delete(g.clients, c.client)
	}
}

// admit makes a connection that of its client, and ends an earlier one.
func (g *gateway) admit(c *connection) {
	for {
		g.mu.Lock()
		old := g.clients[c.client]
		if old == nil {
			g.clients[c.client] = c
			g.mu.Unlock()
			return
		}
		g.mu.Unlock()
		old.end(packets.DisconnectSessionTakenOver)
		<-old.done
	}
}

func callsOf(g mq.GatewayID) string { return fmt.Sprintf("mqtt-server/%d", g) }

// listen ends the connections of clients that have connected to other servers. These send
// the client's name to the queue of this server.
func (g *gateway) listen() {
	calls := callsOf(g.ID)
	owner := g.ID.Consumer(0)
	g.Queue.Do(mq.DeclareQueue{Queue: calls, Options: mq.QueueOptions{Owner: owner}}, func([]byte, error) {})
	stop := g.Queue.Watch(calls, func() {
		receive := mq.Receive{Queue: calls, Consumer: owner, Max: mq.MaxBatch, Remove: true}
		g.Queue.Do(receive, func(answer []byte, failed error) {
			received, err := receive.Result(answer)
			if failed != nil || err != nil {
				return
			}
			g.mu.Lock()
			defer g.mu.Unlock()
			for _, d := range received.Deliveries {
				if c := g.clients[string(d.Body)]; c != nil {
					c.end(packets.DisconnectSessionTakenOver)
				}
			}
		})
	})
	go func() { <-g.Stopped; stop() }()
}
