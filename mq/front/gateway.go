package front

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"quorumlab/mq"
)

const (
	// GatewayTimeout is how long the queue waits for a keep-alive before it considers a server dead
	// and requeues the messages held by that server's clients.
	GatewayTimeout = 10 * time.Second
	// keepAliveInterval is how often a gateway sends a keep-alive to the queue.
	keepAliveInterval = 2 * time.Second
	// stuckAfter is how long a keep-alive may go without a response before the queue is considered
	// stuck.
	stuckAfter = 3 * time.Second
)

// Gateway represents a server's session with the queue. If the queue receives no keep-alive for
// [GatewayTimeout], the session expires and the messages held by the server's clients are
// redelivered to other consumers. The server must then close all client connections and create a
// new gateway.
type Gateway struct {
	Queue
	ID      mq.GatewayID  // valid once Started is closed
	Started chan struct{} // closed when the gateway is ready to serve clients
	Stopped chan struct{} // closed by Stop
	stop    sync.Once
}

// NewGateway returns a gateway for q. Call [Gateway.Run] to start it.
func NewGateway(q Queue) *Gateway {
	return &Gateway{Queue: q, Started: make(chan struct{}), Stopped: make(chan struct{})}
}

// Run registers the gateway with the queue and sends keep-alives until Stop is called. It calls
// prepare before any clients are served. It calls stuck(true) when a keep-alive is overdue, and
// stuck(false) after each response.
//
// Run returns mq.ErrUnknownGateway if the gateway has expired, or if the queue has been
// unresponsive for so long that the gateway must be assumed to have expired.
func (g *Gateway) Run(prepare func() error, stuck func(bool)) error {
	opened, err := g.open()
	select {
	case <-g.Stopped:
		return nil
	default:
	}
	if err != nil {
		return fmt.Errorf("cannot register this server with the queue: %w", err)
	}
	g.ID = opened.Gateway
	if err := prepare(); err != nil {
		return err
	}
	close(g.Started)
	ticker := time.NewTicker(keepAliveInterval)
	defer ticker.Stop()
	for {
		select {
		case <-g.Stopped:
			return nil
		case <-ticker.C:
		}
		warn := time.AfterFunc(stuckAfter, func() { stuck(true) })
		err := g.keepAlive()
		warn.Stop()
		if errors.Is(err, mq.ErrUnknownGateway) {
			return err
		}
		stuck(false)
	}
}

// open registers a new gateway with the queue. If the response is slow, for example because a
// majority had to catch up first, the gateway may already have expired, which would disconnect its
// first clients. In that case open verifies that the gateway still exists, and retries if it does
// not.
func (g *Gateway) open() (mq.KeptAlive, error) {
	for {
		start := time.Now()
		opened, err := Ask(g.Queue, mq.KeepAlive{Timeout: GatewayTimeout})
		if err == nil && time.Since(start) > keepAliveInterval {
			_, err = Ask(g.Queue, mq.KeepAlive{Gateway: opened.Gateway, Timeout: GatewayTimeout})
		}
		if !errors.Is(err, mq.ErrUnknownGateway) {
			return opened, err
		}
	}
}

// keepAlive renews the gateway and waits for the queue's response.
func (g *Gateway) keepAlive() error {
	wait, responded := Begin(g.Queue, mq.KeepAlive{Gateway: g.ID, Timeout: GatewayTimeout}), make(chan error, 1)
	go func() {
		_, err := wait()
		responded <- err
	}()
	select {
	case err := <-responded:
		return err
	case <-time.After(GatewayTimeout - keepAliveInterval): // the previous keep-alive was sent one interval ago
		return mq.ErrUnknownGateway
	}
}

// Await blocks until the gateway is ready to serve clients. It returns false if the gateway is
// stopped or is not ready within [GatewayTimeout], so that the client can try another server.
func (g *Gateway) Await() bool {
	select {
	case <-g.Started:
		return true
	case <-g.Stopped:
	case <-time.After(GatewayTimeout):
	}
	return false
}

// Stop causes Run to return. It is safe to call more than once.
func (g *Gateway) Stop() { g.stop.Do(func() { close(g.Stopped) }) }

// Leave unregisters the gateway, which immediately requeues the messages held by its clients.
// Without a call to Leave, the messages are requeued only after [GatewayTimeout].
func (g *Gateway) Leave() {
	select {
	case <-g.Started:
		_, _ = Ask(g.Queue, mq.KeepAlive{Gateway: g.ID})
	default:
	}
}
