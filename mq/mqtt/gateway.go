package mqtt

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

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

	queueClock queueClock

	subscribing atomic.Pointer[pendingSubscribe] // the newest; see keepOrder

	mu      sync.Mutex
	clients map[string]*connection
	timers  map[string]*time.Timer // by client; nil once the gateway has stopped
}

func (g *gateway) Prepare() error {
	if _, err := front.Ask(g, mq.DeclareExchange{Exchange: exchange, Type: mq.MQTT}); err != nil {
		return fmt.Errorf("can't declare the exchange mqtt: %w", err)
	}
	if _, err := front.Ask(g, mq.DeclareQueue{Queue: takeoverQueue(g.ID), Options: mq.QueueOptions{Owner: g.ID.Consumer(0)}}); err != nil {
		return err
	}
	g.clients, g.timers = make(map[string]*connection), make(map[string]*time.Timer)
	stop := g.Watch(takeoverQueue(g.ID), g.handleTakeovers)
	go func() {
		<-g.Stopped
		stop()
		g.mu.Lock()
		defer g.mu.Unlock()
		for _, timer := range g.timers {
			timer.Stop()
		}
		g.timers = nil
	}()
	return g.recoverOthers()
}

// report logs a failure to open or close a session. If the queue has not answered, the session
// may still be locked or have leases.
func (g *gateway) report(what, client string, err error) {
	if err == nil || errors.Is(err, mq.ErrUnknownGateway) || errors.Is(err, front.ErrClosed) {
		return // another server takes on the session
	}
	g.Log.Warn("MQTT: "+what, "client", client, "error", err)
	if errors.Is(err, errNoResponse) {
		g.expire()
	}
}

// expire ends the gateway in the queue, which frees all its locks and leases. The server notices
// this, and begins a new gateway.
func (g *gateway) expire() { g.Do(mq.KeepAlive{Gateway: g.ID}, ignore) }

// sleep returns false if the gateway stops before the time has passed.
func (g *gateway) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-g.Stopped:
		return false
	}
}
