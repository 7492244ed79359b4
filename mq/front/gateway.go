package front

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"quorumlab/mq"
)

const (
	// GatewayTimeout is the time after which the messages of a dead server's clients return to
	// their queues.
	GatewayTimeout = 10 * time.Second
	// keepAliveInterval is the time between two reports to the queue that the server is alive.
	keepAliveInterval = 2 * time.Second
	// stuckAfter is the time without an answer after which the queue counts as stuck.
	stuckAfter = 3 * time.Second
)

// Gateway is a server as the queue sees it. If the queue has not heard from it for too long,
// it gives the messages of its clients to others. Then all connections have to be closed, and
// a new gateway begins.
type Gateway struct {
	Queue
	ID      mq.GatewayID  // valid once Started is closed
	Started chan struct{} // closed when clients can be served
	Stopped chan struct{} // closed by Stop
	stop    sync.Once
}

// NewGateway returns a gateway. Run starts it.
func NewGateway(q Queue) *Gateway {
	return &Gateway{Queue: q, Started: make(chan struct{}), Stopped: make(chan struct{})}
}

// Run keeps the gateway alive until it is stopped. It calls prepare before clients are served,
// and stuck whenever the queue stops answering or answers again. The error is
// mq.ErrUnknownGateway if the queue has given the messages of its clients to others, or must
// have done so, because it no longer answers this server.
func (g *Gateway) Run(prepare func() error, stuck func(bool)) error {
	opened, err := g.open()
	select {
	case <-g.Stopped:
		return nil
	default:
	}
	if err != nil {
		return fmt.Errorf("the queue refuses the server: %w", err)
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

// open begins the gateway. If the answer comes late, for example because a majority had to catch up
// first, the gateway may have expired already. Its first clients would be disconnected.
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

// keepAlive reports to the queue that the server is alive.
func (g *Gateway) keepAlive() error {
	wait, responded := Begin(g.Queue, mq.KeepAlive{Gateway: g.ID, Timeout: GatewayTimeout}), make(chan error, 1)
	go func() {
		_, err := wait()
		responded <- err
	}()
	select {
	case err := <-responded:
		return err
	case <-time.After(GatewayTimeout - keepAliveInterval): // the last report was earlier by the interval
		return mq.ErrUnknownGateway
	}
}

// Await waits until clients can be served. It returns false if that takes too long, so that a
// client tries another server.
func (g *Gateway) Await() bool {
	select {
	case <-g.Started:
		return true
	case <-g.Stopped:
	case <-time.After(GatewayTimeout):
	}
	return false
}

// Stop ends Run.
func (g *Gateway) Stop() { g.stop.Do(func() { close(g.Stopped) }) }

// Leave returns the messages of all clients to their queues. Otherwise, the queue does so when
// it has not heard from the gateway for some time.
func (g *Gateway) Leave() {
	select {
	case <-g.Started:
		_, _ = Ask(g.Queue, mq.KeepAlive{Gateway: g.ID})
	default:
	}
}
