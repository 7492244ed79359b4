package mqtt

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"quorumlab/internal/server/frontend"
	"quorumlab/mq"
	"quorumlab/mq/front"
)

// exchange is the exchange to which all MQTT messages are published, with the topic as the routing
// key.
const exchange = "mqtt"

// gateway is the MQTT server's session with the queue.
type gateway struct {
	*frontend.Gateway
	users map[string]string // if nil, any client may connect

	queueClock queueClock
	sweeps     sweepSchedule

	subscribing atomic.Pointer[pendingSubscribe] // the most recent pending SUBSCRIBE; see keepOrder

	mu      sync.Mutex
	clients map[string]*connection
	timers  map[string]*time.Timer // session timers by client ID; nil once the gateway has stopped
}

func (g *gateway) Prepare() error {
	if _, err := front.Ask(g, mq.DeclareExchange{Exchange: exchange, Type: mq.MQTT}); err != nil {
		return fmt.Errorf("cannot declare the \"mqtt\" exchange: %w", err)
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

// report logs a failure to open or close a session. If the queue did not respond, the session may
// still hold its lock or leases, so report also expires the gateway.
func (g *gateway) report(what, client string, err error) {
	if err == nil || errors.Is(err, mq.ErrUnknownGateway) || errors.Is(err, front.ErrClosed) {
		return // after these errors, another server takes over the session
	}
	g.Log.Warn("MQTT: "+what, "client", client, "error", err)
	if errors.Is(err, errNoResponse) {
		g.expire()
	}
}

// expire terminates the gateway's registration with the queue, which releases all of its locks and
// leases. The server then notices the expiry and starts a new gateway.
func (g *gateway) expire() { g.Do(mq.KeepAlive{Gateway: g.ID}, ignore) }

// sleep waits for d. It returns false early if the gateway stops.
func (g *gateway) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-g.Stopped:
		return false
	}
}
